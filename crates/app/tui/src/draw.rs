//! What all parts of the screen are drawn with.

pub(crate) mod charset;
mod colors;
pub(crate) mod layout;
pub(crate) mod scroll;
pub(crate) mod scrollbar;
pub(crate) mod text;
pub(crate) mod theme;
