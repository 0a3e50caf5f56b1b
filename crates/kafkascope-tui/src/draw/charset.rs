//! Which symbols the terminal can show.

/// The characters for the lines and fold marks of trees.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Charset {
    Unicode,
    Ascii,
}

impl Charset {
    /// Reads the locale and `TERM`, which `variable` looks up. Containers often set no locale although the terminal
    /// understands UTF-8, so only a locale that is set counts. The fonts of the Linux console have no fold marks.
    pub(crate) fn detect(variable: impl Fn(&str) -> Option<String>) -> Self {
        let mut locales = ["LC_ALL", "LC_CTYPE", "LANG"].into_iter().filter_map(&variable);
        let locale = locales.find(|locale| !locale.is_empty());
        let is_utf8 = locale.is_none_or(|locale| locale.to_lowercase().replace('-', "").contains("utf8"));
        let is_console = variable("TERM").is_some_and(|term| term == "linux");
        if is_utf8 && !is_console { Self::Unicode } else { Self::Ascii }
    }

    /// Converts lines and fold marks. It isn't for text from the wire, which must stay as it is.
    pub(crate) fn lines(self, drawing: String) -> String {
        if self == Self::Unicode {
            return drawing;
        }
        let in_ascii = |symbol| match symbol {
            '▸' => '>',
            '▾' => 'v',
            '│' | '├' => '|',
            '└' => '`',
            '─' => '-',
            other => other,
        };
        drawing.chars().map(in_ascii).collect()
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
        assert_eq!(detect(&[("LANG", "C.UTF-8"), ("TERM", "linux")]), Charset::Ascii);
    }
}
