//! Values of the settings in the section `screen`.

/// Bytes per row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum HexWidth {
    /// As many as fit.
    #[default]
    Auto,
    /// This many if they fit.
    Fixed(u32),
}

impl HexWidth {
    #[must_use]
    pub fn next(self) -> Self {
        match self {
            Self::Auto => Self::Fixed(8),
            Self::Fixed(8) => Self::Fixed(16),
            Self::Fixed(16) => Self::Fixed(32),
            Self::Fixed(_) => Self::Auto,
        }
    }

    /// Describes the setting. `shown` is the actual number of bytes per row, if any are visible.
    pub fn describe(self, shown: Option<u32>) -> String {
        match (self, shown) {
            (Self::Auto, _) => "as many bytes per row as fit".to_owned(),
            (Self::Fixed(wanted), Some(shown)) if shown < wanted => {
                format!("{wanted} bytes per row don't fit; showing {shown}")
            }
            (Self::Fixed(wanted), _) => format!("{wanted} bytes per row"),
        }
    }
}

/// How the panes share the window.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Arrangement {
    /// The list above tree and bytes, which are side by side.
    Beside,
    /// All three above one another.
    Stacked,
    /// The list above either tree or bytes.
    Shared,
    /// One pane at a time.
    Alone,
}

impl Arrangement {
    pub const ALL: [Self; 4] = [Self::Beside, Self::Stacked, Self::Shared, Self::Alone];

    pub fn name(self) -> &'static str {
        match self {
            Self::Beside => "tree and bytes side by side",
            Self::Stacked => "all panes stacked",
            Self::Shared => "list above tree or bytes",
            Self::Alone => "one pane at a time",
        }
    }
}

/// How many colors the terminal supports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ColorDepth {
    /// No colors, only bold, reversed and so on.
    None,
    /// The 16 named colors.
    Named,
    /// The 256-color palette of xterm.
    Palette,
    /// 24-bit colors.
    True,
}

/// Background of the terminal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Background {
    Dark,
    Light,
}
