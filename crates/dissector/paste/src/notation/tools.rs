//! Recognizes the text of tools that describe traffic without printing its bytes.

/// The first lines show which tool printed a text.
const EXAMINED: usize = 1 << 16;

/// A tool's output without bytes.
struct Output {
    /// A line of it has all the texts of one of these lists.
    signs: &'static [&'static [&'static str]],
    advice: &'static str,
}

const OUTPUTS: [Output; 5] = [
    Output {
        signs: &[&[" > ", ": Flags ["], &[" IP", " > ", ": tcp "]],
        advice: "these lines of tcpdump have no bytes; print them with tcpdump -x, or save a capture with tcpdump -w FILE",
    },
    Output {
        signs: &[
            &["Frame ", " bytes on wire"],
            &["Transmission Control Protocol, Src Port: "],
            &["Kafka (", " Request)"],
            &["Kafka (", " Response)"],
        ],
        advice: "this tree of Wireshark or tshark has no bytes; select the packet and use Copy > ...as a Hex Stream, \
                 print it with tshark -x, or open the capture file itself",
    },
    Output {
        signs: &[&[" TCP ", "] Seq=", " Win="], &[" Kafka ", " v", " Request"], &[" Kafka ", " v", " Response"]],
        advice: "this packet list of Wireshark or tshark has no bytes; print them with tshark -x, or open the capture \
                 file itself",
    },
    Output {
        signs: &[&["T ", " -> ", " [AP]"]],
        advice: "this output of ngrep has dots in place of most bytes; print them with ngrep -x, or save a capture with \
                 ngrep -O FILE",
    },
    Output {
        signs: &[&["baseOffset: ", " lastOffset: ", " count: "]],
        advice: "this output of kafka-dump-log has no bytes; to read the segment itself: kafkascope explain --as \
                 record-batch -r FILE",
    },
];

/// Says how to get the bytes, if a text is what a known tool prints without them. It doesn't check that there are none.
pub fn missing_bytes(input: &[u8]) -> Option<&'static str> {
    let text = String::from_utf8_lossy(input.get(..EXAMINED).unwrap_or(input));
    text.lines().find_map(|line| {
        let has_sign = |sign: &&[&str]| sign.iter().all(|part| line.contains(part));
        OUTPUTS.iter().find(|output| output.signs.iter().any(has_sign)).map(|output| output.advice)
    })
}
