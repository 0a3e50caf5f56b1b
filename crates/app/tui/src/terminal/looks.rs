//! Finds out which colors and symbols the terminal has, and what its background is.

use std::time::Duration;

use kafkascope_config::Config;
use kafkascope_config::screen::{Background, ColorDepth};
use terminal_colorsaurus::{QueryOptions, background_color};

use super::gnu_screen::GnuScreen;
use crate::draw::charset::Charset;
use crate::draw::theme::Theme;

/// Time for the terminal to answer. Local ones take a few milliseconds.
const QUERY_TIMEOUT: Duration = Duration::from_millis(250);
/// On a background with a perceived lightness between these, neither palette has enough contrast.
const MAX_DARK: f32 = 0.225;
const MIN_LIGHT: f32 = 0.92;

pub(super) fn detect_theme(config: &Config, colored: bool) -> Theme {
    let variable = |name: &str| std::env::var(name).ok();
    let depth = match config.depth {
        _ if !colored => ColorDepth::None,
        Some(depth) => depth,
        None => detect_depth(variable),
    };
    // crossterm obeys NO_COLOR itself, even if the settings ask for colors.
    crossterm::style::force_color_output(true);
    let mut theme = match config.background {
        Some(background) => Theme::new(depth, background),
        None if depth == ColorDepth::None => Theme::new(depth, Background::Dark),
        None => theme_for(depth, query_lightness(), variable("COLORFGBG").as_deref()),
    };
    theme.charset = Charset::detect(variable);
    theme
}

/// Detects the depth from environment variables, which `variable` looks up.
fn detect_depth(variable: impl Fn(&str) -> Option<String>) -> ColorDepth {
    let is_set = |name: &str| variable(name).is_some_and(|value| !value.is_empty());
    let contains =
        |name: &str, words: &[&str]| variable(name).is_some_and(|value| words.iter().any(|word| value.contains(word)));
    // Windows Terminal sets neither TERM nor COLORTERM.
    let claims_true_colors =
        contains("COLORTERM", &["truecolor", "24bit"]) || contains("TERM", &["-direct"]) || is_set("WT_SESSION");
    let may_be_screen = GnuScreen::detect(&variable) != GnuScreen::No;
    if is_set("NO_COLOR") || contains("TERM", &["mono", "vt100", "vt220"]) {
        ColorDepth::None
    } else if claims_true_colors && !may_be_screen {
        ColorDepth::True
    } else if contains("TERM", &["256color", "kitty", "alacritty", "ghostty", "foot", "wezterm"]) {
        ColorDepth::Palette
    } else {
        ColorDepth::Named
    }
}

/// Asks the terminal for its background color (OSC 11).
fn query_lightness() -> Option<f32> {
    let mut options = QueryOptions::default();
    options.timeout = QUERY_TIMEOUT;
    background_color(options).ok().map(|color| color.perceived_lightness())
}

/// `hint` is `COLORFGBG`, such as `0;15` for black on white. In tmux, it may be that of an earlier terminal.
fn theme_for(depth: ColorDepth, lightness: Option<f32>, hint: Option<&str>) -> Theme {
    let is_hinted_light = matches!(hint.and_then(|hint| hint.rsplit(';').next()), Some("7" | "15"));
    match lightness {
        Some(..=MAX_DARK) => Theme::new(depth, Background::Dark),
        Some(MIN_LIGHT..) => Theme::new(depth, Background::Light),
        Some(0.5..) => Theme::painted(depth, Background::Light),
        None if is_hinted_light => Theme::painted(depth, Background::Light),
        Some(_) | None => Theme::painted(depth, Background::Dark),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_color_depth() {
        let depth = |set: &'static [(&'static str, &'static str)]| {
            detect_depth(move |name| set.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned()))
        };
        assert_eq!(depth(&[("TERM", "xterm-256color"), ("COLORTERM", "truecolor")]), ColorDepth::True);
        assert_eq!(depth(&[("TERM", "xterm-256color")]), ColorDepth::Palette);
        assert_eq!(depth(&[("TERM", "linux")]), ColorDepth::Named);
        assert_eq!(depth(&[("TERM", "xterm-256color"), ("NO_COLOR", "1")]), ColorDepth::None);
        assert_eq!(depth(&[("TERM", "xterm-256color"), ("NO_COLOR", "")]), ColorDepth::Palette);
        assert_eq!(depth(&[("TERM", "screen.xterm-256color"), ("COLORTERM", "truecolor")]), ColorDepth::Palette);
        assert_eq!(depth(&[("TERM", "screen"), ("TMUX", "default"), ("COLORTERM", "truecolor")]), ColorDepth::True);
        assert_eq!(depth(&[("TERM", "vt100")]), ColorDepth::None);
        assert_eq!(depth(&[("WT_SESSION", "1")]), ColorDepth::True);
    }

    #[test]
    fn paints_a_background_that_is_unknown_or_gray() {
        let depth = ColorDepth::Palette;
        for (lightness, hint, expected) in [
            (Some(0.1), Some("0;15"), Theme::new(depth, Background::Dark)),
            (Some(1.0), None, Theme::new(depth, Background::Light)),
            (Some(0.4), None, Theme::painted(depth, Background::Dark)),
            (Some(0.7), None, Theme::painted(depth, Background::Light)),
            (None, Some("0;15"), Theme::painted(depth, Background::Light)),
            (None, None, Theme::painted(depth, Background::Dark)),
        ] {
            assert_eq!(theme_for(depth, lightness, hint), expected);
        }
    }
}
