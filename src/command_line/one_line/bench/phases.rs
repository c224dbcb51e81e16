//! Translates the options of redis-benchmark and valkey-benchmark into the phases of a workload.

use std::time::Duration;

use super::Arguments;
use super::suite::{self, Preparation, Role, Test};
use crate::command_line::one_line::template::{Command, Piece, Templates};
use crate::command_line::one_line::{Translation, at_most, seed_of_time, send};
use crate::command_line::options;
use crate::command_line::options::option_values::{List, rate_setting};
use cachebench_model::limits;
use cachebench_model::plan::SLOTS;
use cachebench_support::input::BadInput;
use cachebench_support::words;
use cachebench_support::yaml_text::Map;
use cachebench_workload::Setting;

const REQUESTS: u64 = 100_000;
const VALUE_BYTES: u64 = 3;
/// Random numbers have twelve digits.
const PADDING: &str = ":012";

/// The keys, the size of values, and the duration of the mix that a target gets if no test is named.
const MIX_KEYS: u64 = 100_000;
const MIX_VALUE_BYTES: u64 = 100;
const MIX_DURATION: Duration = Duration::from_secs(3);

#[rustfmt::skip]
const OPTIONS: &[(&str, &str)] = &[
    ("values", "-d"), ("threads", "--threads"), ("clients", "-c"), ("pipeline", "-P"), ("count", "-n"), ("for", "--duration or --warmup"),
    ("rate", "--rps"), ("reconnect_every", "-k"), ("read_from", "--rfr"), ("send", "the command"), ("seed", "--seed"),
];

impl Arguments {
    /// Whether the run is cachebench's own mix, and no test of the other tools.
    pub(super) fn is_mix(&self) -> bool {
        self.tests.is_none()
            && self.command.is_empty()
            && (self.own.target().is_some() || self.versus.is_some() || self.own.is_search())
    }

    pub(super) fn payload(&self) -> u64 {
        let default = if self.is_mix() {
            MIX_VALUE_BYTES
        } else {
            VALUE_BYTES
        };
        self.size.as_ref().map_or(default, List::first)
    }

    /// The options with several values, as the setting `compare`. A request has `length` commands.
    fn compared(&self, length: u64) -> Map {
        let rate = |rate: &Option<f64>| rate_setting(rate.map(|rate| rate / length as f64));
        Map::default()
            .maybe("clients", self.clients.compared(u32::to_string))
            .maybe(
                "pipeline",
                self.pipeline
                    .as_ref()
                    .and_then(|list| list.compared(u64::to_string)),
            )
            .maybe(
                "values",
                self.size
                    .as_ref()
                    .and_then(|list| list.compared(|size| words::bytes(*size))),
            )
            .maybe(
                "rate",
                self.rps.as_ref().and_then(|list| list.compared(rate)),
            )
    }
}

/// The names of the measured phases, each with its title in the outputs of the other tools.
pub(super) type Titles = Vec<(String, String)>;

pub(super) fn translate(arguments: &Arguments) -> Result<(Translation, Titles), BadInput> {
    at_most(arguments.keys.unwrap_or(0), limits::KEYS, "keys", "-r")?;
    let own = &arguments.own;
    let is_mix = arguments.is_mix();
    if own.options.has(Setting::Zipf) && arguments.keys.is_none() && !is_mix {
        let message = "--zipf needs several keys to choose from; add their number, as in -r 1M";
        return Err(BadInput(message.to_owned()));
    }
    let of_mix = [
        Setting::KeySize,
        Setting::Type,
        Setting::Elements,
        Setting::Writes,
    ];
    if let Some(setting) = of_mix
        .into_iter()
        .find(|setting| own.options.has(*setting) && !is_mix)
    {
        let option = options::name(setting);
        return Err(BadInput(format!(
            "{option} is for the short mix, because a test or a command has its own keys; give a target without -t or a command"
        )));
    }
    // Only a command of the user's can be several.
    let mut length = 1;
    let (keys, phases, titles) = if is_mix {
        mix(arguments)
    } else if arguments.command.is_empty() {
        tests(suite::selected(arguments)?, arguments)?
    } else {
        let given = suite::given(arguments)?;
        length = given.commands.len() as u64;
        tests(vec![given], arguments)?
    };
    let one_thread = (!is_mix && !arguments.cluster && !own.is_search()).then_some(1);
    let threads = arguments.threads.filter(|count| *count > 0).or(one_thread);
    let size = arguments.payload();
    // With the same seed, a later run would request exactly the keys that this one leaves.
    let leaves_keys = own.keep_keys || own.no_prefix;
    let translation = Translation {
        name: "bench",
        options: OPTIONS,
        server: arguments.server(),
        versus: arguments.versus.clone(),
        seed: arguments.seed.or_else(|| leaves_keys.then(seed_of_time)),
        compared: arguments.compared(length),
        keys,
        settings: Map::of("values", Map::of("fixed", format!("{size}b"))).maybe("threads", threads),
        phases,
        only_pings: matches!(&arguments.command[..], [word] if word.eq_ignore_ascii_case("ping")),
    };
    Ok((translation, titles))
}

/// Writes every key once, and then sends nine reads for each write.
fn mix(arguments: &Arguments) -> (Map, Vec<Map>, Titles) {
    let count = arguments.keys.unwrap_or(MIX_KEYS).max(1);
    let fill = Map::of("name", "fill").with("warm_up", "true");
    let fill = fill
        .with("clients", u64::from(arguments.clients.first()))
        .with("pipeline", 16);
    let operations = Map::of("get", "90%").with("set", "10%");
    let mut phases = vec![Map::of("save", fill)];
    phases.extend(measured(
        "mix",
        &operations,
        1,
        Some(MIX_DURATION),
        arguments,
    ));
    let keys = Map::of("name", format!("key:{{i{PADDING}}}")).with("count", count);
    // An option may have replaced the operations.
    let title = if arguments.own.options.names().next().is_none() {
        "MIX (90% GET, 10% SET)"
    } else {
        "MIX"
    };
    (keys, phases, vec![("mix".to_owned(), title.to_owned())])
}

fn tests(mut tests: Vec<Test>, arguments: &Arguments) -> Result<(Map, Vec<Map>, Titles), BadInput> {
    if arguments.sequential {
        tests.iter_mut().for_each(count_together);
    }
    let templates = Templates::new(tests.iter().flat_map(|test| &test.commands), PADDING);
    // Without -r, the number of a key only chooses the hash tag.
    let tags = if arguments.cluster {
        u64::from(SLOTS)
    } else {
        1
    };
    let keys = arguments.keys.unwrap_or(tags).max(1);
    let (mut phases, mut titles) = (Vec::new(), Vec::new());
    for Test {
        name,
        role,
        commands,
    } in tests
    {
        let label = commands.last().map(Command::label).unwrap_or_default();
        let operations = Map::of(&label, send(templates.of(&commands)?));
        let title = match role {
            Role::Measured(title) => title,
            Role::Prepares(preparation) => {
                let phase = Map::of("name", name).with("warm_up", "true");
                let phase = match preparation {
                    Preparation::Once => phase.with("count", 1),
                    Preparation::EachKey => phase.and(filling(keys, arguments)),
                    Preparation::EachRequest => {
                        phase.and(filling(arguments.requests.unwrap_or(REQUESTS), arguments))
                    }
                };
                phases.push(Map::of("mix", phase.with("operations", operations)));
                continue;
            }
        };
        phases.extend(measured(
            &name,
            &operations,
            commands.len() as u64,
            None,
            arguments,
        ));
        titles.push((name, title));
    }
    Ok((templates.keys(keys), phases, titles))
}

/// The settings of a phase that sends `count` writes before a test. One client writes the keys in order, so none is left out.
fn filling(count: u64, arguments: &Arguments) -> Map {
    // About 1 MiB is in flight, so that large values do not fill the server's buffers.
    let pipeline = ((1 << 20) / arguments.payload().max(1)).clamp(1, 64);
    Map::of("keys", "sequential")
        .with("count", count)
        .with("pipeline", pipeline)
}

/// With `--sequential`, each kind of placeholder has a counter of its own, so all of them begin a request with the same number.
fn count_together(test: &mut Test) {
    let words = test.commands.iter_mut().flat_map(|command| &mut command.0);
    let mut is_first = true;
    for piece in words.flatten() {
        let is_first_number = *piece == Piece::Number && std::mem::take(&mut is_first);
        if is_first_number || matches!(piece, Piece::Named(_)) {
            *piece = Piece::Named("__rand_1st__");
        }
    }
}

fn read_from(arguments: &Arguments) -> Option<&'static str> {
    match arguments.rfr.as_deref().map(str::to_lowercase).as_deref() {
        Some("yes") => Some("replicas"),
        Some("all") => Some("any"),
        _ => None,
    }
}

/// The phase of a test, after its warm-up. A request has `length` commands, and the phase takes `duration` unless an option ends it.
fn measured(
    name: &str,
    operations: &Map,
    length: u64,
    duration: Option<Duration>,
    arguments: &Arguments,
) -> Vec<Map> {
    let pipeline = arguments
        .own
        .pipeline(arguments.pipeline.as_ref().map(List::first));
    let load = Map::of("operations", operations.clone())
        .with(
            "keys",
            if arguments.sequential {
                "sequential"
            } else {
                "uniform"
            },
        )
        .with("clients", u64::from(arguments.clients.first()))
        .maybe("pipeline", (pipeline > 1).then_some(pipeline))
        .maybe(
            "reconnect_every",
            (arguments.keep_alive == 0).then_some(pipeline),
        )
        .maybe(
            "cluster_pipeline",
            arguments.cluster.then_some("one_master"),
        )
        .maybe("read_from", read_from(arguments));
    let rate = arguments
        .rps
        .iter()
        .flat_map(|list| &list.values)
        .find_map(|rate| *rate);
    let load = load.maybe(
        "rate",
        rate.map(|rate| format!("{}/s", rate / length as f64)),
    );
    let seconds = |time: Duration| format!("{}s", time.as_secs_f64());
    let default = if arguments.requests.is_none() {
        duration
    } else {
        None
    };
    let end = match arguments.duration.or(default) {
        _ if arguments.own.is_search() && arguments.duration.is_none() => Map::default(),
        Some(time) => Map::of("for", seconds(time)),
        None => {
            // The other tools count commands, and send only whole pipelines.
            let requests = arguments.requests.unwrap_or(REQUESTS).div_ceil(length);
            Map::of(
                "count",
                requests.div_ceil(pipeline).saturating_mul(pipeline),
            )
        }
    };
    let warm_up = arguments.warmup.filter(|time| !time.is_zero()).map(|time| {
        let phase = Map::of("name", format!("{name}_warm_up")).with("warm_up", "true");
        phase.and(load.clone()).with("for", seconds(time))
    });
    let phase = Map::of("name", name)
        .and(load)
        .maybe("rate", arguments.own.search())
        .and(end);
    let phases = warm_up.into_iter().chain([phase]);
    phases.map(|phase| Map::of("mix", phase)).collect()
}
