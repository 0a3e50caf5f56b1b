//! Values of the settings in the section `screen`.

/// Bytes per row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum HexWidth {
    /// As many as fit.
    #[default]
    Auto,
    /// This many if they fit.
    Fixed(u32),
}

/// How the panes share the window.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Arrangement {
    /// The list above tree and bytes, which are side by side.
    Beside,
    /// All three above one another.
    Stacked,
    /// The list above either tree or bytes.
    Shared,
    /// One pane at a time.
    Alone,
}

/// How many colors the terminal supports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ColorDepth {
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
pub(crate) enum Background {
    Dark,
    Light,
}
