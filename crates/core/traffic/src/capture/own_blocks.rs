//! The blocks that kafkascope adds to pcapng. Their bodies are lines of text, in which times are nanoseconds since 1970.
//!
//! Their types are for local use, so other programs skip them, and leave them out when they edit a file. A standard block
//! would survive that, and then claim that nothing happened in the time of the packets that were removed.

use std::fmt::Write;
use std::sync::Arc;

use kafkascope_base::time::Time;
use percent_encoding::{AsciiSet, CONTROLS, percent_decode_str, utf8_percent_encode};

use super::{ByteOrder, LocalClient, Owner, Process};
use crate::pcapng::text_block;

/// The lines of [`OpenHellos`](crate::stream::OpenHellos).
pub(crate) const HELLOS: u32 = 0x8000_4b53;
/// A time up to which the capture has all packets. The last one says when a recording has ended.
pub const CLOCK: u32 = 0x8000_4b54;
/// Packets were left out here. It has no body.
pub(super) const INTERRUPTION: u32 = 0x8000_4b55;
/// A line for each [`LocalClient`]: `CLIENT SERVER SINCE SEEN`, and then `PID NAME`, `hidden` or `none`.
pub(super) const LOCAL_CLIENTS: u32 = 0x8000_4b56;
pub(super) const ALL: [u32; 4] = [HELLOS, CLOCK, INTERRUPTION, LOCAL_CLIENTS];

/// A process can give itself any name.
const ESCAPED: &AsciiSet = &CONTROLS.add(b' ').add(b'%');

/// Returns a block which says that no further packet was captured up to a time.
pub fn clock(time: Time, order: ByteOrder) -> Vec<u8> {
    text_block(CLOCK, &time.nanoseconds().to_string(), order)
}

/// Returns a block which says that packets are left out in its place. It is shorter than any block with a packet.
pub fn interruption(order: ByteOrder) -> Vec<u8> {
    text_block(INTERRUPTION, "", order)
}

/// Returns the blocks with these clients. There are none for no clients.
pub fn local_clients(clients: &[LocalClient], order: ByteOrder) -> Vec<u8> {
    /// Keeps a block far below the 1 MiB that a reader of live traffic waits for.
    const PER_BLOCK: usize = 1024;
    let block =
        |clients: &[LocalClient]| text_block(LOCAL_CLIENTS, &clients.iter().map(line).collect::<String>(), order);
    clients.chunks(PER_BLOCK).flat_map(block).collect()
}

fn line(LocalClient { client, server, since, seen, owner }: &LocalClient) -> String {
    let mut line = format!("{client} {server} {} {} ", since.nanoseconds(), seen.nanoseconds());
    // Writing to a string can't fail.
    let _ = match owner {
        Owner::Known(process) => {
            let name = utf8_percent_encode(process.name.as_deref().unwrap_or_default(), ESCAPED);
            writeln!(line, "{} {name}", process.pid.unwrap_or(0))
        }
        Owner::Hidden => writeln!(line, "hidden"),
        Owner::None => writeln!(line, "none"),
    };
    line
}

pub(super) fn parse_clock(body: &[u8]) -> Option<Time> {
    parse_time(str::from_utf8(body).ok()?.trim_end())
}

/// Lines that can't be read are skipped.
pub(super) fn parse_local_clients(body: &[u8]) -> impl Iterator<Item = LocalClient> {
    str::from_utf8(body).unwrap_or_default().lines().filter_map(parse_line)
}

fn parse_line(line: &str) -> Option<LocalClient> {
    let mut words = line.split(' ');
    let (client, server) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
    let (since, seen) = (parse_time(words.next()?)?, parse_time(words.next()?)?);
    let owner = match words.next()? {
        "hidden" => Owner::Hidden,
        "none" => Owner::None,
        pid => {
            let name = percent_decode_str(words.next()?).decode_utf8_lossy();
            Owner::Known(Arc::new(Process::local(pid.parse().ok()?, &name)?))
        }
    };
    (since <= seen).then_some(LocalClient { client, server, since, seen, owner })
}

fn parse_time(text: &str) -> Option<Time> {
    text.parse().ok().map(Time::from_nanoseconds)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn body(block: &[u8]) -> &[u8] {
        &block[8..block.len() - 4]
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn any_name_stays_in_its_line(name in "[a-z %\n\r\u{1b}é]{0,15}", pid in 1..4_000_000_u32, since: i64) {
            let (client, server) = ("[::1]:50000".parse().unwrap(), "10.0.0.1:9092".parse().unwrap());
            let since = Time::from_nanoseconds(since);
            let owners = [Owner::Known(Process::local(pid, &name).unwrap().into()), Owner::Hidden, Owner::None];
            let clients = owners.map(|owner| LocalClient { client, server, since, seen: since.after(7), owner });
            let block = local_clients(&clients, ByteOrder::Big);
            prop_assert_eq!(parse_local_clients(body(&block)).collect::<Vec<_>>(), clients);
            prop_assert_eq!(parse_clock(body(&clock(since, ByteOrder::Little))), Some(since));
        }
    }
}
