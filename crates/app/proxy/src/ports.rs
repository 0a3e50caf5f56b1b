//! The local port of each broker.

use std::collections::HashMap;
use std::io;
use std::net::{SocketAddr, TcpListener};

use super::address::Address;
use super::rewrite::Node;

/// Maximum number of brokers.
const MAX_NODES: usize = 1000;
/// Node ids are mapped to this many ports after the bootstrap port.
/// Node N gets the bootstrap port + 1 + (N mod 99).
const PORTS: u32 = 99;

/// Ports belong to node ids, not to addresses: brokers move, and clients remember their ports.
#[derive(Debug)]
pub(super) struct Ports {
    /// As the user gave it.
    bootstrap: SocketAddr,
    nodes: HashMap<Node, (u16, Address)>,
}

impl Ports {
    pub(super) fn new(bootstrap: SocketAddr) -> Self {
        Self { bootstrap, nodes: HashMap::new() }
    }

    /// The latest address of a node.
    pub(super) fn address(&self, node: Node) -> Option<&Address> {
        self.nodes.get(&node).map(|(_, address)| address)
    }

    /// Notes the address of a node, and returns its port. For a new node, `serve` is given the listener.
    pub(super) fn update(
        &mut self,
        node: Node,
        address: Address,
        serve: impl FnOnce(TcpListener) -> io::Result<()>,
    ) -> Result<u16, String> {
        if let Some((port, known)) = self.nodes.get_mut(&node) {
            *known = address;
            return Ok(*port);
        }
        let failed = |why: &dyn std::fmt::Display| format!("cannot open a port for broker {}: {why}", node.id);
        if self.nodes.len() >= MAX_NODES {
            return Err(failed(&format!("there are more than {MAX_NODES} brokers")));
        }
        let listener = self.bind(node).map_err(|error| failed(&error))?;
        let port = listener.local_addr().map_err(|error| failed(&error))?.port();
        serve(listener).map_err(|error| failed(&error))?;
        self.nodes.insert(node, (port, address));
        Ok(port)
    }

    /// Binds the port that a node had in earlier runs or, if that is in use, the next free one.
    fn bind(&self, node: Node) -> io::Result<TcpListener> {
        let bind = |port| TcpListener::bind(SocketAddr::new(self.bootstrap.ip(), port));
        let first =
            self.bootstrap.port().checked_add(1 + (node.id % PORTS) as u16).filter(|_| self.bootstrap.port() > 0);
        let mut results = first.into_iter().flat_map(|first| first..=u16::MAX).take(2 * MAX_NODES).map(bind);
        let is_in_use = |error: &io::Error| error.kind() == io::ErrorKind::AddrInUse;
        results.find(|result| !result.as_ref().is_err_and(is_in_use)).unwrap_or_else(|| bind(0))
    }
}
