//! Accepts clients, and connects each to the broker that its port stands for.

use std::io;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use anyhow::{Context, bail};
use kafkascope_protocol::protocol::Catalog;

use super::address::Address;
use super::budget::Budget;
use super::connection::{self, Host, STACK};
use super::ports::Ports;
use super::rewrite::{Node, Rewriter};
use super::tap::Tap;
use super::upstream::{ConnectError, Connector};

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
    pub connector: Connector,
    /// For bootstrap connections. Brokers get the ports after it, or any free ones if its port is 0.
    pub listen: SocketAddr,
    /// The host that clients are given for all brokers.
    pub advertise: String,
}

/// Starts forwarding on threads that run until the process ends. Returns the address for bootstrap connections.
pub fn start(options: ProxyOptions, catalog: &'static Catalog, tap: Tap) -> anyhow::Result<SocketAddr> {
    let listen = options.listen;
    let listener = match TcpListener::bind(listen) {
        Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
            bail!("cannot listen on {listen}: the port is in use; choose another one with --listen")
        }
        bound => bound.with_context(|| format!("cannot listen on {listen}"))?,
    };
    let address = listener.local_addr()?;
    let server = Arc::new(Server {
        options,
        tap,
        rewriter: Rewriter::new(catalog),
        budget: Budget::new(RESPONSE_MEMORY),
        ports: Mutex::new(Ports::new(listen)),
        next_bootstrap: AtomicUsize::new(0),
        connections: Mutex::new(0),
        connection_ended: Condvar::new(),
    });
    listen_for(&server, listener, None).context("cannot start a thread")?;
    Ok(address)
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
            Err(ConnectError { cause, unreachable }) => {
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
        self.0.connection_ended.notify_one();
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // No holder can leave the value inconsistent.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
