//! Finds the inodes of TCP sockets by their addresses, in the two ways in which `ss` does.

use std::fs::File;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::{AsFd, OwnedFd};

use foldhash::{HashMap, HashSet};
use netlink_packet_core::{NLM_F_DUMP, NLM_F_REQUEST, NetlinkMessage, NetlinkPayload};
use netlink_packet_sock_diag::SockDiagMessage;
use netlink_packet_sock_diag::constants::{AF_INET, AF_INET6, IPPROTO_TCP, TCP_LISTEN};
use netlink_packet_sock_diag::inet::{ExtensionFlags, InetRequest, InetResponseHeader, SocketId, StateFlags};
use procfs::net::TcpState;
use procfs::process::Process;
use rustix::net::{AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink, recv, send, socket_with};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use super::SocketEnds;

/// The sockets of one network namespace.
pub(super) enum Sockets {
    /// Asks for one socket at a time (`sock_diag(7)`), however many there are.
    Netlink(OwnedFd),
    /// Reads all of them from `/proc`, if we may not enter the namespace or the kernel lacks `sock_diag`.
    Table(Table),
}

pub(super) struct Table {
    /// A process in the namespace.
    process: Process,
    inodes: HashMap<SocketEnds, u64>,
    listening_ports: HashSet<u16>,
}

impl Sockets {
    /// This thread may then stay in the namespace of that process.
    pub(super) fn open(namespace_of: Option<u32>) -> Option<Self> {
        let enter = |pid| {
            let namespace = File::open(format!("/proc/{pid}/ns/net")).ok()?;
            move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network)).ok()
        };
        if namespace_of.is_none_or(|pid| enter(pid).is_some())
            && let Ok(socket) =
                socket_with(AddressFamily::NETLINK, SocketType::DGRAM, SocketFlags::CLOEXEC, Some(netlink::SOCK_DIAG))
            && knows_tcp(&socket)
        {
            return Some(Self::Netlink(socket));
        }
        Self::table(namespace_of)
    }

    pub(super) fn table(namespace_of: Option<u32>) -> Option<Self> {
        let process = namespace_of.map_or_else(Process::myself, |pid| Process::new(pid.cast_signed())).ok()?;
        Some(Self::Table(Table { process, inodes: HashMap::default(), listening_ports: HashSet::default() }))
    }

    /// Makes the next answers current.
    pub(super) fn refresh(&mut self) {
        let Self::Table(Table { process, inodes, listening_ports }) = self else { return };
        inodes.clear();
        listening_ports.clear();
        for entry in process.tcp().into_iter().chain(process.tcp6()).flatten() {
            if entry.state == TcpState::Listen {
                listening_ports.insert(entry.local_address.port());
            } else {
                inodes.insert(
                    canonical(SocketEnds { local: entry.local_address, remote: entry.remote_address }),
                    entry.inode,
                );
            }
        }
    }

    /// `None` if there is no such socket, or no process has it any more.
    pub(super) fn inode(&self, ends: SocketEnds) -> Option<u64> {
        let ends = canonical(ends);
        let inode = match self {
            Self::Netlink(socket) => find(socket, ends).filter(|found| found.state != TCP_LISTEN)?.inode.into(),
            Self::Table(table) => *table.inodes.get(&ends)?,
        };
        (inode != 0).then_some(inode)
    }

    /// Whether a server accepts connections at an address.
    pub(super) fn is_listening(&self, local: SocketAddr) -> bool {
        match self {
            // No connection comes from port 0, so the kernel finds the listener that would get one.
            Self::Netlink(socket) => {
                find(socket, canonical(SocketEnds { local, remote: SocketAddr::new(local.ip(), 0) })).is_some()
            }
            Self::Table(table) => table.listening_ports.contains(&local.port()),
        }
    }
}

/// A socket for both IP versions, as Java has them, shows IPv4 addresses as IPv6.
fn canonical(SocketEnds { local, remote }: SocketEnds) -> SocketEnds {
    let [local, remote] = [local, remote].map(|address| SocketAddr::new(address.ip().to_canonical(), address.port()));
    SocketEnds { local, remote }
}

/// Asks for a list of no sockets, which only fails if the kernel can't list any.
fn knows_tcp(socket: &OwnedFd) -> bool {
    matches!(request(socket, SocketId::new_v4(), NLM_F_DUMP), Some(NetlinkPayload::Done(done)) if done.code == 0)
}

/// The socket that would get a packet from the remote address to the local one.
fn find(socket: &OwnedFd, SocketEnds { local, remote }: SocketEnds) -> Option<InetResponseHeader> {
    const ANY_COOKIE: [u8; 8] = [0xff; 8];
    let id = SocketId {
        source_port: local.port(),
        destination_port: remote.port(),
        source_address: local.ip(),
        destination_address: remote.ip(),
        interface_id: 0,
        cookie: ANY_COOKIE,
    };
    match request(socket, id, 0)? {
        NetlinkPayload::InnerMessage(SockDiagMessage::InetResponse(response)) => Some(response.header),
        _ => None,
    }
}

fn request(socket: &OwnedFd, socket_id: SocketId, flags: u16) -> Option<NetlinkPayload<SockDiagMessage>> {
    let family = if matches!(socket_id.source_address, IpAddr::V4(_)) { AF_INET } else { AF_INET6 };
    let (extensions, states) = (ExtensionFlags::empty(), StateFlags::empty());
    let body = InetRequest { family, protocol: IPPROTO_TCP, extensions, states, socket_id };
    let mut message = NetlinkMessage::from(SockDiagMessage::InetRequest(body));
    message.header.flags = NLM_F_REQUEST | flags;
    message.finalize();
    let mut bytes = vec![0; message.buffer_len()];
    message.serialize(&mut bytes);
    send(socket, &bytes, SendFlags::empty()).ok()?;
    let mut reply = [0; 4096];
    let (length, _) = recv(socket, &mut reply, RecvFlags::empty()).ok()?;
    Some(NetlinkMessage::deserialize(reply.get(..length)?).ok()?.payload)
}
