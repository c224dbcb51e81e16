//! The server that receives the load, with its clock, its directives and its memory limit.

use std::borrow::Cow;
use std::path::PathBuf;

use super::endpoint::{endpoint, inherit};
use super::{deployment, spawn_command};
use crate::context::Context;
use crate::directives;
use crate::from_yaml::{Entries, Spanned};
use crate::quantity::DirectiveValue;
use crate::syntax::{
    Capacity, EmbeddedSettings, MemoryLimit, Permission, Spawn, SpawnSettings, Target, TargetMap,
    Workload,
};
use crate::target_url::{MASTERS, REPLICAS};
use crate::{commands, nominal_rate, permission};
use cachebench_model::limits;
use cachebench_model::plan::RateSource;
use cachebench_model::plan::{
    self, Action, ClockKind, Deployment, Directive, Operation, Phase, PhaseEnd, Plan, Servers,
    Template,
};

/// The target of a plan, with the settings that the plan stores beside it.
pub(super) struct Driven {
    pub(super) target: plan::Target,
    pub(super) servers: Servers,
    pub(super) spawn_command: plan::SpawnCommand,
    /// The server directives in the workload file. They also apply to a target from the command line.
    pub(super) directives: Vec<Directive>,
}

/// The server that receives the load: the one from the command line, or else the one in the file.
///
/// An application needs the real clock, because its database does.
pub(super) fn target(
    written: &Spanned<Target>,
    phases: &[Phase],
    has_application: bool,
    cx: &Context<'_>,
) -> Driven {
    let map = match written.get() {
        Some((Target::Map(map), _)) => Some(map),
        _ => None,
    };
    let mut target = match written.get() {
        Some((Target::Map(map), _)) => target_of(map, cx),
        Some((Target::Url(target), _)) => target.clone(),
        None => plan::Target::Embedded {
            clock: ClockKind::Real,
        },
    };
    let servers = map.map_or(Servers::Plain, |map| {
        deployment::local(map, &mut target, cx)
    });
    if let Some((option, _)) = &cx.target {
        target = replaced((&target, &servers), option.clone(), cx);
    }
    let span = cx.target.as_ref().map(|(_, span)| *span).or(written.span());
    let mut spawn_command = spawn_command::take(&mut target, map, span.unwrap_or(cx.document), cx);
    if let plan::Target::Endpoint(endpoint) = &mut target
        && endpoint.cluster
        && let Some(first) = endpoint.each_server().into_iter().next()
    {
        // Any node of a cluster tells the others.
        *endpoint = first;
    }
    if let (plan::Target::Endpoint(endpoint), Some(protocol)) = (&mut target, cx.protocol) {
        endpoint.protocol = protocol;
    }
    let settings = match map {
        Some(TargetMap::Embedded(settings)) => &**settings,
        _ => &EmbeddedSettings::default(),
    };
    if let plan::Target::Embedded { clock } = &mut target {
        let given = settings.clock.get().map(|(clock, _)| *clock);
        *clock = match given {
            Some(clock) => clock,
            None if has_application || cx.needs_real_clock => ClockKind::Real,
            None => default_clock(phases),
        };
        if let (ClockKind::Real, Some(span)) = (*clock, settings.nominal_rate.span()) {
            cx.report(
                span,
                "`nominal_rate` has no effect, because this workload uses the real \
                clock; remove `nominal_rate`, or write clock: virtual",
            );
        }
    }
    let directives = map.and_then(written_directives);
    let mut directives =
        directives.map_or_else(Vec::new, |all| checked_directives(all, &target, cx));
    // As for the server, an argument wins over the configuration file.
    for argument in spawn_command::take_directives(&mut spawn_command, &target) {
        directives.retain(|directive| directive.name != argument.name);
        directives.push(argument);
    }
    Driven {
        servers: deployment::of_target(&target, servers, cx),
        directives,
        spawn_command,
        target,
    }
}

/// Adds the setting `policy` to the directives, or the one that a `capacity` implies.
pub(super) fn set_policy(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    let is_policy = |directive: &Directive| directive.name == directives::POLICY;
    let Some(span) = workload.policy.span() else {
        // A full server would refuse writes, which is hardly what a size asks about. A running server keeps its own policy.
        let is_ours = cx.is_simulated || !plan.target.is_external();
        if plan.capacity != plan::Capacity::AsConfigured
            && is_ours
            && !plan.is_on_memcached()
            && !plan.directives.iter().any(is_policy)
        {
            // It comes first, so that an included file can replace it.
            plan.directives.insert(
                0,
                Directive::new(directives::POLICY, directives::USUAL_POLICY),
            );
        }
        return;
    };
    // A compared target can have its own policy, which the command line replaces.
    if span.source == 0 && plan.directives.iter().any(is_policy) {
        cx.report(span, "`policy` and the `maxmemory-policy` in `target` both set the eviction policy; remove one of them");
    }
    plan.directives.retain(|directive| !is_policy(directive));
    let name = Spanned::new(span, directives::POLICY.to_owned());
    plan.directives.extend(directives::directive(
        &name,
        &workload.policy,
        &plan.target,
        cx,
    ));
}

/// Sets the rate of a virtual clock: that of the workload, or else the assumed one. A simulation has such a clock for any target.
pub(super) fn set_nominal_rate(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    let given = match workload.target.get() {
        Some((Target::Map(TargetMap::Embedded(settings)), _)) => settings.nominal_rate.get(),
        Some((Target::Map(TargetMap::EmbeddedCluster(settings)), _)) => settings.nominal_rate.get(),
        _ => None,
    };
    let has_virtual_clock = plan.target.has_virtual_clock();
    let Some((rate, span)) = given else {
        plan.nominal_rate = has_virtual_clock.then(|| nominal_rate::assumed(plan));
        return;
    };
    if has_virtual_clock || cx.is_simulated {
        plan.rate_source = RateSource::Workload;
        plan.nominal_rate = Some(rate.0);
        return;
    }
    // `--target` replaces the clock with the server. Only the keys that would expire make that another experiment.
    let is_closed_loop = plan
        .loads()
        .any(|load| load.reads() && !load.is_open_loop());
    let is_meaningless = is_closed_loop && nominal_rate::expires_at(plan, rate.0);
    if (plan.target.is_cluster() && cx.target.is_none()) || (cx.target.is_some() && is_meaningless)
    {
        cx.report(span, "`nominal_rate` needs the virtual clock of a single embedded server; give the phases a `rate` instead, and \
            remove `nominal_rate`");
    }
}

/// Notes in the plan the permissions of its server that an endpoint has no field for.
pub(super) fn set_permissions(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    let is_allowed = |wanted| match (&cx.target, workload.target.get()) {
        (Some(_), _) => cx.permissions.contains(&wanted),
        (None, Some((Target::Map(TargetMap::Endpoint(endpoint)), _))) => {
            let allowed = endpoint.allow.value();
            let mut allowed = allowed.iter().filter_map(Spanned::get);
            allowed.any(|(permission, _)| *permission == wanted)
        }
        (None, _) => false,
    };
    plan.allows_evict = is_allowed(Permission::Evict);
    plan.allows_overwrite = is_allowed(Permission::Overwrite);
    plan.allows_scripts = is_allowed(Permission::Scripts);
    plan.allows_modules = is_allowed(Permission::Modules);
}

/// The target `option` from the command line, with what still applies of the target in the file.
fn replaced(
    (written, servers): (&plan::Target, &Servers),
    mut option: plan::Target,
    cx: &Context<'_>,
) -> plan::Target {
    match (written, &mut option) {
        (plan::Target::Endpoint(written), plan::Target::Endpoint(option)) => {
            inherit(option, written, cx.shares_tls);
        }
        // Events are checked before a server can be asked whether it is a cluster.
        (_, plan::Target::Endpoint(option))
            if written.is_cluster() && *servers == Servers::Plain =>
        {
            option.cluster = option.allow_cluster && option.deployment == Deployment::default();
        }
        _ => {}
    }
    with_size_of(written, option)
}

/// The target from the command line. If the workload file starts a cluster, a server program from the command line is
/// started as a cluster of the same size.
fn with_size_of(written: &plan::Target, option: plan::Target) -> plan::Target {
    match (written.cluster_size(), &option) {
        (_, plan::Target::Embedded { .. }) | (None, _) => option,
        (Some((masters, replicas)), _) => option.into_cluster(masters, replicas),
    }
}

fn target_of(map: &TargetMap, cx: &Context<'_>) -> plan::Target {
    match map {
        TargetMap::Embedded(_) => plan::Target::Embedded {
            clock: ClockKind::Real,
        },
        TargetMap::EmbeddedCluster(settings) => plan::Target::EmbeddedCluster {
            masters: settings.masters.value().0 as u32,
            replicas: settings.replicas.value().0 as u32,
        },
        TargetMap::Endpoint(settings) => {
            endpoint(settings, cx).map_or_else(unknown_server, plan::Target::Endpoint)
        }
        TargetMap::Spawn(Spawn::Program(program)) => program.clone().target(),
        TargetMap::Spawn(Spawn::Settings(settings)) => spawned(settings),
    }
}

/// A server program with settings. It becomes a cluster if the settings contain the number of nodes.
fn spawned(settings: &SpawnSettings) -> plan::Target {
    let program = settings.program.get();
    let target = program.map_or_else(unknown_server, |(program, _)| program.clone().target());
    if !settings.masters.is_written() && !settings.replicas.is_written() {
        return target;
    }
    target.into_cluster(
        deployment::count(&settings.masters).unwrap_or(MASTERS),
        deployment::count(&settings.replicas).unwrap_or(REPLICAS),
    )
}

/// A placeholder for a target whose problem was reported. With it, the other settings can still be checked.
fn unknown_server() -> plan::Target {
    plan::Target::Spawn {
        program: PathBuf::new(),
    }
}

/// The default clock of the embedded server. It is virtual if all phases run one after another and end after a number
/// of requests. Fixed times, rates and parallel phases need the real clock.
fn default_clock(phases: &[Phase]) -> ClockKind {
    let is_counted = |phase: &Phase| match &phase.action {
        Action::Pause(_) => true,
        Action::Load(load) => matches!(load.until, PhaseEnd::Count(_)) && !load.is_open_loop(),
    };
    let mut phases = phases.iter();
    if phases.all(|phase| is_counted(phase) && !phase.beside) {
        ClockKind::Virtual
    } else {
        ClockKind::Real
    }
}

/// The server directives among the settings of a target.
fn written_directives(map: &TargetMap) -> Option<&Entries<DirectiveValue>> {
    match map {
        TargetMap::Embedded(settings) => Some(&settings.directives),
        TargetMap::EmbeddedCluster(settings) => Some(&settings.directives),
        TargetMap::Spawn(Spawn::Program(_)) => None,
        TargetMap::Spawn(Spawn::Settings(settings)) => Some(&settings.directives),
        TargetMap::Endpoint(endpoint) => endpoint.directives.get().map(|(all, _)| all),
    }
}

fn checked_directives(
    Entries(entries): &Entries<DirectiveValue>,
    target: &plan::Target,
    cx: &Context<'_>,
) -> Vec<Directive> {
    let first = entries.first().and_then(|(name, _)| name.span());
    let span = first.unwrap_or(cx.document);
    if cx.is_too_long(span, entries.len(), limits::DIRECTIVES, "directives") {
        return Vec::new();
    }
    let directives = entries.iter();
    directives
        .filter_map(|(name, value)| directives::directive(name, value, target, cx))
        .collect()
}

/// The memory limit of the server. For a limit in keys, the second result is its tolerance, as a share from 0 to 1.
pub(super) fn capacity(written: &Spanned<Capacity>, cx: &Context<'_>) -> (plan::Capacity, f64) {
    let (limit, span) = match written.get() {
        Some((Capacity::Limit(limit), span)) => (limit, span),
        _ => {
            let tolerance = MemoryLimit::default().tolerance.value().0;
            return (plan::Capacity::AsConfigured, tolerance);
        }
    };
    let tolerance = limit.tolerance.value().0;
    // In the short form, the number stands in the place of the map. The command line has its own warning.
    if let Some((keys, at)) = limit.keys.get()
        && at == span
        && span.source == cx.document.source
        && keys.0.is_multiple_of(1_000_000)
    {
        let millions = keys.0 / 1_000_000;
        cx.warn(format!("this `capacity` means {millions} million keys; write {millions}mb for bytes, or {{ keys: {millions}M }} for keys"));
    }
    let capacity = match (limit.keys.is_written(), limit.bytes.is_written()) {
        (true, false) => plan::Capacity::Keys(limit.keys.value().0),
        (false, true) => {
            let message = "`tolerance` has no effect beside `bytes`; remove `tolerance`";
            cx.refuse(limit.tolerance.span(), message);
            plan::Capacity::Bytes(limit.bytes.value().0)
        }
        (true, true) => {
            cx.report(
                span,
                "`keys` and `bytes` both set the memory limit; remove one of them",
            );
            plan::Capacity::AsConfigured
        }
        (false, false) => {
            cx.report(
                span,
                "the memory limit is missing; write it, as in capacity: { keys: 6000 } or capacity: { bytes: 2mb }",
            );
            plan::Capacity::AsConfigured
        }
    };
    (capacity, tolerance)
}

/// The prefix of all key names on the target. On a server that was already running, the prefix separates the keys of
/// the workload from other keys. On other targets it is empty.
pub(super) fn key_prefix(
    target: &plan::Target,
    name: &str,
    workload: &Workload,
    cx: &Context<'_>,
) -> String {
    if let Some((text, span)) = workload.key_prefix.get()
        && (text.len() > limits::NAME_CHARACTERS
            || text.contains(|letter: char| letter.is_control() || letter == '*'))
    {
        let most = limits::NAME_CHARACTERS;
        cx.report(span, format!("write a prefix of at most {most} bytes without `*` and control characters, such as `team:` for the ACL rule ~team:*"));
    }
    match target {
        plan::Target::Endpoint(_) => workload.key_prefix.value() + &permission::key_prefix(name),
        _ => String::new(),
    }
}

/// Reports directives that the embedded server does not accept, and warns about those that have no effect there. In `compare`,
/// these are a problem too: the variants would have the same results, apart from noise. If the embedded server comes from the
/// command line, the directives of the target were written for another server, and the user gets only warnings.
pub(super) fn check_directives(plan: &Plan, workload: &Workload, cx: &Context<'_>) {
    check_given_settings(plan, cx);
    if !plan.target.is_embedded() {
        return;
    }
    let support = |directive: &Directive| {
        // The simulator has more policies than the server, and their names have been checked.
        if cx.is_simulated && directive.name == crate::POLICY {
            return Ok(None);
        }
        (cx.try_directive)(&plan.target, directive)
    };
    let written = match workload.target.get() {
        Some((Target::Map(map @ (TargetMap::Embedded(_) | TargetMap::EmbeddedCluster(_))), _)) => {
            written_directives(map)
        }
        _ => None,
    };
    for directive in &plan.directives {
        let names = written.iter().flat_map(|Entries(entries)| entries);
        let mut names = names.filter_map(|(name, _)| name.get());
        let place = names.find(|(name, _)| name.eq_ignore_ascii_case(&directive.name));
        let compared = super::compare::span_of(&directive.name, workload);
        match (support(directive), compared, place) {
            (Ok(None), ..) => {}
            (Ok(Some(message)) | Err(message), Some(span), _)
            | (Err(message), None, Some((_, span))) => cx.report(span, message),
            (Ok(Some(message)) | Err(message), ..) => cx.ignore_in_target(&directive.name, message),
        }
    }
    if plan.directive("appendonly") == Some("yes") && plan.directive("dir").is_none() {
        cx.warn(
            "the append-only file is written to a temporary folder, whose disk decides the speed; to measure another disk, write \
             target: { embedded: { appendonly: yes, dir: data } }. The next run then loads what this one has written",
        );
    }
}

/// Reports values of `--set` for another kind of target than the one that the command line names.
fn check_given_settings(plan: &Plan, cx: &Context<'_>) {
    let has_clock = matches!(plan.target, plan::Target::Embedded { .. });
    let has_size = plan.target.cluster_size().is_some();
    let is_replaced = cx.target.is_some();
    let settings = [
        ("nominal_rate", has_clock),
        ("masters", has_size),
        ("replicas", has_size),
        ("servers", has_size),
    ];
    for (name, _) in settings.iter().filter(|(_, has)| is_replaced && !has) {
        cx.refuse_given(
            name,
            &format!("the server on the command line takes no `{name}`; remove it"),
        );
    }
}

/// Reports what the plan needs to do on a server that was already running but `allow` does not permit.
pub(super) fn check_permissions(plan: &Plan, workload: &Workload, cx: &Context<'_>) {
    let given_in = match cx.target {
        Some(_) => permission::GivenIn::CommandLine,
        None => permission::GivenIn::Workload,
    };
    if let Some(message) = permission::refusal_message(plan, given_in) {
        cx.report(cx.target_span(workload), message);
    }
}

/// Gives each master of a cluster that cachebench starts an equal part of a `capacity` in bytes.
pub(super) fn divide_capacity(plan: &mut Plan) {
    let plan::Capacity::Bytes(bytes) = plan.capacity else {
        return;
    };
    if !plan.has_hash_slots() || plan.target.is_external() {
        return;
    }
    plan.capacity = plan::Capacity::AsConfigured;
    let part = bytes.div_ceil(plan.masters()).to_string();
    plan.directives.push(Directive::new("maxmemory", part));
}

/// Reports settings that are possible only on a cluster, or only on a single server.
pub(super) fn check_cluster(plan: &Plan, workload: &Workload, cx: &Context<'_>) {
    let report = |message: &str| cx.report(cx.target_span(workload), message);
    if plan.reads_from_replicas() && !has_replicas(plan) {
        report(
            "`read_from` needs replicas in every variant; write target: { embedded: { replicas: 1 } } or { embedded-cluster: { \
            replicas: 1 } }, or remove `read_from`",
        );
    }
    if plan.has_hash_slots() {
        // A simulation counts keys itself, and changes no server.
        let mut checked = Cow::Borrowed(plan);
        if cx.is_simulated {
            checked.to_mut().capacity = plan::Capacity::AsConfigured;
        }
        cluster_conflicts(&checked)
            .iter()
            .for_each(|conflict| report(conflict));
    }
    if let Servers::Sharded(_) = plan.deployment().servers {
        super::transactions::slot_conflict(plan)
            .iter()
            .for_each(|one| report(one));
    }
    if let (Servers::Sharded(_), Some(operation)) =
        (plan.deployment().servers, needs_one_slot(plan))
    {
        report(&format!(
            "`{}` uses several keys, which must be on the same server; give the keys a common hash tag, as in keys: {{ name: \
             \"{{{{shop}}}}:{{i}}\" }}, or remove the command",
            operation.command()
        ));
    }
}

/// A message for each setting of `plan` that is not possible on a cluster.
pub fn cluster_conflicts(plan: &Plan) -> Vec<String> {
    let mut conflicts = Vec::new();
    if plan.capacity != plan::Capacity::AsConfigured && plan.target.is_external() {
        conflicts.push(format!(
            "`capacity` works only on a single server. {}",
            permission::WITHOUT_CONFIG
        ));
    } else if plan.capacity != plan::Capacity::AsConfigured {
        conflicts.push(
            "`capacity` in keys works only on a single server; write the size of all masters together, as in capacity: 6mb".to_owned(),
        );
    }
    if let Some(operation) = needs_one_slot(plan) {
        let command = operation.command();
        conflicts.push(format!(
            "`{command}` uses several keys, which a cluster accepts only if all of them are in the same hash slot; give the keys a common hash tag, \
             as in keys: {{ name: \"{{{{shop}}}}:{{i}}\" }}, or remove the command"
        ));
    }
    conflicts.extend(super::transactions::slot_conflict(plan));
    if plan.target.is_external() && plan.sets_directives() {
        conflicts.push(
            "cachebench cannot change the configuration of a cluster that is already running; remove `compare` and `directives`, \
            or write target: embedded-cluster".to_owned(),
        );
    }
    conflicts
}

/// An operation whose keys are in different hash slots although its command cannot be split.
fn needs_one_slot(plan: &Plan) -> Option<&Operation> {
    if plan.keys.templates().all(Template::has_common_hash_tag) {
        return None;
    }
    let mut operations = plan.operations();
    operations.find(|operation| operation.keys() > 1 && !commands::can_split(operation.command()))
}

/// Whether the target has replicas. A master that is already running may have some.
fn has_replicas(plan: &Plan) -> bool {
    match plan.cache_target() {
        plan::Target::Endpoint(endpoint) => {
            let Deployment { wire, servers } = endpoint.deployment;
            !wire.is_memcached() && !matches!(servers, Servers::Sharded(_))
        }
        target => target
            .cluster_size()
            .is_some_and(|(_, replicas)| replicas > 0),
    }
}
