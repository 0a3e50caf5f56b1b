//! Reads the number of dropped packets from the last messages of a capturing program.

use kafkascope_traffic::capture::drops::without_loopback_copies;

/// The packets that a program counts twice, because Linux passes those on loopback to a capture twice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Copies {
    None,
    All,
    /// It captures other interfaces too, so their share is unknown.
    OfLoopback,
}

/// The packets that the system and the interface have dropped. `None` if no message says so. With `has_copies`, the
/// program has counted each packet twice.
pub(super) fn count(notes: &[String], has_copies: bool) -> Option<u64> {
    let without_copies = |count| if has_copies { without_loopback_copies(count) } else { count };
    let of_note = |note: &String| of_tcpdump(note).map(without_copies).or_else(|| of_dumpcap(note, without_copies));
    notes.iter().filter_map(of_note).reduce(u64::saturating_add)
}

/// `7 packets dropped by kernel`, which `kafkascope-capture` prints too.
fn of_tcpdump(note: &str) -> Option<u64> {
    let (packets, _) = note.split_once(" dropped by ")?;
    leading_number(packets)
}

/// `Packets received/dropped on interface 'lo': 10/7 (pcap:7/dumpcap:0/flushed:0/ps_ifdrop:0) (58.8%)`. Only the count of
/// libpcap can have copies.
fn of_dumpcap(note: &str, without_copies: impl Fn(u64) -> u64) -> Option<u64> {
    let (_, counts) = note.strip_prefix("Packets received/dropped ")?.rsplit_once("': ")?;
    let (_, dropped) = counts.split_once('/')?;
    let count = |name| counts.split_once(name).and_then(|(_, count)| leading_number(count)).unwrap_or(0);
    let by_libpcap = count("(pcap:");
    let by_dumpcap = leading_number(dropped)?.saturating_sub(by_libpcap);
    Some(without_copies(by_libpcap).saturating_add(by_dumpcap).saturating_add(count("ps_ifdrop:")))
}

fn leading_number(text: &str) -> Option<u64> {
    text.split(|character: char| !character.is_ascii_digit()).next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_report_of_each_program() {
        let of = |text: &str| count(&text.lines().map(str::to_owned).collect::<Vec<_>>(), false);
        assert_eq!(of("9 packets captured\n7 packets dropped by kernel\n1 packet dropped by interface"), Some(8));
        assert_eq!(of("0 packets dropped by kernel"), Some(0));
        let dumpcap = "Packets received/dropped on interface 'a/b: lo': 10/7 (pcap:7/dumpcap:0/flushed:0/ps_ifdrop:2)";
        assert_eq!(of(dumpcap), Some(9));
        assert_eq!(of("tcpdump: listening on lo\n9 packets captured"), None);
        assert_eq!(count(&["14 packets dropped by kernel".to_owned()], true), Some(7));
        let dumpcap = "Packets received/dropped on interface 'lo': 10/17 (pcap:14/dumpcap:2/flushed:1/ps_ifdrop:0)";
        assert_eq!(count(&[dumpcap.to_owned()], true), Some(10));
    }
}
