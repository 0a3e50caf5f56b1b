//! The parts of an open document. Each owns its state, and handles its own actions.
//!
//! A component reads the [`Context`](context::Context) and the components that it is given. For all that it can't do
//! itself, it returns [`Requests`](request::Requests), which the [`App`](crate::app::App) passes on.

pub(crate) mod context;
pub(crate) mod dialogs;
pub(crate) mod input;
pub(crate) mod inspector;
pub(crate) mod list;
pub(crate) mod mode;
pub(crate) mod request;
pub(crate) mod tables;
