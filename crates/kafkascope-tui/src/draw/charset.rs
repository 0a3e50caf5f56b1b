//! Replaces the symbols that a terminal can't show.

use ratatui::buffer::Buffer;

/// The characters that the terminal can show.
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
        match variable("TERM").as_deref() {
            _ if !is_utf8 => Self::Ascii,
            Some("linux") => Self::Console,
            _ => Self::Unicode,
        }
    }

    /// Replaces symbols in what was drawn.
    pub(crate) fn apply(self, buffer: &mut Buffer) {
        if self == Self::Unicode {
            return;
        }
        for cell in &mut buffer.content {
            if let Some(replacement) = cell.symbol().parse().ok().and_then(|symbol| self.replacement(symbol)) {
                cell.set_char(replacement);
            }
        }
    }

    fn replacement(self, symbol: char) -> Option<char> {
        Some(match symbol {
            '▸' => '>',
            '▾' | '▼' => 'v',
            '▲' => '^',
            '●' => '*',
            _ if self == Self::Console => return None,
            '│' | '├' | '┤' | '┆' => '|',
            '└' => '`',
            '─' | '–' => '-',
            '═' => '=',
            '┌'..='╋' => '+',
            '▀'..='▟' | '■' => '#',
            '►' | '→' => '>',
            '◄' | '←' => '<',
            '…' => '~',
            '·' => '.',
            '×' => 'x',
            'µ' => 'u',
            _ => return None,
        })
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
