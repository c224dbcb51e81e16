//! Reads a workload file and turns it into a `Plan`.

#[doc(hidden)]
pub use crate::released::old_paths::in_workload::*;
pub use crate::requests::workload::{
    Overrides, Problem, Problems, ReadFile, Source, Span, TryDirective, bytes, capacity, describe,
    duration, endpoint, load, load_with_files, outline, parse, rate, share, warnings,
};

#[doc(hidden)]
pub mod commands {
    pub use crate::requests::workload::commands::effect_of;
}

#[doc(hidden)]
pub mod limits {
    pub use crate::model::limits::{
        APPLICATION_SERVERS, ATTEMPTS, BYTES_IN_FLIGHT, CAPACITY_BYTES, CLIENTS,
        DATABASE_CONNECTIONS, DEPTH, DIRECTIVES, DURATION, EVENTS, EXPECTATIONS, EXPONENT,
        FILE_BYTES, GROUPS, KEYS, KEYS_PER_REQUEST, MASTERS, MESSAGE_BYTES, NAME_CHARACTERS, NODES,
        OPERATIONS, PAGE_TIME, PHASES, PIPELINE, PROBED_KEYS, RATE, REPEAT, REPLICAS, REQUESTS,
        ROWS, SPACES, SPEED, STEPS, TEMPLATE_BYTES, THREADS, VALUE_BYTES, VARIANTS,
    };
    #[doc(hidden)]
    pub use crate::released::old_paths::in_workload_limits::*;
}

#[doc(hidden)]
pub mod objectives {
    pub use crate::requests::workload::objectives::{
        Tolerance, ToleranceKind, add_objectives, length, metric, objective, tolerance,
    };
}

#[doc(hidden)]
pub mod permission {
    pub use crate::requests::workload::permission::{
        Footprint, Refusal, footprint, is_write, key_prefix, keys_to_replay, refusal,
        unknown_commands,
    };
}

/// The plan of a run: a workload with all defaults filled in, all names resolved and all quantities converted.
pub mod plan {
    pub use crate::model::plan::{
        Action, Address, Application, ApplicationAction, ApplicationEvent, Argument, ArgumentPart,
        Authority, Balance, Better, CachePlace, Capacity, Client, ClientLibrary, ClockKind,
        ClusterAction, ClusterNode, Comparison, Contents, CountingKey, Database, Directive, Effect,
        Endpoint, Event, Expectation, FanOut, FollowUp, FollowUpCondition, GeneratedValues, Group,
        HistogramBucket, Identity, KeyChoice, KeyDistribution, KeySpace, Load, LocalCache,
        LocalCapacity, LostReplies, Measure, Metric, OnWrite, Operand, Operation, Origin, Phase,
        PhaseEnd, Plan, PopularityShare, Protocol, Rate, RateStep, ReadFrom, RecordedTrace, Resend,
        Resubscribe, Resubscriptions, SizeDistribution, SlotMove, Space, Speed, Subscription,
        Survival, Target, Template, Threads, TimeUnit, Timeouts, Tls, TlsSettings, TraceColumns,
        TraceContent, TraceFormat, TraceOperation, Ttl, Unit, Values, Variant, Verification,
    };
    #[doc(hidden)]
    pub use crate::released::old_paths::in_workload_plan::*;
}

/// The JSON schema of workload files, with which editors complete keys and mark mistakes. It is in draft 7, because the
/// YAML plugins of editors support that version.
pub mod schema {
    pub use crate::requests::workload::schema::workload;
}

#[doc(hidden)]
pub mod words {
    pub use crate::support::words::{bytes, unknown};
}
