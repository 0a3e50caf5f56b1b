//! The modules of `kafkascope-pages` that have unit tests.
#![cfg(test)]
#![allow(dead_code, missing_docs, unreachable_pub, unused_imports, reason = "the users of these modules are left out")]

mod completeness;

pub use source::reference_page;

#[path = "../../crates/dissector/pages/src"]
pub mod source {
    pub mod reference_page;

    pub mod html {
        pub mod edits;
    }
}
