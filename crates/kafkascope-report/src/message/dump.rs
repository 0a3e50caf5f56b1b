//! The bytes of messages with offsets and text, like `tshark -x`.

use std::io::{self, Write};

use kafkascope_base::units::byte_count;
use kafkascope_formats::escape;
use kafkascope_formats::format::FormatOptions;
use kafkascope_formats::hex_dump::dump_rows;
use kafkascope_pipeline::{Input, Summary};

use super::reader;
use crate::html::{Contents, Privacy};

/// Writes each message below a heading: its frame, and then its decompressed data. Secrets are masked.
pub fn write<'p>(input: Input<'_, 'p>, options: &FormatOptions<'p>, out: &mut dyn Write) -> io::Result<Summary> {
    let mut separator = "";
    reader::read(input, options, &mut |captured| {
        let message = captured.decode(options);
        let privacy = Privacy::new(&message.describer(), Contents::Shown);
        for buffer in 0..message.buffers() {
            let (number, bytes) = (message.number, message.buffer(buffer));
            let size = byte_count(bytes.len() as u64);
            let about = match buffer {
                0 if captured.envelope.missing > 0 => format!("{}, truncated after {size}", message.label()),
                0 => format!("{}, {size}", message.label()),
                _ => format!("decompressed buffer #{buffer}, {size}"),
            };
            writeln!(out, "{separator}#{number} {}", escape::visible(&about))?;
            separator = "\n";
            let is_withheld = |at| message.node_at(buffer, at).is_none_or(|leaf| privacy.is_hidden(leaf as usize));
            dump_rows(bytes, is_withheld).try_for_each(|row| writeln!(out, "{row}"))?;
        }
        out.flush()
    })
}
