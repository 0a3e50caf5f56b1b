use kafkascope_traffic::capture::{Owner, Process};

use super::*;

fn at(milliseconds: i64) -> Time {
    Time::from_nanoseconds(milliseconds * Time::MILLISECOND)
}

/// Opens a connection at 100, which is looked up at 150. `then` adds what the capture shows afterwards. Returns the times from
/// which on entries hold, and whether they have a process, once the capture is complete up to each of some times.
fn entries(then: impl FnOnce(&mut ClientFinder, SocketEnds), times: &[i64]) -> Vec<Vec<(Time, bool)>> {
    let ((questions, asked), (answered, answers)) = (sync_channel(8), channel());
    let mut finder = ClientFinder::new(questions, answers);
    let socket = SocketEnds { local: "10.0.0.1:50000".parse().unwrap(), remote: "10.0.0.2:9092".parse().unwrap() };
    finder.open(socket.local, socket.remote, socket, at(100));
    let Question { client, server, since, .. } = asked.recv().unwrap();
    let owner = Owner::Known(Process::local(7, "java").unwrap().into());
    answered.send(LocalClient { client, server, since, seen: at(150), owner }).unwrap();
    then(&mut finder, socket);
    let brief = |entry: LocalClient| (entry.since, entry.owner != Owner::None);
    times.iter().map(|time| finder.take(at(*time)).into_iter().map(brief).collect()).collect()
}

#[test]
fn a_result_waits_until_the_capture_has_reached_its_time() {
    assert_eq!(entries(|_, _| {}, &[149, 150, 60_000]), [vec![], vec![(at(100), true)], vec![]]);
}

#[test]
fn a_socket_that_may_belong_to_a_later_connection_is_not_credited() {
    assert_eq!(entries(|finder, it| finder.close(it.remote, it.local, at(140)), &[200]), [[]]);
    assert_eq!(entries(|finder, it| finder.open(it.local, it.remote, it, at(140)), &[200]), [[]]);
}

#[test]
fn readers_are_told_when_a_connection_is_over() {
    let closed = entries(|finder, it| finder.close(it.local, it.remote, at(160)), &[200, 10_159, 10_160]);
    assert_eq!(closed, [vec![(at(100), true)], vec![], vec![(at(10_160), false)]]);
}

#[cfg(target_os = "linux")]
#[test]
fn both_ways_find_the_inode_that_the_socket_has() {
    use std::net::{TcpListener, TcpStream};

    use super::sockets::Sockets;

    // The last client has an IPv6 socket with IPv4 addresses.
    for (bound, called) in [("127.0.0.1", "127.0.0.1"), ("::1", "::1"), ("127.0.0.1", "::ffff:127.0.0.1")] {
        let Ok(listener) = TcpListener::bind((bound, 0)) else { continue };
        let Ok(client) = TcpStream::connect((called, listener.local_addr().unwrap().port())) else { continue };
        let ends = SocketEnds { local: client.local_addr().unwrap(), remote: client.peer_addr().unwrap() };
        for mut sockets in [Sockets::open(None).unwrap(), Sockets::table(None).unwrap()] {
            sockets.refresh();
            assert_eq!(sockets.inode(ends), Some(rustix::fs::fstat(&client).unwrap().st_ino), "{called}");
            assert_eq!([ends.local, ends.remote].map(|address| sockets.is_listening(address)), [false, true]);
            let stranger = SocketEnds { local: ends.remote, remote: SocketAddr::new(ends.local.ip(), 1) };
            assert_eq!(sockets.inode(stranger), None, "{called}");
        }
    }
}
