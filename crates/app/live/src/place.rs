//! Where an interface is: on this host, in a container, or on another host.

use super::{Clock, IsOver, Listening, Live, LiveError, LiveOptions, Process, Remote};

/// A place that has been reached, and where a capture can start.
pub struct Place(Kind);

enum Kind {
    Here,
    Process(Process),
    Host { name: String, remote: Box<Remote> },
}

impl Place {
    /// Logs in to a host, or finds a process. Without either, the interface is one of ours.
    ///
    /// # Errors
    /// When the process isn't running, or the host can't be reached or can't capture.
    pub fn reach(
        pid: Option<u32>,
        host: Option<&str>,
        options: &LiveOptions,
        note: &dyn Fn(&str),
    ) -> Result<Self, LiveError> {
        if let Some(host) = host {
            let remote = Remote::connect(host, options, note)?;
            note(&format!("running on {host}: {}", remote.command()));
            return Ok(Self(Kind::Host { name: host.to_owned(), remote: Box::new(remote) }));
        }
        let Some(pid) = pid else { return Ok(Self(Kind::Here)) };
        let process = Process::find(pid)?;
        if process.shares_network() {
            note(&format!("process {pid} has no network namespace of its own; other processes are captured, too"));
        }
        Ok(Self(Kind::Process(process)))
    }

    /// The name of the capture, for the user.
    pub fn name(&self, options: &LiveOptions) -> String {
        let interface = &options.interface;
        match &self.0 {
            Kind::Here => interface.clone(),
            Kind::Process(process) => format!("{interface} of process {}", process.id()),
            Kind::Host { name, .. } => format!("{name}:{interface}"),
        }
    }

    /// The clock that the packets will have their times from.
    pub fn clock(&self) -> Clock {
        match &self.0 {
            Kind::Here | Kind::Process(_) => Clock::System,
            Kind::Host { remote, .. } => remote.clock(),
        }
    }

    pub fn listening(&self, options: &LiveOptions) -> Listening {
        let listening = Listening::new(&self.name(options), &options.filter).with_snap_length(options.snap_length);
        match &self.0 {
            Kind::Here => listening.watching(&options.interface, None),
            Kind::Process(process) => listening.watching(&options.interface, Some(process)),
            Kind::Host { .. } => listening,
        }
    }

    /// Starts a capturing program, and waits until it has opened the interface.
    ///
    /// # Errors
    /// When there is no such program, or it can't capture.
    pub fn start(self, options: &LiveOptions, is_over: IsOver<'_>) -> Result<Live, LiveError> {
        match self.0 {
            Kind::Here => Live::start(options, is_over),
            Kind::Process(process) => Live::start_in(process, options, is_over),
            Kind::Host { remote, .. } => remote.start(is_over),
        }
    }
}
