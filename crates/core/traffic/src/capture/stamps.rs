//! Recognizes the comments with which tools name the process of every packet.

/// How the comments of ptcpdump start that have a number, and those that have a name and then an id.
const PTCPDUMP_NUMBERS: [&str; 4] = ["PID: ", "ParentPID: ", "ThreadId: ", "UserId: "];
const PTCPDUMP_NAMES: [(&str, &str); 2] = [("ContainerName: ", "\nContainerId: "), ("PodName: ", "\nPodNamespace: ")];

/// Whether a comment is one that etl2pcapng or ptcpdump puts on every packet. Lists leave these out, because they would
/// outnumber the messages.
pub fn is_process_stamp(comment: &str) -> bool {
    is_of_etl2pcapng(comment) || is_of_ptcpdump(comment)
}

/// The process id may be followed by further settings, such as `ProcessorNumber=3`, or by data of the radio.
fn is_of_etl2pcapng(comment: &str) -> bool {
    let mut words = comment.split_whitespace();
    let starts_with_id = words.next().and_then(|word| word.strip_prefix("PID=")).is_some_and(is_number);
    starts_with_id && (words.next().is_none_or(|word| word.contains('=')) || comment.contains(" Packet Metadata: "))
}

fn is_of_ptcpdump(comment: &str) -> bool {
    let first_line = comment.lines().next().unwrap_or_default();
    PTCPDUMP_NUMBERS.iter().any(|label| first_line.strip_prefix(label).is_some_and(is_number))
        || PTCPDUMP_NAMES.iter().any(|(first, second)| comment.starts_with(first) && comment.contains(second))
}

fn is_number(text: &str) -> bool {
    text.parse::<i64>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The stamps follow the format strings of both tools.
    #[test]
    fn tells_stamps_from_what_people_write() {
        for stamp in [
            "PID=4711",
            "PID=-1 ProcessorNumber=3",
            "PID=4 ProcessorNumber=0 VlanId=0 SrcPortId=2 SrcNicType=External SrcNicName=Some Adapter",
            "PID=0 ProcessorNumber=1 Packet Metadata: ReceiveFlags:0x0, PhyType:802.11n",
            "PID: 4711\nCmd: /usr/bin/kcat\nArgs: kcat -L",
            "UserId: 1000",
            "PodName: shop\nPodNamespace: default\nPodUID: 1",
        ] {
            assert!(is_process_stamp(stamp), "{stamp}");
        }
        for remark in
            ["", "PID=4711 hangs from here on", "PID=?", "see PID=4711", "PID: 7 is the broker", "PodName: shop"]
        {
            assert!(!is_process_stamp(remark), "{remark}");
        }
    }
}
