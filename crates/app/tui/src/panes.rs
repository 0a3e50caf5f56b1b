//! The parts of the screen that show messages, and popups.

pub(crate) mod buttons;
pub(crate) mod byte_detail;
pub(crate) mod cause;
pub(crate) mod columns;
pub(crate) mod comparison;
pub(crate) mod detail;
pub(crate) mod field_columns;
pub(crate) mod help;
pub(crate) mod hex;
pub(crate) mod legend;
pub(crate) mod list;
pub(crate) mod live_line;
pub(crate) mod menu;
pub(crate) mod palette;
pub(crate) mod save_dialog;
pub(crate) mod scene;
pub(crate) mod tree;
pub(crate) mod view;
pub(crate) mod viewer;
