//! The process of a packet, as capturing tools record it: in comments, in Apple's blocks, or in its PKTAP header.

use std::sync::Arc;

use super::bytes::ByteOrder;
use super::{LinkType, Packet, PacketDirection, links};

/// Longer names are cut.
const MAX_NAME: usize = 255;

/// A process on the capturing host. Its arguments are never kept, because they may have passwords.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Process {
    /// The process id.
    pub pid: Option<u32>,
    /// The name of the program, without its folder.
    pub name: Option<Arc<str>>,
    /// The name of its pod in Kubernetes.
    pub pod: Option<Arc<str>>,
}

/// A comment that a tool puts on every packet, with the values that we use.
#[derive(Debug, Default, PartialEq, Eq)]
struct Stamp<'c> {
    pid: Option<&'c str>,
    program: Option<&'c str>,
    pod: Option<&'c str>,
    /// On received packets, the tool names whichever process was running when they arrived.
    is_only_right_when_sending: bool,
}

/// Whether a comment only names the process of its packet. Lists leave these out, because they would outnumber the
/// messages.
pub fn is_process_stamp(comment: &str) -> bool {
    Stamp::parse(comment).is_some()
}

/// Whether a comment names a process that has nothing to do with a packet of this direction.
pub fn is_wrong_stamp(comment: &str, direction: Option<PacketDirection>) -> bool {
    Stamp::parse(comment).is_some_and(|stamp| stamp.is_wrong_for(direction))
}

impl Process {
    /// A process that kafkascope has looked up itself. `None` if no process can have this id.
    pub fn local(id: u32, program: &str) -> Option<Self> {
        Some(Self { pid: Some(pid(id.into())?), name: name(program), pod: None })
    }

    /// `None` if the packet says nothing about its process.
    pub(super) fn of(packet: &Packet<'_>) -> Option<Self> {
        let mut process = match packet.link {
            LinkType::PKTAP | LinkType::USER2 => Self::in_pktap(packet.data).unwrap_or_default(),
            _ => packet.comments.process.cloned().unwrap_or_default(),
        };
        for comment in packet.comments.clone() {
            let Some(stamp) = Stamp::parse(&comment) else { continue };
            if stamp.is_wrong_for(packet.comments.direction()) {
                continue;
            }
            process.pid = process.pid.or_else(|| pid(stamp.pid?.parse().ok()?));
            process.name = process.name.or_else(|| name(stamp.program?));
            process.pod = process.pod.or_else(|| name(stamp.pod?));
        }
        (process != Self::default()).then_some(process)
    }

    /// The offsets are those of `struct pktap_header` and `struct pktap_v2_hdr` in XNU's `pktap.h`.
    fn in_pktap(bytes: &[u8]) -> Option<Self> {
        const PID: usize = 52;
        const COMMAND: usize = 56;
        const PID_2: usize = 28;
        const COMMAND_OFFSET_2: usize = 4;
        const MAX_COMMAND: usize = 16;

        let (_, frame) = links::pktap(bytes).ok()?;
        let header = bytes.get(..bytes.len() - frame.len())?;
        let (pid_at, command_at) = if links::is_pktap_version_2(header) {
            (PID_2, usize::from(*header.get(COMMAND_OFFSET_2)?))
        } else {
            (PID, COMMAND)
        };
        let [number] = ByteOrder::Little.words(header.get(pid_at..)?)?;
        // The offset 0 means that the header has no command.
        let command = if command_at == 0 { &[] } else { header.get(command_at..)? };
        Some(Self::of_apple(number, command.get(..MAX_COMMAND).unwrap_or(command)))
    }

    /// A process as macOS names it. The name may end with a zero byte, and means nothing without a process id.
    pub(super) fn of_apple(number: u32, command: &[u8]) -> Self {
        let Some(pid) = pid(number.cast_signed().into()) else { return Self::default() };
        let command = command.split(|byte| *byte == 0).next().unwrap_or_default();
        Self { pid: Some(pid), name: name(&String::from_utf8_lossy(command)), pod: None }
    }
}

/// Tools write 0 or -1 if they don't know the process.
fn pid(number: i64) -> Option<u32> {
    u32::try_from(number).ok().filter(|pid| (1..=i32::MAX.cast_unsigned()).contains(pid))
}

fn name(text: &str) -> Option<Arc<str>> {
    let name = text.get(..text.floor_char_boundary(MAX_NAME))?.trim();
    (!name.is_empty()).then(|| name.into())
}

impl<'c> Stamp<'c> {
    fn parse(comment: &'c str) -> Option<Self> {
        Self::of_etl2pcapng(comment)
            .or_else(|| Self::of_ptcpdump(comment))
            .or_else(|| Self::of_rustnet(comment))
            .or_else(|| Self::of_rustnet_script(comment))
    }

    fn is_wrong_for(&self, direction: Option<PacketDirection>) -> bool {
        self.is_only_right_when_sending && direction == Some(PacketDirection::Inbound)
    }

    /// The process id may be followed by further settings, such as `ProcessorNumber=3`, or by data of the radio.
    fn of_etl2pcapng(comment: &'c str) -> Option<Self> {
        let mut words = comment.split_whitespace();
        let pid = words.next()?.strip_prefix("PID=").filter(|pid| is_number(pid))?;
        let is_stamp = words.next().is_none_or(|word| word.contains('=')) || comment.contains(" Packet Metadata: ");
        is_stamp.then(|| Self { pid: Some(pid), is_only_right_when_sending: true, ..Self::default() })
    }

    /// The process, its thread, user, parent, container and pod each have a comment, with one value on each line.
    fn of_ptcpdump(comment: &'c str) -> Option<Self> {
        let mut lines = comment.lines().map(|line| line.split_once(": "));
        let (label, value) = lines.next()??;
        match (label, lines.next().flatten()) {
            ("PID", second) if is_number(value) => {
                let command = second.filter(|(label, _)| *label == "Cmd");
                Some(Self {
                    pid: Some(value),
                    program: command.and_then(|(_, command)| program_in(command)),
                    ..Self::default()
                })
            }
            ("ParentPID" | "ThreadId" | "UserId", _) if is_number(value) => Some(Self::default()),
            ("ContainerName", Some(("ContainerId", _))) => Some(Self::default()),
            ("PodName", Some(("PodNamespace", _))) => Some(Self { pod: Some(value), ..Self::default() }),
            _ => None,
        }
    }

    /// `rustnet process=java pid=4711 direction=outgoing`
    fn of_rustnet(comment: &'c str) -> Option<Self> {
        let mut stamp = Self::default();
        for setting in comment.strip_prefix("rustnet ")?.split(' ') {
            match setting.split_once('=')? {
                ("pid", pid) => stamp.pid = Some(pid),
                ("process", program) => stamp.program = Some(program),
                ("pod", pod) => stamp.pod = Some(pod),
                _ => {}
            }
        }
        Some(stamp)
    }

    /// rustnet's `pcap_enrich.py` writes `PID:4711 Process:java`, after the location of the other host if it knows that.
    fn of_rustnet_script(comment: &'c str) -> Option<Self> {
        let (location, process) = comment.split_once("PID:")?;
        let (pid, program) = process.split_once(" Process:")?;
        let is_location =
            location.is_empty() || ["Loc:", "City:", "ZIP:", "AS"].iter().any(|label| location.starts_with(label));
        (is_location && is_number(pid)).then(|| Self { pid: Some(pid), program: Some(program), ..Self::default() })
    }
}

/// The file name of a program. A process can put its arguments where its name should be, so only the first word is used.
fn program_in(command: &str) -> Option<&str> {
    let (path, rest) = command.split_once(' ').unwrap_or((command, ""));
    let may_continue_path = path.starts_with('/') && rest.contains('/') && !rest.starts_with(['-', '/']);
    if may_continue_path {
        return None;
    }
    path.rsplit('/').next()
}

fn is_number(text: &str) -> bool {
    text.parse::<i64>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The stamps follow the format strings of the tools.
    #[test]
    fn reads_the_stamps_of_all_tools() {
        for (comment, expected) in [
            ("PID=4711", [Some("4711"), None, None]),
            ("PID=-1 ProcessorNumber=3", [Some("-1"), None, None]),
            ("PID=4 VlanId=0 SrcPortId=2 SrcNicType=External SrcNicName=Some Adapter", [Some("4"), None, None]),
            ("PID=0 ProcessorNumber=1 Packet Metadata: ReceiveFlags:0x0, PhyType:802.11n", [Some("0"), None, None]),
            ("PID: 4711\nCmd: /usr/bin/kcat\nArgs: kcat -L", [Some("4711"), Some("kcat"), None]),
            ("ParentPID: 1\nParentCmd: /sbin/init\nParentArgs: init", [None; 3]),
            ("UserId: 1000", [None; 3]),
            ("PodName: shop\nPodNamespace: default\nPodUID: 1", [None, None, Some("shop")]),
            ("rustnet process=java pid=7 ppid=1 pod=shop-0 pod_uid=a-b", [Some("7"), Some("java"), Some("shop-0")]),
            ("rustnet direction=outgoing", [None; 3]),
            ("Loc:DE AS3320 PID:7 Process:java", [Some("7"), Some("java"), None]),
        ] {
            let stamp = Stamp::parse(comment).unwrap_or_else(|| panic!("{comment}"));
            assert_eq!([stamp.pid, stamp.program, stamp.pod], expected, "{comment}");
        }
    }

    #[test]
    fn what_people_write_is_no_stamp() {
        for remark in [
            "",
            "PID=4711 hangs from here on",
            "PID=?",
            "see PID=4711",
            "PID: 7 is the broker",
            "PodName: shop",
            "rustnet shows pid=7 here",
            "why PID:7 Process:java",
        ] {
            assert!(!is_process_stamp(remark), "{remark}");
        }
    }

    #[test]
    fn a_program_has_no_arguments() {
        for command in [
            "java",
            "/usr/bin/java -Dpassword=a/b",
            "/usr/bin/java /etc/secret",
            "/usr/bin/java secret",
            "java Main /etc/secret",
            "./java secret",
        ] {
            assert_eq!(program_in(command), Some("java"), "{command}");
        }
        // A folder with a space can't be told from an argument.
        assert_eq!(program_in("/opt/My App/bin/java"), None);
        assert_eq!(program_in("/usr/bin/python3 app.py sasl://bob:pw/secret"), None);
    }
}
