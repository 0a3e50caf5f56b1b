//! The options that choose a network interface, and end a live capture.

use std::time::Duration;

use clap::Args;
use kafkascope_base::quantity::duration;
use kafkascope_live::{DEFAULT_BUFFER, DEFAULT_FILTER, DEFAULT_SNAP_LENGTH, LiveOptions};

use super::shared::{size, size_in};

/// Heading in the help.
pub(crate) const LIVE_CAPTURE: &str = "Live capture";

/// What to capture.
#[derive(Debug, Clone, Args)]
pub(crate) struct InterfaceArgs {
    /// Capture live from an interface, or from `any`
    ///
    /// `kafkascope live` lists their names and numbers. IFACE can also be a named pipe, or `-` for standard input. The
    /// capture ends at a limit such as --duration, or with ctrl-c.
    #[arg(short, long, value_name = "IFACE", help_heading = LIVE_CAPTURE)]
    pub(crate) interface: Option<String>,
    /// Capture only these packets: 'port 9092'
    ///
    /// See pcap-filter(7) for the syntax. By default, TCP, DNS and ICMP are captured, including tunnels and IP fragments.
    #[arg(long, value_name = "BPF", help_heading = LIVE_CAPTURE)]
    pub(crate) capture_filter: Option<String>,
    /// Capture the traffic of a process's container
    ///
    /// This enters the network namespace of the process, and needs root, or the owner of a rootless container. The
    /// capture ends with the process. IFACE defaults to `any`.
    #[arg(long, value_name = "PID", value_parser = pid, allow_negative_numbers = true, help_heading = LIVE_CAPTURE)]
    pub(crate) pid: Option<u32>,
    /// Capture on another host, through ssh
    ///
    /// HOST is anything that your `ssh` can log in to. It needs tcpdump or kafkascope-capture, and the permission to
    /// capture or to run one of them with `sudo -n`. IFACE defaults to `any`.
    #[arg(long, value_name = "HOST", conflicts_with = "pid", help_heading = LIVE_CAPTURE)]
    pub(crate) ssh: Option<String>,
    /// Maximum number of bytes to capture per packet
    ///
    /// 0 means whole packets.
    #[arg(short, long, value_name = "BYTES", default_value_t = DEFAULT_SNAP_LENGTH, allow_negative_numbers = true,
          value_parser = size_in(1, 0..=262_144), help_heading = LIVE_CAPTURE)]
    pub(crate) snaplen: u32,
    /// Size of the system's packet buffer
    #[arg(short = 'B', long, value_name = "MIB", default_value_t = DEFAULT_BUFFER, allow_negative_numbers = true,
          value_parser = size_in(1 << 20, 1..=2047), help_heading = LIVE_CAPTURE)]
    pub(crate) buffer: u32,
    /// Capture traffic between other hosts, too
    #[arg(long, help_heading = LIVE_CAPTURE)]
    pub(crate) promiscuous: bool,
    #[command(flatten)]
    pub(crate) limits: LimitArgs,
}

/// When a live capture ends.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Args)]
pub(crate) struct LimitArgs {
    /// Stop after N packets
    #[arg(long, value_name = "N", allow_negative_numbers = true, help_heading = LIVE_CAPTURE,
          value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) packets: Option<u64>,
    /// Stop after TIME: 90s, 15m, 8h
    #[arg(long, value_name = "TIME", value_parser = duration, allow_negative_numbers = true, help_heading = LIVE_CAPTURE)]
    pub(crate) duration: Option<Duration>,
    /// Stop after capturing SIZE bytes: 500M, 2G
    #[arg(long, value_name = "SIZE", value_parser = size, allow_negative_numbers = true, help_heading = LIVE_CAPTURE)]
    pub(crate) size: Option<u64>,
}

impl InterfaceArgs {
    /// Whether they say where to capture.
    pub(crate) fn is_chosen(&self) -> bool {
        self.interface.is_some() || self.is_elsewhere()
    }

    pub(crate) fn is_elsewhere(&self) -> bool {
        self.pid.is_some() || self.ssh.is_some()
    }

    pub(crate) fn options(&self) -> LiveOptions {
        LiveOptions {
            interface: self.interface.as_deref().unwrap_or("any").to_owned(),
            filter: self.capture_filter.as_deref().unwrap_or(DEFAULT_FILTER).to_owned(),
            snap_length: if self.snaplen == 0 { DEFAULT_SNAP_LENGTH } else { self.snaplen },
            buffer: self.buffer,
            promiscuous: self.promiscuous,
            packets: self.limits.packets,
            bytes: self.limits.size,
        }
    }
}

fn pid(text: &str) -> Result<u32, &'static str> {
    match text.parse() {
        Ok(0) => Err("a container has this id when it isn't running"),
        Ok(pid) => Ok(pid),
        Err(_) => Err("expected a number; for a container, try: docker inspect -f '{{.State.Pid}}' NAME"),
    }
}
