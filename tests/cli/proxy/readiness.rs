//! The proxy checks its brokers before it says that it is ready.

use std::fs;
use std::io::{self, Write};
use std::net::TcpListener;
use std::thread;

use super::broker::{Authority, answer_probe};
use super::{Proxy, read_frame};
use crate::{kafkascope, stderr_of_usage_error};

/// A server that sends the same to everyone.
fn replying(reply: &'static [u8]) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    thread::spawn(move || {
        for mut socket in listener.incoming().flatten() {
            drop(socket.write_all(reply).and_then(|()| io::copy(&mut socket, &mut io::sink())));
        }
    });
    address
}

#[test]
fn keeps_trying_until_a_broker_answers() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let mut proxy = thread::scope(|scope| {
        // Like a forwarded port whose broker isn't up yet.
        scope.spawn(|| read_frame(&mut listener.accept().unwrap().0));
        Proxy::start(&[&address])
    });
    answer_probe(&mut listener.accept().unwrap().0);
    proxy.note(&format!("the proxy is ready: {address} answers"));
    if cfg!(unix) {
        assert_eq!(proxy.stop(0).len(), 0);
        proxy.note(&format!("no client has connected; set the client's bootstrap.servers=127.0.0.1:{}", proxy.port));
    }
}

#[test]
fn ends_if_a_late_broker_is_wrong() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut proxy = thread::scope(|scope| {
        scope.spawn(|| read_frame(&mut listener.accept().unwrap().0));
        Proxy::start(&[&listener.local_addr().unwrap().to_string()])
    });
    let (mut socket, _) = listener.accept().unwrap();
    socket.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").unwrap();
    proxy.note("its answer isn't Kafka's");
    assert_eq!(proxy.child.wait().unwrap().code(), Some(2));
}

#[test]
fn refuses_a_wrong_listener() {
    let folder = tempfile::tempdir().unwrap();
    let ca = folder.path().join("ca.pem");
    fs::write(&ca, Authority::new("Test CA").pem()).unwrap();
    let tls = ["-X", "security.protocol=SSL", "-X", &format!("ssl.ca.location={}", ca.display())];
    // Like Kafka, it takes a ClientHello for an oversized request.
    let plain = TcpListener::bind("127.0.0.1:0").unwrap();
    let plain_address = plain.local_addr().unwrap().to_string();
    thread::spawn(move || {
        for mut socket in plain.incoming().flatten() {
            let mut first = [0];
            if socket.peek(&mut first).is_ok() && first == [0] {
                answer_probe(&mut socket);
            }
        }
    });
    for (address, options, cause) in [
        (replying(&[0x15, 3, 3, 0, 2, 2, 0x50]), &[][..], "it speaks TLS"),
        (replying(b"HTTP/1.1 400 Bad Request\r\n\r\n"), &[], "its answer isn't Kafka's"),
        (plain_address, &tls, "doesn't speak TLS"),
    ] {
        let command = ["--wait", "2m", "--", "echo", "started"];
        let output = kafkascope(&[&["proxy", &address], options, &command].concat()).assert().code(2).stdout("");
        let error = String::from_utf8_lossy(&output.get_output().stderr);
        assert!(error.contains(cause) && !error.contains("is ready"), "{error}");
    }
}

#[test]
fn refuses_to_connect_to_itself() {
    // Another test may take the port in between.
    let attempt = |_| {
        let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port().to_string();
        stderr_of_usage_error(&["proxy", &format!("localhost:{port}"), "--listen", &port])
    };
    let error = (0..10).map(attempt).find(|error| !error.contains("the port is in use")).unwrap();
    assert!(error.contains("is the proxy itself"), "{error}");
}
