//! Protects the data on a server that was already running.
//!
//! All keys that a workload names get a prefix, so that they differ from other keys on the server. Commands that can
//! change other keys need a permission, and commands that affect the whole server are never sent.
//! [`command_table`](cachebench_model::command_table) knows the keys of each command.

mod advice;
pub mod flush;
mod needs;

pub use advice::GivenIn;

use cachebench_model::command_table::command_keys::{KnownArgument, arguments, known_arguments};
use cachebench_model::command_table::{Command, Flag};
use cachebench_model::plan::clean_up::CleanUp;
use cachebench_model::plan::{
    Action, Argument, ArgumentPart, Capacity, Operation, Phase, Plan, TransactionCommand,
};

/// The text with which the keys of all workloads begin on a server that was already running.
const PREFIX: &str = "cachebench:";

/// The text with which all keys of the workload `name` begin on a server that was already running.
#[must_use]
pub fn key_prefix(name: &str) -> String {
    // With a colon, the prefix could be within that of another workload, and braces would be a hash tag.
    let is_safe = |letter: char| letter.is_alphanumeric() || letter == '-';
    format!("{PREFIX}{}:", name.replace(|letter| !is_safe(letter), "_"))
}

/// The next step for a user whose server lets no client change its memory limit.
pub const WITHOUT_CONFIG: &str = "On a hosted service or another server without CONFIG, run the example `hosted_flood`, or write \
    `capacity: { keys: N, scale: true }` and compare no directives";

/// Whether any request may store something on the server. A trace may contain any command.
pub fn may_store(plan: &Plan) -> bool {
    plan.has_trace() || generates_writes(plan)
}

/// Like [`may_store`], without the traces.
pub fn generates_writes(plan: &Plan) -> bool {
    let generated = plan.loads().filter(|load| load.recorded.is_none());
    let mut operations = generated.flat_map(|load| &load.operations);
    let stores = |operation: &Operation| {
        operation.may_change_data() && !operation.only_reads()
            || reach(operation) == Reach::LoadsCode
    };
    plan.application.is_some() || operations.any(stores)
}

/// Like [`key_prefix`], after the `key_prefix` of the workload. That alone could also be the beginning of keys of others.
pub fn prefix_of(plan: &Plan) -> String {
    plan.chosen_prefix.clone() + &key_prefix(&plan.name)
}

/// The reason why a plan cannot run on its target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refusal {
    /// What the plan does that is not allowed, as a part of an error message.
    pub why: String,
    /// The missing permissions, such as `flush`. The list is empty if no permission would allow the plan.
    pub missing: Vec<&'static str>,
}

/// Which keys a run may leave on a server that was already running.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Footprint {
    /// Only keys of the workload's key space, whose names are known.
    KeySpace,
    /// Other keys with the prefix of the workload, from a trace or a command template.
    Prefix,
    /// Possibly any key of the database.
    Database,
}

/// What an operation can affect on a server.
#[derive(Debug, PartialEq, Eq)]
enum Reach {
    /// Only the keys that the operation names, all of which have the prefix of the workload.
    Keys,
    /// Reads beyond the keys that it names, but changes nothing, as SCAN and EVAL_RO do.
    ReadsAnything,
    /// Whatever the called script or function does.
    RunsCode,
    /// Adds a script or a library of functions to the server.
    LoadsCode,
    /// Whatever a command does that the command table lacks.
    UnknownCommand,
    /// The keys that the operation names, some of which lack the prefix of the workload.
    ForeignKeys,
    /// Deletes keys whatever their names, as FLUSHDB does.
    Flushes,
    /// More than the keys of the database, such as the configuration of the server. The text says what.
    Server(&'static str),
}

/// The reason why `plan` cannot run on its target. The result is none if the plan can run. The server is not asked.
#[must_use]
pub fn refusal(plan: &Plan) -> Option<Refusal> {
    let endpoint = plan.target.endpoint()?;
    if let Some(why) = never_allowed(plan) {
        let missing = Vec::new();
        return Some(Refusal { why, missing });
    }
    let needs = needs::missing(plan, endpoint).into_iter();
    let (missing, why): (Vec<_>, Vec<_>) =
        needs.map(|need| (need.permission.name(), need.why)).unzip();
    (!missing.is_empty()).then(|| Refusal {
        why: why.join(", and "),
        missing,
    })
}

/// The [`refusal`] of `plan` as a message, with the next step and what that step can destroy.
pub fn refusal_message(plan: &Plan, given_in: GivenIn) -> Option<String> {
    let (endpoint, Refusal { why, missing }) = plan.target.endpoint().zip(refusal(plan))?;
    if missing.is_empty() {
        return Some(why);
    }
    let advice = advice::for_needs(plan, &needs::missing(plan, endpoint), given_in);
    Some(format!(
        "{why}, but {endpoint} may contain the data of other users; {advice}"
    ))
}

/// Which keys a run of `plan` may leave on the server.
#[must_use]
pub fn footprint(plan: &Plan) -> Footprint {
    let of_phase = |phase: &Phase| match &phase.action {
        Action::Load(load) if load.recorded.is_some() => Footprint::Prefix,
        Action::Load(load) => {
            let of_operations = load.operations.iter().map(of_operation);
            of_operations.max().unwrap_or(Footprint::KeySpace)
        }
        Action::Pause(_) => Footprint::KeySpace,
    };
    let most = plan.phases.iter().map(of_phase).max();
    most.unwrap_or(Footprint::KeySpace)
}

/// The commands of `plan` that are not in the command table, such as those of server modules. The server must be asked
/// about them before the run.
#[must_use]
pub fn unknown_commands(plan: &Plan) -> Vec<&str> {
    let commands = plan.operations().map(Operation::command);
    commands
        .filter(|name| Command::named(name).is_none())
        .collect()
}

/// Adds `prefix` to the keys in the command template of `operation`. The names of the workload's own keys already have
/// the prefix.
pub fn add_prefix(prefix: &str, operation: &mut Operation) {
    for place in other_keys(operation).unwrap_or_default() {
        if let Some(Argument::One(parts)) = operation.words.get_mut(place)
            && !begins_with(parts, prefix)
        {
            match parts.first_mut() {
                Some(ArgumentPart::Text(text)) => text.insert_str(0, prefix),
                _ => parts.insert(0, ArgumentPart::Text(prefix.to_owned())),
            }
        }
    }
}

/// The indices of the arguments that name other keys than those of the workload, such as `user:{key}`. The result is
/// none if it is unknown which arguments are keys.
fn other_keys(operation: &Operation) -> Option<Vec<usize>> {
    let all = arguments(&operation.words);
    let list: Vec<_> = all.iter().map(|(_, argument)| *argument).collect();
    let command = Command::find(&list)?;
    let keys = match command.name {
        // A channel is not a key, but it gets the prefix too, because other clients could subscribe to it.
        "publish" => vec![1],
        _ => command.keys(&list).ok()?,
    };
    let words = keys.iter().filter_map(|key| all.get(*key));
    let others = words.filter(|(_, argument)| *argument != KnownArgument::Key);
    Some(others.map(|(word, _)| *word).collect())
}

fn begins_with(parts: &[ArgumentPart], prefix: &str) -> bool {
    match parts.first() {
        Some(ArgumentPart::Key) => true,
        Some(ArgumentPart::Text(text)) => text.starts_with(prefix),
        _ => false,
    }
}

/// Whether a name has the prefix of cachebench, which the workload's `key_prefix` may precede.
fn is_marked(parts: &[ArgumentPart]) -> bool {
    begins_with(parts, PREFIX)
        || matches!(parts.first(), Some(ArgumentPart::Text(text)) if text.contains(PREFIX))
}

/// Whether the names of all keys of `operation` follow from the number of one key of the workload.
pub fn has_listable_keys(operation: &Operation) -> bool {
    let is_fixed = |part: &ArgumentPart| {
        matches!(
            part,
            ArgumentPart::Text(_) | ArgumentPart::Key | ArgumentPart::KeyNumber(_)
        )
    };
    let is_listable = |place: &usize| matches!(operation.words.get(*place), Some(Argument::One(parts)) if parts.iter().all(is_fixed));
    other_keys(operation).is_some_and(|others| others.iter().all(is_listable))
}

fn of_operation(operation: &Operation) -> Footprint {
    match reach(operation) {
        Reach::Keys if other_keys(operation).is_some_and(|others| others.is_empty()) => {
            Footprint::KeySpace
        }
        Reach::Keys => Footprint::Prefix,
        Reach::ReadsAnything | Reach::LoadsCode => Footprint::KeySpace,
        Reach::RunsCode
        | Reach::UnknownCommand
        | Reach::ForeignKeys
        | Reach::Flushes
        | Reach::Server(_) => Footprint::Database,
    }
}

fn reach(operation: &Operation) -> Reach {
    let list = known_arguments(&operation.words);
    if let Err(further) = command_with_keys(&list) {
        return further;
    }
    let Some(others) = other_keys(operation) else {
        return Reach::Server("uses keys that cachebench cannot determine");
    };
    let is_own = |place: &usize| matches!(operation.words.get(*place), Some(Argument::One(parts)) if is_marked(parts));
    if others.iter().all(is_own) {
        Reach::Keys
    } else {
        Reach::ForeignKeys
    }
}

/// The command in `arguments`, if it affects only the keys that it names. Otherwise the error says what else it can
/// affect.
fn command_with_keys(arguments: &[KnownArgument<'_>]) -> Result<&'static Command, Reach> {
    let Some(command) = Command::find(arguments) else {
        let is_known = matches!(arguments.first(), Some(KnownArgument::Text(name)) if Command::named(name).is_some());
        return Err(match is_known {
            true => Reach::Server("has an unknown subcommand"),
            false => Reach::UnknownCommand,
        });
    };
    let names_database = || matches!(arguments.get(3..), Some(options) if options.iter().any(|one| is_word(one, "db")));
    match command.name {
        _ if command.has(Flag::OtherDatabases) => Err(Reach::Server("affects other databases")),
        "copy" if names_database() => Err(Reach::Server("affects other databases")),
        _ if command.has(Flag::Admin) => Err(Reach::Server("is a command for administrators")),
        "script|load" | "function|load" => Err(Reach::LoadsCode),
        "script|exists" | "script|show" | "function|list" | "function|stats" | "function|dump" => {
            Err(Reach::ReadsAnything)
        }
        _ if command.has(Flag::Scripting) && !command.has_keys() => {
            Err(Reach::Server("affects the scripts of all clients"))
        }
        _ if command.has(Flag::Readonly)
            && (command.has(Flag::Scripting) || !command.has_keys()) =>
        {
            Err(Reach::ReadsAnything)
        }
        _ if command.has(Flag::Scripting) => Err(Reach::RunsCode),
        _ if command.has(Flag::Write) && !command.has_keys() => Err(Reach::Flushes),
        _ => Ok(command),
    }
}

fn is_word(argument: &KnownArgument<'_>, word: &str) -> bool {
    matches!(argument, KnownArgument::Text(text) if text.eq_ignore_ascii_case(word))
}

/// Whether a command from a trace changes keys.
#[must_use]
pub fn is_write(words: &[Vec<u8>]) -> bool {
    let command = words.first().and_then(Command::named);
    command.is_some_and(|command| command.has(Flag::Write))
}

/// The indices of the keys in a command from a trace. The name of the command has index 0. The result is none for a
/// command that is not replayed because it has no keys, could affect other keys, or blocks.
#[must_use]
pub fn keys_to_replay(words: &[Vec<u8>]) -> Option<Vec<usize>> {
    let argument =
        |word| std::str::from_utf8(word).map_or(KnownArgument::Other, KnownArgument::Text);
    let arguments: Vec<_> = words.iter().map(|word| argument(word)).collect();
    let command = command_with_keys(&arguments).ok()?;
    let waits = command.blocks(&arguments);
    let is_about_keys = command.has(Flag::Write) || command.has(Flag::Readonly);
    let keys = command.keys(&arguments).ok()?;
    (is_about_keys && !waits && !keys.is_empty()).then_some(keys)
}

/// A setting of `plan` that changes the server or needs keys that the run has written.
fn setting_for_own_keys(plan: &Plan) -> Option<String> {
    let changes_server = plan.capacity != Capacity::AsConfigured
        || plan.target.is_external() && plan.sets_directives();
    let settings = [
        (
            changes_server,
            "`capacity` and the directives of an external server",
        ),
        (!plan.events.is_empty(), "`events`"),
        (plan.application.is_some(), "the `application`"),
        (
            plan.asks_for_survival() || plan.read_back,
            "`survival` and `read_back`",
        ),
        (
            plan.loads()
                .any(|load| load.recorded.is_some() || load.fan_out.is_some()),
            "phases of the kinds `replay` and `fan_out`",
        ),
    ];
    let (_, setting) = settings.into_iter().find(|(is_set, _)| *is_set)?;
    Some(format!(
        "a workload with `existing` keys changes nothing in the server; remove {setting}, or remove `existing`"
    ))
}

/// What in `plan` could change keys that are already in the server, or needs keys that the run has written.
pub(crate) fn change_of_existing_keys(plan: &Plan) -> Option<String> {
    if let Some(why) = setting_for_own_keys(plan) {
        return Some(why);
    }
    let operation = plan
        .operations()
        .find(|operation| !changes_nothing(operation))?;
    Some(format!(
        "`{}` could change the server, but a workload with `existing` keys only reads; remove this command, or remove `existing` so \
         that the run has keys of its own",
        operation.command()
    ))
}

/// Whether the table of commands says that an operation changes nothing. The `effect` in the workload does not count.
fn changes_nothing(operation: &Operation) -> bool {
    let Some(command) = Command::find(&known_arguments(&operation.words)) else {
        return false;
    };
    let is_harmless = ["ping", "echo", "time", "info"].contains(&command.name)
        || TransactionCommand::of(operation).is_some();
    is_harmless
        || command.has(Flag::Readonly) && !command.has(Flag::Write) && !command.has(Flag::Admin)
}

/// Whether a run has nothing to reserve, set up or clean up on an external server: it uses existing keys, or only probes the server
/// with commands such as PING.
pub fn leaves_server_as_it_is(plan: &Plan) -> bool {
    let only_probes = plan.clean_up == CleanUp::Never
        && !plan.sets_directives()
        && plan.events.is_empty()
        && plan.application.is_none()
        && plan.loads().all(|load| load.recorded.is_none())
        && plan
            .operations()
            .all(|operation| changes_nothing(operation) && !operation.uses_its_key());
    plan.reads_existing_keys() || only_probes
}

/// The reason why no permission allows `plan`, if there is one.
fn never_allowed(plan: &Plan) -> Option<String> {
    if plan.reads_existing_keys() {
        return setting_for_own_keys(plan).or_else(|| never_sent(plan));
    }
    let mut names = plan.keys.templates();
    if !names.all(|name| name.before.contains(PREFIX)) {
        return Some(format!(
            "on a server that was already running, key names must begin with `{PREFIX}`; write this prefix in the `name` of `keys`"
        ));
    }
    never_sent(plan)
}

/// The reason why a command of `plan` is never sent to a server that was already running, if there is one.
fn never_sent(plan: &Plan) -> Option<String> {
    plan.operations().find_map(|operation| match reach(operation) {
        Reach::Server(what) => Some(format!(
            "`{}` {what} and is never sent to a server that was already running; remove this command, or let cachebench \
             start a server, as in --target spawn:redis-server",
            operation.command()
        )),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command_template;

    fn operation(send: &str) -> Operation {
        let words = command_template::parse(send, 2).unwrap();
        Operation::new("x", words, cachebench_model::plan::Effect::Other)
    }

    /// The text of a command's argument, with `{key}` for the name of the key and `{}` for other placeholders.
    fn shown(word: &Argument) -> String {
        match word {
            Argument::One(parts) => parts
                .iter()
                .map(|part| match part {
                    ArgumentPart::Text(text) => text.as_str(),
                    ArgumentPart::Key => "{key}",
                    _ => "{}",
                })
                .collect(),
            other => format!("{other:?}"),
        }
    }

    #[test]
    fn every_key_that_is_named_gets_the_prefix() {
        for (send, expected) in [
            ("GET {key}", "GET {key}"),
            ("SET user:{key} a", "SET p:user:{key} a"),
            ("SET {key}:user a", "SET {key}:user a"),
            ("GET {i}", "GET p:{}"),
            ("GET p:mine", "GET p:mine"),
            (
                "XREAD COUNT 9 STREAMS {key} fs 0 0",
                "XREAD COUNT 9 STREAMS {key} p:fs 0 0",
            ),
            (
                "SORT {key} BY w_* GET # STORE d",
                "SORT {key} BY p:w_* GET # STORE p:d",
            ),
            ("ZUNIONSTORE d 2 {key} e", "ZUNIONSTORE p:d 2 {key} p:e"),
            ("PUBLISH news {key}", "PUBLISH p:news {key}"),
            ("OBJECT FREQ a", "OBJECT FREQ p:a"),
            ("PING {key}", "PING {key}"),
        ] {
            let mut operation = operation(send);
            add_prefix("p:", &mut operation);
            let found: Vec<String> = operation.words.iter().map(shown).collect();
            assert_eq!(found.join(" "), expected);
        }
    }

    #[test]
    fn what_reaches_further_than_the_keys_that_it_names() {
        let reached = |send: &str| {
            let mut operation = operation(send);
            add_prefix(PREFIX, &mut operation);
            (reach(&operation), of_operation(&operation))
        };
        for name in crate::commands::names() {
            let named = crate::commands::operation(name, 2).unwrap();
            assert_eq!(
                (reach(&named), of_operation(&named)),
                (Reach::Keys, Footprint::KeySpace),
                "{name}"
            );
        }
        for send in ["SET a b", "HSET user:{key} a b", "RENAME {key} b", "INFO"] {
            assert_eq!(reached(send).0, Reach::Keys, "{send}");
        }
        assert_eq!(reached("RENAME {key} b").1, Footprint::Prefix);
        for send in [
            "CONFIG SET a b",
            "config {value} a",
            "DEBUG SLEEP 1",
            "FUNCTION FLUSH",
            "MOVE {key} 3",
            "ZUNION {number:1..3} {key} {key}",
            "DEL {pairs}",
        ] {
            assert!(!matches!(reached(send).0, Reach::Keys), "{send}");
        }
    }
}
