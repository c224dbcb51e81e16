//! Translates the options of memtier_benchmark into the phases of a workload.

use super::Arguments;
use super::numbers::{Pattern, Requests};
use super::steps::Round;
use crate::command_line::one_line::template::{Command, Templates};
use crate::command_line::one_line::{Translation, at_most, seed_of_time, send};
use cachebench_model::limits;
use cachebench_support::input::BadInput;
use cachebench_support::yaml_text::{Map, Yaml};

const REQUESTS: u64 = 10_000;

#[rustfmt::skip]
const OPTIONS: &[(&str, &str)] = &[
    ("fixed", "--data-size"), ("values", "--data-size-range"), ("histogram", "--data-size-list"), ("threads", "--threads"),
    ("clients", "--clients"), ("pipeline", "--pipeline"), ("count", "--requests"), ("for", "--test-time"), ("rate", "--rate-limiting"),
    ("ttl", "--expiry-range"), ("reconnect_every", "--reconnect-interval"), ("connect", "--connection-timeout"), ("send", "--command"),
    ("share", "--ratio or --command-ratio"), ("steps", "--ratio or --command-ratio"), ("exponent", "--key-zipf-exp"),
    ("mean", "--key-median"), ("deviation", "--key-stddev"), ("keys", "--key-prefix, --key-minimum or --key-maximum"),
    ("restart_after", "--scan-incremental-max-iterations"),
];

/// For each run of `--run-count`, the names of its phases.
pub(super) type Runs = Vec<Vec<String>>;

/// The requests of a line whose numbers are within the limits.
pub(super) fn round(arguments: &Arguments) -> Result<Round, BadInput> {
    let (load, keys) = (&arguments.load, &arguments.keys);
    at_most(load.threads, limits::THREADS, "threads", "-t")?;
    at_most(
        load.clients.saturating_mul(load.threads),
        limits::CLIENTS,
        "connections",
        "-c or -t",
    )?;
    if keys.key_minimum > keys.key_maximum {
        return Err(BadInput(
            "--key-minimum is above --key-maximum; write a smaller one".to_owned(),
        ));
    }
    if arguments.has_rising_sizes() {
        at_most(
            keys.key_maximum,
            limits::KEYS - 1,
            "keys with --data-size-pattern S",
            "--key-maximum",
        )?;
    }
    Round::of(arguments)
}

pub(super) fn translate(arguments: &Arguments) -> Result<(Translation, Runs), BadInput> {
    let round = round(arguments)?;
    let templates = Templates::new(round.commands(), "");
    let (phases, runs) = phases("test", &round, &templates, arguments)?;
    let timeout = arguments.connection_timeout.filter(|seconds| *seconds > 0);
    let settings = Map::of("values", values(arguments))
        .with("threads", arguments.load.threads)
        .maybe(
            "timeouts",
            timeout.map(|seconds| Map::of("connect", format!("{seconds}s"))),
        );
    let translation = Translation {
        name: "memtier",
        versus: None,
        compared: Map::default(),
        only_pings: false,
        options: OPTIONS,
        server: arguments.server(),
        seed: arguments.keys.randomize.then(seed_of_time),
        keys: templates.keys(round.key_count),
        settings,
        phases: phases
            .into_iter()
            .map(|phase| Map::of("mix", phase))
            .collect(),
    };
    Ok((translation, runs))
}

/// The settings of a phase for each step of each run. Their names begin with `stem`.
pub(super) fn phases(
    stem: &str,
    round: &Round,
    templates: &Templates,
    arguments: &Arguments,
) -> Result<(Vec<Map>, Runs), BadInput> {
    let requests = Map::of("operations", operations(round, templates, arguments)?)
        .and(order(round, arguments)?);
    let (stairs, run_count) = (stairs(arguments)?, arguments.load.run_count);
    let count = run_count.saturating_mul(stairs.len() as u64);
    at_most(
        count,
        limits::PHASES as u64,
        "runs and steps",
        "--run-count, or raise --clients-step",
    )?;
    let (mut phases, mut runs) = (Vec::new(), Vec::new());
    for run in 1..=run_count {
        let run = if run_count > 1 {
            format!("{stem}_{run}")
        } else {
            stem.to_owned()
        };
        let mut names = Vec::new();
        for (clients, seconds) in &stairs {
            let name = if stairs.len() > 1 {
                format!("{run}_clients_{clients}")
            } else {
                run.clone()
            };
            let phase = Map::of("name", name.as_str()).and(requests.clone());
            let pace = pace(round, *clients, *seconds, arguments);
            phases.push(phase.and(pace));
            names.push(name);
        }
        runs.push(names);
    }
    Ok((phases, runs))
}

impl Arguments {
    /// The range of TTLs in seconds, if the SETs of `--ratio` have one.
    pub(super) fn expiry(&self) -> Option<(u64, u64)> {
        let has_sets =
            self.commands.0.is_empty() && self.requests.ratio.0 > 0 && self.values.data_offset == 0;
        let range = self
            .requests
            .expiry_range
            .filter(|(_, last)| has_sets && *last > 0);
        range.map(|(first, last)| (first.max(1), last))
    }

    fn has_rising_sizes(&self) -> bool {
        self.values.data_size_range.is_some() && self.values.data_size_pattern == "S"
    }

    /// The number of requests of each connection, unless a time ends the test.
    pub(super) fn requests_per_client(&self) -> u64 {
        let keys = self.keys.key_maximum.saturating_sub(self.keys.key_minimum);
        match self.load.requests {
            Some(Requests::Count(count)) => count,
            Some(Requests::AllKeys) if self.keys.key_pattern.0 == Pattern::Parallel => {
                keys / (self.load.clients * self.load.threads) + 1
            }
            Some(Requests::AllKeys) if keys > 0 => keys,
            Some(Requests::AllKeys) | None => REQUESTS,
        }
    }
}

fn operations(
    round: &Round,
    templates: &Templates,
    arguments: &Arguments,
) -> Result<Map, BadInput> {
    let options = &arguments.requests;
    let calls = options.scan_incremental_max_iterations;
    let restart =
        (options.scan_incremental_iteration && calls > 0).then(|| calls.saturating_add(1));
    let mut operations = Map::default();
    for (index, request) in round.requests.iter().enumerate() {
        let commands: Vec<Command> = request.send.iter().chain(&request.then).cloned().collect();
        let mut sent = templates.of(&commands)?;
        let then = sent.split_off(request.send.len());
        let steps = round.steps.iter().filter(|step| step.0 == index);
        let share = steps.map(|step| step.1).fold(0, u64::saturating_add);
        let operation = Map::default()
            .maybe("share", (round.requests.len() > 1).then_some(share))
            .and(send(sent))
            .maybe("then", (!then.is_empty()).then_some(then))
            .maybe("restart_after", restart);
        operations = operations.with(&request.name, operation);
    }
    Ok(operations)
}

/// The settings of a phase for the order of its operations and keys.
fn order(round: &Round, arguments: &Arguments) -> Result<Map, BadInput> {
    let keys = &arguments.keys;
    let is_numbered = |index: usize| {
        let requests = round
            .requests
            .iter()
            .filter(|request| request.keys == index);
        requests
            .flat_map(|one| one.send.iter().chain(&one.then))
            .any(Command::has_numbers)
    };
    let patterns = round.patterns.iter().copied().enumerate();
    let patterns: Vec<(usize, Pattern)> =
        patterns.filter(|(index, _)| is_numbered(*index)).collect();
    let of_phase = patterns.first().map(|(_, pattern)| *pattern);
    // Sequences of keys are counted separately, and random keys of the same kind come from one distribution.
    let is_separate = |pattern: Pattern| pattern.is_in_order() || Some(pattern) != of_phase;
    let mut groups = Vec::new();
    for (index, pattern) in patterns
        .iter()
        .skip(1)
        .filter(|(_, pattern)| is_separate(*pattern))
    {
        let requests = round
            .requests
            .iter()
            .filter(|request| request.keys == *index);
        let names: Vec<&str> = requests.map(|request| request.name.as_str()).collect();
        groups.push(Map::of("operations", names).and(keys.order(*pattern)?));
    }
    let has_several_clients = arguments.load.clients * arguments.load.threads > 1;
    let has = |is_meant: fn(Pattern) -> bool| {
        has_several_clients && patterns.iter().any(|(_, pattern)| is_meant(*pattern))
    };
    let is_split = of_phase.is_some() && round.patterns.first() == Some(&Pattern::Parallel);
    let is_same = !keys.distinct_client_seed && has(|pattern| !pattern.is_in_order());
    let step = |(index, times): &(usize, u64)| Map::of(&round.requests[*index].name, *times);
    let cycle = Map::of("steps", round.steps.iter().map(step).collect::<Vec<_>>())
        .maybe("separate", (!groups.is_empty()).then_some(groups))
        .maybe("split_keys", is_split.then_some("true"))
        .maybe("same_keys", is_same.then_some("true"));
    let needs_cycle = round.requests.len() > 1 || is_same || has(Pattern::is_in_order);
    let order = of_phase.map_or_else(|| Ok(Map::default()), |pattern| keys.order(pattern))?;
    Ok(order.maybe("cycle", needs_cycle.then_some(cycle)))
}

/// For each phase of a run, the number of all connections, and the duration if the run has one.
fn stairs(arguments: &Arguments) -> Result<Vec<(u64, Option<u64>)>, BadInput> {
    let load = &arguments.load;
    let (Some(mut clients), Some(step), Some(length), Some(mut left)) = (
        load.clients_start,
        load.clients_step,
        load.step_duration,
        load.test_time,
    ) else {
        return Ok(vec![(load.clients * load.threads, load.test_time)]);
    };
    if clients >= load.clients {
        return Err(BadInput(format!(
            "--clients-start must be below --clients; write a number below {}",
            load.clients
        )));
    }
    let mut stairs = Vec::new();
    while left > 0 {
        let seconds = if clients < load.clients {
            length.min(left)
        } else {
            left
        };
        stairs.push((clients * load.threads, Some(seconds)));
        left -= seconds;
        clients = clients.saturating_add(step).min(load.clients);
    }
    Ok(stairs)
}

/// The settings of a phase for how many requests it sends, and how fast.
fn pace(round: &Round, clients: u64, seconds: Option<u64>, arguments: &Arguments) -> Map {
    let load = &arguments.load;
    // memtier_benchmark counts commands, and a workload counts requests, which can have several.
    let share = round.requests_in(1_000_000) as f64 / 1e6;
    let together = round.requests.iter().map(|one| one.send.len() as u64).max();
    let pipeline = arguments
        .own
        .pipeline(load.pipeline)
        .div_ceil(together.unwrap_or(1));
    // The limit applies to each connection, and a client has one for each master.
    let connections = clients.saturating_mul(arguments.masters.unwrap_or(1));
    let rate = load
        .rate_limiting
        .map(|rate| format!("{}/s", rate.saturating_mul(connections) as f64 * share));
    let ttl = arguments.expiry().map(|(first, last)| match first == last {
        true => Yaml::from(format!("{first}s")),
        // Seconds are rounded up, so the first one begins after the second before it.
        false => Map::of(
            "uniform",
            Map::of("min", format!("{}ms", first * 1000 - 999)).with("max", format!("{last}s")),
        )
        .into(),
    });
    let pace = Map::default()
        .maybe("ttl", ttl)
        .with("clients", clients)
        .maybe("pipeline", (pipeline > 1).then_some(pipeline))
        .maybe(
            "cluster_pipeline",
            arguments.cluster_mode.then_some("each_master"),
        )
        .maybe(
            "reconnect_every",
            load.reconnect_interval
                .map(|count| round.requests_in(count)),
        )
        .maybe("rate", rate.map(Yaml::from).or(arguments.own.search()));
    match seconds {
        Some(seconds) => pace.with("for", format!("{seconds}s")),
        None if arguments.own.is_search() => pace,
        None => pace.with(
            "count",
            round
                .requests_in(arguments.requests_per_client())
                .saturating_mul(clients),
        ),
    }
}

pub(super) fn values(arguments: &Arguments) -> Map {
    let options = &arguments.values;
    let bytes = |size: u64| format!("{}b", size.max(1));
    let (sizes, is_drawn_again) = match (&options.data_size_list, options.data_size_range) {
        (Some(list), _) => {
            let entry =
                |(size, weight): &(u64, u64)| Map::of("size", bytes(*size)).with("weight", *weight);
            (
                Map::of("histogram", list.0.iter().map(entry).collect::<Vec<_>>()),
                true,
            )
        }
        (None, Some((min, max))) => (
            Map::of(
                "uniform",
                Map::of("min", bytes(min)).with("max", bytes(max)),
            ),
            options.data_size_pattern == "R",
        ),
        (None, None) => (Map::of("fixed", bytes(options.data_size)), false),
    };
    let renewed = if is_drawn_again {
        Some("size")
    } else {
        options.random_data.then_some("bytes")
    };
    let keys = arguments.keys.range();
    sizes
        .maybe(
            "rising_over",
            arguments
                .has_rising_sizes()
                .then(|| format!("{}..{}", keys.start, keys.end)),
        )
        .with(
            "contents",
            if options.random_data {
                "random"
            } else {
                "repeated"
            },
        )
        .maybe("new_each_write", renewed)
}
