//! Arguments of `proxy`.

use std::ffi::OsString;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use anyhow::{Context, anyhow};
use clap::Args;
use clap::builder::ArgPredicate;
use kafkascope_base::quantity::duration;
use kafkascope_findings::Severity;
use kafkascope_proxy::address::Address;
use kafkascope_proxy::client_config::Setting;

use super::interface::LimitArgs;
use super::session::SessionArgs;
use super::shared::severity;

/// The heading in the help.
const COMMAND: &str = "With a command";
/// A command has standard output, and decides when the proxy ends.
const NOT_WITH_COMMAND: [&str; 12] = [
    "list",
    "fields",
    "exchanges",
    "records",
    "check",
    "describe",
    "events",
    "export",
    "keep_on",
    "packets",
    "duration",
    "size",
];

/// Arguments of `proxy`.
#[derive(Debug, Args)]
#[command(after_help = PROXY_EXAMPLES)]
pub(crate) struct ProxyArgs {
    /// Brokers to connect to: HOST:PORT,...
    ///
    /// Takes precedence over the client's settings.
    #[arg(value_name = "BOOTSTRAP")]
    pub(crate) bootstrap: Option<String>,
    /// Run this client, and report on it when it ends
    ///
    /// The proxy takes brokers and TLS settings from the arguments of kcat and Kafka's tools, and from the files of a
    /// Spring Boot jar. The command gets the proxy's address in its arguments, in a private copy of its Kafka
    /// properties, and in `KAFKA_BOOTSTRAP_SERVERS` and the variables of Spring Boot and kcat. Warnings say where a
    /// broker's address remains. The description and findings go to standard error or -o. If the command fails, its
    /// exit code is passed on.
    ///
    /// The command has standard output, and decides when the proxy ends. So these options are refused beside it: --list,
    /// --fields, --exchanges, --records, --check, --describe, --events, --export, --keep-on, --count, --packets,
    /// --duration and --size.
    #[arg(value_name = "COMMAND", last = true, conflicts_with_all = NOT_WITH_COMMAND)]
    pub(crate) command: Vec<OsString>,
    /// Set a property of the proxy: security.protocol=SSL
    ///
    /// Takes precedence over the client's settings, and isn't passed on to the client. Can be repeated.
    #[arg(short = 'X', value_name = "KEY=VALUE")]
    pub(crate) properties: Vec<String>,
    /// Listen on [IP:]PORT [default: 127.0.0.1:9900]
    ///
    /// Each broker gets one of the following ports. With port 0, the default with a command, any free ports are used.
    /// An address other than loopback needs --advertise.
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:9900", hide_default_value = true,
          default_value_if("command", ArgPredicate::IsPresent, "0"),
          value_parser = listen_address, allow_negative_numbers = true)]
    pub(crate) listen: SocketAddr,
    /// Tell clients to reach the proxy at HOST
    ///
    /// For clients in containers or on other machines. By default, it is the IP address of --listen. Traffic between
    /// clients and the proxy isn't encrypted.
    #[arg(long, value_name = "HOST", value_parser = host)]
    pub(crate) advertise: Option<String>,
    /// Exit with code 1 if a finding has this severity: note, warning or error
    ///
    /// A higher severity counts as well. The exit code is 2 if there is nothing to judge: no client has connected, or
    /// traffic was dropped.
    #[arg(long, value_name = "LEVEL", hide_possible_values = true, value_parser = severity(), requires = "command",
          help_heading = COMMAND)]
    pub(crate) fail_on: Option<Severity>,
    /// Print all findings, not just what fits on a screen
    ///
    /// Violations of the protocol are always printed. So is every finding of --check.
    #[arg(short, long, help_heading = COMMAND)]
    pub(crate) all: bool,
    /// Wait at most TIME for a broker before starting the command
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = duration, allow_negative_numbers = true,
          requires = "command", help_heading = COMMAND)]
    pub(crate) wait: Duration,
    #[command(flatten)]
    pub(crate) session: SessionArgs,
    #[command(flatten)]
    pub(crate) limits: LimitArgs,
}

impl ProxyArgs {
    /// The settings that the user has chosen for the proxy.
    pub(crate) fn settings(&self) -> anyhow::Result<Vec<Setting>> {
        let mut settings = Vec::new();
        for property in &self.properties {
            // The text isn't repeated, because it may be a password.
            let (key, value) = property.split_once('=').context("-X needs KEY=VALUE, such as security.protocol=SSL")?;
            settings.push((key.to_owned(), value.to_owned()));
        }
        if let Some(servers) = &self.bootstrap {
            Address::parse_list(servers).map_err(|error| anyhow!("invalid bootstrap servers: {error}"))?;
            settings.push(("bootstrap.servers".to_owned(), servers.clone()));
        }
        Ok(settings)
    }
}

const PROXY_EXAMPLES: &str = "Without a command, the proxy prints the two settings to change in your client.
Saved files are readable only by you, and have secrets masked unless --show-secrets is given.

Examples:
  kafkascope proxy -- kcat -F kcat.conf -C -t orders    run and check a client
  kafkascope proxy localhost:9092 --fail-on warning -- ./integration-test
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
