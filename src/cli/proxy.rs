//! `kafkascope proxy`: shows the traffic of clients that connect through it.

use std::thread;
use std::time::Duration;

use anyhow::{anyhow, bail};

use super::args::{Common, ProxyArgs};
use super::common::{self, End};
use super::session::{Control, Session};
use crate::proxy::address::Address;
use crate::proxy::client_config::ClientConfig;
use crate::proxy::tap::{Limits, Tap};
use crate::proxy::{self, ProxyOptions};
use crate::tui::Subject;

pub(super) fn run(arguments: &ProxyArgs, common: &Common) -> anyhow::Result<End> {
    let config = arguments.client_config.as_deref().map(ClientConfig::read).transpose();
    let config = config.map_err(|error| anyhow!(error))?.unwrap_or_default();
    let bootstrap = match &arguments.bootstrap {
        Some(text) => Address::parse_list(text).map_err(|error| anyhow!("invalid bootstrap servers: {error}"))?,
        None => config.bootstrap,
    };
    if bootstrap.is_empty() {
        bail!("no brokers to connect to");
    }
    let session = Session::prepare(&arguments.session, common)?;
    let (tap, feed) = Tap::new(Limits { packets: arguments.session.packets, bytes: arguments.session.size });
    let host = arguments.advertise.clone().unwrap_or_else(|| arguments.listen.ip().to_string());
    let options =
        ProxyOptions { bootstrap, connector: config.connector, listen: arguments.listen, advertise: host.clone() };
    let port = proxy::start(options, common::catalog(common)?, tap.clone())?.port();
    let protocol = if config.has_sasl { "SASL_PLAINTEXT" } else { "PLAINTEXT" };
    let address = Address { host, port };
    common::log(&format!(
        "change two settings of your client:\nbootstrap.servers={address}\nsecurity.protocol={protocol}"
    ));
    let notes = tap.notes();
    thread::spawn(move || {
        loop {
            notes.take().iter().for_each(|note| common::log(note));
            thread::sleep(Duration::from_millis(50));
        }
    });
    session.run(Subject { name: "proxy".to_owned(), ..Subject::default() }, || Ok((feed, tap)))
}

impl Control for Tap {
    fn drain(&self) {
        self.end();
    }
}
