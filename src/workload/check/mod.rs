//! Turns a workload file into a plan, and checks the rules that concern several settings.
//!
//! A function that finds a problem reports it and continues with a harmless value, so that the user sees all problems
//! at once. The plan is only used if no problem was reported.

mod answer;
mod application;
mod client;
mod compare;
mod cycle;
mod deployment;
mod endpoint;
mod events;
mod existing_keys;
mod expectations;
mod fan_out;
mod key_classes;
mod key_fill;
mod key_ttl;
mod key_types;
mod keys;
mod load;
mod memcached;
mod modes;
mod operations;
mod order;
mod phase_values;
mod phases;
mod read_back;
mod replay;
mod resize;
mod scaling;
mod search;
mod shares;
mod spawn_command;
mod survival;
mod target;
mod traffic;
mod transactions;
mod value_options;
mod values;

pub(super) use expectations::{needs_read_back, needs_survival};
pub(super) use read_back::enable as enable_read_back;
pub(super) use spawn_command::masked_line;
pub use target::cluster_conflicts;

use super::context::Context;
use super::quantity::Title;
use super::syntax::{Timeouts, Workload};
use cachebench_model::plan::clean_up::CleanUp;
use cachebench_model::plan::{self, Plan};
use cachebench_model::plan::{RateSource, Servers, ValueOptions};

/// Checks `workload` and returns its plan.
pub(super) fn check(workload: &Workload, cx: &Context<'_>) -> Plan {
    let name = (workload.name.get()).map_or(cx.name.clone(), |(Title(name), _)| name.clone());
    let values = values::values(&workload.values, cx);
    let mut traffic = traffic::Described::of(workload, cx);
    let keys = keys::keys(workload, &values, &traffic, cx);
    let phases = phases::phases(workload, &keys, &values, &traffic, cx);
    let application = application::application(workload, &phases, cx);
    let driven = target::target(&workload.target, &phases, application.is_some(), cx);
    let target = compare::resize(driven.target, workload, cx);
    let servers = driven.servers;
    let of_cluster = || events::events(workload, (&target, &servers), &phases, cx);
    let prefix = existing_keys::prefix(target::key_prefix(&target, &name, workload, cx), workload);
    let (capacity, capacity_tolerance) = target::capacity(&workload.capacity, cx);
    let mut plan = Plan {
        events: application.as_ref().map_or_else(of_cluster, |_| Vec::new()),
        question: workload.question.value(),
        seed: workload.seed.value().0,
        survival: survival::survival(workload, &keys, cx),
        following: Default::default(),
        ignored_events: None,
        unchecked_writes: None,
        keys: keys.with_prefix(&prefix),
        target,
        nominal_rate: None,
        timeouts: timeouts(&workload.timeouts.value()),
        threads: workload.threads.value(),
        name,
        client: client::client(&workload.client, cx),
        application,
        directives: driven.directives,
        capacity,
        capacity_tolerance,
        values,
        settle: workload.settle.value(),
        phases: replay::with_prefix(&prefix, phases),
        read_back: false,
        repeat: workload.repeat.value().0 as u32,
        expect: Vec::new(),
        stop_if: Vec::new(),
        rate_source: RateSource::Assumed,
        servers: Servers::Plain,
        spawn_command: driven.spawn_command,
        allows_evict: false,
        allows_overwrite: false,
        allows_scripts: false,
        allows_modules: false,
        is_on_replica: false,
        chosen_prefix: workload.key_prefix.value(),
        clean_up: CleanUp::Always,
        scaling: None,
        key_traffic: None,
        existing_keys: None,
        found_keys: None,
        outside_files: Vec::new(),
        has_early_elements: false,
        value_options: ValueOptions::default(),
        has_traces_with_replies: false,
        spawns_with_password: false,
        key_statistics: workload.key_statistics.value(),
        survival_csv: survival::csv(workload),
        answer: Vec::new(),
        labels: answer::labels(workload, cx),
        ignored_settings: Vec::new(),
        warnings: Vec::new(),
        unknown_settings: Vec::new(),
    };
    complete(&mut plan, (&servers, &mut traffic), workload, cx);
    plan
}

/// Adds the settings whose checks need the rest of the plan.
fn complete(
    plan: &mut Plan,
    (servers, traffic): (&Servers, &mut traffic::Described),
    workload: &Workload,
    cx: &Context<'_>,
) {
    if plan.target.is_external() {
        plan.clean_up = workload.clean_up.value();
    } else {
        plan.servers = servers.clone();
    }
    target::set_policy(plan, workload, cx);
    compare::set_directives(plan, workload, cx);
    key_ttl::check(plan, workload, cx);
    deployment::check(plan, servers, workload, cx);
    target::set_nominal_rate(plan, workload, cx);
    traffic.keep(plan);
    cycle::keep(plan, workload, cx);
    value_options::keep(plan, workload, cx);
    existing_keys::keep(plan, workload, cx);
    transactions::check_clients(plan, workload, cx);
    target::set_permissions(plan, workload, cx);
    search::keep(plan, workload, cx);
    scaling::decide(plan, workload, cx);
    answer::mark_warm_ups(plan, workload, cx);
    survival::complete_groups(plan, workload);
    plan.expect = expectations::expectations(workload, plan, cx);
    answer::keep(plan, workload, cx);
    answer::warn_of_unused_labels(plan, cx);
    plan.stop_if = expectations::stop_conditions(workload, plan, cx);
    survival::decide(plan, workload, cx);
    read_back::decide(plan, workload, cx);
    phase_values::keep(plan, workload, cx);
    keys::check_long_sequence(plan, workload, cx);
    application::check(plan, workload, cx);
    traffic.check(plan, cx);
    check_against_target(plan, workload, cx);
    plan.ignored_settings = cx.warnings.take();
    plan.ignored_events = plan.ignored_events.take().or(cx.ignored_events.take());
}

/// Reports the settings of a complete plan that do not fit its target or each other.
fn check_against_target(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    client::check(plan, workload, cx);
    existing_keys::check(plan, workload, cx);
    compare::check_conflicts(plan, workload, cx);
    memcached::check(plan, workload, cx);
    target::check_directives(plan, workload, cx);
    if !cx.is_simulated {
        target::check_permissions(plan, workload, cx);
    }
    target::divide_capacity(plan);
    target::check_cluster(plan, workload, cx);
}

fn timeouts(timeouts: &Timeouts) -> plan::Timeouts {
    plan::Timeouts {
        connect: timeouts.connect.value().0,
        request: timeouts.request.value().0,
        unreachable: timeouts.unreachable.value().0,
    }
}
