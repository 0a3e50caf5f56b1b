//! Checks that a broker answers, before a client depends on it.

use std::io::{self, ErrorKind, Read};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Duration;

use kafkascope_protocol::wire::frame::frame_size;

use super::address::Address;
use super::upstream::{Connector, TIMEOUT, Upstream};

/// Between attempts.
const PAUSE: Duration = Duration::from_millis(500);
/// `ApiVersions` v0, which brokers answer before a login, with the client id `kafkascope`.
const REQUEST: &[u8] = b"\0\0\0\x14\0\x12\0\0\0\0\0\x01\0\x0akafkascope";
/// Hundreds of APIs take a few kilobytes.
const MAX_RESPONSE: u32 = 1 << 16;

/// The result of an attempt. Texts have the address and the cause.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Status {
    Up(Address),
    /// A broker may still be starting.
    Down(String),
    /// Waiting won't help: the certificate or the listener is wrong.
    Wrong(String),
}

/// Tries all servers until the status isn't [`Status::Down`], or the receiver is dropped.
pub(super) fn start(connector: Arc<Connector>, servers: Vec<Address>) -> io::Result<Receiver<Status>> {
    let (sender, statuses) = channel();
    thread::Builder::new().spawn(move || {
        loop {
            let status = try_all(&connector, &servers);
            let is_down = matches!(status, Status::Down(_));
            if sender.send(status).is_err() || !is_down {
                break;
            }
            thread::sleep(PAUSE);
        }
    })?;
    Ok(statuses)
}

/// All at once, so that one that doesn't answer costs no time. As for a client, one that works is enough.
fn try_all(connector: &Arc<Connector>, servers: &[Address]) -> Status {
    let (sender, statuses) = channel();
    let mut worst = None;
    for address in servers {
        let (connector, address, sender) = (Arc::clone(connector), address.clone(), sender.clone());
        if let Err(error) = thread::Builder::new().spawn(move || sender.send(try_one(&connector, address))) {
            worst = Some(Status::Down(format!("cannot start a thread: {error}")));
        }
    }
    drop(sender);
    for status in statuses {
        match status {
            Status::Up(_) => return status,
            Status::Down(_) if worst.is_some() => {}
            _ => worst = Some(status),
        }
    }
    worst.unwrap_or_else(|| Status::Wrong("no broker to connect to".into()))
}

fn try_one(connector: &Connector, address: Address) -> Status {
    let (is_wrong, cause) = match connector.connect(&address).map(ask) {
        Ok(Ok(Answer::Kafka)) => return Status::Up(address),
        Ok(Ok(Answer::Tls)) if !connector.has_tls() => {
            (true, "it speaks TLS; give the client's TLS settings with --client-config or -X".to_owned())
        }
        Ok(Ok(_)) => (true, "its answer isn't Kafka's; check the port".to_owned()),
        Ok(Err(error)) => match error.kind() {
            ErrorKind::InvalidData => (true, error.to_string()),
            ErrorKind::TimedOut | ErrorKind::WouldBlock => (false, "it doesn't answer ApiVersions".to_owned()),
            _ => (false, "it closed the connection without an answer; check the port and security.protocol".to_owned()),
        },
        Err(error) if error.is_permanent || error.unreachable.is_some() => (error.is_permanent, error.cause),
        // A listener without TLS closes the connection, but so does a forwarded port whose broker isn't up yet.
        Err(error) => (connector.has_tls() && answers_without_tls(&address), error.cause),
    };
    let text = format!("{address}: {cause}");
    if is_wrong { Status::Wrong(text) } else { Status::Down(text) }
}

fn answers_without_tls(address: &Address) -> bool {
    matches!(Connector::default().connect(address).map(ask), Ok(Ok(Answer::Kafka)))
}

enum Answer {
    Kafka,
    Tls,
    Other,
}

fn ask(Upstream { mut reader, mut writer, socket }: Upstream) -> io::Result<Answer> {
    // If the broker has closed the connection, what it sent before that has the reason.
    let _ = (socket.set_read_timeout(Some(TIMEOUT)), writer.send(REQUEST));
    let (mut size, mut correlation) = ([0; 4], [0; 4]);
    reader.read_exact(&mut size)?;
    if let [0x15 | 0x16, 0x03, ..] = size {
        return Ok(Answer::Tls);
    }
    let Some(size @ 4..=MAX_RESPONSE) = frame_size(&size) else { return Ok(Answer::Other) };
    reader.read_exact(&mut correlation)?;
    // Closing with unread data would reset the connection, which brokers log.
    reader.read_exact(&mut vec![0; size as usize - 4])?;
    writer.finish();
    Ok(if correlation == [0, 0, 0, 1] { Answer::Kafka } else { Answer::Other })
}
