//! `kafkascope proxy`: shows the traffic of clients that connect through it.

use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread;
use std::time::Duration;

use anyhow::{anyhow, bail};
use kafkascope_base::text::sanitize;
use kafkascope_io::notes::Notes;
use kafkascope_io::os::files::Readers;
use kafkascope_io::os::process;
use kafkascope_proxy::address::Address;
use kafkascope_proxy::client_config::ClientConfig;
use kafkascope_proxy::tap::{Limits, Masker, Tap};
use kafkascope_proxy::{self as proxy, ProxyOptions};
use kafkascope_tui::{ProxyInfo, Subject};

use super::args::{Common, ProxyArgs};
use super::common::{self, End};
use super::session::{Control, Session};

/// How often notes are printed.
const TICK: Duration = Duration::from_millis(50);

pub(super) fn run(arguments: &ProxyArgs, common: &mut Common) -> anyhow::Result<End> {
    let host = advertised_host(arguments)?;
    let config = arguments.client_config.as_deref().map(ClientConfig::read).transpose();
    let config = config.map_err(|error| anyhow!(error))?.unwrap_or_default();
    let bootstrap = bootstrap(arguments, &config)?;
    common.inputs.extend(config.files.iter().cloned());
    common.readers = Readers::Owner;
    let common = &*common;
    let session = Session::prepare(&arguments.session, common)?;
    let catalog = common::catalog(common)?;

    let warnings = warnings(arguments, &config);
    let (tap, mut feed) = Tap::new(Limits { packets: arguments.session.packets, bytes: arguments.session.size });
    let options =
        ProxyOptions { bootstrap, connector: config.connector, listen: arguments.listen, advertise: host.clone() };
    process::raise_file_limit();
    let address = Address { host, port: proxy::start(options, catalog, tap.clone())?.port() };
    process::lower_priority();
    // Only now, so that a port in use doesn't cost an earlier recording.
    if let Some(recording) = session.recording() {
        let recorder = recording.start()?;
        let masker = || Masker::new(common::decoding(catalog, common), common.capture.conversation());
        feed.record(recorder, (!common.show_secrets).then(masker))?;
    }

    let protocol = if config.has_sasl { "SASL_PLAINTEXT" } else { "PLAINTEXT" };
    let settings = [format!("bootstrap.servers={address}"), format!("security.protocol={protocol}")];
    let info = ProxyInfo { settings, warnings, notes: tap.notes() };
    for warning in &info.warnings {
        common::log(warning);
    }
    common::log(&format!("{}\n{}", ProxyInfo::INSTRUCTION, info.settings.join("\n")));

    let (ended, has_ended) = mpsc::channel();
    let start = || Ok((feed, Ending { tap: tap.clone(), ended }));
    let subject = Subject { name: format!("proxy {address}"), proxy: Some(info), ..Subject::default() };
    if session.is_interactive() {
        return session.run(subject, start);
    }
    let notes = tap.notes();
    let end = printing_notes(&notes, || {
        session.run(subject, start).inspect_err(|error| {
            if common::is_broken_pipe(error) {
                common::log("the output was closed, so the proxy ends");
            } else if is_disk_full(error) && has_ended.try_recv().is_err() {
                common::log(&format!("{error:#}; nothing more is printed or saved, but forwarding goes on"));
                // Until a signal or --duration ends the session.
                let _ = has_ended.recv();
            }
        })
    })?;
    common::check_recording(&notes).map(|()| end)
}

/// The host that clients connect to. Refuses to be reachable from other machines by accident.
fn advertised_host(ProxyArgs { listen, advertise, .. }: &ProxyArgs) -> anyhow::Result<String> {
    match advertise {
        Some(host) => Ok(host.clone()),
        None if listen.ip().to_canonical().is_loopback() => Ok(listen.ip().to_string()),
        None => bail!(
            "--listen {listen} isn't a loopback address, so others could connect and read unencrypted traffic; \
             to allow that, add --advertise HOST with the name by which clients reach this machine"
        ),
    }
}

fn bootstrap(arguments: &ProxyArgs, config: &ClientConfig) -> anyhow::Result<Vec<Address>> {
    let servers = match &arguments.bootstrap {
        Some(text) => Address::parse_list(text).map_err(|error| anyhow!("invalid bootstrap servers: {error}"))?,
        None => config.bootstrap.clone(),
    };
    match &arguments.client_config {
        _ if !servers.is_empty() => Ok(servers),
        Some(path) => bail!("{} has no bootstrap.servers; name a broker: kafkascope proxy HOST:PORT", path.display()),
        None => {
            bail!("no broker to connect to; give its HOST:PORT, or your client's settings with --client-config FILE")
        }
    }
}

fn warnings(ProxyArgs { listen, client_config, .. }: &ProxyArgs, config: &ClientConfig) -> Vec<String> {
    let mut warnings = config.warnings.clone();
    if !listen.ip().to_canonical().is_loopback() {
        warnings.push(format!("traffic and passwords are unencrypted between clients and {}", listen.ip()));
    }
    if config.has_client_certificate {
        warnings
            .push("the proxy presents your client certificate: anyone who reaches its ports acts as you".to_owned());
    }
    let hint =
        client_config.is_none().then(|| "a client with SASL needs SASL_PLAINTEXT instead of PLAINTEXT".to_owned());
    warnings.iter().map(|warning| format!("warning: {}", sanitize(warning))).chain(hint).collect()
}

/// Prints notes while something runs. They have a thread of their own, because standard output may be blocked.
fn printing_notes<T>(notes: &Arc<Notes>, run: impl FnOnce() -> T) -> T {
    let (running, has_ended) = mpsc::channel::<()>();
    thread::scope(|scope| {
        scope.spawn(move || {
            let mut is_running = true;
            while is_running {
                is_running = has_ended.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout);
                notes.take().iter().for_each(|note| common::log(note));
            }
        });
        let _running = running;
        run()
    })
}

fn is_disk_full(error: &anyhow::Error) -> bool {
    let mut kinds = error.chain().filter_map(|cause| cause.downcast_ref().map(io::Error::kind));
    kinds.any(|kind| matches!(kind, ErrorKind::StorageFull | ErrorKind::QuotaExceeded | ErrorKind::FileTooLarge))
}

/// Ends the session.
#[derive(Clone)]
struct Ending {
    tap: Tap,
    ended: Sender<()>,
}

impl Control for Ending {
    fn drain(&self) {
        self.tap.end();
        // Without a receiver, the process is about to end.
        let _ = self.ended.send(());
    }
}
