//! Finds misspelt server directives before a server is started. Unknown directives are allowed, because every server
//! has its own.

use std::path::Path;

use super::context::Context;
use super::from_yaml::{FromText, Spanned};
use super::quantity::{DirectiveValue, Size};
use super::simulated_policy::{self, BELADY, is_script};
use cachebench_model::limits;
use cachebench_model::plan::{Directive, MEMORY_LIKE, Target};
use cachebench_model::server_memory::stand_in;
use cachebench_support::words;

/// Asks the embedded server whether it accepts a directive. One without effect is no error: the result then contains a warning.
pub(crate) type DirectiveSupport<'a> =
    dyn Fn(&Target, &Directive) -> Result<Option<String>, String> + 'a;

/// The directive that selects the eviction policy.
pub const POLICY: &str = "maxmemory-policy";
const LRU_CLOCK_RESOLUTION: &str = "lru-clock-resolution";

/// The eviction policies of the embedded server: those of Redis and Valkey, exact LRU, SIEVE and S3-FIFO.
pub const POLICIES: [&str; 13] = [
    "noeviction",
    "allkeys-lru",
    "allkeys-lrm",
    "allkeys-lfu",
    "allkeys-random",
    "volatile-lru",
    "volatile-lrm",
    "volatile-lfu",
    "volatile-random",
    "volatile-ttl",
    "allkeys-lru-exact",
    "allkeys-sieve",
    "allkeys-s3fifo",
];

/// The beginnings of the names of all eviction policies except `noeviction`. Other servers may have policies that the
/// embedded server does not know.
const POLICY_PREFIXES: [&str; 2] = ["allkeys-", "volatile-"];

/// Common server directives of a cache. An unknown directive is reported only if it looks like a misspelt one of these.
const DIRECTIVES: [&str; 22] = [
    "maxmemory",
    "maxmemory-policy",
    "maxmemory-samples",
    "maxmemory-eviction-tenacity",
    "maxmemory-clients",
    MEMORY_LIKE,
    "lfu-log-factor",
    "lfu-decay-time",
    LRU_CLOCK_RESOLUTION,
    "cluster-quick-failover",
    "lazyfree-lazy-eviction",
    "lazyfree-lazy-expire",
    "lazyfree-lazy-server-del",
    "active-expire-effort",
    "activerehashing",
    "activedefrag",
    "hz",
    "dynamic-hz",
    "appendonly",
    "save",
    "io-threads",
    "databases",
];

/// Directives about how a server runs and is reached. cachebench decides this itself for every server that it starts, and never changes it on
/// other servers.
const OWN_DIRECTIVES: [&str; 7] = [
    "bind",
    "daemonize",
    LOGFILE,
    "port",
    "requirepass",
    "tls-port",
    "unixsocket",
];

const LOGFILE: &str = "logfile";

/// The name of the eviction policy that evicts no keys.
pub const NO_EVICTION: &str = "noeviction";

/// The policy of a cache that has a `capacity`, but no `policy`.
pub const USUAL_POLICY: &str = "allkeys-lru";

/// Says what the name `lru` means, for those who take it for Redis's policy.
pub const ABOUT_LRU: &str = "`lru` is exact LRU, which Redis and Valkey do not have; for their approximation, write allkeys-lru";

/// The name under which servers know a directive.
pub(super) fn full_name(name: &str) -> &str {
    if name.eq_ignore_ascii_case("policy") {
        POLICY
    } else {
        name
    }
}

/// The policy that a name without `allkeys-` stands for, such as `lfu` or `s3-fifo`. As in the literature, `lru` is exact.
pub fn full_policy(short: &str) -> Option<&'static str> {
    let short = if short == "lru" { "lru-exact" } else { short };
    let letters = format!("allkeys{}", short.replace('-', ""));
    POLICIES
        .into_iter()
        .find(|name| name.replace('-', "") == letters)
}

/// Checks the name of a directive for the server `target`, and the eviction policy in `maxmemory-policy`. The result is none for a
/// directive with a problem, and for one that the run ignores.
pub(super) fn directive(
    name: &Spanned<String>,
    value: &Spanned<DirectiveValue>,
    target: &Target,
    cx: &Context<'_>,
) -> Option<Directive> {
    let (key, span) = name.get()?;
    let key = full_name(key).to_ascii_lowercase();
    let is_program = target.is_spawned();
    // A workload that stands for a real server is also run with one as its `--target`, which needs no model of its memory.
    if key == MEMORY_LIKE && !target.is_embedded() && cx.target.is_some() {
        cx.refuse_given(
            &key,
            "a real server counts its own memory; remove this option",
        );
        return None;
    }
    let is_cachebench =
        matches!(target, Target::Spawn { program } if program.ends_with("cachebench"));
    if key == LRU_CLOCK_RESOLUTION
        && !(target.is_embedded() || is_cachebench)
        && cx.target.is_some()
    {
        cx.warn(format!(
            "the run ignores the directive `{key}`, because the LRU clock of Redis and Valkey always counts seconds"
        ));
        return None;
    }
    if let Some(why) = why_ignored(&key, target) {
        cx.warn(format!(
            "the run ignores the directive `{key}`, because {why}; remove `{key}`"
        ));
        return None;
    }
    if let Some(message) = refusal(&key, target).filter(|_| !(is_program && key == LOGFILE)) {
        cx.report(span, message);
        return None;
    }
    let value = value_of(&key, value, target.is_embedded(), cx)?;
    if key == LOGFILE && !value.is_empty() && Path::new(&value).is_relative() {
        cx.warn(format!(
            "the `logfile` {value} is in the server's temporary folder, which is deleted after the run; to keep the log, write an \
             absolute path"
        ));
    }
    Some(Directive { name: key, value })
}

/// The reason why a server that cachebench starts does not get the directive `name`, if the results are the same without it.
fn why_ignored(name: &str, target: &Target) -> Option<&'static str> {
    let is_embedded = target.is_embedded();
    match name {
        _ if target.is_external() => None,
        "dir" | "dbfilename" if target.is_cluster() => {
            Some("every node of the cluster starts without data in its own folder")
        }
        "appendonly" if target.is_cluster() && is_embedded => {
            Some("the nodes of an embedded cluster keep their data only in memory")
        }
        LOGFILE if is_embedded => Some("the embedded server writes no log during a run"),
        "port" if is_embedded => Some("cachebench chooses a free port"),
        "bind" | "daemonize" | "tls-port" | "unixsocket" => {
            Some("cachebench decides how a server that it starts runs and is reached")
        }
        _ => None,
    }
}

/// The error message for a directive that cannot be set on the server `target`, or whose name is misspelt.
pub(super) fn refusal(name: &str, target: &Target) -> Option<String> {
    if name == MEMORY_LIKE && !target.is_embedded() {
        return Some(format!(
            "only the embedded server has the directive `{name}`, since other servers count their own memory; remove `{name}`"
        ));
    }
    if name == "clock" {
        return Some(
            "only a single embedded server can have a virtual clock; remove `clock`".to_owned(),
        );
    }
    if !OWN_DIRECTIVES.contains(&name) {
        return misspelt(name);
    }
    Some(match target {
        Target::Endpoint(_) => format!(
            "`{name}` would change how the clients of a running server reach it; remove `{name}`"
        ),
        _ => format!(
            "`{name}` cannot be set for a server that cachebench starts and connects to; remove `{name}`, or start the server \
             yourself and write its address, as in target: redis://127.0.0.1:6379"
        ),
    })
}

/// The value of the server directive `name`, if it is valid. Only the values of `maxmemory-policy` are checked.
pub(super) fn value_of(
    name: &str,
    value: &Spanned<DirectiveValue>,
    is_embedded: bool,
    cx: &Context<'_>,
) -> Option<String> {
    let (DirectiveValue(text), span) = value.get()?;
    if let Some((_, note)) = stand_in(text).filter(|_| name == MEMORY_LIKE) {
        cx.warn(note);
    }
    if name == POLICY && cx.is_simulated && is_script(text) {
        return Some(
            cx.folder
                .join(text.trim_start_matches("./"))
                .display()
                .to_string(),
        );
    }
    if name == POLICY && text.eq_ignore_ascii_case("lru") {
        if is_embedded || cx.is_simulated {
            cx.warn(ABOUT_LRU);
        } else {
            cx.report(span, ABOUT_LRU);
        }
    }
    let text = &as_servers_read(name, text);
    let is_known = name != POLICY || POLICIES.contains(&text.as_str());
    if is_known || !is_embedded && may_be_policy(text) {
        return Some(text.clone());
    }
    let mut message = words::unknown("eviction policy", text, &POLICIES);
    if is_embedded && may_be_policy(text) {
        message.push_str(
            " (these are the policies of the embedded server; to use one of another server, write a target such as \
             spawn:redis-server)",
        );
    }
    let simulated = if text == BELADY || is_script(text) {
        Ok(text.clone())
    } else {
        simulated_policy::parse(text).map(simulated_policy::text)
    };
    match simulated {
        Ok(policy) if cx.is_simulated => return Some(policy),
        Ok(_) => {
            message = format!(
                "no server has the eviction policy `{text}`; to simulate it, write cachebench simulate FILE"
            )
        }
        Err(why) if cx.is_simulated => message = why,
        Err(_) => {}
    }
    cx.report(span, message);
    None
}

/// Converts the value of the directive `name` from the forms of workload files, such as `64 MB` or `true`, to that of `redis.conf`.
pub(super) fn as_servers_read(name: &str, text: &str) -> String {
    const OF_SIZES: [&str; 6] = ["maxmemory", "-clients", "-size", "-bytes", "-limit", "-len"];
    const UNITS: [&str; 8] = ["", "b", "k", "kb", "m", "mb", "g", "gb"];
    let lower = text.to_ascii_lowercase();
    let unit = lower.trim_start_matches(|letter: char| letter.is_ascii_digit());
    let is_size = OF_SIZES.iter().any(|end| name.ends_with(end));
    match (Size::from_text(text), bool::from_text(text)) {
        _ if name == POLICY => full_policy(&lower).map_or(lower, str::to_owned),
        _ if name == MEMORY_LIKE => stand_in(text).map_or(lower, |(model, _)| model.to_owned()),
        (Ok(Size(size)), _) if is_size && !UNITS.contains(&unit) => {
            // Directives that count something accept no unit, and no directive accepts terabytes.
            Some(words::bytes(size))
                .filter(|size| ["kb", "mb", "gb"].iter().any(|unit| size.ends_with(unit)))
                .filter(|_| lower.ends_with(char::is_alphabetic))
                .unwrap_or_else(|| size.to_string())
        }
        // The settings of an application and the flags of Dragonfly have `_` in their names, and are `true` or `false`.
        (_, Ok(is_on))
            if !name.contains('_')
                && (!["on", "off"].contains(&lower.as_str()) || DIRECTIVES.contains(&name)) =>
        {
            if is_on { "yes" } else { "no" }.to_owned()
        }
        _ => text.to_owned(),
    }
}

fn may_be_policy(text: &str) -> bool {
    let rest = POLICY_PREFIXES
        .iter()
        .find_map(|prefix| text.strip_prefix(prefix));
    rest.is_some_and(|rest| {
        !rest.is_empty()
            && rest
                .bytes()
                .all(|byte| byte.is_ascii_lowercase() || byte == b'-')
    })
}

/// The error message for a server directive whose name is invalid or misspelt.
fn misspelt(name: &str) -> Option<String> {
    let letters = !name.is_empty()
        && name
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.'));
    if !letters || name.len() > limits::NAME_CHARACTERS {
        return Some(format!(
            "`{name}` is not a directive; write a name as in CONFIG SET, such as maxmemory-policy"
        ));
    }
    if DIRECTIVES.contains(&name) {
        return None;
    }
    words::closest_typo(name, &DIRECTIVES)
        .map(|meant| format!("unknown directive `{name}`; did you mean `{meant}`?"))
}
