//! Resolves `--topics` and `--client-config`. Nothing connects yet.

use std::path::PathBuf;

use anyhow::{anyhow, bail};
use kafkascope_config::values::Setting;
use kafkascope_proxy::client_config::SettingsFile;

use crate::cli::args::{Command, CommandLine};
use crate::cli::input::Input;
use crate::cli::output::Output;
use crate::cli::terminal::Terminal;
use crate::cli::topics::{Brokers, TopicSources};

pub(super) fn sources(
    line: &CommandLine,
    configured: &'static [Setting<PathBuf>],
    terminal: Terminal,
) -> anyhow::Result<TopicSources> {
    let capture = &line.common.capture;
    if line.prints_documentation() {
        return TopicSources::new(&[], Brokers::default(), configured, terminal);
    }
    let file = capture.client_config.as_deref().map(SettingsFile::read).transpose().map_err(anyhow::Error::msg)?;
    let options = if let Command::Proxy(proxy) = &line.command { proxy.settings()? } else { Vec::new() };
    let mut sources = TopicSources::new(&capture.topics, Brokers::new(file, options), configured, terminal)?;
    sources.has_topic_option = matches!(line.command, Command::Describe(_) | Command::Check(_));
    Ok(sources)
}

/// Refuses settings that are invalid or of no use, and protects the files that they name. The proxy does that itself.
pub(super) fn check_client_config(line: &CommandLine, input: &Input, output: &mut Output) -> anyhow::Result<()> {
    let Input { topics, terminal, .. } = input;
    if topics.brokers().settings_file().is_none() {
        return Ok(());
    }
    let has_prompt = match &line.command {
        Command::Proxy(_) => return Ok(()),
        Command::Open(_) => true,
        Command::Live(capture) => {
            !capture.lists_interfaces() && !capture.session.asks_to_print() && terminal.is_interactive()
        }
        _ => false,
    };
    if !has_prompt && !topics.has_broker() {
        bail!("--client-config says how to connect to a broker, so it needs --topics kafka://HOST:PORT");
    }
    let client = topics.brokers().client().map_err(|error| {
        let tip =
            if error.advises_override { "\ntip: only `proxy` has -X; set that in a copy of the file" } else { "" };
        anyhow!("{error}{tip}")
    })?;
    for warning in &client.warnings {
        terminal.note(&format!("warning: {warning}"));
    }
    output.protect(client.files.iter().cloned())
}
