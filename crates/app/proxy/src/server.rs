//! Accepts clients, and connects each to the broker that its port stands for.

use std::io;
use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::mpsc::Receiver;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use anyhow::{Context, bail};
use kafkascope_base::threads::lock;
use kafkascope_protocol::protocol::Catalog;

use super::address::Address;
use super::budget::Budget;
use super::connection::{self, Host, STACK};
use super::ports::Ports;
use super::probe::{self, Status};
use super::rewrite::{Node, Rewriter};
use super::tap::Tap;
use super::upstream::{self, ConnectError, Connector};

/// Maximum number of clients. Further ones wait until one has left.
const MAX_CONNECTIONS: usize = 2000;
/// Memory for responses that are held until they are complete.
const RESPONSE_MEMORY: usize = 128 << 20;
/// Pause after a failure to accept, which is mostly for lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// What to listen on and connect to.
#[derive(Debug)]
pub struct ProxyOptions {
    /// At least one.
    pub bootstrap: Vec<Address>,
    pub connector: Arc<Connector>,
    /// For bootstrap connections. Brokers get the ports after it, or any free ones if its port is 0.
    pub listen: SocketAddr,
    /// The host that clients are given for all brokers.
    pub advertise: String,
}

/// Starts forwarding on threads that run until the process ends.
pub fn start(options: ProxyOptions, catalog: &'static Catalog, tap: Tap) -> anyhow::Result<Proxy> {
    let listen = options.listen;
    let listener = match TcpListener::bind(listen) {
        Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
            bail!("cannot listen on {listen}: the port is in use; choose another one with --listen")
        }
        bound => bound.with_context(|| format!("cannot listen on {listen}"))?,
    };
    let address = listener.local_addr()?;
    if let Some(own) = options.bootstrap.iter().find(|server| leads_to(server, address)) {
        bail!("{own} is the proxy itself; give the address of a broker, and the client's original settings");
    }
    let address = Address { host: options.advertise.clone(), port: address.port() };
    let server = Arc::new(Server {
        options,
        tap,
        rewriter: Rewriter::new(catalog),
        budget: Budget::new(RESPONSE_MEMORY),
        ports: Mutex::new(Ports::new(listen)),
        next_bootstrap: AtomicUsize::new(0),
        has_had_client: AtomicBool::new(false),
        connections: Mutex::new(0),
        connection_ended: Condvar::new(),
    });
    listen_for(&server, listener, None).context("cannot start a thread")?;
    Ok(Proxy { address, server })
}

/// A proxy that is running.
#[derive(Debug, Clone)]
pub struct Proxy {
    /// What clients use as `bootstrap.servers`.
    pub address: Address,
    server: Arc<Server>,
}

impl Proxy {
    /// The bootstrap servers that it stands for.
    pub fn brokers(&self) -> &[Address] {
        &self.server.options.bootstrap
    }

    /// Asks the bootstrap servers for their API versions until one answers or is wrong. The tap doesn't see that.
    pub fn probe(&self) -> anyhow::Result<Receiver<Status>> {
        probe::start(Arc::clone(&self.server.options.connector), self.brokers().to_vec())
            .context("cannot start a thread")
    }

    pub fn has_had_client(&self) -> bool {
        self.server.has_had_client.load(Ordering::Relaxed)
    }

    /// Waits for a limited time until all connections have ended.
    pub fn wait_until_idle(&self, limit: Duration) {
        drop(
            self.server.connection_ended.wait_timeout_while(lock(&self.server.connections), limit, |count| *count > 0),
        );
    }
}

/// Whether a connection to a server could arrive at a listener.
fn leads_to(server: &Address, listener: SocketAddr) -> bool {
    let is_listener = |address: &SocketAddr| {
        let (ip, own) = (address.ip().to_canonical(), listener.ip().to_canonical());
        // Only the addresses of this machine can be bound.
        ip == own
            || (ip.is_unspecified() && own.is_loopback())
            || (own.is_unspecified() && UdpSocket::bind((ip, 0)).is_ok())
    };
    server.port == listener.port()
        && upstream::resolve(server, upstream::TIMEOUT).is_ok_and(|all| all.iter().any(is_listener))
}

#[derive(Debug)]
struct Server {
    options: ProxyOptions,
    tap: Tap,
    rewriter: Rewriter,
    budget: Budget,
    ports: Mutex<Ports>,
    /// The bootstrap server that is tried first: the last one that worked.
    next_bootstrap: AtomicUsize,
    has_had_client: AtomicBool,
    connections: Mutex<usize>,
    connection_ended: Condvar,
}

/// Accepts the clients of a node, or of the bootstrap servers.
fn listen_for(server: &Arc<Server>, listener: TcpListener, node: Option<Node>) -> io::Result<()> {
    let server = Arc::clone(server);
    let accept = move || {
        loop {
            let started = listener.accept().and_then(|(client, address)| {
                let slot = Slot::take(&server);
                thread::Builder::new().stack_size(STACK).spawn(move || serve(&slot.0, &client, address, node))
            });
            if let Err(error) = started {
                server.tap.note(&format!("cannot accept a client: {error}"));
                thread::sleep(ACCEPT_PAUSE);
            }
        }
    };
    thread::Builder::new().stack_size(STACK).spawn(accept).map(drop)
}

fn serve(server: &Arc<Server>, client: &TcpStream, from: SocketAddr, node: Option<Node>) {
    let bootstrap = &server.options.bootstrap;
    let targets: Vec<(usize, Address)> = if let Some(node) = node {
        lock(&server.ports).address(node).cloned().map(|address| (0, address)).into_iter().collect()
    } else {
        let first = server.next_bootstrap.load(Ordering::Relaxed);
        bootstrap.iter().cloned().enumerate().cycle().skip(first).take(bootstrap.len()).collect()
    };
    for (position, address) in targets {
        match server.options.connector.connect(&address) {
            Ok(upstream) if upstream.socket.peer_addr().ok() == client.local_addr().ok() => {
                server.tap.note(&format!("{address} is the proxy itself; give the address of a broker"));
            }
            Ok(upstream) => {
                if node.is_none() {
                    server.next_bootstrap.store(position, Ordering::Relaxed);
                }
                match connection::forward(server, client, upstream, &address) {
                    // One side has left already.
                    Err(error) if error.kind() == io::ErrorKind::NotConnected => {}
                    Err(error) => server.tap.note(&format!("cannot forward a connection to {address}: {error}")),
                    Ok(()) => {}
                }
                return;
            }
            Err(ConnectError { cause, unreachable, .. }) => {
                if let Some((broker, how)) = unreachable {
                    server.tap.unreachable(from, broker, how);
                }
                let broker = node.map_or_else(String::new, |node| format!("broker {} at ", node.id));
                server.tap.note(&format!("cannot connect to {broker}{address}: {cause}"));
            }
        }
    }
}

impl Host for Arc<Server> {
    fn tap(&self) -> &Tap {
        &self.tap
    }

    fn rewriter(&self) -> &Rewriter {
        &self.rewriter
    }

    fn budget(&self) -> &Budget {
        &self.budget
    }

    fn has_tls(&self) -> bool {
        self.options.connector.has_tls()
    }

    fn local_address(&self, node: Node, address: Address) -> Result<Address, String> {
        let port = lock(&self.ports).update(node, address, |listener| listen_for(self, listener, Some(node)))?;
        Ok(Address { host: self.options.advertise.clone(), port })
    }
}

/// Counts a client for as long as it lives.
struct Slot(Arc<Server>);

impl Slot {
    /// Waits until there is room for another client.
    fn take(server: &Arc<Server>) -> Self {
        server.has_had_client.store(true, Ordering::Relaxed);
        let connections = lock(&server.connections);
        if *connections >= MAX_CONNECTIONS {
            server.tap.note(&format!("{MAX_CONNECTIONS} clients are connected; further ones have to wait"));
        }
        let waited = server.connection_ended.wait_while(connections, |count| *count >= MAX_CONNECTIONS);
        *waited.unwrap_or_else(PoisonError::into_inner) += 1;
        Self(Arc::clone(server))
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        *lock(&self.0.connections) -= 1;
        self.0.connection_ended.notify_all();
    }
}
