//! Hex dumps, with the region of each byte below it.

use std::fmt::Write;
use std::io;
use std::sync::LazyLock;

use kafkascope_base::text::{hex_digit, spaced_hex};
use kafkascope_render::regions::{Region, RegionRun};

use super::colors::Colors;

/// Bytes per row.
const ROW: usize = 16;

/// Writes bytes in hexadecimal, 16 per row.
pub fn write_hex(out: &mut String, frame: &[u8]) {
    for row in frame.chunks(ROW) {
        out.push_str(&spaced_hex(row));
        out.push('\n');
    }
}

/// How a dump shows a byte.
#[derive(Clone, Copy, Default)]
struct DumpedByte {
    /// Two digits and a space.
    hex: [u8; 3],
    text: u8,
}

static DUMPED_BYTES: LazyLock<[DumpedByte; 256]> = LazyLock::new(|| {
    std::array::from_fn(|byte| {
        let byte = byte as u8;
        let text = if matches!(byte, b' '..=b'~') { byte } else { b'.' };
        DumpedByte { hex: [hex_digit(byte >> 4), hex_digit(byte), b' '], text }
    })
});

/// Writes a dump like that of `tshark -x`: offset, bytes and text. Withheld bytes are `**`.
pub fn write_dump(
    out: &mut (impl io::Write + ?Sized),
    bytes: &[u8],
    is_withheld: impl Fn(u32) -> bool,
) -> io::Result<()> {
    const WITHHELD: DumpedByte = DumpedByte { hex: *b"** ", text: b'*' };
    // The columns of a line. Its offset is aligned to the right, and the unused places before it aren't written.
    const OFFSET_END: usize = 8;
    const HEX: usize = OFFSET_END + 2;
    const TEXT: usize = HEX + 3 * ROW + 2;

    let last_offset = bytes.len().saturating_sub(1) as u32;
    let digits = last_offset.bit_width().div_ceil(4).max(4) as usize;
    let dumped_bytes = &*DUMPED_BYTES;
    for (row, start) in bytes.chunks(ROW).zip((0_u32..).step_by(ROW)) {
        let mut line = [b' '; TEXT + ROW + 1];
        let (offset, columns) = line.split_at_mut(HEX);
        let (hex, text) = columns.split_at_mut(TEXT - HEX);
        for (pair, byte) in offset.as_chunks_mut().0.iter_mut().zip(start.to_be_bytes()) {
            *pair = [hex_digit(byte >> 4), hex_digit(byte)];
        }
        let cells = hex.as_chunks_mut().0.iter_mut().zip(text.iter_mut());
        for (position, ((hex, text), byte)) in cells.zip(row).enumerate() {
            let plain = dumped_bytes.get(usize::from(*byte)).copied().unwrap_or_default();
            let shown = if is_withheld(start + position as u32) { WITHHELD } else { plain };
            *hex = shown.hex;
            *text = shown.text;
        }
        if let Some(end) = text.get_mut(row.len()) {
            *end = b'\n';
        }
        out.write_all(line.get(OFFSET_END - digits..=TEXT + row.len()).unwrap_or_default())?;
    }
    Ok(())
}

/// Returns the legend of [`write_annotated_hex`] in lines of at most `width` columns.
pub fn legend(width: usize, colors: Colors) -> Vec<String> {
    legend_of(Region::ALL, width, colors)
}

/// Like [`legend`], for some of the regions.
pub fn legend_of(regions: impl IntoIterator<Item = Region>, width: usize, colors: Colors) -> Vec<String> {
    let (mut lines, mut line, mut used) = (Vec::new(), String::new(), 0);
    for region in regions {
        let columns = region.name().len() + 3;
        if used > 0 && used + 2 + columns > width {
            lines.push(std::mem::take(&mut line));
            used = 0;
        }
        if used > 0 {
            line.push_str("  ");
            used += 2;
        }
        line.push_str(&colors.with(region.sgr(), format!("{} {}", region.short(), region.name())));
        used += columns;
    }
    lines.push(line);
    lines
}

/// Returns the headings of the columns of [`write_annotated_hex`].
pub fn ruler() -> String {
    (0..ROW).fold(String::new(), |text, byte| format!("{text:width$}{byte:X}", width = "0000   ".len() + column(byte)))
}

/// Writes bytes in hexadecimal, 16 per row after the offset. Below each row are the names of the regions. A byte that
/// is `None` is withheld.
pub fn write_annotated_hex(
    out: &mut String,
    frame: &[impl Copy + Into<Option<u8>>],
    runs: &[RegionRun],
    colors: Colors,
) {
    for (index, row) in frame.chunks(ROW).enumerate() {
        let start = index * ROW;
        let (mut bytes, mut names) = (String::new(), String::new());
        for (from, to, region) in row_regions(runs, start, row.len()) {
            let gap = if from > 0 { " ".repeat(column(from) - column(from - 1) - 2) } else { String::new() };
            let text = hex_columns(row.get(from..to).unwrap_or_default(), from);
            let label = label(region, column(to - 1) + 2 - column(from));
            // Writing into a string cannot fail.
            let _ = write!(bytes, "{gap}{}", colors.with(region.sgr(), text));
            let _ = write!(names, "{gap}{}", colors.with(region.sgr(), label));
        }
        let _ = writeln!(out, "{start:04x}  {bytes}\n      {}", names.trim_end());
    }
}

/// Like [`write_annotated_hex`], for bytes without regions.
pub fn write_numbered_hex(out: &mut String, bytes: &[impl Copy + Into<Option<u8>>]) {
    for (index, row) in bytes.chunks(ROW).enumerate() {
        // Writing into a string cannot fail.
        let _ = writeln!(out, "{:04x}  {}", index * ROW, hex_columns(row, 0));
    }
}

/// Formats some bytes of a row, starting with byte `from`.
fn hex_columns(bytes: &[impl Copy + Into<Option<u8>>], from: usize) -> String {
    let mut text = String::with_capacity(bytes.len() * 3 + 1);
    for (byte, at) in bytes.iter().zip(from..) {
        let gap = if at == from { 0 } else { column(at) - column(at - 1) - 2 };
        // Writing into a string cannot fail.
        let _ = match (*byte).into() {
            Some(byte) => write!(text, "{:gap$}{byte:02x}", ""),
            None => write!(text, "{:gap$}**", ""),
        };
    }
    text
}

/// Returns the regions of a row, with start and end relative to the row.
fn row_regions(runs: &[RegionRun], start: usize, len: usize) -> impl Iterator<Item = (usize, usize, Region)> {
    runs.iter().filter_map(move |run| {
        let from = (run.start as usize).max(start);
        let to = (run.start as usize + run.len as usize).min(start + len);
        (from < to).then(|| (from - start, to - start, run.region))
    })
}

/// Returns the column of a byte: each has two digits and a space, with another space in the middle.
fn column(byte: usize) -> usize {
    byte * 3 + usize::from(byte >= 8)
}

/// Returns the region's name, or its abbreviation if that doesn't fit, padded with dashes.
fn label(region: Region, width: usize) -> String {
    let name = if region.name().len() <= width { region.name() } else { region.short() };
    match width - name.len() {
        0 => name.to_owned(),
        left => format!("{name} {}", "-".repeat(left - 1)),
    }
}
