//! Reports what a workload cannot do on memcached, and checks the options of a memcached that cachebench starts.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::context::Context;
use crate::directives::POLICY;
use crate::from_yaml::FromText as _;
use crate::quantity::Size;
use crate::syntax::Workload;
use cachebench_model::PolicyKind;
use cachebench_model::plan::memcached_options::{self as options, PAGE_BYTES, PROTOCOL};
use cachebench_model::plan::modes::Mode;
use cachebench_model::plan::{Capacity, Directive, Plan, Protocol, Target, Ttl};
use cachebench_support::words;

/// The long options that a workload can set. The others decide how the server is reached, which is up to cachebench.
const OPTIONS: [&str; 17] = [
    "memory-limit",
    "threads",
    DISABLE_EVICTIONS,
    "conn-limit",
    "max-item-size",
    "slab-growth-factor",
    "slab-min-size",
    "max-reqs-per-event",
    "listen-backlog",
    "disable-cas",
    "disable-dumping",
    "disable-flush-all",
    "disable-watch",
    "enable-largepages",
    "lock-memory",
    "extended",
    PROTOCOL,
];
const DISABLE_EVICTIONS: &str = "disable-evictions";

/// With a shorter TTL, the resolution of memcached's clock changes the lifetime of a key by a tenth or more.
const COARSE_TTL: Duration = Duration::from_secs(10);

pub(super) fn check(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    if !plan.is_on_memcached() || cx.is_simulated {
        return;
    }
    if let Target::Endpoint(endpoint) = &mut plan.target {
        // Its HELLO would hide the login.
        endpoint.protocol = Protocol::Resp2;
    }
    let span = cx.target_span(workload);
    // An application has refused this target already.
    if plan.application.is_none() {
        super::modes::check(Mode::Memcached, plan, |_| span, cx);
    }
    if plan.target.is_external() {
        // They were refused, and a later check would ask for a permission that cannot help.
        plan.capacity = Capacity::AsConfigured;
        plan.directives.clear();
    } else {
        for problem in convert_directives(plan, workload, cx) {
            cx.report(span, problem);
        }
        warn_about_pages(plan, cx);
    }
    let is_coarse =
        |ttl| matches!(ttl, Ttl::After(max) | Ttl::Uniform { max, .. } if max < COARSE_TTL);
    if plan.loads().any(|load| is_coarse(load.ttl)) {
        cx.warn(
            "memcached takes TTLs in whole seconds, and its clock ticks once a second, so keys expire up to a second earlier or \
             later than `ttl` says; for exact lifetimes, write a `ttl` of 10s or more",
        );
    }
}

/// Gives the values of all directives the form that memcached reads, and returns the problems among them.
fn convert_directives(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) -> BTreeSet<String> {
    let mut problems = BTreeSet::new();
    plan.directives
        .retain_mut(|directive| match convert(directive) {
            Ok(()) => true,
            // They were written for the server in the file, which the command line has replaced.
            Err(_)
                if cx.target.is_some()
                    && super::compare::span_of(&directive.name, workload).is_none()
                    && !OPTIONS.contains(&directive.name.as_str()) =>
            {
                let name = &directive.name;
                cx.ignore_in_target(name, format!(
                    "the run ignores the directive `{name}`, because memcached has no such option"
                ));
                false
            }
            Err(problem) => {
                problems.insert(problem);
                false
            }
        });
    if plan.capacity != Capacity::AsConfigured && plan.directive("memory-limit").is_some() {
        problems.insert(
            "`capacity` and `memory-limit` both set the memory of memcached; remove one of them"
                .to_owned(),
        );
    }
    problems
}

fn convert(Directive { name, value }: &mut Directive) -> Result<(), String> {
    let bytes = || Size::from_text(value).map(|Size(bytes)| bytes);
    *value = match name.as_str() {
        POLICY if PolicyKind::of(value).evicts_nothing() => {
            DISABLE_EVICTIONS.clone_into(name);
            "yes".to_owned()
        }
        POLICY => {
            return Err(format!(
                "memcached has no `{POLICY}`, because it has one way to evict keys; compare its own options instead, as in compare: \
                 {{ lru_maintainer: [true, false] }}"
            ));
        }
        PROTOCOL if options::wire_named(value).is_none() => {
            return Err(words::unknown(
                "protocol",
                value,
                &["meta", "text", "binary", "auto"],
            ));
        }
        // As on the command line of memcached, a number without a unit means megabytes.
        "memory-limit" if value.bytes().all(|byte| byte.is_ascii_digit()) => return Ok(()),
        "memory-limit" => options::closest_pages(bytes()?).to_string(),
        "maxmemory" if value == "0" => return Ok(()),
        "maxmemory" => bytes()?.to_string(),
        "max-item-size" => bytes().map_or_else(|_| value.clone(), |bytes| bytes.to_string()),
        name if OPTIONS.contains(&name) || options::is_extended(name) => {
            match bool::from_text(value) {
                Ok(true) => "yes".to_owned(),
                Ok(false) => "no".to_owned(),
                Err(_) => return Ok(()),
            }
        }
        name => {
            return Err(format!(
                "{} (extended options such as `hot_lru_pct` work too)",
                words::unknown("option of memcached", name, &OPTIONS)
            ));
        }
    };
    Ok(())
}

fn warn_about_pages(plan: &Plan, cx: &Context<'_>) {
    let Capacity::Bytes(bytes) = plan.capacity else {
        return;
    };
    let closest = options::closest_pages(bytes) * PAGE_BYTES;
    if closest != bytes {
        cx.warn(format!(
            "memcached takes its memory in pages of 1 MiB, and at least two of them, so it gets {} instead of the `capacity` of {}; \
             write that size to avoid this warning",
            words::bytes(closest),
            words::bytes(bytes)
        ));
    }
}
