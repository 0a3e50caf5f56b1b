//! Work that runs in the background.

pub(crate) mod copying;
pub(crate) mod decoders;
pub(crate) mod examination;
pub(crate) mod exchanges;
pub(crate) mod filter;
pub(crate) mod freeing;
pub(crate) mod last_search;
pub(crate) mod marking;
pub(crate) mod messages;
pub(crate) mod opening;
pub(crate) mod pasted;
pub(crate) mod problem;
pub(crate) mod resent;
pub(crate) mod rows;
pub(crate) mod save;
pub(crate) mod search;
pub(crate) mod selected;
pub(crate) mod sort;
pub(crate) mod source;
pub(crate) mod target;
pub(crate) mod task;
pub(crate) mod topic_names;
pub(crate) mod worker;
