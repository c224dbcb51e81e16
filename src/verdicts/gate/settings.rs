//! The settings in which a candidate differs from its baseline.

use cachebench_model::plan::Experiment;
use std::collections::{BTreeMap, BTreeSet};

use super::comparable::{self, Aspect, Difference, difference, differing, matching_variants};
use super::exact::SAMPLE;
use super::{AbResult, changes};
use cachebench_model::plan::{Capacity, Directive, Plan};
use cachebench_model::recording::records::{Recording, Server, VariantRecord};
use cachebench_support::lists::distinct;

const MAXMEMORY: &str = "maxmemory";
/// Stands for a directive that one side did not set, and whose value the recording does not have.
const NOT_SET: &str = "(default)";

/// Returns all differences between two recordings: the directives first, then the workload, the server and the machine.
pub fn differences(baseline: &Recording, candidate: &Recording) -> Vec<Difference> {
    let mut found = Vec::new();
    let mut of_servers = Vec::new();
    for (first, other) in matching_variants(baseline, candidate) {
        let sides = [
            (baseline, &baseline.variants[first]),
            (candidate, &candidate.variants[other]),
        ];
        let plans = sides.map(|(run, variant)| run.plan_of(&variant.label));
        let [before, now] = sides.map(|(run, variant)| configuration(run, variant));
        found.extend(of_configurations(&before, &now, plans));
        let [before, now] = sides.map(|(run, variant)| server(run, variant));
        of_servers.extend(differing(before, now));
    }
    found.extend(changes::described(baseline, candidate));
    found.extend(changes::others(&baseline.experiment, &candidate.experiment));
    distinct(
        found
            .into_iter()
            .chain(of_servers)
            .chain(comparable::of_machines(baseline, candidate)),
    )
}

fn configuration(run: &Recording, variant: &VariantRecord) -> BTreeMap<String, String> {
    let mut all = directives(
        run.server_of(&variant.label),
        run.plan_of(&variant.label),
        &variant.directives,
    );
    if let Some(first) = variant.repetitions.first() {
        all.insert(MAXMEMORY.to_owned(), first.maxmemory_bytes.to_string());
        all.extend(
            first
                .key_share
                .map(|share| (SAMPLE.to_owned(), format!("{}%", 100.0 * share))),
        );
    }
    all
}

fn server(run: &Recording, variant: &VariantRecord) -> [(Aspect, &'static str, String); 5] {
    let server = run.server_of(&variant.label);
    let plan = run.plan_of(&variant.label);
    let clock = match plan.nominal_rate {
        Some(rate) => format!("{}, {rate} requests per virtual second", server.clock),
        None => server.clock.clone(),
    };
    // The address of a target does not show that it leads to several nodes, whose memory is added up.
    let has_nodes = plan.target.is_cluster()
        || variant
            .repetitions
            .iter()
            .any(|repetition| repetition.cluster.is_some());
    [
        (
            Aspect::Server,
            "topology",
            if has_nodes { "cluster" } else { "no cluster" }.to_owned(),
        ),
        (Aspect::Server, "target", server.target.clone()),
        (Aspect::Server, "server", server.product()),
        (Aspect::Server, "clock", clock),
        (Aspect::Tool, "version", run.cachebench.clone()),
    ]
}

/// Whether the user has changed a setting between two recordings.
pub fn are_changed(baseline: &Recording, candidate: &Recording) -> bool {
    let (before, now) = (baseline.first_plan(), candidate.first_plan());
    !changed(baseline, candidate).is_empty()
        || baseline.server.clock != candidate.server.clock
        || (before.has_given_rate() || now.has_given_rate())
            && before
                .nominal_rate
                .is_some_and(|rate| Some(rate) != now.nominal_rate)
}

/// The settings that the user has changed between two recordings.
pub fn changed(baseline: &Recording, candidate: &Recording) -> Vec<Difference> {
    let mut found = differences(baseline, candidate);
    found.retain(|difference| difference.is_chosen);
    found
}

/// The differences between the servers of an A/B test, which have these plans.
pub fn of_contest(
    contest: &AbResult,
    baseline: &Experiment,
    candidate: &Experiment,
) -> Vec<Difference> {
    let sides = [
        (&contest.baseline, baseline),
        (&contest.candidate, candidate),
    ];
    let [before, now] = sides.map(|(server, experiment)| {
        let variant = experiment.variant(&contest.variant);
        directives(server, &variant.plan, &variant.directives)
    });
    let mut found = of_configurations(&before, &now, [baseline.first(), candidate.first()]);
    found.extend(comparable::plan_differences(baseline, candidate));
    found
}

/// The directives of a variant. The server has reported some of them, but only for the first variant.
fn directives(server: &Server, plan: &Plan, of_variant: &[Directive]) -> BTreeMap<String, String> {
    let pair = |one: &Directive| (one.name.clone(), one.value.clone());
    let mut all: BTreeMap<String, String> = plan.directives.iter().map(pair).collect();
    all.extend(server.configuration.clone());
    all.extend(of_variant.iter().map(pair));
    if !plan.spawn_command.is_empty() {
        all.insert("arguments".to_owned(), plan.spawn_command.line(""));
    }
    all
}

fn of_configurations(
    before: &BTreeMap<String, String>,
    now: &BTreeMap<String, String>,
    plans: [&Plan; 2],
) -> Vec<Difference> {
    let names: BTreeSet<&String> = before.keys().chain(now.keys()).collect();
    let mut found = Vec::new();
    for name in names
        .into_iter()
        .filter(|name| before.get(*name) != now.get(*name))
    {
        let values = [before, now].map(|side| side.get(name).map(String::as_str));
        let is_calibrated = name == MAXMEMORY && matches!(plans[1].capacity, Capacity::Keys(_));
        let what = if is_calibrated {
            "maxmemory (calibrated)"
        } else {
            name
        };
        let shown = values.map(|value| match value {
            None => NOT_SET,
            Some("") => "\"\"",
            Some(value) => value,
        });
        found.push(Difference {
            is_chosen: !is_calibrated
                && (!values.contains(&None)
                    || plans.iter().any(|plan| plan.directive(name).is_some())),
            ..difference(Aspect::Configuration, what, shown)
        });
    }
    let variables = plans[0]
        .spawn_command
        .changed_variables(&plans[1].spawn_command);
    found.extend(variables.map(|name| Difference {
        is_chosen: true,
        ..difference(
            Aspect::Configuration,
            name,
            ["(one value)", "(another value)"],
        )
    }));
    found
}
