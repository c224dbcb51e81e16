//! The server, the machine and the command of a run.

use super::document::{Block, Section, Text, Tone, literal, time};
use super::parts;
use cachebench_model::recording::records::{Machine, Recording, Server};
use cachebench_model::stats::format;
use cachebench_support::lists::applying;
use cachebench_support::shell;
use cachebench_support::words::counted;

/// The whole plan is too long for a ticket, so only the page has it.
pub(super) fn section(recording: &Recording, is_page: bool) -> Section {
    let machine = &recording.machine;
    let processor = format!("{}, {} cores", machine.processor, machine.cores);
    let memory = match machine.memory_bytes {
        0 => "unknown memory".to_owned(),
        bytes => format::bytes(bytes as f64),
    };
    let not_measured = not_measured(machine);
    let parts = parts::describe(&recording.parts);
    let repetitions = recording.variants.iter().map(|one| one.repetitions.len());
    let summary = format!(
        "{}{}; seed {}; {} of {}; {processor}{}{}{}",
        recording.of_all_servers(|server| format!("{}: {}", server.target, product(server))),
        policy(recording).map_or_else(String::new, |policy| format!(", {policy}")),
        recording.first_plan().seed,
        counted(repetitions.max().unwrap_or_default() as u64, "repetition"),
        counted(recording.variants.len() as u64, "variant"),
        method(recording).map_or_else(String::new, |how| format!("; latencies {how}")),
        parts
            .as_ref()
            .map_or_else(String::new, |parts| format!("; {parts}")),
        not_measured
            .as_ref()
            .map_or_else(String::new, |what| format!("; not measured: {what}")),
    );
    let command: Vec<String> = recording
        .command
        .iter()
        .map(|word| shell::word(word))
        .collect();
    let mut facts = servers(recording);
    facts.push((
        "machine",
        format!("{processor}, {memory}, {}", machine.system).into(),
    ));
    facts.extend(method(recording).map(|how| ("latencies", how.into())));
    facts.extend(not_measured.map(|what| ("not measured", what.into())));
    facts.extend(parts.map(|parts| ("load from", parts.into())));
    facts.extend([
        ("seed", recording.first_plan().seed.to_string().into()),
        ("started", time(&recording.started_at).into()),
        ("command", literal(command.join(" "))),
    ]);
    let section = Section::background("Server and machine")
        .brief(Block::Sentence(Tone::Quiet, summary.into()))
        .detail(Block::Facts(facts));
    match is_page {
        true => section.folded(
            "The complete workload, including defaults",
            Block::Listing(plan(recording)),
        ),
        false => section,
    }
}

/// What was special about the measurement of latencies.
fn method(recording: &Recording) -> Option<String> {
    let transport = if recording.uses_socket() {
        "a Unix socket"
    } else {
        "TCP"
    };
    if recording.is_batched() {
        return Some("of whole batches of commands".to_owned());
    }
    if recording.any_phase(|phase| phase.concurrent) {
        let cores = if recording.shares_core() {
            ", each with its server and load generator on one core"
        } else {
            ""
        };
        return Some(format!(
            "over {transport} and without a warm-up, with several repetitions running at once{cores}"
        ));
    }
    if recording.shares_core() {
        return Some(format!(
            "over {transport}, with the server and the load generator on one core"
        ));
    }
    if recording.uses_socket() {
        return Some(format!("over {transport}"));
    }
    if recording.any_phase(|one| one.coalesced) {
        return Some(
            "can include short waits in which the load generator collects memcached's replies to a pipeline".to_owned(),
        );
    }
    recording
        .any_phase(|one| one.staggered)
        .then(|| "of one load at a time, while the servers of other repetitions were idle; a slow load can lengthen their settle".to_owned())
}

/// What the system did not tell. The recording has 0 or a placeholder for it.
fn not_measured(machine: &Machine) -> Option<String> {
    let gaps = [
        (
            !machine.counts_delays(),
            "the time that cachebench waited for a CPU",
        ),
        (
            machine.processor == Machine::UNKNOWN_PROCESSOR,
            "the model of the processor",
        ),
        (machine.memory_bytes == 0, "the memory of the machine"),
    ];
    let gaps = applying(gaps);
    (!gaps.is_empty()).then(|| gaps.join(", "))
}

fn product(server: &Server) -> String {
    format!("{}, {} clock", server.product(), server.clock)
}

fn servers(recording: &Recording) -> Vec<(&'static str, Text)> {
    let mut servers = recording.compared_servers();
    if servers.is_empty() {
        servers.push((recording.server.target.clone(), recording.server.clone()));
    }
    let mut facts = Vec::new();
    for (label, server) in servers {
        let target = match server.target.ends_with(&label) {
            true => server.target.clone(),
            false => format!("{label}: {}", server.target),
        };
        facts.extend([
            ("target", target.into()),
            ("server", product(&server).into()),
        ]);
        facts.extend(configuration(&server).map(|text| ("configuration", text)));
    }
    facts
}

fn configuration(server: &Server) -> Option<Text> {
    let directives = server.configuration.iter();
    let directives = directives.map(|(name, value)| match value.as_str() {
        "" => literal(format!("{name} \"\"")),
        value => literal(format!("{name} {value}")),
    });
    directives.reduce(|all, one| all + ", " + one)
}

/// The eviction policy of a run with a memory limit, unless the variants have their own, which their names tell.
fn policy(recording: &Recording) -> Option<String> {
    const NAME: &str = "maxmemory-policy";
    let variant = recording.variants.first()?;
    let is_limited = variant
        .repetitions
        .iter()
        .any(|one| one.maxmemory_bytes > 0);
    let is_compared = variant.directives.iter().any(|one| one.name == NAME)
        || recording.compared_servers().len() > 1;
    super::sampled_lru::directive(recording, variant, NAME).filter(|_| is_limited && !is_compared)
}

/// Returns the plan of the first variant as JSON, because the recording does not contain the original YAML.
fn plan(recording: &Recording) -> String {
    // The plans of the other variants would repeat nearly all of it.
    serde_json::to_string_pretty(recording.first_plan()).unwrap_or_else(|error| error.to_string())
}
