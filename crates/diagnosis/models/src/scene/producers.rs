//! What is derived for producers.

mod journal;
mod transactions;

pub use self::journal::{ListedTransaction, listed_transactions};
pub use self::transactions::{LongestTransaction, longest_transactions};
