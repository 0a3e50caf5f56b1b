//! Two texts in one listing, with numbered lines that are kept, removed or added.

use askama::Template;

use super::edits::{Edit, edits};
use super::shortened;

/// Unchanged lines that are shown before and after a change, if the others are left out.
const CONTEXT: usize = 3;
const MAX_LINES: usize = 2000;
/// Characters of a line.
const MAX_LINE: usize = 1000;

#[derive(Debug, Template)]
#[template(path = "listing.html", whitespace = "suppress")]
pub(super) struct Listing {
    rows: Vec<Row>,
    removed: usize,
    added: usize,
    is_cut: bool,
}

#[derive(Debug)]
enum Row {
    Line(Line),
    /// The number of unchanged lines that are left out.
    Gap(usize),
}

#[derive(Debug)]
struct Line {
    /// Its number in the old text, unless it was added.
    old: Option<usize>,
    /// Its number in the new text, unless it was removed.
    new: Option<usize>,
    /// Its text in pieces, each with whether it differs from the line's other revision.
    pieces: Vec<(bool, String)>,
}

impl Listing {
    /// Unless `is_whole`, only the surroundings of changes are shown.
    pub(super) fn new(old: &str, new: &str, is_whole: bool) -> Self {
        // A line gets a comma when a field is added after it, which isn't a change of its own.
        fn content(line: &str) -> &str {
            line.trim_end().trim_end_matches(',')
        }
        let [old, new] = [old, new].map(|text| text.lines().collect::<Vec<_>>());
        let (mut old_numbers, mut new_numbers) = (1.., 1..);
        let line = |edit: Edit<&&str>| {
            let (old, new, text) = match edit {
                Edit::Kept(text) => (old_numbers.next(), new_numbers.next(), text),
                Edit::Removed(text) => (old_numbers.next(), None, text),
                Edit::Added(text) => (None, new_numbers.next(), text),
            };
            Line { old, new, pieces: vec![(false, shortened(text.trim_end().to_owned(), MAX_LINE))] }
        };
        let lines: Vec<Line> =
            edits(&old, &new, |old, new| content(old) == content(new)).into_iter().map(line).collect();
        let removed = lines.iter().filter(|line| line.new.is_none()).count();
        let added = lines.iter().filter(|line| line.old.is_none()).count();
        let context = if is_whole && lines.len() <= MAX_LINES { MAX_LINES } else { CONTEXT };
        let mut rows = fold(lines, context, is_whole && removed + added == 0);
        let is_cut = rows.len() > MAX_LINES;
        rows.truncate(MAX_LINES);
        for run in rows.split_mut(|row| !matches!(row, Row::Line(line) if line.is_changed())) {
            mark_words(run);
        }
        Self { rows, removed, added, is_cut }
    }
}

impl Line {
    fn is_changed(&self) -> bool {
        self.old.is_none() || self.new.is_none()
    }

    fn element(&self) -> &'static str {
        self.markup().0
    }

    fn sign(&self) -> &'static str {
        self.markup().1
    }

    fn markup(&self) -> (&'static str, &'static str) {
        match (self.old, self.new) {
            (None, _) => ("ins", "+"),
            (_, None) => ("del", "-"),
            _ => ("span", " "),
        }
    }

    /// Words, and the characters between them.
    fn words(&self) -> Vec<String> {
        let letters: Vec<char> = self.pieces.iter().flat_map(|(_, text)| text.chars()).collect();
        letters.chunk_by(|one, next| one.is_alphanumeric() && next.is_alphanumeric()).map(String::from_iter).collect()
    }
}

/// Replaces the lines that are more than `context` lines away from a change with gaps, unless `keeps_all`.
fn fold(lines: Vec<Line>, context: usize, keeps_all: bool) -> Vec<Row> {
    let changes: Vec<usize> = (0..).zip(&lines).filter(|(_, line)| line.is_changed()).map(|(at, _)| at).collect();
    let mut rows = Vec::new();
    for (at, line) in lines.into_iter().enumerate() {
        let next = changes.get(changes.partition_point(|change| change + context < at));
        match rows.last_mut() {
            _ if keeps_all || next.is_some_and(|change| *change <= at + context) => rows.push(Row::Line(line)),
            Some(Row::Gap(count)) => *count += 1,
            _ => rows.push(Row::Gap(1)),
        }
    }
    rows
}

/// Marks the words that differ, if a run of changes replaces each removed line with a similar one.
fn mark_words(run: &mut [Row]) {
    let count = run.iter().take_while(|row| matches!(row, Row::Line(line) if line.new.is_none())).count();
    let (removed, added) = run.split_at_mut(count);
    if removed.len() != added.len() {
        return;
    }
    for pair in removed.iter_mut().zip(added) {
        let (Row::Line(old), Row::Line(new)) = pair else { continue };
        let (old_words, new_words) = (old.words(), new.words());
        let (mut before, mut after, mut kept) = (Vec::new(), Vec::new(), 0);
        for edit in edits(&old_words, &new_words, String::eq) {
            match edit {
                Edit::Kept(word) => {
                    push_piece(&mut before, false, word);
                    push_piece(&mut after, false, word);
                    kept += word.len();
                }
                Edit::Removed(word) => push_piece(&mut before, true, word),
                Edit::Added(word) => push_piece(&mut after, true, word),
            }
        }
        let shorter = old_words.concat().len().min(new_words.concat().len());
        if 3 * kept >= 2 * shorter {
            (old.pieces, new.pieces) = (before, after);
        }
    }
}

fn push_piece(pieces: &mut Vec<(bool, String)>, is_marked: bool, word: &str) {
    match pieces.last_mut() {
        Some((same, text)) if *same == is_marked => text.push_str(word),
        _ => pieces.push((is_marked, word.to_owned())),
    }
}
