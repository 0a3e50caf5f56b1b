//! The modules of `kafkascope-models` that have unit tests.
#![cfg(test)]
#![allow(dead_code, missing_docs, unreachable_pub, unused_imports, reason = "the users of these modules are left out")]

mod completeness;

pub use source::stats;

#[path = "../../crates/diagnosis/models/src/model"]
pub mod model {
    pub use kafkascope_models::model::*;

    pub mod clients {
        pub mod clock;
    }

    pub mod common {
        use kafkascope_models::model as offset;

        pub mod ranges;
        pub mod sample;
        pub mod subject;
        pub mod track;
    }
}

#[path = "../../crates/diagnosis/models/src/observation"]
pub mod observation {
    pub use kafkascope_models::observation::*;

    pub mod enclosed;
    pub mod shape;
}

#[path = "../../crates/diagnosis/models/src/scene"]
pub mod scene {
    pub mod flows {
        use kafkascope_models::scene as progress;

        pub mod trend;
    }

    pub mod partitions {
        pub mod count;
    }
}

#[path = "../../crates/diagnosis/models/src"]
pub mod source {
    pub mod stats;
}
