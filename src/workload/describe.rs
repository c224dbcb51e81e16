//! The description of a plan that `cachebench check` prints.

use std::fmt::Write;
use std::time::Duration;

use super::directives::{NO_EVICTION, POLICY};
use super::ttl::writes_without;
use super::warnings;
use cachebench_model::plan::Protection;
use cachebench_model::plan::experiment::ONLY;
use cachebench_model::plan::{
    Action, Application, Capacity, ClusterAction, ClusterPipeline, Contents, Database, Directive,
    Event, ExistingKeys, Expectation, Experiment, FanOut, FollowUpCondition, KeyClass,
    KeyDistribution, KeyType, Load, NewEachWrite, Operation, Origin, Phase, PhaseEnd, PhaseOptions,
    Plan, PopularityShare, Rate, RateStep, ReadFrom, RecordedTrace, Scaling, SizeDistribution,
    Space, SpaceTraffic, Speed, Subscription, Target, Template, Threads, Ttl, Values,
};
use cachebench_support::lists::distinct;
use cachebench_support::words::{self, bytes, counted, or_list, time};

/// A description of the plan in several lines, without a final line break. It contains no password.
pub fn describe(experiment: &Experiment) -> String {
    let experiment = &experiment.clone().masked();
    let plan = experiment.first();
    let mut lines = vec![title(plan)];
    let mut list = |label: &str, texts: Vec<String>| {
        let labels = std::iter::once(label).chain(std::iter::repeat(""));
        let texts = labels.zip(texts);
        lines.extend(texts.map(|(label, text)| format!("  {label:<9} {text}")));
    };
    list("target", of_all(experiment, target));
    if let Some(application) = &plan.application {
        let servers = experiment
            .plans()
            .flat_map(|plan| plan.application.as_deref());
        list("servers", distinct(servers.map(self::application)));
        list("database", vec![database(&application.origin)]);
    }
    if experiment.plans().any(|plan| !plan.client.is_plain()) {
        list(
            "client",
            of_all(experiment, |plan| plan.client.name().to_owned()),
        );
    }
    if let Threads::Fixed(count) = plan.threads {
        list("threads", vec![count.to_string()]);
    }
    list("seed", vec![plan.seed.to_string()]);
    let spaces = &plan.keys.spaces;
    if !spaces.is_empty() {
        list("keys", key_spaces(plan));
    } else {
        list("keys", vec![keys(plan)]);
        if plan.application.is_none() && !plan.reads_existing_keys() {
            list(
                "values",
                of_all(experiment, |plan| values_of(plan, 0, &plan.values)),
            );
        }
    }
    list("capacity", of_all(experiment, scaled_capacity));
    list("policy", policy(experiment).into_iter().collect());
    if !plan.settle.is_zero() {
        list(
            "settle",
            vec![format!("{} between phases", time(plan.settle))],
        );
    }
    list("phases", phases(plan));
    if of_all(experiment, |plan| phases(plan).concat()).len() > 1 {
        let first = &experiment.variants[0];
        list("", vec![format!("(in the variant {})", first.label)]);
    }
    list("events", events(plan));
    if plan.survival.probe {
        list("survival", vec![groups(plan)]);
    }
    if plan.read_back {
        let what = "all acknowledged writes, to find lost ones";
        list("read back", vec![what.to_owned()]);
    }
    if experiment.labels() != [ONLY] {
        list("variants", vec![variants(experiment)]);
    } else if plan.repeat > 1 {
        list("repeat", vec![format!("{} times", plan.repeat)]);
    }
    list("expect", expectations(experiment));
    list("stop if", plan.stop_if.clone());
    list("takes", takes(experiment).into_iter().collect());
    lines.join("\n")
}

/// The lines about a setting of [`Plan::workload`]; none if the description does not have it. They contain no password.
pub fn setting(plan: &Plan, name: &str) -> Vec<String> {
    let plan = &mut plan.clone();
    plan.mask();
    match name {
        "keys" | "classes" if !plan.keys.spaces.is_empty() => key_spaces(plan),
        "keys" => vec![keys(plan)],
        "values" | "requests" => vec![values_of(plan, 0, &plan.values)],
        "capacity" => vec![capacity(&plan.capacity)],
        "phases" => phases(plan),
        "events" => events(plan),
        "survival" if plan.survival.probe => vec![groups(plan)],
        _ => Vec::new(),
    }
}

/// What `text` says about the plans of all variants, without repetitions.
fn of_all(experiment: &Experiment, text: impl Fn(&Plan) -> String) -> Vec<String> {
    distinct(experiment.plans().map(text))
}

/// The application servers, such as `3 application servers, ttl 30s`.
fn application(application: &Application) -> String {
    let Application { servers, ttl, .. } = application;
    let protection = match application.protection {
        Protection::None => "",
        Protection::SingleFlight => ", single flight",
        Protection::Lock => ", a lock for each query",
        Protection::StaleWhileRevalidate => ", stale while revalidate",
        Protection::EarlyRefresh => ", early refresh",
    };
    let jitter = match application.ttl_jitter {
        0.0 => String::new(),
        share => format!(" ± {:.0}%", 100.0 * share),
    };
    format!(
        "{servers} application servers, ttl {}{jitter}{protection}",
        time(*ttl)
    )
}

/// The database behind an application.
fn database(origin: &Origin) -> String {
    let name = match &origin.database {
        Database::Embedded { page_time } => format!("SQLite, {} for a page", time(*page_time)),
        Database::Spawn { program, page_time } => {
            format!("{}, {} for a page", program.display(), time(*page_time))
        }
        Database::Fixed { page_time, .. } => format!("a fixed {} for a page", time(*page_time)),
        Database::Postgres { url, .. } => url.clone(),
    };
    let connections = counted(origin.connections.into(), "connection");
    format!("{name}, {connections} per application server")
}

fn phases(plan: &Plan) -> Vec<String> {
    let traffic = plan.key_traffic.clone().unwrap_or_default();
    let phase = |(index, phase): (usize, &Phase)| {
        let parallel = if phase.beside { "in parallel, " } else { "" };
        let warm_up = if plan.is_warm_up(&phase.name) {
            " (warm-up)"
        } else {
            ""
        };
        let action = match (phase.load(), traffic.requests_before(index)) {
            (Some(load), _) if traffic.fill(index).is_some() => {
                format!("writes random keys of the key spaces{}", extent(load))
            }
            (Some(load), Some(_)) => format!("the traffic of the key spaces{}", extent(load)),
            _ => action(phase, &plan.keys.spaces, phase.options()),
        };
        let search = plan.search(&phase.name).map_or_else(String::new, |search| {
            format!(
                "; from this rate on, trials of {} search for the highest one with {}",
                time(search.trial),
                search.objective_text()
            )
        });
        format!("{parallel}{}{warm_up}: {action}{search}", phase.name)
    };
    plan.phases.iter().enumerate().map(phase).collect()
}

fn events(plan: &Plan) -> Vec<String> {
    let of_application = plan.application.iter().flat_map(|one| &one.events);
    let of_application = of_application.map(|event| {
        let phase = plan.phases.get(event.phase);
        let phase = phase.map_or("", |phase| phase.name.as_str());
        format!("{} at {} of {phase}", event.action, time(event.at))
    });
    let of_cluster = plan.events.iter().map(|event| self::event(event, plan));
    of_cluster.chain(of_application).collect()
}

fn expectations(experiment: &Experiment) -> Vec<String> {
    let labels = experiment.labels();
    let expectation = |(index, expectation): (usize, &Expectation)| {
        let variants = experiment.expected_in(index).into_iter();
        let named: Vec<&str> = variants.map(|variant| labels[variant]).collect();
        if named == labels {
            return expectation.text.clone();
        }
        format!("{}: {}", named.join(", "), expectation.text)
    };
    let all = experiment.first().expect.iter().enumerate();
    all.map(expectation).collect()
}

/// A description of the plan in a single line. It contains no password.
pub fn outline(experiment: &Experiment) -> String {
    let experiment = &experiment.clone().masked();
    let plan = experiment.first();
    let phases: Vec<&str> = plan
        .phases
        .iter()
        .map(|phase| phase.name.as_str())
        .collect();
    let (variants, repetitions) = (experiment.variants.len() as u64, u64::from(plan.repeat));
    let runs = match (variants, repetitions) {
        (1, 1) => "one run".to_owned(),
        _ => format!(
            "{} x {}",
            counted(variants, "variant"),
            counted(repetitions, "repetition")
        ),
    };
    format!(
        "{} on {}, seed {}: {runs} of {}{}",
        plan.name,
        of_all(experiment, target).join(" and "),
        plan.seed,
        phases.join(", "),
        takes(experiment).map_or(String::new(), |time| format!("; takes {time}")),
    )
}

fn title(plan: &Plan) -> String {
    if plan.question.is_empty() {
        plan.name.clone()
    } else {
        format!("{}: {}", plan.name, plan.question)
    }
}

fn target(plan: &Plan) -> String {
    let mut text = match &plan.target {
        _ if !plan.has_hash_slots() => plan.target_name(),
        Target::EmbeddedCluster { masters, replicas } => {
            format!(
                "embedded-cluster of {masters} masters with {} each",
                counted((*replicas).into(), "replica")
            )
        }
        Target::SpawnCluster {
            program,
            masters,
            replicas,
        } => format!(
            "spawn:{}, a cluster of {masters} masters with {} each",
            program.display(),
            counted((*replicas).into(), "replica")
        ),
        Target::Embedded { .. } | Target::Spawn { .. } | Target::Endpoint(_) => plan.target.name(),
    };
    if let Some(clock) = warnings::clock(plan) {
        let _ = write!(text, " ({clock})");
    }
    for Directive { name, value } in &plan.directives {
        let _ = write!(text, ", {name} {value}");
    }
    text
}

/// Whether a phase uses no keys except those of a trace.
fn is_replayed(phase: &Phase) -> bool {
    phase.load().is_none_or(|load| load.recorded.is_some())
}

/// Describes the keys of a workload without key spaces, as in `10, key-0 to key-9`.
fn keys(plan: &Plan) -> String {
    if plan.phases.iter().all(is_replayed) {
        return "from the trace".to_owned();
    }
    let numbered = numbered(plan.keys.count, &plan.keys.name);
    match &plan.existing_keys {
        None => numbered,
        Some(ExistingKeys::Named) => {
            format!("{numbered}, which are already in the server and are only read")
        }
        Some(ExistingKeys::Found(search)) => {
            let of_type = search
                .key_type
                .as_ref()
                .map_or(String::new(), |name| format!(" of the type {name}"));
            let (count, pattern) = (plan.keys.count, &search.pattern);
            format!(
                "up to {count}{of_type} that SCAN finds with the pattern {pattern}, which are only read"
            )
        }
    }
}

/// Describes the values of the keys from `first` on, with their file and with what changes between writes.
fn values_of(plan: &Plan, first: u64, sized: &Values) -> String {
    let options = &plan.value_options;
    let file = options.file_of(first).map_or(String::new(), |file| {
        format!(", from {}", file.path.display())
    });
    let changes = match options.new_each_write {
        NewEachWrite::Nothing => "",
        NewEachWrite::Bytes => ", new bytes in each write",
        NewEachWrite::Size => ", drawn again for each write",
    };
    let order = options
        .rising
        .as_ref()
        .map_or("", |_| ", rising with the key");
    format!("{}{order}{file}{changes}", values(sized))
}

/// Describes numbered keys by their count and by the first and the last name, as in `10, key-0 to key-9`.
fn numbered(count: u64, name: &Template) -> String {
    let (first, last) = (spelt(name, 0), spelt(name, count.saturating_sub(1)));
    format!("{count}, {first} to {last}")
}

fn key_spaces(plan: &Plan) -> Vec<String> {
    let (spaces, traffic) = (
        &plan.keys.spaces,
        plan.key_traffic.clone().unwrap_or_default(),
    );
    let line = |(index, one): (usize, &Space)| match traffic.spaces.get(index) {
        Some(own) if !own.classes.is_empty() => space_with_traffic(one, own),
        _ => space(one, plan),
    };
    spaces.iter().enumerate().map(line).collect()
}

/// Describes a key space by the keys that are in use, and by the requests that they get.
fn space_with_traffic(one: &Space, traffic: &SpaceTraffic) -> String {
    let sum = |of: &dyn Fn(&KeyClass) -> f64| {
        (traffic.classes.iter().map(of).sum::<f64>() * 100.0).round() / 100.0
    };
    let born = match sum(&KeyClass::births) {
        0.0 => String::new(),
        births => format!(", {births} new keys/s"),
    };
    let (kind, elements) = (traffic.key_type.name(), traffic.elements);
    let contents = match traffic.key_type {
        KeyType::String => values(&one.values),
        KeyType::Counter => kind.to_owned(),
        _ => format!("{kind} of {elements} x {}", values(&one.values)),
    };
    let sliding = if traffic.sliding > 0.0 {
        ", sliding"
    } else {
        ""
    };
    format!(
        "{}: {:.0} in use{born}; {contents}{}{sliding}; {} requests/s",
        one.name,
        sum(&KeyClass::living_keys),
        ttl(traffic.ttl),
        sum(&KeyClass::rate)
    )
}

/// Describes one key space. The weights of all key spaces determine which share of the requests it gets.
fn space(one: &Space, plan: &Plan) -> String {
    let weights: f64 = plan.keys.spaces.iter().map(|space| space.weight).sum();
    let percent = one.weight / weights.max(f64::MIN_POSITIVE) * 100.0;
    let count = one.keys.end - one.keys.start;
    format!(
        "{}: {}; {}; {percent:.0}% of the requests that are not limited to one key space",
        one.name,
        numbered(count, &one.spelt),
        values_of(plan, one.keys.start, &one.values)
    )
}

fn spelt(name: &Template, number: u64) -> String {
    format!(
        "{}{number:0width$}{}",
        name.before,
        name.after,
        width = usize::from(name.width)
    )
}

pub fn values(values: &Values) -> String {
    match values {
        Values::Template(template) => format!("{} and so on", spelt(template, 0)),
        Values::Sized(filler) => {
            let contents = match filler.contents {
                Contents::Text => String::new(),
                Contents::Random => ", random bytes".to_owned(),
                Contents::Compressible(ratio) => format!(", compression ratio {ratio}"),
            };
            let verified = if filler.verify { ", verified" } else { "" };
            format!("{}{contents}{verified}", sizes(&filler.sizes))
        }
    }
}

fn sizes(sizes: &SizeDistribution) -> String {
    match sizes {
        SizeDistribution::Fixed(size) => format!("{} each", bytes(*size)),
        SizeDistribution::Uniform { min, max } => {
            format!("{} to {}, uniform", bytes(*min), bytes(*max))
        }
        SizeDistribution::Lognormal { median, sigma, max } => {
            let (median, max) = (bytes(*median), bytes(*max));
            format!("lognormal, median {median}, sigma {sigma}, at most {max}")
        }
        SizeDistribution::Histogram(bars) => {
            format!("{} by weight", counted(bars.len() as u64, "size"))
        }
    }
}

pub fn capacity(capacity: &Capacity) -> String {
    match capacity {
        Capacity::AsConfigured => "as the server is configured".to_owned(),
        Capacity::Keys(keys) => format!("{keys} keys"),
        Capacity::Bytes(size) => format!("{} (maxmemory)", bytes(*size)),
    }
}

fn scaled_capacity(plan: &Plan) -> String {
    let found = if matches!(plan.capacity, Capacity::Keys(_)) {
        " (cachebench finds the maxmemory for them)"
    } else {
        ""
    };
    match plan.scaling {
        Some(Scaling { keys, .. }) => {
            format!("that of the server; the workload is scaled so that {keys} of its keys fill it")
        }
        None => capacity(&plan.capacity) + found,
    }
}

/// The eviction policies of a workload that limits the memory of its server.
fn policy(experiment: &Experiment) -> Option<String> {
    let plan = experiment.plans().find(|plan| warnings::is_limited(plan))?;
    let policies = experiment.plans().map(|plan| plan.directive(POLICY));
    let chosen = distinct(policies.flatten());
    Some(match plan.target {
        _ if !chosen.is_empty() => chosen.join(", "),
        _ if plan.is_on_memcached() => "the LRU of memcached, within each size class".to_owned(),
        Target::Endpoint(_) => "as the server is configured".to_owned(),
        _ => format!(
            "{NO_EVICTION}, because the workload sets no {POLICY}: a full server evicts nothing and rejects writes"
        ),
    })
}

fn event(event: &Event, plan: &Plan) -> String {
    let phase = plan.phases.get(event.phase);
    let phase = phase.map_or("", |phase| phase.name.as_str());
    let length = match &event.deed {
        ClusterAction::Pause { length, .. } | ClusterAction::Partition { length, .. } => {
            format!(" for {}", time(*length))
        }
        _ => String::new(),
    };
    format!(
        "{} after the start of {phase}: {}{length}",
        time(event.at),
        plan.worded(&event.deed)
    )
}

fn action(phase: &Phase, spaces: &[Space], options: &PhaseOptions) -> String {
    match &phase.action {
        Action::Pause(pause) => time(*pause),
        Action::Load(load) => self::load(load, spaces, options),
    }
}

fn load(load: &Load, spaces: &[Space], options: &PhaseOptions) -> String {
    let mut text = match (&load.recorded, &load.fan_out) {
        (Some(recorded), _) => trace(recorded),
        (None, Some(fan_out)) => self::fan_out(fan_out),
        (None, None) => format!(
            "{} on keys {}..{}, {}",
            operations(load, spaces, options),
            load.keys.start,
            load.keys.end,
            order(load)
        ),
    };
    text.push_str(&extent(load));
    match load.options.space_ttls.is_empty() {
        true => text.push_str(&ttl(load.ttl)),
        false => text.push_str(", with the TTL of each key space"),
    }
    let lasting = writes_without(load).into_iter().map(|one| &one.name);
    let lasting: Vec<&String> = lasting.collect();
    if !lasting.is_empty() {
        let _ = write!(text, " (not for keys written by {})", or_list(&lasting));
    }
    text.push_str(&follows(load, options));
    if let Some(requests) = options.reconnect_every {
        let _ = write!(
            text,
            ", a new connection after {}",
            counted(requests, "request")
        );
    }
    text.push_str(match options.cluster_pipeline {
        ClusterPipeline::Split => "",
        ClusterPipeline::OneMaster => ", each client on one master",
        ClusterPipeline::EachMaster => ", a pipeline for each master",
    });
    text.push_str(match load.read_from {
        ReadFrom::Masters => "",
        ReadFrom::Replicas => ", reads from replicas",
        ReadFrom::Any => ", reads from masters and replicas",
    });
    text
}

/// Describes the end, the rate and the clients of a phase, as in `; for 5s, closed loop, 1 client`.
fn extent(load: &Load) -> String {
    let mut text = String::new();
    let _ = match load.until {
        PhaseEnd::Count(u64::MAX) => write!(text, "; until the trace ends"),
        PhaseEnd::Count(count) => write!(text, "; {}", counted(count, "request")),
        PhaseEnd::Elapsed(elapsed) => write!(text, "; for {}", time(elapsed)),
        PhaseEnd::Either { count, elapsed } => write!(
            text,
            "; {} or {}, whichever comes first",
            counted(count, "request"),
            time(elapsed)
        ),
    };
    if load.recorded.is_none() {
        text.push_str(&pace(&load.pace));
    }
    let _ = write!(text, ", {}", counted(load.clients.into(), "client"));
    if load.pipeline > 1 {
        let _ = write!(text, ", pipeline {}", load.pipeline);
    }
    text
}

fn fan_out(fan_out: &FanOut) -> String {
    let who = match fan_out.by {
        Subscription::Channel => "with one channel each",
        Subscription::Shard => "with one shard channel each",
        Subscription::Pattern => "with a pattern for all channels",
    };
    format!(
        "messages of {} on {}, to {} {who}",
        values(&fan_out.messages),
        counted(fan_out.channels.count, "channel"),
        counted(fan_out.subscribers.into(), "subscriber"),
    )
}

fn trace(recorded: &RecordedTrace) -> String {
    let speed = match recorded.speed {
        Speed::Times(1.0) => "as recorded (open loop)".to_owned(),
        Speed::Times(times) => format!("{times}x as fast as recorded (open loop)"),
        Speed::Unpaced => "as fast as possible (closed loop)".to_owned(),
    };
    let mut text = format!("the trace {}, {speed}", recorded.name());
    for new in &recorded.ttls {
        let _ = match new.ttl {
            Ttl::After(_) if new.pattern == "*" => Ok(()),
            Ttl::After(time) => write!(
                text,
                ", `{}` with a TTL of {}",
                new.pattern,
                words::time(time)
            ),
            _ => write!(text, ", `{}` without a TTL", new.pattern),
        };
    }
    text
}

fn pace(pace: &Rate) -> String {
    match pace {
        Rate::Closed => ", closed loop".to_owned(),
        Rate::Constant(rate) => format!(", {rate}/s (open loop)"),
        Rate::Poisson(rate) => format!(", {}/s at random (open loop)", (rate * 1e6).round() / 1e6),
        Rate::Profile(stretches) => {
            let stretches: Vec<String> = stretches.iter().map(stretch).collect();
            format!(", {} (open loop)", stretches.join(", then "))
        }
    }
}

fn stretch(stretch: &RateStep) -> String {
    let RateStep { from, to, length } = stretch;
    let length = time(*length);
    if from == to {
        format!("{from}/s for {length}")
    } else {
        format!("{from}/s to {to}/s over {length}")
    }
}

fn ttl(ttl: Ttl) -> String {
    ttl_setting(ttl).map_or(String::new(), |setting| format!(", ttl {setting}"))
}

pub fn ttl_setting(ttl: Ttl) -> Option<String> {
    Some(match ttl {
        Ttl::None => return None,
        Ttl::After(after) => time(after),
        Ttl::Uniform { min, max } => format!("{} to {}", time(min), time(max)),
        Ttl::Lognormal { median, sigma, .. } => {
            format!("lognormal, median {}, sigma {sigma}", time(median))
        }
        Ttl::Exponential { mean, .. } => format!("exponential, mean {}", time(mean)),
    })
}

/// Describes the operations of a phase, as in `get 60% of sessions, set 40%`.
fn operations(load: &Load, spaces: &[Space], options: &PhaseOptions) -> String {
    let drawn = load
        .operations
        .iter()
        .enumerate()
        .filter(|(_, sent)| sent.share > 0.0);
    let drawn: Vec<(usize, &Operation)> = drawn.collect();
    let said = drawn.iter().map(|(index, sent)| {
        let share = match drawn.len() {
            1 => String::new(),
            _ => format!(" {}%", (sent.share * 1e8).round() / 1e6),
        };
        let space = sent.space.and_then(|space| spaces.get(space));
        let space = space.map_or(String::new(), |space| format!(" of {}", space.name));
        format!("{}{share}{space}", sequence(load, options, *index))
    });
    said.collect::<Vec<_>>().join(", ")
}

/// Names the operation with the index `first`, and the commands that are sent together with it, as in `tx [MULTI, INCR, EXEC]`.
fn sequence(load: &Load, options: &PhaseOptions, first: usize) -> String {
    let together = options.together(&load.operations, first);
    let together: Vec<&Operation> = together
        .filter_map(|index| load.operations.get(index))
        .collect();
    match together.as_slice() {
        [] => String::new(),
        [only] => only.name.clone(),
        [.., last] => {
            let commands: Vec<&str> = together.iter().map(|one| one.command()).collect();
            format!("{} [{}]", last.name, commands.join(", "))
        }
    }
}

/// Describes the operations that follow others, as in `, set on a miss of get, put after fetch`.
fn follows(load: &Load, options: &PhaseOptions) -> String {
    let mut text = String::new();
    for (index, sent) in load.operations.iter().enumerate() {
        let follow = sent.follow.filter(|_| !options.command(index).joins_next);
        let follow = follow.map(|follow| (follow.when, sequence(load, options, follow.operation)));
        let _ = match follow {
            None => Ok(()),
            Some((FollowUpCondition::Miss, next)) => {
                write!(text, ", {next} on a miss of {}", sent.name)
            }
            Some((FollowUpCondition::Always, next)) => {
                write!(text, ", {next} after {}", sent.name)
            }
        };
    }
    text
}

fn order(load: &Load) -> String {
    let law = match &load.order {
        KeyDistribution::Sequential => "in order".to_owned(),
        KeyDistribution::Uniform => "uniform".to_owned(),
        KeyDistribution::Zipfian { exponent } => format!("zipfian {exponent}"),
        KeyDistribution::YcsbZipfian => "zipfian as in YCSB".to_owned(),
        KeyDistribution::Hotspot(hot) => format!("hotspot: {}", piece(*hot)),
        KeyDistribution::Popularity(pieces) => format!("popularity with {} parts", pieces.len()),
        KeyDistribution::Latest { exponent } => format!("new keys most often (zipfian {exponent})"),
        KeyDistribution::Exponential(newest) => {
            format!("new keys most often (exponential: {})", piece(*newest))
        }
        KeyDistribution::Gaussian { mean, deviation } => {
            let (mean, deviation) = (words::percent(*mean, 6), words::percent(*deviation, 6));
            format!("gaussian with the mean at {mean} and a deviation of {deviation}")
        }
    };
    if load.scattered {
        law + ", scattered"
    } else {
        law
    }
}

fn piece(piece: PopularityShare) -> String {
    let (keys, requests) = (
        words::percent(piece.keys, 6),
        words::percent(piece.requests, 6),
    );
    format!("{requests} of the requests on {keys} of the keys")
}

fn groups(plan: &Plan) -> String {
    let groups: Vec<String> = plan
        .survival
        .groups
        .iter()
        .map(|group| format!("{} {}..{}", group.name, group.keys.start, group.keys.end))
        .collect();
    if groups.is_empty() {
        "checked for every key".to_owned()
    } else {
        format!("checked for every key; groups {}", groups.join(", "))
    }
}

fn variants(experiment: &Experiment) -> String {
    let plan = experiment.first();
    let labels = experiment.labels();
    let repeat = if plan.repeat > 1 {
        format!(", {} times each", plan.repeat)
    } else {
        String::new()
    };
    format!("{} ({}){repeat}", labels.len(), labels.join(", "))
}

/// The part of the duration of the whole run that is known in advance.
pub fn known_length(experiment: &Experiment) -> Duration {
    let each = experiment
        .plans()
        .map(|plan| known(plan).one.saturating_mul(plan.repeat));
    each.fold(Duration::ZERO, Duration::saturating_add)
}

/// Describes how long the run takes, as far as this is known in advance.
fn takes(experiment: &Experiment) -> Option<String> {
    let plan = experiment.first();
    let runs = experiment.runs();
    let length = known_length(experiment);
    let is_all = experiment.plans().all(|own| known(own).is_all);
    let all = time(length);
    let is_paced = |phase: &Phase| {
        let recorded = phase.load().and_then(|load| load.recorded.as_ref());
        recorded.is_some_and(|recorded| recorded.speed != Speed::Unpaced)
    };
    let (whole, rest) = match plan.phases.iter().any(is_paced) {
        true => (
            Some("as long as the recorded traffic"),
            "the time of the recorded traffic",
        ),
        false => (None, "the time of phases without a rate"),
    };
    Some(match (length.is_zero(), is_all) {
        _ if plan.searches().next().is_some() => {
            format!("at least {all}, plus about 20 trials for each search")
        }
        _ if runs > 2 && experiment.may_stagger() && !is_all => format!("up to {all}, plus {rest}"),
        _ if runs > 2 && experiment.may_stagger() => format!("up to {all}"),
        (true, _) => whole?.to_owned(),
        (false, true) => format!("about {all}"),
        (false, false) => format!("about {all}, plus {rest}"),
    })
}

/// The part of the duration of one repetition that is known in advance. `is_all` says whether it is the whole duration.
struct Known {
    one: Duration,
    is_all: bool,
}

fn known(plan: &Plan) -> Known {
    let waits = !plan.target.has_virtual_clock();
    let began = plan.phases.iter().filter(|phase| !phase.beside).count();
    let settles = if waits {
        plan.settle.saturating_mul(began.saturating_sub(1) as u32)
    } else {
        Duration::ZERO
    };
    let mut known = Known {
        one: settles,
        is_all: true,
    };
    let mut longest = Duration::ZERO;
    for phase in &plan.phases {
        let (length, is_known) = match &phase.action {
            Action::Pause(pause) => (if waits { *pause } else { Duration::ZERO }, true),
            Action::Load(load) => length(load),
        };
        // If phases run in parallel, only the longest of them counts.
        let before = if phase.beside {
            longest
        } else {
            Duration::ZERO
        };
        longest = length.max(before);
        known.one = known.one.saturating_add(longest.saturating_sub(before));
        known.is_all &= is_known;
    }
    known
}

/// The part of the duration of a phase that is known in advance, and whether it is the whole duration.
fn length(load: &Load) -> (Duration, bool) {
    let counted = match (load.until.count(), &load.pace) {
        (Some(count), Rate::Constant(rate) | Rate::Poisson(rate)) => {
            Some(Duration::try_from_secs_f64(count as f64 / rate).unwrap_or(Duration::MAX))
        }
        (None, _) | (_, Rate::Closed | Rate::Profile(_)) => None,
    };
    match (counted, load.until) {
        (Some(counted), until) => (
            until
                .elapsed()
                .map_or(counted, |length| length.min(counted)),
            true,
        ),
        (None, PhaseEnd::Elapsed(elapsed)) => (elapsed, true),
        (None, PhaseEnd::Count(_) | PhaseEnd::Either { .. }) => (Duration::ZERO, false),
    }
}

#[cfg(test)]
mod tests {
    use crate as workload;

    #[test]
    fn shares_and_key_spaces_are_told() {
        let yaml = "
keys: { sessions: { count: 10 }, items: { count: 5 } }
phases:
  - read: { operations: { get: { keyspace: items } } }
  - mix: { count: 9, operations: { get: { share: 40%, keyspace: sessions }, set: 60% } }";
        let text = workload::describe(&workload::parse(yaml).unwrap());
        for said in [
            "get of items on keys 0..15",
            "get 40% of sessions, set 60% on keys 0..15",
        ] {
            assert!(text.contains(said), "{text}");
        }
    }
}
