//! What the user of a proxy has to know: how to connect to it, and what goes wrong.

use std::sync::Arc;

use kafkascope_base::table::wrap;
use kafkascope_os::notes::Notes;
use ratatui::style::Style;

use super::draw::theme::Theme;

/// A running proxy. Its texts are safe to print.
#[derive(Debug, Clone)]
pub struct ProxyInfo {
    /// What to change in the client, as lines of a properties file.
    pub settings: [String; 2],
    pub warnings: Vec<String>,
    pub notes: Arc<Notes>,
}

impl ProxyInfo {
    /// Introduces the settings.
    pub const INSTRUCTION: &str = "change these settings of your client:";

    /// The settings, the warnings, and the notes with the newest first.
    pub(super) fn lines(&self, width: usize, theme: Theme) -> Vec<(String, Style)> {
        let mut texts = vec![(Self::INSTRUCTION.to_owned(), Style::new())];
        texts.extend(self.settings.iter().map(|setting| (setting.clone(), theme.heading())));
        let problems = self.warnings.iter().cloned().chain(self.notes.history().into_iter().rev());
        texts.extend(problems.map(|text| (text, theme.warning())));
        let wrapped = |(text, style): &(String, Style)| {
            wrap(text, width, 0).into_iter().map(|line| (line, *style)).collect::<Vec<_>>()
        };
        texts.iter().flat_map(wrapped).collect()
    }
}
