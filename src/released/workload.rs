//! Reads a workload file and turns it into a `Plan`.

use crate::workload::plan::{Endpoint, Plan};
use cachebench_planning::steady::auto_warm_up::for_run;
use plan::{Directive, Target};

#[doc(hidden)]
pub use crate::released::old_paths::in_workload::*;
pub use cachebench_workload::{
    Overrides, Problem, Problems, ReadFile, Source, Span, bytes, capacity, duration, rate, share,
};

/// A description of the plan in several lines, without a final line break. It contains no password.
pub fn describe(plan: &Plan) -> String {
    cachebench_workload::describe(&plan.into())
}

/// Parses the URL of a running server, such as `redis://localhost:6379`.
///
/// # Errors
///
/// A message for the user when the URL is invalid.
pub fn endpoint(url: &str) -> Result<Endpoint, String> {
    Ok((&cachebench_workload::endpoint(url)?).into())
}

/// Parses the workload in `file`, whose content is `text`, with the changes from the command line. The workload cannot
/// name other files.
///
/// # Errors
///
/// All problems of the workload and of the command line, with their positions. No text causes a panic.
pub fn load(file: &str, text: &str, overrides: &Overrides) -> Result<Plan, Problems> {
    Ok((&for_run(cachebench_workload::load(file, text, overrides)?)).into())
}

/// Parses a workload that can name other files, which the function `read` reads. `try_directive` asks the embedded
/// server whether it accepts a directive.
///
/// # Errors
///
/// All problems of the files and of the command line, with their positions.
pub fn load_with_files(
    file: &str,
    text: &str,
    overrides: &Overrides,
    read: &ReadFile<'_>,
    try_directive: &TryDirective<'_>,
) -> Result<Plan, Problems> {
    let try_directive = |target: &cachebench_model::plan::Target, directive: &_| {
        try_directive(&target.into(), directive)
    };
    Ok((&for_run(cachebench_workload::load_with_files(
        file,
        text,
        overrides,
        read,
        &try_directive,
    )?))
        .into())
}

/// A description of the plan in a single line. It contains no password.
pub fn outline(plan: &Plan) -> String {
    cachebench_workload::outline(&plan.into())
}

/// Parses the text of a workload file. Error messages call the file `workload.yaml`.
///
/// # Errors
///
/// All problems of the workload, with their positions. No text causes a panic.
pub fn parse(text: &str) -> Result<Plan, Problems> {
    Ok((&for_run(cachebench_workload::parse(text)?)).into())
}

/// The warnings for `plan`, one sentence each.
pub fn warnings(plan: &Plan) -> Vec<String> {
    cachebench_workload::warnings(&plan.into())
}

/// A function that tries a directive on an embedded server. The error is a message for the user: the directive does not
/// exist, its value is invalid, or it has no effect there.
pub type TryDirective<'a> = dyn Fn(&Target, &Directive) -> Result<(), String> + 'a;

#[doc(hidden)]
pub mod commands {
    pub use cachebench_workload::commands::effect_of;
}

#[doc(hidden)]
pub mod limits {
    #[doc(hidden)]
    pub use crate::released::old_paths::in_workload_limits::*;
    pub use cachebench_model::limits::{
        APPLICATION_SERVERS, ATTEMPTS, BYTES_IN_FLIGHT, CAPACITY_BYTES, CLIENTS,
        DATABASE_CONNECTIONS, DEPTH, DIRECTIVES, DURATION, EVENTS, EXPECTATIONS, EXPONENT,
        FILE_BYTES, GROUPS, KEYS, KEYS_PER_REQUEST, MASTERS, MESSAGE_BYTES, NAME_CHARACTERS, NODES,
        OPERATIONS, PAGE_TIME, PHASES, PIPELINE, PROBED_KEYS, RATE, REPEAT, REPLICAS, REQUESTS,
        ROWS, SPACES, SPEED, STEPS, TEMPLATE_BYTES, THREADS, VALUE_BYTES, VARIANTS,
    };
}

#[doc(hidden)]
pub mod objectives {

    use crate::workload::Problems;
    use crate::workload::plan::{Expectation, Metric, Plan};
    use cachebench_stored::ExpectationExt as _;
    use cachebench_stored::convert::{changed, converted};

    pub use cachebench_workload::objectives::{Tolerance, ToleranceKind, length, tolerance};

    pub fn add_objectives(plan: &mut Plan, objectives: Vec<Expectation>) -> Result<(), String> {
        changed(plan, |own| {
            let objectives: Vec<_> = objectives.into_iter().map(|one| one.in_plan(own)).collect();
            cachebench_workload::objectives::add_objectives(own, &objectives)
        })
    }

    pub fn metric(option: &str, text: &str, plan: &Plan) -> Result<Metric, Problems> {
        cachebench_workload::objectives::metric(option, text, &plan.into())
    }

    pub fn objective(option: &str, text: &str, plan: &Plan) -> Result<Vec<Expectation>, Problems> {
        Ok(converted(&cachebench_workload::objectives::objective(
            option,
            text,
            &plan.into(),
        )?))
    }
}

#[doc(hidden)]
pub mod permission {

    use crate::workload::plan::Plan;

    pub use cachebench_workload::permission::{
        Footprint, Refusal, is_write, key_prefix, keys_to_replay,
    };

    #[must_use]
    pub fn footprint(plan: &Plan) -> Footprint {
        cachebench_workload::permission::footprint(&plan.into())
    }

    #[must_use]
    pub fn refusal(plan: &Plan) -> Option<Refusal> {
        cachebench_workload::permission::refusal(&plan.into())
    }

    #[must_use]
    pub fn unknown_commands(plan: &Plan) -> Vec<&str> {
        let own = plan.into();
        let written = |name: &str| {
            plan.operations()
                .map(|one| one.command())
                .find(|one| *one == name)
        };
        cachebench_workload::permission::unknown_commands(&own)
            .into_iter()
            .filter_map(written)
            .collect()
    }
}

/// The plan of a run: a workload with all defaults filled in, all names resolved and all quantities converted.
pub mod plan {

    #[doc(hidden)]
    pub use crate::released::old_paths::in_workload_plan::*;
    pub use cachebench_model::plan::{
        Address, Application, ApplicationAction, ApplicationEvent, Argument, ArgumentPart,
        Authority, Balance, Better, CachePlace, Capacity, Client, ClientLibrary, ClockKind,
        ClusterNode, Comparison, Contents, CountingKey, Database, Directive, Effect, FanOut,
        FollowUp, FollowUpCondition, GeneratedValues, Group, HistogramBucket, Identity, KeyChoice,
        KeyDistribution, KeySpace, LocalCache, LocalCapacity, LostReplies, Measure, Metric,
        OnWrite, Operation, Origin, PhaseEnd, PopularityShare, Protocol, Rate, RateStep, ReadFrom,
        Resend, Resubscribe, Resubscriptions, SizeDistribution, SlotMove, Space, Speed,
        Subscription, Survival, Template, Threads, Timeouts, Tls, TlsSettings, TraceContent,
        TraceOperation, Ttl, Unit, Values, Variant, Verification,
    };

    pub use cachebench_stored::plan::frozen::{
        Action, ClusterAction, Endpoint, Event, Expectation, Load, Operand, Phase, Plan,
        RecordedTrace, Target, TimeUnit, TraceColumns, TraceFormat,
    };
}

/// The JSON schema of workload files, with which editors complete keys and mark mistakes. It is in draft 7, because the
/// YAML plugins of editors support that version.
pub mod schema {
    pub use cachebench_workload::schema::workload;
}

#[doc(hidden)]
pub mod words {
    pub use cachebench_support::words::{bytes, unknown};
}
