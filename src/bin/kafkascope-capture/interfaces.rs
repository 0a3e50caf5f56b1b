//! Lists network interfaces.

use std::io::Write;

use kafkascope_base::table::{Align, Table};
use kafkascope_live::{EXIT_FAILED, is_other_source};
use pcap::{ConnectionStatus, Device};

use crate::Failure;

/// Prints one line per interface.
///
/// # Errors
/// When the system doesn't list them.
pub(crate) fn print() -> Result<(), Failure> {
    let devices = list()?;
    let mut table = Table::new(&[Align::Left; 5]);
    table.row(["Interface", "Number", "State", "Addresses", "Description"].map(str::to_owned));
    for (device, number) in devices.iter().zip(1_u32..) {
        let addresses: Vec<String> = device.addresses.iter().map(|address| address.addr.to_string()).collect();
        let description = device.desc.clone().unwrap_or_default();
        table.row([device.name.clone(), number.to_string(), state(device), addresses.join(" "), description]);
    }
    let lines = table.lines(usize::MAX).join("\n");
    // Nothing can be done about a closed standard output.
    let _ = writeln!(std::io::stdout(), "{lines}");
    Ok(())
}

/// Returns the names of all interfaces.
pub(crate) fn names() -> Vec<String> {
    list().unwrap_or_default().into_iter().map(|device| device.name).collect()
}

/// Lists network interfaces, without libpcap's other sources (USB, Bluetooth, netfilter).
fn list() -> Result<Vec<Device>, Failure> {
    let devices = Device::list();
    let mut devices =
        devices.map_err(|error| Failure { exit: EXIT_FAILED, text: format!("cannot list interfaces: {error}") })?;
    devices.retain(|device| !is_other_source(&device.name));
    Ok(devices)
}

fn state(device: &Device) -> String {
    let flags = &device.flags;
    let is_down = !flags.is_up();
    let is_loose = flags.is_up() && flags.connection_status == ConnectionStatus::Disconnected;
    let words = [
        (is_down, "down"),
        (flags.is_up(), "up"),
        (is_loose, "not connected"),
        (flags.is_loopback(), "loopback"),
        (flags.is_wireless(), "wireless"),
    ];
    let words: Vec<&str> = words.into_iter().filter(|(is, _)| *is).map(|(_, word)| word).collect();
    words.join(", ")
}
