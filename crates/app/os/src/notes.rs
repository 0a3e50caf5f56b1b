//! Passes texts for the user from forwarding threads to the one that shows them, without repetitions.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use kafkascope_base::text::sanitize;

/// A text isn't repeated within this time.
const INTERVAL: Duration = Duration::from_secs(30);
/// Limits the different texts per interval, and those that wait to be shown.
const MAX_TEXTS: usize = 64;
/// In bytes. Brokers choose parts of the texts.
const MAX_LENGTH: usize = 1000;
const TOO_MANY: &str = "too many different problems; some aren't shown";

/// Texts that wait to be shown.
#[derive(Debug, Default)]
pub struct Notes(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The texts of the last interval, oldest first.
    recent: VecDeque<(Instant, String)>,
    waiting: Vec<String>,
    /// The last different texts that were taken, oldest first.
    history: VecDeque<String>,
    has_recording_failed: bool,
}

impl Notes {
    pub fn add(&self, text: &str) {
        self.add_at(text, Instant::now());
    }

    fn add_at(&self, text: &str, now: Instant) {
        let text = text.get(..text.floor_char_boundary(MAX_LENGTH)).unwrap_or(text);
        let State { recent, waiting, .. } = &mut *self.lock();
        while recent.pop_front_if(|(time, _)| now.duration_since(*time) >= INTERVAL).is_some() {}
        let is_recent = |text: &str| recent.iter().any(|(_, known)| known == text);
        let is_crowded = recent.len().max(waiting.len()) >= MAX_TEXTS;
        let text = if is_crowded && !is_recent(text) { TOO_MANY } else { text };
        if !is_recent(text) && !waiting.iter().any(|known| known == text) {
            recent.push_back((now, text.to_owned()));
            waiting.push(text.to_owned());
        }
    }

    /// Adds the reason why the recording has ended, regardless of other texts.
    pub fn fail_recording(&self, text: String) {
        let mut state = self.lock();
        state.has_recording_failed = true;
        state.waiting.push(text);
    }

    /// Whether the files of `-w` are incomplete.
    pub fn has_recording_failed(&self) -> bool {
        self.lock().has_recording_failed
    }

    /// Returns the last different texts that were [taken](Notes::take), oldest first.
    pub fn history(&self) -> Vec<String> {
        self.lock().history.iter().cloned().collect()
    }

    /// Returns the texts since the last call, each as one line that is safe to print.
    pub fn take(&self) -> Vec<String> {
        let waiting = std::mem::take(&mut self.lock().waiting);
        let texts: Vec<String> = waiting.iter().map(|text| sanitize(text)).collect();
        for text in &texts {
            let history = &mut self.lock().history;
            history.retain(|known| known != text);
            history.push_back(text.clone());
            if history.len() > MAX_TEXTS {
                history.pop_front();
            }
        }
        texts
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notes_are_escaped_and_not_repeated() {
        let (notes, start) = (Notes::default(), Instant::now());
        for (seconds, count) in [(0, 1), (29, 0), (30, 1)] {
            notes.add_at("bad\x1b[2J\nname", start + Duration::from_secs(seconds));
            assert_eq!(notes.take().len(), count);
        }
        let [text] = notes.history().try_into().unwrap();
        assert!(text.starts_with("bad") && !text.contains(['\x1b', '\n']));
    }

    #[test]
    fn notes_are_limited() {
        let (notes, start) = (Notes::default(), Instant::now());
        for number in 0..1000 {
            notes.add_at(&format!("{number} {}", "é".repeat(5000)), start + Duration::from_secs(number));
        }
        let texts = notes.take();
        assert!(texts.len() < 100 && texts.iter().all(|text| text.len() <= 1000));
        assert!(texts.last().unwrap().starts_with("too many"));
    }
}
