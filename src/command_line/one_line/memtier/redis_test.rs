//! Translates a test of Redis's benchmark suite into a workload.

use cachebench_model::plan::Experiment;
use clap::error::ErrorKind;
use clap::{ArgAction, Args as _, FromArgMatches as _};

use super::numbers::{Pattern, Requests};
use super::steps::Round;
use super::{Arguments, phases};
use crate::command_line::one_line::template::{Command, Piece, Templates};
use cachebench_model::limits;
use cachebench_model::plan::Target;
use cachebench_support::input::BadInput;
use cachebench_support::words::abridged;
use cachebench_support::yaml_text::{Map, Yaml};
use cachebench_workload::redis_test::{RedisTest, Tool, split};

const MEMTIER: &str = "memtier_benchmark";
const STANDALONE: &str = "oss-standalone";
/// It only spreads the start of the connections, and all of ours are open before a phase begins.
const JITTER: &str = "--thread-conn-start-max-jitter-micros";
/// A preload is not measured, so it gets this pipeline as far as its values in flight stay below [`PRELOAD_BYTES`].
const PRELOAD_PIPELINE: u64 = 32;
const PRELOAD_BYTES: u64 = 4 << 20;
/// Some tests queue thousands of slow commands. On a busy machine, the last of them would exceed the default request timeout.
const TIMEOUT: &str = "60s";
/// Commands that leave the same data however often they are sent.
const IDEMPOTENT: [&str; 7] = ["set", "setex", "psetex", "mset", "hset", "hmset", "sadd"];
/// Init commands may fill half of a workload's phases; the preload and the clients need the rest.
const SETUP_PHASES: usize = limits::PHASES / 2;

const NO_PASSWORD: &str = "in the suite, each new connection sends AUTH; here it does so only if the server has a password. Give one in the \
                           address, or use a single `spawn:` server, which gets one";

/// The error for a sound test that needs what cachebench does not have.
#[derive(Debug, thiserror::Error)]
#[error("cachebench cannot run this test")]
pub(in crate::command_line) struct Skipped(#[source] pub(in crate::command_line) BadInput);

fn skipped<T>(why: impl Into<String>) -> anyhow::Result<T> {
    Err(Skipped(BadInput(why.into())).into())
}

pub(in crate::command_line) struct Translated {
    pub(in crate::command_line) text: String,
    warnings: Vec<String>,
    /// The name of its topology, if that has several servers.
    several_servers: Option<String>,
    reconnects: bool,
}

impl Translated {
    /// Adds the warnings to the `plan` of its text, whose target the command line may have replaced.
    pub(in crate::command_line) fn complete(
        &self,
        experiment: &mut Experiment,
    ) -> anyhow::Result<()> {
        let mut warnings = self.warnings.clone();
        match &self.several_servers {
            Some(name) if experiment.first().target.is_embedded() => {
                return skipped(format!(
                    "it needs the topology {name}, which only a `spawn:` target gets"
                ));
            }
            Some(name) if experiment.first().target.is_external() => warnings.push(format!(
                "the running server is used as it is; make sure that it has the topology {name}"
            )),
            _ => {}
        }
        for own in experiment.plans_mut() {
            own.warnings.extend_from_slice(&warnings);
            // The suite's servers all have a password, which matters only if connections are opened during the measurement.
            own.spawns_with_password = self.reconnects;
            let has_password = own
                .target
                .endpoint()
                .is_some_and(|one| !one.password.is_empty());
            if self.reconnects && !has_password && !matches!(own.target, Target::Spawn { .. }) {
                own.warnings.push(NO_PASSWORD.to_owned());
            }
        }
        Ok(())
    }
}

/// The name of a test without the start that nearly all have.
pub(in crate::command_line) fn short_name(stem: &str) -> &str {
    let rest = stem
        .strip_prefix(MEMTIER)
        .and_then(|rest| rest.strip_prefix('-'));
    rest.unwrap_or(stem)
}

/// The servers of a topology such as `oss-standalone-01-replicas-04-io-threads`.
#[derive(Debug, Default, PartialEq)]
struct Topology {
    masters: Option<u64>,
    replicas: Option<u64>,
    io_threads: Option<u64>,
}

impl Topology {
    fn named(name: &str) -> Option<Self> {
        let kinds = [STANDALONE, "oss-cluster"];
        let mut rest = kinds.iter().find_map(|kind| name.strip_prefix(kind))?;
        let mut topology = Self::default();
        while !rest.is_empty() {
            let (number, noun) = rest.strip_prefix('-')?.split_once('-')?;
            let counts = [
                ("primaries", &mut topology.masters),
                ("replicas", &mut topology.replicas),
                ("io-threads", &mut topology.io_threads),
            ];
            let (after, count) = counts
                .into_iter()
                .find_map(|(word, count)| Some((noun.strip_prefix(word)?, count)))?;
            *count = Some(number.parse().ok()?);
            rest = after;
        }
        Some(topology)
    }

    /// The one that is `wanted`, or else a single server, or else the first that can be started. Also returns its name.
    fn of<'a>(test: &'a RedisTest, wanted: Option<&'a str>) -> anyhow::Result<(&'a str, Self)> {
        let mut names: Vec<&str> = test.topologies.iter().map(String::as_str).collect();
        if names.is_empty() {
            names.push(STANDALONE);
        }
        names.sort_by_key(|name| *name != STANDALONE);
        if let Some(wanted) = wanted {
            if !names.contains(&wanted) {
                return skipped(format!("it does not have the topology {wanted}"));
            }
            names = vec![wanted];
        }
        let known = names
            .iter()
            .find_map(|name| Some((*name, Self::named(name)?)));
        known.map_or_else(
            || skipped(format!("it needs the topology {}", names.join(" or "))),
            Ok,
        )
    }

    fn target(&self, test: &RedisTest) -> Map {
        let is_replicated = self.replicas.is_some() && self.masters.is_none();
        let server = Map::of("program", "redis-server")
            .maybe("masters", self.masters)
            .maybe("replicas", self.replicas)
            .maybe("sentinels", is_replicated.then_some(0))
            .maybe("io-threads", self.io_threads)
            // Redis 6 and 7 need this to read in their I/O threads. Redis 8 and Valkey accept it, and always do so.
            .maybe("io-threads-do-reads", self.io_threads.map(|_| "yes"));
        // A spawned server saves no snapshots anyway, and a running one would need a permission for the directive.
        let directives = test
            .directives
            .iter()
            .filter(|(name, value)| name != "save" || !value.is_empty());
        let directives = directives
            .filter(|(name, _)| !name.starts_with("io-threads") || self.io_threads.is_none());
        Map::of(
            "spawn",
            directives.fold(server, |server, (name, value)| {
                server.with(name, value.as_str())
            }),
        )
    }
}

/// A line of memtier_benchmark.
struct Line {
    arguments: Arguments,
    round: Round,
}

impl Line {
    fn of(tool: &Tool, topology: &Topology, warnings: &mut Vec<String>) -> anyhow::Result<Self> {
        if !tool.name.contains(MEMTIER) {
            return skipped(format!("it needs the client {}", tool.name));
        }
        let mut words = vec![MEMTIER.to_owned()];
        let mut written = split(&tool.arguments).map_err(BadInput)?.into_iter();
        while let Some(word) = written.next() {
            match word.strip_prefix(JITTER) {
                Some("") => drop(written.next()),
                Some(_) => {}
                None => words.push(word),
            }
        }
        let command =
            Arguments::augment_args(clap::Command::new(MEMTIER)).mut_arg("named", |free| {
                free.value_parser(clap::value_parser!(String))
                    .action(ArgAction::Append)
            });
        let parsed = command.try_get_matches_from(words).and_then(|matches| {
            let free = matches.get_many::<String>("named").into_iter().flatten();
            warnings.extend(free.map(|word| {
                format!(
                    "like memtier_benchmark, cachebench ignores the word `{}` among its options",
                    abridged(word, 40)
                )
            }));
            Arguments::from_arg_matches(&matches)
        });
        let mut arguments = match parsed {
            Ok(arguments) => arguments,
            Err(error) => {
                let text = error.to_string();
                let why = text
                    .lines()
                    .next()
                    .unwrap_or_default()
                    .trim_start_matches("error: ");
                if error.kind() == ErrorKind::UnknownArgument && why.contains("is not supported") {
                    return skipped(why);
                }
                return Err(BadInput(format!(
                    "the `arguments` of {MEMTIER} are wrong: {why}; correct them"
                ))
                .into());
            }
        };
        if !["redis", "resp2"].contains(&arguments.protocol.as_str())
            || arguments.select_db.is_some_and(|number| number > 0)
        {
            return skipped("its client chooses another protocol or database");
        }
        arguments.cluster_mode = topology.masters.is_some();
        arguments.masters = topology.masters;
        let round = phases::round(&arguments)?;
        let changes_connection = |name: &String| ["hello", "himport"].contains(&name.as_str());
        if let Some(name) = round.commands().map(Command::name).find(changes_connection) {
            return skipped(format!(
                "it measures {}, which changes the state of a connection",
                name.to_uppercase()
            ));
        }
        Ok(Self { arguments, round })
    }

    /// Many preloads write each key a hundred times, because `-n allkeys` counts for each client. Once leaves the same data.
    fn leave_out_rewrites(&mut self) {
        let [request] = self.round.requests.as_slice() else {
            return;
        };
        let is_idempotent = |command: &Command| IDEMPOTENT.contains(&command.name().as_str());
        if request.length() > 1 || !request.send.iter().all(is_idempotent) {
            return;
        }
        let keys = self.arguments.keys.range();
        let load = &self.arguments.load;
        let own_keys = match self.round.patterns[request.keys] {
            Pattern::Parallel => (keys.end - keys.start).div_ceil(load.clients * load.threads),
            pattern if pattern.is_in_order() => keys.end - keys.start,
            _ => return,
        };
        let requests = self.arguments.requests_per_client().min(own_keys);
        self.arguments.load.requests = Some(Requests::Count(requests));
    }

    fn speed_up(&mut self) {
        self.leave_out_rewrites();
        let load = &mut self.arguments.load;
        let values = &self.arguments.values;
        let listed = values
            .data_size_list
            .iter()
            .flat_map(|list| &list.0)
            .map(|(size, _)| *size);
        let size = listed
            .chain(values.data_size_range.map(|(_, max)| max))
            .fold(values.data_size, u64::max);
        let values_per_round = self
            .round
            .commands()
            .map(Command::values)
            .sum::<u64>()
            .max(1);
        let room =
            PRELOAD_BYTES / (load.clients * load.threads * values_per_round).saturating_mul(size);
        load.pipeline = Some(room.min(PRELOAD_PIPELINE).max(load.pipeline.unwrap_or(1)));
    }

    /// The setting `values`, if the line sends any.
    fn values(&self) -> Option<Map> {
        let has_values = self.round.commands().any(|command| command.values() > 0);
        has_values.then(|| phases::values(&self.arguments))
    }

    /// The settings of its phases, in a workload that has these `values`.
    fn phases(
        &self,
        name: &str,
        templates: &Templates,
        values: Option<&Map>,
    ) -> Result<Vec<Map>, BadInput> {
        let own = self
            .values()
            .filter(|own| values.is_none_or(|common| common.text() != own.text()));
        let (phases, _) = phases::phases(name, &self.round, templates, &self.arguments)?;
        Ok(phases
            .into_iter()
            .map(|phase| phase.maybe("values", own.clone()))
            .collect())
    }
}

/// The phases that run before the measurement: the preload, then the init commands.
fn preparation(test: &RedisTest, preload: Vec<Map>) -> anyhow::Result<Vec<Map>> {
    if test.init_commands.len() > SETUP_PHASES * limits::OPERATIONS {
        return skipped(format!(
            "it has {} init commands, and at most {} are supported",
            test.init_commands.len(),
            SETUP_PHASES * limits::OPERATIONS
        ));
    }
    let mut phases: Vec<_> = preload
        .into_iter()
        .map(|phase| ("mix", phase.with("warm_up", "true")))
        .collect();
    let templates = Templates::new(std::iter::empty(), "");
    for commands in test.init_commands.chunks(limits::OPERATIONS) {
        let command = |words: &Vec<String>| {
            Command(words.iter().map(|word| vec![Piece::text(word)]).collect())
        };
        let commands: Vec<Command> = commands.iter().map(command).collect();
        phases.push(("setup", Map::of("send", templates.of(&commands)?)));
    }
    match (phases.pop(), test.keys) {
        (Some((kind, last)), keys) => phases.push((kind, last.maybe("keys_after", keys))),
        (None, Some(keys @ 1..)) => {
            return Err(BadInput(format!("the test expects {keys} keys, but has no preload and no init commands; correct `keyspacelen`")).into());
        }
        (None, _) => {}
    }
    Ok(phases
        .into_iter()
        .map(|(kind, phase)| Map::of(kind, phase))
        .collect())
}

fn measured(
    clients: &[Line],
    templates: &Templates,
    values: Option<&Map>,
) -> anyhow::Result<Vec<Map>> {
    let mixes = |phases: Vec<Map>| {
        phases
            .into_iter()
            .map(|phase| Map::of("mix", phase))
            .collect::<Vec<_>>()
    };
    if let [only] = clients {
        return Ok(mixes(only.phases("test", templates, values)?));
    }
    let mut together = Vec::new();
    for (number, client) in (1..).zip(clients) {
        together.extend(client.phases(&format!("client_{number}"), templates, values)?);
    }
    if together.len() > clients.len() {
        return skipped("one of its parallel clients has several runs or steps");
    }
    Ok(vec![Map::of("parallel", mixes(together))])
}

/// `stem` is the name of the test's file, and `wanted` the topology of the command line.
pub(in crate::command_line) fn translate(
    stem: &str,
    test: &RedisTest,
    wanted: Option<&str>,
) -> anyhow::Result<Translated> {
    if test.dataset.is_some() {
        return skipped("it needs the download of an RDB file");
    }
    let (name, topology) = Topology::of(test, wanted)?;
    if test.has_late_replica && topology.replicas.is_some() {
        return skipped("it times the full sync of a replica that joins after the preload");
    }
    let mut warnings = Vec::new();
    if wanted.is_none() && test.topologies.len() > 1 {
        warnings.push(format!(
            "of the test's {} topologies, only {name} is run; choose another with --topology",
            test.topologies.len()
        ));
    }
    let mut line = |tool| Line::of(tool, &topology, &mut warnings);
    let clients = test
        .clients
        .iter()
        .map(&mut line)
        .collect::<Result<Vec<_>, _>>()?;
    let mut preload = test.preload.as_ref().map(line).transpose()?;
    preload.iter_mut().for_each(Line::speed_up);
    let lines = || preload.iter().chain(&clients);
    let templates = Templates::new(lines().flat_map(|line| line.round.commands()), "");
    let values = lines().find_map(Line::values);
    let preloaded = preload
        .as_ref()
        .map(|line| line.phases("preload", &templates, values.as_ref()));
    let mut phases = preparation(test, preloaded.transpose()?.unwrap_or_default())?;
    phases.extend(measured(&clients, &templates, values.as_ref())?);
    // Names differ at their ends.
    let letters: Vec<char> = short_name(stem).chars().collect();
    let title: String = letters[letters.len().saturating_sub(limits::NAME_CHARACTERS)..]
        .iter()
        .collect();
    let threads = clients.iter().map(|line| line.arguments.load.threads).max();
    let key_count = lines().map(|line| line.round.key_count).fold(1, u64::max);
    let workload = Map::of("name", title)
        .with("target", topology.target(test))
        .with(
            "timeouts",
            Map::of("request", TIMEOUT).with("unreachable", TIMEOUT),
        )
        .with("key_statistics", "false")
        .with("keys", templates.keys(key_count))
        .maybe("values", values)
        .maybe("threads", threads)
        .with("phases", Yaml::from(phases));
    Ok(Translated {
        text: workload.text(),
        warnings,
        reconnects: clients
            .iter()
            .any(|line| line.arguments.load.reconnect_interval.is_some()),
        several_servers: topology
            .masters
            .or(topology.replicas)
            .map(|_| name.to_owned()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::Plan;
    use cachebench_model::plan::{PhaseEnd, Rate};

    fn translated(text: &str) -> anyhow::Result<Plan> {
        let test = RedisTest::read(text).unwrap().unwrap();
        Ok(
            cachebench_workload::parse(&translate("memtier_benchmark-a", &test, None)?.text)?
                .first()
                .clone(),
        )
    }

    #[test]
    fn a_preload_is_cut_short_only_if_more_requests_change_nothing() {
        let requests = |command: &str| {
            let plan = translated(&format!(
                "dbconfig: {{ preload_tool: {{ tool: memtier_benchmark, arguments: --command '{command} __key__ __data__' \
                 --command-key-pattern P -c 2 -t 1 --key-minimum 1 --key-maximum 9 -n 100 }} }}\nclientconfig: {{ tool: memtier_benchmark }}"
            ));
            plan.unwrap().loads().next().unwrap().until.count()
        };
        assert_eq!(["SET", "LPUSH"].map(requests), [Some(10), Some(200)]);
    }

    #[test]
    fn io_threads_read_too() {
        let plan = translated("redis-topologies: [ oss-standalone-02-io-threads ]\nclientconfig: { tool: memtier_benchmark }").unwrap();
        let directives: Vec<_> = plan
            .directives
            .iter()
            .map(|one| (one.name.as_str(), one.value.as_str()))
            .collect();
        assert_eq!(
            directives,
            [("io-threads", "2"), ("io-threads-do-reads", "yes")]
        );
    }

    #[test]
    fn a_rate_limit_applies_to_each_master() {
        let text = "redis-topologies: [ oss-cluster-3-primaries ]\nclientconfig: { tool: memtier_benchmark, arguments: -t 1 -c 2 --rate-limiting 100 }";
        let plan = translated(text).unwrap();
        assert_eq!(plan.loads().next().unwrap().pace, Rate::Constant(600.0));
    }

    #[test]
    fn a_test_waits_a_minute_for_its_queue() {
        let plan = translated("clientconfig: { tool: memtier_benchmark }").unwrap();
        assert_eq!(plan.timeouts.request.as_secs(), 60);
        assert_eq!(plan.timeouts.unreachable.as_secs(), 60);
    }

    #[test]
    fn a_cluster_test_is_not_run_on_one_embedded_server() {
        let text = "redis-topologies: [ oss-cluster-3-primaries ]\nclientconfig: { tool: memtier_benchmark }";
        let test = RedisTest::read(text).unwrap().unwrap();
        let mut embedded = cachebench_workload::parse("keys: 9\nphases: [ read ]").unwrap();
        let error = translate("a", &test, None)
            .unwrap()
            .complete(&mut embedded)
            .unwrap_err();
        assert!(error.is::<Skipped>(), "{error}");
    }

    #[test]
    fn the_preload_and_the_commands_come_before_the_clients() {
        let plan = translated(
            r#"
dbconfig:
  check: { keyspacelen: 101 }
  preload_tool: { tool: memtier_benchmark, arguments: -d 500 --ratio 1:0 --key-pattern P:P -c 2 -t 1 -n 50 --key-minimum 1 --key-maximum 100 }
  init_commands: [ 'SADD "{a}" b' ]
clientconfig: { tool: memtier_benchmark, arguments: --key-maximum 50 --test-time 9 }
"#,
        )
        .unwrap();
        let phases = plan.phases.iter().map(|phase| {
            let options = phase.options();
            (
                phase.name.as_str(),
                phase.is_warm_up,
                options.preparation.keys_after,
                options.values.own.is_some(),
            )
        });
        let expected = [
            ("preload", true, None, false),
            ("setup", true, Some(101), false),
            ("test", false, None, true),
        ];
        assert_eq!(phases.collect::<Vec<_>>(), expected);
        assert_eq!((plan.name.as_str(), plan.keys.count), ("a", 101));
        assert_eq!(plan.loads().next().unwrap().until, PhaseEnd::Count(100));
    }

    #[test]
    fn new_keys_can_go_on_beyond_a_billion() {
        let line = "--ratio 1:0 --key-pattern P:P --key-maximum 5000000000 --test-time 9";
        let plan = translated(&format!(
            "clientconfig: {{ tool: memtier_benchmark, arguments: {line} }}"
        ))
        .unwrap();
        assert_eq!(plan.keys.count, 5_000_000_001);
    }

    #[test]
    fn a_test_is_skipped_for_what_it_needs_and_not_for_its_mistakes() {
        let is_skipped = |client: &str| {
            translated(&format!("clientconfig: {{ {client} }}"))
                .unwrap_err()
                .is::<Skipped>()
        };
        assert!(is_skipped("tool: sidekiq-bench"));
        assert!(is_skipped(
            "tool: memtier_benchmark, arguments: --data-verify"
        ));
        assert!(!is_skipped(
            "tool: memtier_benchmark, arguments: --clients many"
        ));
    }

    #[test]
    fn the_name_of_a_topology_tells_its_servers() {
        let counts = |name| {
            Topology::named(name).map(|found| [found.masters, found.replicas, found.io_threads])
        };
        assert_eq!(
            counts("oss-standalone-01-replicas-04-io-threads"),
            Some([None, Some(1), Some(4)])
        );
        assert_eq!(
            counts("oss-cluster-3-primaries"),
            Some([Some(3), None, None])
        );
        assert_eq!(counts("oss-standalone-01-replicas-rdb"), None);
    }
}
