//! The text of a row that stands for several fields: its name and a summary of them.
//!
//! A summary has a head, which ends with its error code or its identifier, and a rest. The head is shortened until it
//! fits, and the rest takes the room that is left.

use kafkascope_base::width::start;
use kafkascope_inspect::contents::Piece;
use ratatui::style::Style;
use unicode_width::UnicodeWidthStr;

use super::guides::Fold;
use super::row::without_middle;
use super::rows::Row;
use crate::draw::text::Pen;
use crate::draw::theme::Theme;
use crate::message::dissection::Dissection;

/// With fewer columns, the word `offset` would take the place of a key or a value.
const ROOMY_RECORD: u16 = 40;
/// With fewer columns, a record only has its index as its name, which leaves room for its value.
const WIDE_RECORD: u16 = 64;
/// Less of a text wouldn't identify it.
const MIN_TEXT: usize = 6;
/// The names of fields keep this many columns, which are all that `ErrorCode=` has with its separator.
const MIN_FIELD_NAME: usize = 12;
/// In the rest of a summary, a text is left out if less than this of it fits.
const MIN_TEXT_IN_REST: usize = 8;
const OMISSION: &str = "…";

/// A name with a summary.
#[derive(Debug)]
struct Summary {
    name: String,
    head: Vec<Piece>,
    rest: Vec<Piece>,
    /// The columns that the head leaves for the rest.
    reserved: usize,
}

/// The name of a run, such as `7 fields`, and what its fields say.
pub(crate) fn of_run(message: &dyn Dissection, run: Row) -> (String, Vec<Piece>) {
    let fields: Vec<u32> = run.children(message).collect();
    (format!("{} fields", fields.len()), message.summary_of_fields(&fields))
}

pub(super) fn draw_run(message: &dyn Dissection, run: Row, fold: Fold, pen: &mut Pen<'_>, theme: Theme) {
    let (name, pieces) = of_run(message, run);
    let name_style = theme.region(message.region(run.node));
    if fold == Fold::Unfolded {
        return pen.put(&name, name_style);
    }
    let is_doubtful = message.is_doubtful(*run.nodes(message).end());
    Summary::new(format!("{name}:"), pieces).draw(name_style, is_doubtful, pen, theme);
}

/// Draws a node with the summary of its contents.
pub(super) fn draw_node(message: &dyn Dissection, node: u32, pieces: Vec<Piece>, pen: &mut Pen<'_>, theme: Theme) {
    let is_record = message.is_record(node);
    let name = message.name(node);
    let mut summary = if is_record { Summary::of_record(name, pieces) } else { Summary::new(name, pieces) };
    if let Some(offset) = message.record_offset(node) {
        let label = if pen.room() >= ROOMY_RECORD { "offset " } else { "@" };
        let offset = [Piece::Name(label.into()), Piece::Value(offset.to_string()), Piece::Name(" ".into())];
        summary.head.splice(..0, offset);
    }
    let is_tight = if is_record { pen.room() < WIDE_RECORD } else { summary.width() > pen.room().into() };
    if is_tight && message.is_element(node) {
        let index = summary.name.find('[').unwrap_or(0);
        summary.name.drain(..index);
    }
    summary.draw(theme.region(message.region(node)), message.is_doubtful(node), pen, theme);
}

impl Summary {
    fn new(name: String, mut pieces: Vec<Piece>) -> Self {
        let error = pieces.iter().position(|piece| matches!(piece, Piece::Error(_)));
        let code = error.or_else(|| pieces.iter().position(|piece| matches!(piece, Piece::Code(_))));
        let head_len = match (code, pieces.as_slice()) {
            (Some(code), _) => code + 1,
            // A number that identifies a struct is worthless if it is cut.
            (None, [Piece::Name(_), Piece::Value(text), ..]) if is_number(text) => 2,
            _ => 0,
        };
        let rest = pieces.split_off(head_len);
        Self { name, head: pieces, rest, reserved: 0 }
    }

    /// The head of a record has its key, and leaves room for the start of its value.
    fn of_record(name: String, mut pieces: Vec<Piece>) -> Self {
        let rest = pieces.split_off(pieces.len().saturating_sub(2));
        Self { name, head: pieces, reserved: rest.iter().map(least_in_rest).sum(), rest }
    }

    /// The columns of all but the part of the rest that may be left out.
    fn width(&self) -> usize {
        self.name.width() + 1 + self.head.iter().map(|piece| piece.text().width()).sum::<usize>() + self.reserved
    }

    /// Shortens the longest texts of the head. If that isn't enough, all before its error code gives way.
    fn fit(&mut self, room: usize) {
        let excess = self.width().saturating_sub(room);
        let saved_at =
            |max: usize| self.head.iter().map(|piece| piece.text().width() - kept(piece, max)).sum::<usize>();
        let max = (MIN_TEXT..=room).rev().find(|max| saved_at(*max) >= excess);
        let shortest = match self.head.as_slice() {
            [.., error @ Piece::Error(_)] => Some([Piece::Name(format!("{OMISSION} ")), error.clone()]),
            // Without the name of its field, a 0 would say nothing.
            [.., Piece::Name(field), code @ Piece::Code(_)] => {
                Some([Piece::Name(format!("{OMISSION} {}", field.trim_start_matches([',', ' ']))), code.clone()])
            }
            _ => None,
        };
        if let (None, Some(shortest)) = (max, shortest) {
            self.head = shortest.into();
            return self.rest.clear();
        }
        for piece in &mut self.head {
            let columns = kept(piece, max.unwrap_or(MIN_TEXT));
            match piece {
                Piece::Name(name) if name.width() > columns => {
                    *name = format!("{}=", start(name.trim_end_matches('='), columns - 1));
                }
                Piece::Value(text) => *text = without_middle(text, columns).into_owned(),
                _ => {}
            }
        }
    }

    /// A row that a mistake may have shifted has no colors, and a question mark that shows in any terminal.
    fn draw(mut self, name_style: Style, is_doubtful: bool, pen: &mut Pen<'_>, theme: Theme) {
        let style_of = |piece: &Piece| match piece {
            _ if is_doubtful => theme.doubtful(),
            Piece::Name(_) => theme.faint(),
            Piece::Value(_) | Piece::Code(_) => Style::new(),
            Piece::Error(_) => theme.error(),
        };
        if is_doubtful {
            pen.put("? ", theme.doubtful());
        }
        self.fit(pen.room().into());
        pen.put(&self.name, if is_doubtful { theme.doubtful() } else { name_style });
        pen.skip(1);
        for piece in &self.head {
            pen.put(piece.text(), style_of(piece));
        }
        // A field is a value with the names and separators before it.
        let fields: Vec<&[Piece]> = self.rest.split_inclusive(|piece| !matches!(piece, Piece::Name(_))).collect();
        for (position, field) in fields.iter().enumerate() {
            let is_needed = position == 0 && (self.head.is_empty() || self.reserved > 0);
            let for_omission = if position + 1 < fields.len() { 1 + OMISSION.width() } else { 0 };
            let fits = field.iter().map(least_in_rest).sum::<usize>() + for_omission <= pen.room().into();
            if !is_needed && !fits {
                pen.skip(u16::from(pen.room() > 1));
                // In a full row, the mark would take the last digit of the error code.
                return pen.put(if pen.room() > 0 { OMISSION } else { "" }, theme.faint());
            }
            for piece in *field {
                pen.put(piece.text(), style_of(piece));
            }
        }
    }
}

/// The columns that a piece of the head keeps if texts have at most `max`. Numbers and errors stay whole.
fn kept(piece: &Piece, max: usize) -> usize {
    let width = piece.text().width();
    match piece {
        Piece::Name(name) if name.ends_with('=') => width.min(max.max(MIN_FIELD_NAME)),
        Piece::Value(text) if !is_number(text) => width.min(max),
        _ => width,
    }
}

/// The columns that a piece of the rest needs to be worth drawing.
fn least_in_rest(piece: &Piece) -> usize {
    match piece {
        Piece::Value(text) if !is_number(text) => text.width().min(MIN_TEXT_IN_REST),
        _ => piece.text().width(),
    }
}

/// Longer numbers are ids rather than amounts, and may be shortened like texts.
fn is_number(text: &str) -> bool {
    const MAX_DIGITS: usize = 12;
    text.len() <= MAX_DIGITS && text.parse::<i64>().is_ok()
}
