//! A scripted broker on loopback, with or without TLS.

use std::io::{self, Read, Write};
use std::net::TcpListener;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::thread;

use base64::Engine;
use kafkascope::decode_request;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, ServerConfig, ServerConnection, StreamOwned};
use serde_json::json;

use super::{PATIENCE, read_frame, response};

pub(super) trait Stream: Read + Write + Send {}

impl<S: Read + Write + Send> Stream for S {}

/// Hands its connections to the test.
pub(super) struct Broker {
    pub(super) port: u16,
    connections: Receiver<Box<dyn Stream>>,
}

impl Broker {
    pub(super) fn start(tls: Option<Arc<ServerConfig>>) -> Self {
        Self::listen(tls, false)
    }

    /// One that answers the proxy's check by itself.
    pub(super) fn bootstrap(tls: Option<Arc<ServerConfig>>) -> Self {
        Self::listen(tls, true)
    }

    fn listen(tls: Option<Arc<ServerConfig>>, mut expects_probe: bool) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (port, (sender, connections)) = (listener.local_addr().unwrap().port(), channel::<Box<dyn Stream>>());
        let mut hand_over = move |mut stream: Box<dyn Stream>| {
            if std::mem::take(&mut expects_probe) { answer_probe(&mut stream) } else { drop(sender.send(stream)) }
        };
        thread::spawn(move || {
            for mut socket in listener.incoming().map(Result::unwrap) {
                // macOS refuses options for a connection that was already reset.
                let _ = socket.set_read_timeout(Some(PATIENCE));
                let Some(config) = &tls else {
                    hand_over(Box::new(socket));
                    continue;
                };
                let mut connection = ServerConnection::new(Arc::clone(config)).unwrap();
                if connection.complete_io(&mut socket).is_ok() {
                    hand_over(Box::new(StreamOwned::new(connection, socket)));
                } else {
                    // Closing with unread data would replace the alert with a reset.
                    drop(io::copy(&mut socket, &mut io::sink()));
                }
            }
        });
        Self { port, connections }
    }

    pub(super) fn accept(&self) -> Box<dyn Stream> {
        self.connections.recv_timeout(PATIENCE).unwrap()
    }

    pub(super) fn incoming(&self) -> impl Iterator<Item = Box<dyn Stream>> {
        self.connections.iter()
    }

    pub(super) fn has_no_connection(&self) -> bool {
        self.connections.try_recv().is_err()
    }
}

pub(super) fn answer_probe(stream: &mut (impl Read + Write)) {
    let probe = decode_request(&read_frame(stream)).unwrap();
    assert!(probe.faults().is_empty() && probe.to_json()["header"]["requestApiKey"] == 18, "{}", probe.to_json());
    stream.write_all(&response("ApiVersions", 0, 1, &json!({}))).and_then(|()| stream.flush()).unwrap();
}

/// A certificate authority.
pub(super) struct Authority(CertifiedIssuer<'static, KeyPair>);

impl Authority {
    pub(super) fn new(name: &str) -> Self {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.distinguished_name.push(DnType::CommonName, name);
        Self(CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap())
    }

    pub(super) fn pem(&self) -> String {
        pem("CERTIFICATE", self.0.der())
    }

    /// A certificate that is valid until the start of a year, and its key.
    fn issue(&self, host: &str, until: i32) -> (CertificateDer<'static>, Vec<u8>) {
        let (mut params, key) = (CertificateParams::new([host.to_owned()]).unwrap(), KeyPair::generate().unwrap());
        params.not_after = rcgen::date_time_ymd(until, 1, 1);
        (params.signed_by(&key, &self.0).unwrap().der().clone(), key.serialize_der())
    }

    /// A client's certificate and key.
    pub(super) fn client_pem(&self) -> String {
        let (certificate, key) = self.issue("client", 4000);
        pem("PRIVATE KEY", &key) + &pem("CERTIFICATE", &certificate)
    }

    pub(super) fn server(&self, host: &str, until: i32, requires_certificate: bool) -> Arc<ServerConfig> {
        let (certificate, key) = self.issue(host, until);
        let mut roots = RootCertStore::empty();
        roots.add(self.0.der().clone()).unwrap();
        let verifier = if requires_certificate {
            WebPkiClientVerifier::builder_with_provider(roots.into(), default_provider().into()).build().unwrap()
        } else {
            WebPkiClientVerifier::no_client_auth()
        };
        let builder = ServerConfig::builder_with_provider(default_provider().into())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_client_cert_verifier(verifier);
        builder.with_single_cert(vec![certificate], PrivateKeyDer::try_from(key).unwrap()).unwrap().into()
    }
}

fn pem(label: &str, der: &[u8]) -> String {
    format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", base64::prelude::BASE64_STANDARD.encode(der))
}
