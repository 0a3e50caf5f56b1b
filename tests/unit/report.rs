//! The modules of `kafkascope-report` that have unit tests.
#![cfg(test)]
#![allow(dead_code, missing_docs, unreachable_pub, unused_imports, reason = "the users of these modules are left out")]

mod completeness;

#[path = "../../crates/app/report/src/diff"]
pub mod diff {
    pub mod fact;
    pub mod matching;
    #[allow(clippy::cast_precision_loss, reason = "its parent in the crate allows that")]
    pub mod value;
}

#[path = "../../crates/app/report/src/stats"]
pub mod stats {
    pub use kafkascope_report::stats::*;

    pub mod connection_details {
        pub mod groups;
    }
}
