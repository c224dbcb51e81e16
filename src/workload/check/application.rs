//! The application between the users and a database: its settings, its database and its events.

use std::time::Duration;

use super::modes;
use crate::context::Context;
use crate::from_yaml::Spanned;
use crate::problem::Span;
use crate::quantity::{Count, PositiveDuration};
use crate::syntax::{
    self, Event, OriginMap, OriginName, OriginPermission, PostgresOrigin, Workload,
};
use crate::target_url::Program;
use cachebench_model::limits;
use cachebench_model::plan::modes::Mode;
use cachebench_model::plan::{
    self, ApplicationAction, ApplicationEvent, CachePlace, Database, LocalCache, LocalCapacity,
    Origin, Phase, Plan, Protection, Ttl,
};
use cachebench_support::url::libpq;
use cachebench_support::words;

/// The number of pages for which a local cache has room by default.
const LOCAL_PAGES: u64 = 1000;

/// The application of the workload, or none if the requests go to the cache itself.
pub(super) fn application(
    workload: &Workload,
    phases: &[Phase],
    cx: &Context<'_>,
) -> Option<Box<plan::Application>> {
    if !workload.has_application() {
        return None;
    }
    let written = workload.application.value_or(syntax::Application::default);
    let (ttl, ttl_jitter) = ttl(&written, cx);
    Some(Box::new(plan::Application {
        cache: written.cache.value_or(|| CachePlace::Global),
        servers: written.servers.value().0 as u32,
        balance: written.balance.value_or(|| plan::Balance::RoundRobin),
        ttl,
        ttl_jitter,
        cache_timeout: written.cache_timeout.value().0,
        local: local(&written, ttl, cx),
        on_write: written.on_write.value_or(|| plan::OnWrite::Invalidate),
        protection: protection(&written, cx),
        objective: written.objective.value().0,
        origin: origin(&workload.origin, cx),
        events: events(workload, phases, written.servers.value().0, cx),
    }))
}

/// Returns the mean TTL, and the share by which it varies.
fn ttl(written: &syntax::Application, cx: &Context<'_>) -> (Duration, f64) {
    match written.ttl.value() {
        Ttl::After(ttl) => (ttl, 0.0),
        Ttl::Uniform { min, max } => (
            (min + max) / 2,
            max.saturating_sub(min).div_duration_f64(min + max),
        ),
        _ => {
            cx.refuse(
                written.ttl.span(),
                "the `ttl` of an application is a time, as in 30s or 30s ± 20%",
            );
            (Duration::ZERO, 0.0)
        }
    }
}

fn protection(written: &syntax::Application, cx: &Context<'_>) -> Protection {
    if written.protection.is_written() {
        cx.refuse(
            written.single_flight.span(),
            "`single_flight` is a kind of `protection`; remove one of them",
        );
    }
    written.protection.get().map_or(
        Protection::of_flag(written.single_flight.value()),
        |(protection, _)| *protection,
    )
}

fn local(written: &syntax::Application, shared_ttl: Duration, cx: &Context<'_>) -> LocalCache {
    let local = written.local.value_or(syntax::LocalCache::default);
    let pages = local.pages.get().map(|(Count(pages), _)| *pages);
    let capacity = match (pages, local.bytes.get()) {
        (Some(_), Some((_, span))) => {
            let message = "`pages` and `bytes` both limit the local cache; remove one of them";
            cx.report(span, message);
            LocalCapacity::Pages(LOCAL_PAGES)
        }
        (None, Some((bytes, _))) => LocalCapacity::Bytes(bytes.0),
        (pages, None) => LocalCapacity::Pages(pages.unwrap_or(LOCAL_PAGES)),
    };
    let ttl = local.ttl.get().map(|(ttl, _)| ttl.0);
    LocalCache {
        capacity,
        ttl: ttl.unwrap_or(shared_ttl),
    }
}

fn origin(written: &Spanned<syntax::Origin>, cx: &Context<'_>) -> Origin {
    let embedded = |settings: &syntax::EmbeddedOrigin| Origin {
        database: Database::Embedded {
            page_time: page_time(&settings.page_time, cx),
        },
        connections: settings.connections.value().0 as u32,
    };
    let spawned = |settings: &syntax::SpawnedOrigin, program: Option<&Program>| {
        let program = program.or(settings.program.get().map(|(program, _)| program));
        Origin {
            database: Database::Spawn {
                program: program.map_or_else(
                    || DEFAULT_PROGRAM.into(),
                    |program| program.path().to_owned(),
                ),
                page_time: page_time(&settings.page_time, cx),
            },
            connections: settings.connections.value().0 as u32,
        }
    };
    match written.get().map(|(origin, _)| origin) {
        None | Some(syntax::Origin::Name(OriginName::Embedded)) => {
            embedded(&syntax::EmbeddedOrigin::default())
        }
        Some(syntax::Origin::Name(OriginName::Spawn(program))) => {
            spawned(&syntax::SpawnedOrigin::default(), Some(program))
        }
        Some(syntax::Origin::Map(OriginMap::Embedded(settings))) => embedded(settings),
        Some(syntax::Origin::Map(OriginMap::Spawn(settings))) => spawned(settings, None),
        Some(syntax::Origin::Map(OriginMap::Fixed(settings))) => Origin {
            database: Database::Fixed {
                page_time: settings.page_time.value().0,
                update_time: settings.update_time.value().0,
                page_bytes: settings.page_size.value().0,
            },
            connections: settings.connections.value().0 as u32,
        },
        Some(syntax::Origin::Map(OriginMap::Postgres(settings))) => postgres(settings, cx),
    }
}

const DEFAULT_PROGRAM: &str = "postgres";

fn page_time(written: &Spanned<PositiveDuration>, cx: &Context<'_>) -> Duration {
    let time = written.value().0;
    if let Some(span) = written
        .span()
        .filter(|_| !limits::PAGE_TIME.contains(&time))
    {
        let (least, most) = (limits::PAGE_TIME.start(), limits::PAGE_TIME.end());
        cx.report(
            span,
            format!("`page_time` must be from {least:?} to {most:?}"),
        );
    }
    time
}

/// A database that was already running. Rows are changed only if the workload permits it.
fn postgres(written: &PostgresOrigin, cx: &Context<'_>) -> Origin {
    let allowed = written.allow.value();
    let may_update = allowed
        .iter()
        .filter_map(Spanned::get)
        .any(|(permission, _)| *permission == OriginPermission::Update);
    let message = "`update` changes rows of a database that other users may need; to permit it, write allow: [update]. \
         The old values are lost, so prefer a copy of the database";
    cx.refuse(written.update.span().filter(|_| !may_update), message);
    // The password is kept apart, so that it is not recorded.
    let (url, password) = libpq::without_password(&written.url.value()).unwrap_or_else(|message| {
        cx.report(written.url.span().unwrap_or_default(), message);
        Default::default()
    });
    if let (Some(span), false) = (written.password_env.span(), password.is_empty()) {
        let message = "`url` contains a password although `password_env` names another one; remove one of them";
        cx.report(span, message);
    }
    Origin {
        database: Database::Postgres {
            url,
            password,
            password_env: written.password_env.value(),
            query: written.query.value(),
            update: written.update.value(),
        },
        connections: written.connections.value().0 as u32,
    }
}

/// The events of the workload, which happen to the application servers and to the shared cache.
fn events(
    workload: &Workload,
    phases: &[Phase],
    servers: u64,
    cx: &Context<'_>,
) -> Vec<ApplicationEvent> {
    let written = workload.events.value();
    let written = written.iter().filter_map(Spanned::get);
    let events = written.filter_map(|(event, span)| {
        let phase = super::events::phase(event, phases, cx);
        let action = action(event, span, servers, cx);
        Some(ApplicationEvent {
            phase: phase?,
            at: event.at.value(),
            action: action?,
        })
    });
    let mut events: Vec<ApplicationEvent> = events.collect();
    events.sort_by_key(|event| (event.phase, event.at));
    events
}

fn action(event: &Event, span: Span, servers: u64, cx: &Context<'_>) -> Option<ApplicationAction> {
    let text = |written: &Spanned<String>| written.get().map(|(text, _)| text.clone());
    let others = [
        event.pause.span(),
        event.partition.span(),
        event.failover.span(),
        event.migrate_slots.span(),
        event.add.span(),
        event.remove.span(),
        event.for_.span(),
    ];
    let is_alone = others.iter().all(Option::is_none);
    let action = match (text(&event.kill), text(&event.restart), text(&event.flush)) {
        (Some(name), None, None) if name == "cache" => Some(ApplicationAction::KillCache),
        (None, Some(name), None) if name == "cache" => Some(ApplicationAction::RestartCache),
        (None, None, Some(name)) if name == "cache" => Some(ApplicationAction::FlushCache),
        (None, Some(name), None) => {
            let number = name
                .strip_prefix("server ")
                .and_then(|number| number.parse().ok());
            let number = number.filter(|number| (1..=servers).contains(&u64::from(*number)));
            number.map(ApplicationAction::RestartServer)
        }
        _ => None,
    };
    if action.is_none() || !is_alone {
        let servers = words::counted(servers, "server");
        cx.report(span, format!("an event of an `application` is one of kill: cache, restart: cache, flush: cache and restart: server 1 (there \
            are {servers})"));
    }
    action
}

/// Reports settings that have no effect with an application, or that its target cannot have.
pub(super) fn check(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    if plan.application.is_some() {
        check_settings(plan, workload, cx);
        if !cx.is_simulated {
            check_connections(plan, workload, cx);
            check_target(plan, workload, cx);
        }
    }
}

fn check_settings(plan: &Plan, workload: &Workload, cx: &Context<'_>) {
    let span = |refusal: &_| modes::span(refusal, workload, cx);
    modes::check(Mode::Application, plan, span, cx);
    let is_local = plan
        .application
        .as_ref()
        .is_some_and(|application| application.cache == CachePlace::Local);
    if is_local
        && plan
            .directive(crate::POLICY)
            .is_some_and(|policy| !policy.contains("lru"))
    {
        cx.warn("`policy` applies only to a shared cache; local caches evict the least recently used page");
    }
    let origin = plan.application.as_ref().map(|one| &one.origin.database);
    let is_read_only =
        matches!(origin, Some(Database::Postgres { update, .. }) if update.is_empty());
    if is_read_only && plan.loads().any(plan::Load::writes) {
        let message = "`set` changes a row of your database, but `origin` has no statement for that; write it, as in update: \"UPDATE products \
            SET price = price + 1 WHERE id = $1\" with allow: [update], or remove `set`. \
            Changed rows are not restored";
        cx.report(workload.phases.span().unwrap_or_default(), message);
    }
}

fn check_connections(plan: &Plan, workload: &Workload, cx: &Context<'_>) {
    let connections = plan.application.as_ref().map_or(0, |application| {
        u64::from(application.servers * application.origin.connections)
    });
    if connections > limits::CONNECTIONS_IN_RUN {
        let message = format!(
            "the application servers have {connections} connections to the database, and a run can open {}; use `cachebench simulate`, or lower `servers` or `connections`",
            limits::CONNECTIONS_IN_RUN
        );
        cx.report(workload.application.span().unwrap_or_default(), message);
    }
}

/// Adapts the plan to a target that is not embedded, and reports what it cannot do.
fn check_target(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    let is_embedded = plan.target.is_embedded();
    let is_endpoint = plan.target.is_external();
    let Some(application) = &mut plan.application else {
        return;
    };
    let is_distributed = application.cache == CachePlace::Distributed;
    if plan.target.is_cluster() && is_endpoint {
        if !is_distributed {
            let message = "the target is a cluster, which allows only cache: distributed; write the address of a single server to compare \
                others";
            cx.report(cx.target_span(workload), message);
        }
    } else if is_endpoint && is_distributed {
        let note = "the `distributed` cache is a cluster of embedded servers, because the target is a single server";
        plan.warnings.push(note.to_owned());
    }
    if is_embedded || !application.stops_cache() {
        return;
    }
    if cx.target.is_none() {
        let message = "events can stop only an embedded cache; write target: embedded, or remove kill: cache and restart: cache";
        cx.report(cx.target_span(workload), message);
        return;
    }
    application
        .events
        .retain(|event| !event.action.stops_cache());
    let warning = "the run ignores the events that stop the cache or start it again, because that is only possible with the embedded server";
    plan.ignored_events = Some(warning.to_owned());
}
