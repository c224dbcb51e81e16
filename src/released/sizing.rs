//! The released items of `cachebench::sizing`.

pub mod access_log {
    pub use crate::prediction::sizing::access_log::{Access, KeyGrowth};
}

pub mod answer {
    pub use crate::prediction::sizing::answer::{
        Answer, Assumption, AssumptionCase, AssumptionKind, Basis, Curve, CurvePoint, Estimate,
        Goal, LossPoint, MemoryPart, MemoryPartKind, NodeLoss, Order, Question, SCHEMA,
        SelfTestPoint, SourceKind, VisitorCase,
    };
}

pub mod error {
    pub use crate::prediction::sizing::error::SizingError;
}

pub mod key_sample {
    pub use crate::prediction::sizing::key_sample::{KeySample, SCHEMA, SampledKey};
}

pub mod plan {
    pub use crate::prediction::sizing::plan::{PlanRequest, plan};
}

pub mod price_list {
    pub use crate::prediction::sizing::price_list::{NodeType, PriceListError, read_price_list};
}

pub mod sampled_keys {
    pub use crate::prediction::sizing::sampled_keys::{KEYS_MIN, SampledKeys};
}

pub mod server_memory {
    pub use crate::model::server_memory::ServerMemory;
}

pub mod source {
    pub use crate::prediction::sizing::source::Source;
}

pub mod usage_profile {
    pub use crate::prediction::sizing::usage_profile::UsageProfile;
}
