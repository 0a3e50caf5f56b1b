//! Which symbols the terminal can show.

use ratatui::buffer::Buffer;

/// The characters that a frame may have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Charset {
    Unicode,
    /// The fonts of the Linux console have lines and arrows, but no fold marks.
    Console,
    Ascii,
}

impl Charset {
    /// Reads the locale and `TERM`, which `variable` looks up. Containers often set no locale although the terminal
    /// understands UTF-8, so only a locale that is set counts.
    pub(crate) fn detect(variable: impl Fn(&str) -> Option<String>) -> Self {
        let mut locales = ["LC_ALL", "LC_CTYPE", "LANG"].into_iter().filter_map(&variable);
        let locale = locales.find(|locale| !locale.is_empty());
        let is_utf8 = locale.is_none_or(|locale| locale.to_lowercase().replace('-', "").contains("utf8"));
        let is_console = variable("TERM").is_some_and(|term| term == "linux");
        match (is_utf8, is_console) {
            (false, _) => Self::Ascii,
            (true, true) => Self::Console,
            (true, false) => Self::Unicode,
        }
    }

    /// Replaces the symbols that the terminal lacks.
    pub(super) fn convert(self, buffer: &mut Buffer) {
        if self == Self::Unicode {
            return;
        }
        for cell in &mut buffer.content {
            let Some(symbol) = cell.symbol().chars().find(|symbol| !symbol.is_ascii()) else { continue };
            if self == Self::Ascii || matches!(symbol, '▸' | '▾' | '┃') {
                cell.set_char(in_ascii(symbol));
            }
        }
    }
}

fn in_ascii(symbol: char) -> char {
    match symbol {
        '▸' | '►' | '→' | '≥' => '>',
        '◄' | '←' | '≤' => '<',
        '▾' | '▼' => 'v',
        '▲' | '↑' => '^',
        '│' | '├' | '┤' => '|',
        '┊' | '┆' => ':',
        '└' => '`',
        '─' | '–' | '·' => '-',
        '═' => '=',
        '…' | '≈' => '~',
        '≠' => '!',
        '×' => 'x',
        'µ' => 'u',
        '●' | '•' => '*',
        '▁' | '▂' | '▃' => '_',
        // Beside an offset, `#` would look like a part of it.
        '┃' => 'H',
        '■' | '▄'..='▏' => '#',
        '┌'..='╋' => '+',
        _ => '?',
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn follows_the_locale() {
        let detect = |set: &[(&str, &str)]| {
            Charset::detect(|name| set.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned()))
        };
        assert_eq!(detect(&[]), Charset::Unicode);
        assert_eq!(detect(&[("LC_ALL", ""), ("LANG", "de_DE.utf8")]), Charset::Unicode);
        assert_eq!(detect(&[("LC_ALL", "C"), ("LANG", "en_US.UTF-8")]), Charset::Ascii);
        assert_eq!(detect(&[("LANG", "de_DE.ISO-8859-1")]), Charset::Ascii);
        assert_eq!(detect(&[("LANG", "C.UTF-8"), ("TERM", "linux")]), Charset::Console);
    }
}
