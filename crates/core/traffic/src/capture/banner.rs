//! Skips text around a capture: messages of tcpdump after `2>&1`, greetings of remote shells.

use std::io::{self, Read};

use super::window::Window;

/// Maximum length of the text before a file header.
const MAX_BANNER: usize = 4096;
/// Maximum length of a message between packets.
const MAX_MESSAGE: usize = 256;

/// pcap with microseconds and nanoseconds, and pcapng.
const MAGIC_NUMBERS: [u32; 3] = [0xa1b2_c3d4, 0xa1b2_3c4d, 0x0a0d_0d0a];

/// Skips lines of text if a file header follows them.
pub(super) fn skip_before_header<R: Read>(window: &mut Window<R>) -> io::Result<()> {
    let mut is_line_start = true;
    for at in 0..=MAX_BANNER {
        let Some(&word) = window.fill(at + 4)?.get(at..).and_then(<[u8]>::first_chunk) else { break };
        let is_magic = |number: &u32| word == number.to_le_bytes() || word == number.to_be_bytes();
        if is_line_start && MAGIC_NUMBERS.iter().any(is_magic) {
            window.consume(at);
            break;
        }
        let [byte, ..] = word;
        if byte == 0 {
            break;
        }
        is_line_start = byte == b'\n';
    }
    Ok(())
}

/// Skips a message of tcpdump, dumpcap or kubectl in the place of a record. Other text is damage: it may be part of a
/// packet.
pub(super) fn skip_message<R: Read>(window: &mut Window<R>) -> io::Result<bool> {
    const TCPDUMP: [&str; 7] = [
        "tcpdump: ",
        "packet captured",
        "packets captured",
        "packet received by filter",
        "packets received by filter",
        "packet dropped by ",
        "packets dropped by ",
    ];
    const DUMPCAP: [&str; 3] = ["File: -", "Packets captured: ", "Packets received/dropped "];
    const KUBECTL: &str = "command terminated with exit code ";

    // Byte by byte, because a pipe may have nothing more for a long time.
    for length in 1..=MAX_MESSAGE {
        let Some(line) = window.fill(length)?.get(..length) else { break };
        match line.last() {
            Some(b'\n') if !line.trim_ascii().is_empty() => {
                let line = String::from_utf8_lossy(line);
                let words = line.trim_start_matches(|c: char| c.is_ascii_digit() || c.is_ascii_whitespace());
                let is_message = TCPDUMP.iter().chain(&DUMPCAP).chain([&KUBECTL]).any(|start| words.starts_with(start));
                window.consume(if is_message { length } else { 0 });
                return Ok(is_message);
            }
            // The running count of dumpcap has no line end.
            Some(b' ') if line.strip_prefix(b"\rPackets: ").is_some_and(|count| !count.is_empty()) => {
                window.consume(length);
                return Ok(true);
            }
            Some(b'\n' | b'\r' | b' '..=b'~') => {}
            _ => break,
        }
    }
    Ok(false)
}
