//! The parts of the screen that show messages, and popups.

pub(crate) mod columns;
pub(crate) mod comparison;
pub(crate) mod detail;
pub(crate) mod field_columns;
pub(crate) mod help;
pub(crate) mod hex;
pub(crate) mod inspector;
pub(crate) mod list;
pub(crate) mod menu;
pub(crate) mod tree;
pub(crate) mod view;
pub(crate) mod viewer;
