//! Arguments of `proxy`.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use clap::Args;

use super::SessionArgs;

/// Arguments of `proxy`.
#[derive(Debug, Args)]
#[command(after_help = PROXY_EXAMPLES)]
pub(crate) struct ProxyArgs {
    /// Brokers to connect to: HOST:PORT,...
    ///
    /// Takes precedence over `bootstrap.servers` in the file of --client-config.
    #[arg(value_name = "BOOTSTRAP")]
    pub(crate) bootstrap: Option<String>,
    /// Read brokers and TLS settings from a client's properties
    ///
    /// The file is that of a Java or librdkafka client. Without it, the proxy connects without TLS. SASL passes
    /// through: the client still logs in itself.
    #[arg(long, value_name = "FILE")]
    pub(crate) client_config: Option<PathBuf>,
    /// Listen on [IP:]PORT [default: 127.0.0.1:9900]
    ///
    /// Each broker gets one of the following ports. With port 0, any free ports are used. An address other than
    /// loopback needs --advertise.
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:9900", hide_default_value = true,
          value_parser = listen_address, allow_negative_numbers = true)]
    pub(crate) listen: SocketAddr,
    /// Tell clients to reach the proxy at HOST
    ///
    /// For clients in containers or on other machines. By default, it is the IP address of --listen. Traffic between
    /// clients and the proxy isn't encrypted.
    #[arg(long, value_name = "HOST", value_parser = host)]
    pub(crate) advertise: Option<String>,
    #[command(flatten)]
    pub(crate) session: SessionArgs,
}

const PROXY_EXAMPLES: &str = "The proxy prints the two settings to change in your client.
Saved files are readable only by you, and have secrets masked unless --show-secrets is given.

Examples:
  kafkascope proxy localhost:9092                       browse the traffic to a plain cluster
  kafkascope proxy --client-config client.properties    connect with the client's TLS settings
  kafkascope proxy localhost:9092 --check -w shop.pcapng
  kafkascope proxy kafka:9092 --listen 172.17.0.1:9900 --advertise host.docker.internal";

/// Parses `PORT`, `localhost:PORT` or `IP:PORT`.
fn listen_address(text: &str) -> Result<SocketAddr, &'static str> {
    let port = text.strip_prefix("localhost:").unwrap_or(text);
    let address = port.parse().map(|port: u16| (Ipv4Addr::LOCALHOST, port).into()).or_else(|_| text.parse());
    address.map_err(|_| "expected a port or an IP address with a port, such as 9900, 127.0.0.1:9900 or [::1]:9900")
}

/// Parses a host name or an IP address, and returns it without brackets.
fn host(text: &str) -> Result<String, &'static str> {
    /// The limit of DNS.
    const MAX_LENGTH: usize = 253;
    let bare = text.strip_prefix('[').and_then(|text| text.strip_suffix(']')).unwrap_or(text);
    let is_name = (1..=MAX_LENGTH).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
    match bare.parse::<IpAddr>() {
        Ok(address) if address.is_unspecified() => Err("clients can't connect to this address; name this machine"),
        Err(_) if !is_name => Err("expected a host name or an IP address, without a port"),
        _ => Ok(bare.to_owned()),
    }
}
