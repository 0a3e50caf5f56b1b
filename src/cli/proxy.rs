//! `kafkascope proxy`: shows the traffic of clients that connect through it.

mod child;
mod command;
mod readiness;
mod running;

use std::io::{self, ErrorKind};
use std::sync::mpsc::{self, Sender};
use std::time::Duration;

use anyhow::bail;
use kafkascope_base::threads;
use kafkascope_os::process;
use kafkascope_proxy::Proxy;
use kafkascope_proxy::client_config::{self, Application, ClientConfig, Sources};
use kafkascope_proxy::command::ClientCommand;
use kafkascope_proxy::tap::Tap;
use kafkascope_tui::{ProxyInfo, Subject};

use self::readiness::Readiness;
use self::running::{Started, printing_notes, record, start};
use super::args::ProxyArgs;
use super::context::Context;
use super::exit::{self, End};
use super::recording::DEFAULT_BACKLOG;
use super::session::{Control, Origin, Session, Source};
use super::terminal::log;

pub(super) fn run(arguments: &ProxyArgs, context: &mut Context) -> anyhow::Result<End> {
    let file = context.input.topics.brokers().settings_file().cloned();
    let options = arguments.settings()?;
    if arguments.command.is_empty() {
        if arguments.all && !arguments.session.check {
            bail!("--all is for findings, so it needs a command or --check");
        }
        let (file, application) = (file.as_ref(), Application::around(file.as_ref()));
        let config =
            config(&Sources { file, application: Some(&application), options, ..Sources::default() }, context)?;
        context.output.protect(config.files.iter().cloned())?;
        return serve(arguments, config, context);
    }
    let variables =
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let client = ClientCommand::new(arguments.command.clone(), variables.collect(), file, options)
        .map_err(anyhow::Error::msg)?;
    let config = config(&client.sources(), context)?;
    if context.input.topics.has_broker() {
        context.input.topics.brokers().use_settings_of_command(&client.sources());
    }
    context.output.protect(config.files.iter().chain(client.files().map(|file| &file.path)).cloned())?;
    command::run(arguments, &client, config, context)
}

fn config(sources: &Sources<'_>, context: &Context) -> anyhow::Result<ClientConfig> {
    let mut config = ClientConfig::read(sources).map_err(anyhow::Error::msg)?;
    config.warnings.extend(sources.options.iter().filter_map(|(key, _)| client_config::unused_key(key)));
    let mut files = sources.file.into_iter().chain(sources.command_file);
    if !context.input.has_registry
        && let Some(file) = files.find(|file| file.names_registry())
    {
        // The URL isn't repeated, because it may have a password.
        let advice = "to decode records with its schemas, add --registry URL";
        config.warnings.push(format!("schema.registry.url in {} isn't used; {advice}", file.path.display()));
    }
    match sources.file {
        _ if !config.bootstrap.is_empty() => Ok(config),
        Some(file) => {
            bail!("{} has no bootstrap.servers; name a broker: kafkascope proxy HOST:PORT", file.path.display())
        }
        None => {
            bail!("no broker to connect to; give its HOST:PORT, or your client's settings with --client-config FILE")
        }
    }
}

/// Shows the traffic of clients that the user starts.
fn serve(arguments: &ProxyArgs, config: ClientConfig, context: &Context) -> anyhow::Result<End> {
    let session = Session::prepare(&arguments.session, context)?;
    let protocol = config.local_protocol();
    process::raise_file_limit();
    let Started { proxy, tap, mut feed, mut warnings, readiness } = start(arguments, config, context)?;
    process::lower_priority();
    let source = Source {
        duration: arguments.limits.duration,
        buffer: DEFAULT_BACKLOG,
        origin: Origin::Proxy,
        clock: tap.clock(),
    };
    let mut recording = session.recording();
    if let Some(recording) = &recording {
        recording.proxy_notes.get_or_init(|| tap.notes());
    }
    // The terminal UI reads the names of topics later, so its recording starts with its input.
    if !session.is_interactive() {
        record(&mut feed, recording.take().as_ref(), context)?;
    }

    if context.input.topics.brokers().settings_file().is_none() && arguments.properties.is_empty() {
        warnings.push("a client with SASL needs SASL_PLAINTEXT instead of PLAINTEXT".to_owned());
    }
    let (address, notes) = (&proxy.address, tap.notes());
    let settings = [format!("bootstrap.servers={address}"), format!("security.protocol={protocol}")];
    let info = ProxyInfo { settings, warnings, notes: tap.notes() };
    for warning in &info.warnings {
        log(warning);
    }
    match readiness.waiting() {
        Some(text) if session.is_interactive() => notes.add(&text),
        Some(text) => log(&text),
        None => {}
    }
    let ready = if readiness.broker.is_ok() { "the proxy is ready; " } else { "" };
    log(&format!("{ready}{}\n{}", ProxyInfo::INSTRUCTION, info.settings.join("\n")));

    let (ended, has_ended) = mpsc::channel();
    let ending = Ending { tap, ended };
    let remedy = format!("set the client's {}", info.settings.join(" and "));
    let failure = keep_trying(readiness, proxy.clone(), ending.clone(), remedy.clone());
    let start = || {
        record(&mut feed, recording.as_ref(), context)?;
        Ok((feed, ending))
    };
    let subject = Subject { name: format!("proxy {address}"), proxy: Some(info), ..Subject::default() };
    let end = if session.is_interactive() {
        session.run(subject, source, start)?
    } else {
        let end = printing_notes(&notes, || {
            session.run(subject, source, start).inspect_err(|error| {
                if exit::is_broken_pipe(error) {
                    log("the output was closed, so the proxy ends");
                } else if is_disk_full(error) && has_ended.try_recv().is_err() {
                    log(&format!("{error:#}; nothing more is printed or saved, but forwarding goes on"));
                    // Until a signal or --duration ends the session.
                    let _ = has_ended.recv();
                }
            })
        })?;
        exit::check_recording(&notes)?;
        end
    };
    if let Ok(error) = failure.try_recv() {
        return Err(error);
    }
    if !proxy.has_had_client() {
        context.terminal.note(&format!("no client has connected; {remedy}"));
    }
    Ok(end)
}

/// Waits in the background for a broker, and then for a client. A wrong broker ends the session with an error.
fn keep_trying(
    mut readiness: Readiness,
    proxy: Proxy,
    ending: Ending,
    remedy: String,
) -> mpsc::Receiver<anyhow::Error> {
    let (failed, failure) = mpsc::channel();
    threads::spawn(move || {
        let (notes, was_down) = (ending.tap.notes(), readiness.broker.is_err());
        if let Err(error) = readiness.wait(Duration::MAX) {
            // For the terminal UI, which stays open.
            notes.add(&format!("nothing more is shown: {error}"));
            drop(failed.send(error));
            return ending.drain();
        }
        if let (true, Ok(broker)) = (was_down, &readiness.broker) {
            notes.add(&format!("the proxy is ready: {broker} answers"));
        }
        readiness::expect_client(&proxy, notes, remedy);
    });
    failure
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

    fn end_recording(&self) {
        self.tap.end();
    }
}
