//! What is derived for each partition: who wrote and read which records.
//!
//! An [`Account`] has a [`Written`] for each producer and a [`Reader`] for each group. A reader has a [`Share`] for each of its
//! clients.

pub(super) mod accounts;
mod attribution;
mod count;
mod fetch_groups;
mod fetches;
mod gaps;
mod readers;
mod shares;
mod writers;

pub use self::accounts::Account;
pub use self::count::{Count, Offsets, Records, Unit};
pub use self::gaps::Gap;
pub use self::readers::{Beginning, Origin, Reader};
pub use self::shares::Share;
pub use self::writers::Written;
