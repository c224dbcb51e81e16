//! Finds the rows of the table that a plan uses. No pattern here has `..`, so that the compiler asks for the row of a new field.

use super::{Setting, table as row};
use crate::command_table::command_keys::{KnownArgument, known_arguments};
use crate::plan::clean_up::CleanUp;
use crate::plan::{
    Action, Application, Capacity, ClusterAction, CommandOptions, Event, FollowUpCondition,
    GeneratedValues, KeyChoice, Load, LostReplies, MemcachedRequest, NewEachWrite, Operation,
    Phase, PhaseOptions, Plan, ReadFrom, RecordedTrace, Servers, SizeDistribution, Speed, Survival,
    Threads, TraceFormat, TransactionCommand, Ttl, ValueOptions, Values,
};

/// A row of the table, and whether a plan has its setting.
pub(super) struct Use {
    pub(super) setting: &'static Setting,
    pub(super) is_used: bool,
    pub(super) phase: Option<usize>,
    /// The operation that has the setting, which a message names in its place.
    operation: Option<String>,
}

impl Use {
    pub(super) fn subject(&self, plan: &Plan) -> String {
        let name = self.operation.as_deref().unwrap_or(self.setting.name);
        match self.phase.and_then(|index| plan.phases.get(index)) {
            Some(phase) => format!("{name} in `{}`", phase.name),
            None => name.to_owned(),
        }
    }
}

#[derive(Default)]
struct Uses {
    all: Vec<Use>,
    phase: Option<usize>,
}

/// All rows, those of a phase once for each phase.
pub(super) fn of(plan: &Plan) -> Vec<Use> {
    #[rustfmt::skip]
    let Plan {
        name, question, labels, answer, seed, target, servers, is_on_replica, nominal_rate, rate_source, timeouts, allows_evict, allows_overwrite,
        allows_scripts, allows_modules, spawn_command,
        chosen_prefix, clean_up, threads, client, application, directives, capacity, capacity_tolerance, scaling, keys, existing_keys,
        found_keys, values, value_options, key_traffic, settle, phases, events, read_back, survival: Survival { probe, groups },
        following, survival_csv, key_statistics, repeat, expect, stop_if,
        // These are findings about the workload, and no settings.
        spawns_with_password: _,
        has_traces_with_replies: _, ignored_settings: _, warnings: _, ignored_events: _, unchecked_writes: _, unknown_settings: _, outside_files: _, has_early_elements: _,
    } = plan;
    let mut uses = Uses::default();
    uses.always(&row::TITLES, (name, question, labels, answer));
    uses.always(&row::SEED, seed);
    uses.always(
        &row::TARGET,
        (target, spawn_command, servers, is_on_replica, rate_source),
    );
    uses.target(plan);
    uses.add(&row::VIRTUAL_CLOCK, nominal_rate.is_some());
    let allowed = [
        allows_evict,
        allows_overwrite,
        allows_scripts,
        allows_modules,
    ];
    let access = (timeouts, allowed, chosen_prefix);
    uses.always(&row::ACCESS, access);
    let has_dump = directives.iter().any(|one| one.name == "dbfilename");
    uses.add(&row::CLEAN_UP, *clean_up != CleanUp::Always);
    uses.add(&row::DUMP, has_dump);
    uses.add(&row::THREADS, matches!(threads, Threads::Fixed(2..)));
    uses.add(&row::APPLICATION, application.is_some());
    uses.add(&row::CLIENT, !client.is_plain());
    uses.always(&row::DIRECTIVES, directives);
    uses.always(&row::COMPARE, ());
    uses.add(&row::CAPACITY_BYTES, matches!(capacity, Capacity::Bytes(_)));
    let counts_keys = matches!(capacity, Capacity::Keys(_));
    uses.with(&row::CAPACITY_KEYS, counts_keys, capacity_tolerance);
    uses.add(&row::SCALE, scaling.is_some());
    uses.always(&row::KEYS, keys);
    uses.with(&row::EXISTING, existing_keys.is_some(), found_keys);
    uses.values(plan, values, value_options);
    uses.add(&row::READ_BACK, *read_back);
    let survival = (probe, groups, following, survival_csv);
    uses.with(&row::SURVIVAL, plan.asks_for_survival(), survival);
    uses.add(&row::KEY_STATISTICS, *key_statistics);
    uses.add(&row::REPEAT, *repeat > 1);
    uses.always(&row::EXPECT, expect);
    uses.add(&row::STOP_IF, !stop_if.is_empty());
    uses.always(&row::PAUSES, settle);
    for (index, phase) in phases.iter().enumerate() {
        uses.phase = Some(index);
        uses.events(index, events, application.as_deref());
        uses.with(&row::TRAFFIC, plan.is_traffic_phase(index), key_traffic);
        uses.phase(plan, phase, phases.get(index + 1));
    }
    uses.all
}

impl Uses {
    fn add(&mut self, setting: &'static Setting, is_used: bool) {
        self.all.push(Use {
            setting,
            is_used,
            phase: self.phase,
            operation: None,
        });
    }

    /// The row also stands for `_fields`, whatever their values are.
    fn with<T>(&mut self, setting: &'static Setting, is_used: bool, _fields: T) {
        self.add(setting, is_used);
    }

    fn always<T>(&mut self, setting: &'static Setting, fields: T) {
        self.with(setting, true, fields);
    }

    fn add_operation(&mut self, setting: &'static Setting, operation: Option<String>) {
        self.all.push(Use {
            setting,
            is_used: operation.is_some(),
            phase: self.phase,
            operation,
        });
    }

    fn target(&mut self, plan: &Plan) {
        let (is_sharded, is_replicated) = match plan.deployment().servers {
            Servers::Plain => (false, false),
            Servers::Sharded(_) => (true, false),
            Servers::Replicated { sentinels: _ } | Servers::Sentinel(_) => (false, true),
        };
        let is_external = plan.target.is_external();
        self.add(&row::OWN_SERVER, !is_external);
        self.add(&row::MEMCACHED, plan.is_on_memcached());
        self.add(&row::CLUSTER, plan.has_hash_slots());
        self.add(&row::COMMON_TAG, plan.has_key_space_on_one_master());
        self.add(&row::SHARDS, is_sharded);
        self.add(&row::REPLICAS, is_replicated);
        self.add(&row::CONFIG_SET, is_external && plan.sets_directives());
    }

    fn events(&mut self, phase: usize, events: &[Event], application: Option<&Application>) {
        let mut own = events.iter().filter(|event| event.phase == phase);
        let mut of_application = application
            .iter()
            .flat_map(|application| &application.events);
        let has_events =
            own.clone().next().is_some() || of_application.any(|event| event.phase == phase);
        self.add(&row::EVENTS, has_events);
        let lets_nodes_hang = own.any(|event| {
            matches!(
                event.deed,
                ClusterAction::Pause { .. } | ClusterAction::Partition { .. }
            )
        });
        self.add(&row::HANGING_NODES, lets_nodes_hang);
    }

    fn values(&mut self, plan: &Plan, values: &Values, options: &ValueOptions) {
        let ValueOptions {
            new_each_write,
            files,
            rising,
        } = options;
        let mut usual = GeneratedValues::of(SizeDistribution::Fixed(GeneratedValues::USUAL_BYTES));
        usual.verify = plan.read_back;
        let usual = Values::Sized(usual);
        let mut of_spaces = plan.keys.spaces.iter().map(|space| &space.values);
        self.add(&row::VALUES, *values != usual);
        self.add(&row::SPACE_VALUES, of_spaces.any(|one| one != values));
        self.add(&row::VALUE_FILE, !files.is_empty());
        self.add(&row::RISING, rising.is_some());
        self.add(&row::NEW_BYTES, *new_each_write == NewEachWrite::Bytes);
        self.add(&row::NEW_SIZE, *new_each_write == NewEachWrite::Size);
    }

    fn phase(&mut self, plan: &Plan, phase: &Phase, next: Option<&Phase>) {
        #[rustfmt::skip]
        let Phase { name, is_warm_up, lasts_until_steady, is_flood, beside, search, action } = phase;
        self.always(
            &row::TITLES,
            (name, is_warm_up, lasts_until_steady, is_flood),
        );
        let load = match action {
            Action::Load(load) => load,
            Action::Pause(length) => return self.always(&row::PAUSES, length),
        };
        let is_parallel = *beside || next.is_some_and(|next| next.beside);
        self.add(&row::PARALLEL, is_parallel);
        self.add(&row::UNPACED_PARALLEL, is_parallel && !load.is_open_loop());
        // What a search sends depends on the server, and so does the cache that all later phases find.
        let phase = self.phase.take();
        self.add(&row::SEARCH, search.is_some());
        self.phase = phase;
        self.load(plan, load);
    }

    fn load(&mut self, plan: &Plan, load: &Load) {
        #[rustfmt::skip]
        let Load {
            operations, keys, order, scattered, until, clients, pipeline, pace, ttl, read_from, lost_replies, recorded, fan_out, cycle,
            options: PhaseOptions { reconnect_every, cluster_pipeline: _, commands, space_ttls, chosen_by_key, checks: _, preparation, values, key_share: _ },
        } = load;
        let is_timed = until.elapsed().is_some();
        self.always(&row::RATE, pace);
        self.always(&row::LENGTH, until);
        self.add(&row::UNPACED_FOR, is_timed && !load.is_open_loop());
        self.always(&row::DRAWS, (keys, order, scattered, chosen_by_key));
        self.always(&row::CLIENTS, clients);
        self.add(&row::PIPELINE, *pipeline > 1);
        self.add(&row::TTL, *ttl != Ttl::None || !space_ttls.is_empty());
        self.add(&row::READ_FROM, *read_from != ReadFrom::Masters);
        self.add(&row::LOST_REPLIES, *lost_replies != LostReplies::None);
        self.add(&row::RECONNECT, reconnect_every.is_some());
        self.add(&row::CLUSTER_PIPELINE, load.has_bound_clients());
        self.add(&row::CYCLE, cycle.is_some());
        self.add(&row::SETUP, preparation.is_setup);
        self.add(&row::KEYS_AFTER, preparation.keys_after.is_some());
        self.add(&row::PHASE_VALUES, values.own.is_some());
        self.add(&row::FAN_OUT, fan_out.is_some());
        if let Some(trace) = recorded {
            #[rustfmt::skip]
            let RecordedTrace { files, format, speed, prefix, content, learns, may_learn: _, ttls } = &**trace;
            self.always(&row::REPLAY, (files, prefix, content, ttls));
            self.add(&row::UNPACED_REPLAY, is_timed && *speed == Speed::Unpaced);
            let is_log = *format == TraceFormat::Monitor || *learns;
            self.add(&row::TRAFFIC_AND_LOG, is_log && plan.key_traffic.is_some());
        } else if fan_out.is_none() {
            for (index, operation) in operations.iter().enumerate() {
                self.operation(operation, commands.get(index).copied().unwrap_or_default());
            }
            self.add(&row::TANGLED_LISTS, !are_followers(load));
        }
    }

    fn operation(&mut self, operation: &Operation, options: CommandOptions) {
        #[rustfmt::skip]
        let Operation { name, share, words, effect, key, space, follow } = operation;
        #[rustfmt::skip]
        let CommandOptions { joins_next, watches, key: which_key, cursor, restart_after, handling } = options;
        #[rustfmt::skip]
        let crate::plan::Handling { elements, counts_replies, check, by_sha: _ } = handling;
        self.add(&row::LARGE_COLLECTIONS, elements.is_some());
        self.add(&row::REPLY_VALUES, counts_replies || check.is_some());
        self.always(&row::DRAWS, (share, space));
        let is_transaction = TransactionCommand::of(operation).is_some();
        let plain = [
            Operation::get(),
            Operation::set(false),
            Operation::set(true),
        ];
        let is_plain = (plain.iter()).any(|one| one.words == *words && one.effect == *effect);
        self.add_operation(&row::COMMANDS, (!is_plain).then(|| format!("`{name}`")));
        let in_full = || format!("`{name}` ({})", constant_words(operation));
        let is_of_redis = !is_transaction && !is_of_memcached(operation);
        self.add_operation(&row::REDIS_COMMANDS, is_of_redis.then(in_full));
        let sets_config = constant_words(operation)
            .to_ascii_uppercase()
            .starts_with("CONFIG SET");
        self.add_operation(&row::CONFIG_COMMAND, sets_config.then(in_full));
        self.add(&row::FOLLOWERS, follow.is_some() && !joins_next);
        self.add(&row::NEW_KEYS, *key == KeyChoice::New);
        self.with(&row::TRANSACTIONS, is_transaction, watches);
        self.with(&row::CURSOR, cursor.is_some(), restart_after);
        self.add(&row::FURTHER_KEYS, which_key > 0);
        self.add(&row::LISTS, joins_next);
    }
}

/// Whether the commands that are sent together do the same as if each followed the reply to the one before.
fn are_followers(load: &Load) -> bool {
    let options = &load.options;
    let mut firsts = (0..load.operations.len()).filter(|index| options.command(*index).joins_next);
    firsts.all(|first| {
        let mut together = options
            .together(&load.operations, first)
            .filter_map(|index| load.operations.get(index));
        together.all(|one| {
            one.keys() == 1
                && one
                    .follow
                    .is_none_or(|follow| follow.when == FollowUpCondition::Always)
        })
    })
}

fn is_of_memcached(operation: &Operation) -> bool {
    let arguments = known_arguments(&operation.words);
    // A number can stand wherever a key, a value or a TTL can.
    let words = arguments.iter().map(|argument| match argument {
        KnownArgument::Text(text) => text.as_bytes(),
        _ => b"1",
    });
    MemcachedRequest::of(words).is_some_and(|request| request.is_exact())
}

/// The command of `operation` with `…` for the arguments that change, as in `SET … KEEPTTL`.
fn constant_words(operation: &Operation) -> String {
    let arguments = known_arguments(&operation.words);
    let mut words: Vec<&str> = (arguments.iter())
        .map(|argument| match argument {
            KnownArgument::Text(text) if text.len() <= 20 => text,
            _ => "…",
        })
        .collect();
    words.dedup();
    words.join(" ")
}
