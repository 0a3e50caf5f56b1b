//! A scripted HTTP server on loopback.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::pki_types::PrivateKeyDer;
use rustls::{ServerConfig, ServerConnection, StreamOwned};

/// Answers each request with what a script returns for its path and query, and closes the connection.
pub struct Server {
    pub url: String,
    address: SocketAddr,
    requests: Arc<Mutex<Vec<String>>>,
    is_stopped: Arc<AtomicBool>,
}

impl Server {
    pub fn start(script: impl FnMut(&str) -> String + Send + 'static) -> Self {
        Self::with(None, script)
    }

    /// Also returns the server's certificate as PEM.
    pub fn with_tls(name: &str, script: impl FnMut(&str) -> String + Send + 'static) -> (Self, String) {
        let identity = rcgen::generate_simple_self_signed([name.to_owned()]).unwrap();
        let key = PrivateKeyDer::Pkcs8(identity.signing_key.serialize_der().into());
        let certificate = identity.cert.der().clone();
        let pem =
            format!("-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n", STANDARD.encode(&certificate));
        let provider = rustls::crypto::aws_lc_rs::default_provider().into();
        let builder = ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
        let config = builder.with_no_client_auth().with_single_cert(vec![certificate], key).unwrap();
        (Self::with(Some(Arc::new(config)), script), pem)
    }

    fn with(tls: Option<Arc<ServerConfig>>, mut script: impl FnMut(&str) -> String + Send + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let url = format!("{}://{address}", if tls.is_some() { "https" } else { "http" });
        let server = Self { url, address, requests: Arc::default(), is_stopped: Arc::default() };
        let (requests, is_stopped) = (Arc::clone(&server.requests), Arc::clone(&server.is_stopped));
        thread::spawn(move || {
            let mut answer = |head: String| {
                let response = script(head.split(' ').nth(1).unwrap());
                requests.lock().unwrap().push(head);
                response
            };
            for stream in listener.incoming().flatten().take_while(|_| !is_stopped.load(Ordering::SeqCst)) {
                match &tls {
                    None => serve(stream, &mut answer),
                    Some(tls) => {
                        serve(StreamOwned::new(ServerConnection::new(Arc::clone(tls)).unwrap(), stream), &mut answer);
                    }
                }
            }
        });
        server
    }

    /// Removes and returns the requests so far, with their headers.
    pub fn requests(&self) -> Vec<String> {
        std::mem::take(&mut self.requests.lock().unwrap())
    }

    /// Like [`Server::requests`], but only path and query.
    pub fn targets(&self) -> Vec<String> {
        self.requests().iter().map(|head| head.split(' ').nth(1).unwrap().to_owned()).collect()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.is_stopped.store(true, Ordering::SeqCst);
        drop(TcpStream::connect(self.address));
    }
}

fn serve(mut stream: impl Read + Write, answer: &mut impl FnMut(String) -> String) {
    let lines = BufReader::new(&mut stream).lines().map_while(Result::ok);
    let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    if !head.is_empty() {
        // Clients may hang up early.
        drop(stream.write_all(answer(head.join("\n")).as_bytes()).and_then(|()| stream.flush()));
    }
}

/// `status` may be followed by more header lines.
pub fn response(status: &str, body: &str) -> String {
    format!("HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}", body.len())
}

pub fn ok(body: &serde_json::Value) -> String {
    response("200 OK", &body.to_string())
}

/// An error of the registry. The first three digits of `code` are the HTTP status.
pub fn error(code: u32, message: &str) -> String {
    let body = serde_json::json!({ "error_code": code, "message": message });
    response(&format!("{:.3} Error", code.to_string()), &body.to_string())
}
