//! Targets with several servers outside a cluster: servers that the client shards, and a master with replicas and Sentinels.

use crate::context::Context;
use crate::from_yaml::Spanned;
use crate::quantity::Count;
use crate::syntax::{Spawn, TargetMap, Workload};
use cachebench_model::plan::{
    self, Capacity, Hashing, KeyHash, Phase, Plan, SENTINEL_DIRECTIVES, Servers, Sharding,
};

/// The settings with which a workload asks cachebench to start several servers.
struct Written<'a> {
    servers: &'a Spanned<Count>,
    hashing: &'a Spanned<Hashing>,
    hash: &'a Spanned<KeyHash>,
    replicas: &'a Spanned<Count>,
    /// The number of Sentinels, if the target is a master with replicas.
    sentinels: Option<u32>,
    is_cluster: bool,
}

pub(super) fn count(written: &Spanned<Count>) -> Option<u32> {
    written.get().map(|(Count(count), _)| *count as u32)
}

impl<'a> Written<'a> {
    fn of(map: &'a TargetMap) -> Option<Self> {
        match map {
            TargetMap::Embedded(settings) => Some(Self {
                servers: &settings.servers,
                hashing: &settings.hashing,
                hash: &settings.hash,
                replicas: &settings.replicas,
                sentinels: settings.replicas.is_written().then_some(0),
                is_cluster: false,
            }),
            TargetMap::Spawn(Spawn::Settings(settings)) => Some(Self {
                servers: &settings.servers,
                hashing: &settings.hashing,
                hash: &settings.hash,
                replicas: &settings.replicas,
                sentinels: count(&settings.sentinels),
                is_cluster: settings.masters.is_written(),
            }),
            _ => None,
        }
    }
}

/// Gives `target` the number of servers that `map` asks for, and returns how they work together.
pub(super) fn local(map: &TargetMap, target: &mut plan::Target, cx: &Context<'_>) -> Servers {
    let Some(written) = Written::of(map) else {
        return Servers::Plain;
    };
    if let TargetMap::Embedded(settings) = map
        && let Some(span) = settings.clock.span().or(settings.nominal_rate.span())
        && (written.servers.is_written() || written.replicas.is_written())
    {
        cx.report(
            span,
            "several servers always use the real clock; remove `clock` and `nominal_rate`",
        );
    }
    if let Some(span) = written.servers.span() {
        if written.is_cluster || written.sentinels.is_some() || written.replicas.is_written() {
            let message = "`servers` are independent of each other; remove `servers`, or remove `masters`, `replicas` and `sentinels`";
            cx.report(span, message);
        }
        *target = target
            .clone()
            .into_cluster(count(written.servers).unwrap_or(1), 0);
        let hashing = written.hashing.get().map(|(hashing, _)| *hashing);
        let hash = written.hash.get().map(|(hash, _)| *hash);
        return Servers::Sharded(Sharding::new(hashing.unwrap_or_default(), hash));
    }
    let message = "`hashing` and `hash` need several servers; write their number, as in servers: 3";
    cx.refuse(written.hashing.span().or(written.hash.span()), message);
    let Some(sentinels) = written.sentinels else {
        return Servers::Plain;
    };
    if let TargetMap::Spawn(Spawn::Settings(settings)) = map
        && let Some(span) = settings.masters.span()
    {
        cx.report(
            span,
            "Sentinels monitor a single master; remove `masters`, or remove `sentinels`",
        );
    }
    *target = target
        .clone()
        .into_cluster(1, count(written.replicas).unwrap_or(1));
    Servers::Replicated { sentinels }
}

/// How the servers of `target` work together. `written` is about those that the file lets cachebench start. It also applies to a program
/// from the command line.
pub(super) fn of_target(target: &plan::Target, written: Servers, cx: &Context<'_>) -> Servers {
    let is_kept = match &cx.target {
        None => true,
        Some((option, _)) => option.is_spawned(),
    };
    match target {
        plan::Target::Endpoint(endpoint) => endpoint.deployment.servers.clone(),
        _ if is_kept => written,
        _ => Servers::Plain,
    }
}

/// Reports settings that `servers` do not allow.
pub(super) fn check(plan: &mut Plan, servers: &Servers, workload: &Workload, cx: &Context<'_>) {
    let report = |message: &str| cx.report(cx.target_span(workload), message);
    if !matches!(servers, Servers::Replicated { sentinels: 1.. }) {
        let is_for_sentinels =
            |one: &mut plan::Directive| SENTINEL_DIRECTIVES.contains(&one.name.as_str());
        for one in plan.directives.extract_if(.., is_for_sentinels) {
            cx.ignore_in_target(&one.name, format!(
                "the run ignores `{}`, because cachebench starts no Sentinels; to start them, write target: {{ spawn: {{ program: \
                 redis-server, sentinels: 3 }} }}",
                one.name
            ));
        }
    }
    if *servers == Servers::Plain {
        return;
    }
    match servers {
        Servers::Sharded(_) if plan.phases.iter().any(Phase::publishes) => {
            report(
                "sharded servers do not pass published messages to each other; write one server or a cluster as the target",
            );
        }
        Servers::Sharded(_) if cx.compared.has("replicas") => {
            report("sharded servers have no replicas; remove `replicas` from `compare`");
        }
        Servers::Sharded(_)
            if cx.compared.has("masters") && plan.capacity != Capacity::AsConfigured =>
        {
            report(
                "`capacity` needs the same number of servers in all variants; limit each server with `maxmemory` instead",
            );
        }
        Servers::Replicated { .. } if cx.compared.has("masters") => {
            report(
                "this target has a single master; remove `masters` from `compare`, or write target: embedded-cluster",
            );
        }
        Servers::Replicated { .. } if matches!(plan.capacity, Capacity::Keys(_)) => {
            report(
                "the buffers for replicas change the number of keys that fit; write the capacity in bytes, as in { bytes: 64mb }",
            );
        }
        Servers::Sentinel(_) if plan.target.is_cluster() => {
            report("Sentinels monitor no cluster; remove cluster: true");
        }
        _ => {}
    }
}
