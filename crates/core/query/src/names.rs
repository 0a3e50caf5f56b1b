//! Names of hosts and interfaces, as stored in captures.

use std::net::IpAddr;

use kafkascope_base::text::escaped;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::capture::{Interface, InterfaceId, Names};
use kafkascope_traffic::conversation::Message;

/// What stands in the place of an error code for a response that refuses a login in its token.
pub const TOKEN_REFUSAL: &str = "login refused in a SASL token";

/// The name of a code in an enumeration, or else its number.
pub fn code_name(catalog: &Catalog, enumeration: &str, code: i64) -> String {
    let name = catalog.enumerations().by_name(enumeration).and_then(|names| names.code(code));
    name.map_or_else(|| code.to_string(), |code| code.name.clone())
}

/// Whether brokers commonly listen on a port: 9092 to 9099, and those that add hundreds or ten thousands to them.
pub fn is_usual_port(port: u16) -> bool {
    // The client ports of Linux start here.
    port < 32768 && port % 10_000 / 1000 == 9 && port % 100 >= 92 || (port == 39092 || port == 49092)
}

/// Returns the name of a host, escaped.
pub fn host_name(names: &Names, address: IpAddr) -> Option<String> {
    names.host(address).map(|name| escaped(&name))
}

/// Returns the name of an interface, not escaped. Without a name it is the description or the number: `#0`, or `FILE#0`
/// if there are several captures.
pub fn interface_name(interface: &Interface) -> String {
    match (interface.number, &interface.capture) {
        (Some(number), Some(capture)) => format!("{capture}#{number}"),
        (Some(number), None) => format!("#{number}"),
        (None, _) if interface.name.is_empty() => interface.description.clone(),
        (None, _) => interface.name.clone(),
    }
}

/// Returns the name of an interface with its description, if it has both: `en0 (Wi-Fi)`. Escaped.
pub fn interface_label(interface: &Interface) -> String {
    let (name, description) = (&interface.name, &interface.description);
    if name.is_empty() || description.is_empty() || name == description {
        return escaped(&interface_name(interface));
    }
    escaped(&format!("{name} ({description})"))
}

/// Returns the interfaces that captured a message, without duplicates. Empty if the capture has only one interface.
pub fn message_interfaces(message: &Message<'_, '_>, format: impl Fn(&Interface) -> String) -> Vec<String> {
    if !message.names.has_several_interfaces() {
        return Vec::new();
    }
    let mut ids: Vec<InterfaceId> = message.chunks.iter().map(|chunk| chunk.place.interface).collect();
    ids.sort_unstable();
    ids.dedup();
    let mut names = Vec::new();
    for interface in ids.into_iter().filter_map(|id| message.names.interface(id)) {
        let name = format(&interface);
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn interface_names_fall_back_to_description_and_number() {
        let names = |name: &str, description: &str, number, capture: Option<&str>| {
            let (name, description) = (name.to_owned(), description.to_owned());
            let interface = Interface { name, description, number, capture: capture.map(Into::into) };
            (interface_name(&interface), interface_label(&interface))
        };
        let both = |text: &str| (text.to_owned(), text.to_owned());
        assert_eq!(names("eth0", "", None, None), both("eth0"));
        assert_eq!(names("", "uplink", None, None), both("uplink"));
        assert_eq!(names("lo", "lo", None, None), both("lo"));
        assert_eq!(names("", "", Some(2), None), both("#2"));
        assert_eq!(names("", "", Some(0), Some("b.pcapng")), both("b.pcapng#0"));
        assert_eq!(names("en0", "Wi-Fi\n", None, None), ("en0".into(), r"en0 (Wi-Fi\n)".into()));
    }
}
