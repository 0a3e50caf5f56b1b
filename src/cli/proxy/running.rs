//! Starts the proxy and its recording, and prints its notes. These steps are the same with and without a command.

use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use anyhow::bail;
use kafkascope_base::text::sanitize;
use kafkascope_base::threads;
use kafkascope_os::notes::Notes;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_proxy::client_config::ClientConfig;
use kafkascope_proxy::tap::{Feed, Limits, Masker, Tap};
use kafkascope_proxy::{self as proxy, Proxy, ProxyOptions};

use super::readiness::Readiness;
use crate::cli::args::ProxyArgs;
use crate::cli::context::Context;
use crate::cli::recording::Recording;
use crate::cli::terminal::log;

/// How often notes are printed.
const TICK: Duration = Duration::from_millis(50);

/// A proxy that listens, after its first attempt to reach a broker.
pub(super) struct Started {
    pub(super) proxy: Proxy,
    pub(super) tap: Tap,
    pub(super) feed: Feed,
    pub(super) warnings: Vec<String>,
    pub(super) readiness: Readiness,
}

pub(super) fn start(arguments: &ProxyArgs, config: ClientConfig, context: &Context) -> anyhow::Result<Started> {
    let warnings = warnings(arguments, &config);
    let (tap, feed) = Tap::new(Limits { packets: arguments.limits.packets, bytes: arguments.limits.size });
    let options = ProxyOptions {
        bootstrap: config.bootstrap,
        connector: Arc::new(config.connector),
        listen: arguments.listen,
        advertise: advertised_host(arguments)?,
    };
    let proxy = proxy::start(options, context.input.catalog, tap.clone())?;
    // A warning may explain the failure.
    let readiness = Readiness::check(&proxy).inspect_err(|_| warnings.iter().for_each(|text| log(text)))?;
    Ok(Started { proxy, tap, feed, warnings, readiness })
}

/// Starts `-w`. Call it after [`start`], so that a port in use or a wrong broker doesn't cost an earlier recording.
pub(super) fn record(feed: &mut Feed, recording: Option<&Recording>, context: &Context) -> anyhow::Result<()> {
    let Some(recording) = recording else { return Ok(()) };
    let decoding = DecodeOptions { decoders: None, ..context.input.decoding };
    let masker = (!decoding.show_secrets).then(|| Masker::new(decoding, context.input.conversation.clone()));
    Ok(feed.record(recording.start(context)?, masker)?)
}

/// Prints notes while something runs. They have a thread of their own, because standard output may be blocked.
pub(super) fn printing_notes<T>(notes: &Arc<Notes>, run: impl FnOnce() -> T) -> T {
    let (running, has_ended) = mpsc::channel::<()>();
    thread::scope(|scope| {
        threads::spawn_scoped(scope, move || {
            let mut is_running = true;
            while is_running {
                is_running = has_ended.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout);
                notes.take().iter().for_each(|note| log(note));
            }
        });
        let _running = running;
        run()
    })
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

fn warnings(ProxyArgs { listen, .. }: &ProxyArgs, config: &ClientConfig) -> Vec<String> {
    let mut warnings = config.warnings.clone();
    if !listen.ip().to_canonical().is_loopback() {
        warnings.push(format!("traffic and passwords are unencrypted between clients and {}", listen.ip()));
    }
    if config.has_client_certificate {
        warnings
            .push("the proxy presents your client certificate: anyone who reaches its ports acts as you".to_owned());
    }
    warnings.iter().map(|warning| format!("warning: {}", sanitize(warning))).collect()
}
