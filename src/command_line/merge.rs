//! `cachebench merge`: adds the recordings of load generators that ran at the same time, or joins the results of shards.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::{Component, Path, PathBuf};

use super::exit_code::Exit;
use super::gate::CiFiles;
use super::options::shared::Out;
use super::report::key_patterns::NameArgs;
use super::report::output::OutputArgs;
use super::run::{runs, test_runs};
use super::terminal;
use cachebench_files::write::{RECORDING_FILE, WriteError, write_file};
use cachebench_model::recording::merge::{add_recording, have_common_run};
use cachebench_model::recording::records::{MergedRecord, PartRecord, Recording};
use cachebench_model::stats::format::seconds;
use cachebench_report::gate::many::{Ending, RESULTS_FILE, TestResult, TestResults};
use cachebench_stored::read;
use cachebench_support::input::BadInput;
use cachebench_traces::Traces;
use cachebench_verdicts::gate::comparable::{Aspect, plan_differences};
use cachebench_verdicts::gate::expectations;

/// Maximum number of recordings.
const RECORDINGS_MAX: usize = 1_000;

/// Share of the shorter phase in which both must have run, so that their loads can be added without a warning.
const TOGETHER: f64 = 0.9;

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    /// Results of the same workload, as recording.json files or their folders; or the results of all jobs of `--shard`
    #[arg(value_name = "RESULTS", required = true, num_args = 2..=RECORDINGS_MAX)]
    recordings: Vec<PathBuf>,
    #[command(flatten)]
    out: Out,
    #[command(flatten)]
    output: OutputArgs,
    #[command(flatten)]
    names: NameArgs,
    #[command(flatten)]
    for_ci: CiFiles,
}

/// Returns the file with the results of several workloads that `path` stands for.
fn shard_file(path: &Path) -> Option<PathBuf> {
    let file = if path.is_dir() {
        path.join(RESULTS_FILE)
    } else {
        path.to_owned()
    };
    (file.ends_with(RESULTS_FILE) && file.exists()).then_some(file)
}

fn join_shards(arguments: &Arguments) -> anyhow::Result<Exit> {
    let read = |path: &PathBuf| {
        let wrong = |why: String| {
            BadInput(format!(
                "{}: {why}; give `merge` the folders of --out of all jobs",
                path.display()
            ))
        };
        let file = shard_file(path).ok_or_else(|| wrong(format!("there is no {RESULTS_FILE}")))?;
        test_runs::read(&file).map_err(wrong)
    };
    let shards: Vec<TestResults> = arguments
        .recordings
        .iter()
        .map(read)
        .collect::<Result<_, _>>()?;
    let results = TestResults::join(shards.clone()).map_err(BadInput)?;
    let folder = runs::folder(arguments.out.as_deref(), &results.name);
    for (shard, file) in shards.iter().zip(
        arguments
            .recordings
            .iter()
            .filter_map(|path| shard_file(path)),
    ) {
        copy_recordings(shard, file.parent().unwrap_or(Path::new("")), &folder)?;
    }
    arguments
        .output
        .publish_tests(&results, &folder, Some(&arguments.for_ci))
}

/// Copies the recording of each finished test of `shard`, so that the joined results can be a baseline.
fn copy_recordings(shard: &TestResults, from: &Path, to: &Path) -> Result<(), WriteError> {
    let is_finished = |test: &&TestResult| {
        matches!(
            test.ending,
            Ending::Passed | Ending::Failed | Ending::CannotTell
        )
    };
    for test in shard.tests.iter().filter(is_finished) {
        // The list can come from anyone, and a name in it must not lead out of the folders.
        let is_within = Path::new(&test.name)
            .components()
            .all(|part| matches!(part, Component::Normal(_)));
        let [source, copy] = [from, to].map(|folder| folder.join(&test.name).join(RECORDING_FILE));
        if is_within && source.is_file() {
            write_file(&copy, |out| {
                io::copy(&mut File::open(&source)?, out).map(drop)
            })?;
        } else if shard.subcommand.as_deref() == Some("run") {
            terminal::warning(&format!(
                "{} is missing, so the joined results are no baseline for that test; give `merge` the whole folder of each job",
                source.display()
            ));
        }
    }
    Ok(())
}

/// Adds the recordings, and writes the sum and its report. The exit code is that of a run with these results.
pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    if arguments
        .recordings
        .iter()
        .any(|path| shard_file(path).is_some())
    {
        return join_shards(arguments);
    }
    if arguments.for_ci.is_any() {
        return Err(BadInput(
            "--junit, --markdown and --report-url are for the results of --shard; leave them out"
                .to_owned(),
        )
        .into());
    }
    let (mut recordings, mut provenances) = (Vec::new(), Vec::new());
    for path in &arguments.recordings {
        let (recording, provenance) =
            read::with_provenance(path).map_err(|error| BadInput(error.to_string()))?;
        provenances.push(provenance);
        recordings.push((path.display().to_string(), recording));
    }
    let merged = all_different(&recordings).map_err(BadInput)?;
    let mut recordings = recordings.into_iter();
    let Some((first, mut whole)) = recordings.next() else {
        return Ok(Exit::Done);
    };
    let first_run = whole.clone();
    name_warnings(&mut whole, &first);
    for (name, mut other) in recordings {
        check(&first, &whole, &name, &other).map_err(BadInput)?;
        name_warnings(&mut other, &name);
        let found = [
            other_server(&first_run, &other),
            other_time(&first_run, &other),
        ];
        // The parts of a run have compared their servers, and began every phase together.
        let is_separate = !have_common_run(&first_run, &other);
        let found = found.into_iter().flatten().filter(|_| is_separate);
        other
            .warnings
            .extend(found.map(|why| format!("{first} and {name} {why}").into()));
        add_recording(&mut whole, &other).map_err(|error| BadInput(format!("{name}: {error}")))?;
        whole.warnings.extend(other.warnings);
    }
    whole.merged = merged;
    whole.sum_up_warnings();
    expectations::judge(&mut whole);
    let folder = runs::folder(arguments.out.as_deref(), &whole.first_plan().name);
    let common = provenances.into_iter().reduce(|all, one| all.common(&one));
    let saved = runs::save_all(
        &whole,
        &common.unwrap_or_default(),
        &folder,
        &Traces::default(),
        arguments.names,
        arguments.output.png.wanted(),
        false,
    );
    saved.publish(arguments.output.format)
}

/// Returns all recordings that the given ones consist of, or an error text if one is repeated. Each has its name.
fn all_different(recordings: &[(String, Recording)]) -> Result<Vec<MergedRecord>, String> {
    let mut known: Vec<(&str, MergedRecord)> = Vec::new();
    for (name, recording) in recordings {
        for source in sources(recording) {
            if let Some((first, _)) = known.iter().find(|(_, other)| *other == source) {
                return Err(format!(
                    "{name} contains the run of {}, which {first} contains too, so its requests would be counted twice; leave one of the \
                     two out",
                    source.started_at
                ));
            }
            known.push((name, source));
        }
    }
    Ok(known.into_iter().map(|(_, source)| source).collect())
}

/// Returns the recordings from which `cachebench merge` has made this one, or the recording itself.
fn sources(recording: &Recording) -> Vec<MergedRecord> {
    if !recording.merged.is_empty() {
        return recording.merged.clone();
    }
    vec![MergedRecord {
        started_at: recording.started_at.clone(),
        command: recording.command.clone(),
        parts: recording.parts.iter().map(|part| part.part).collect(),
    }]
}

/// Returns an error text if the recording `other` does not belong to the same workload as `whole`, or is part of it already.
fn check(first: &str, whole: &Recording, name: &str, other: &Recording) -> Result<(), String> {
    let labels = |recording: &Recording| -> Vec<String> {
        let variants = recording.variants.iter();
        variants.map(|variant| variant.label.clone()).collect()
    };
    let workload = plan_differences(&whole.experiment, &other.experiment);
    let mut workload = workload
        .iter()
        .filter(|one| matches!(one.aspect, Aspect::Workload | Aspect::Client));
    if let Some(difference) = workload.next() {
        return Err(format!(
            "{first} and {name} have different workloads ({}: {} and {}), so their results cannot be added; `cachebench compare` \
             compares them",
            difference.what, difference.first, difference.other
        ));
    }
    if labels(whole) != labels(other) {
        return Err(format!(
            "{first} and {name} have different variants, so their results cannot be added; `cachebench compare` compares them"
        ));
    }
    let is_known = |part: &&PartRecord| {
        let mut known = whole.parts.iter();
        known.any(|one| (&one.run, one.part) == (&part.run, part.part))
    };
    match other.parts.iter().find(is_known) {
        None => Ok(()),
        Some(PartRecord { part, .. }) => Err(format!(
            "part {part} of the run is already in the results before {name}, and its requests would be counted twice; leave \
             {name} out, or run the workload again"
        )),
    }
}

/// Returns a warning if the recordings seem to belong to different servers. One server may have several addresses, and
/// `127.0.0.1` is another server on every machine.
fn other_server(first: &Recording, other: &Recording) -> Option<String> {
    let mut variants = 0..first.variants.len().max(1);
    variants.find_map(|index| other_server_in(&first.setup_of(index), &other.setup_of(index)))
}

fn other_server_in(first: &Recording, other: &Recording) -> Option<String> {
    let (one, another) = (&first.server, &other.server);
    let is_same = match (&one.run_id, &another.run_id) {
        // Every run has started a server of its own.
        _ if !first.first_plan().target.is_external() => false,
        (id, other_id) if id.is_empty() || other_id.is_empty() => one.target == another.target,
        (id, other_id) => id == other_id,
    };
    (!is_same).then(|| {
        format!(
            "seem to have measured different servers ({} and {}): then the sums are the load of neither of them, and `cachebench \
             compare` compares them",
            one.target, another.target
        )
    })
}

/// Returns a warning with the phases that did not take place at the same time.
fn other_time(first: &Recording, other: &Recording) -> Option<String> {
    let (began_s, other_began_s) = (began_s(first)?, began_s(other)?);
    let variants = first.variants.iter().zip(&other.variants);
    let repetitions =
        variants.flat_map(|(one, other)| one.repetitions.iter().zip(&other.repetitions));
    // For each phase, for how long both ran, and the length of the shorter one.
    let mut phases: BTreeMap<&str, (f64, f64)> = BTreeMap::new();
    for (one, other) in repetitions {
        for (phase, other_phase) in one.phases.iter().zip(&other.phases) {
            let start_s = began_s + one.started_s + phase.started_s;
            let other_start_s = other_began_s + other.started_s + other_phase.started_s;
            let end_s = (start_s + phase.elapsed_s).min(other_start_s + other_phase.elapsed_s);
            let times = phases.entry(&phase.name).or_default();
            times.0 += (end_s - start_s.max(other_start_s)).max(0.0);
            times.1 += phase.elapsed_s.min(other_phase.elapsed_s);
        }
    }
    phases.retain(|_, (together_s, shorter_s)| *together_s < TOGETHER * *shorter_s);
    let apart = phases.iter().map(|(name, (together_s, shorter_s))| {
        let (together, shorter) = (seconds(*together_s), seconds(*shorter_s));
        format!("{together} of {shorter} in phase `{name}`")
    });
    let apart: Vec<String> = apart.collect();
    (!apart.is_empty()).then(|| {
        format!(
            "ran at the same time for only {}, so the server did not have the sum of their loads; start them together, as parts of one \
             run (--part), or check the clocks of their machines",
            apart.join(", ")
        )
    })
}

/// Returns the start of the run in seconds since 1970.
fn began_s(recording: &Recording) -> Option<f64> {
    let began: jiff::Timestamp = recording.started_at.parse().ok()?;
    Some(began.as_millisecond() as f64 / 1e3)
}

/// Adds the name of its recording to every warning.
fn name_warnings(recording: &mut Recording, name: &str) {
    for warning in &mut recording.warnings {
        *warning = std::mem::take(warning).coming_from(name);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::{Address, Endpoint, Target};
    use cachebench_model::recording::fixture;

    #[test]
    fn a_recording_is_refused_wherever_it_is_repeated() {
        let named = |name: &str| {
            let mut recording = fixture::nothing();
            name.clone_into(&mut recording.started_at);
            (name.to_owned(), recording)
        };
        let sources = all_different(&["a", "b", "c"].map(named)).unwrap();
        assert_eq!(sources.len(), 3);
        for repeated in [["a", "a", "b"], ["a", "b", "a"], ["a", "b", "b"]] {
            assert!(all_different(&repeated.map(named)).is_err(), "{repeated:?}");
        }
        let mut sum = named("sum");
        sum.1.merged = sources;
        assert!(all_different(&[sum.clone(), named("d")]).is_ok());
        assert!(all_different(&[sum, named("b")]).is_err());
    }

    #[test]
    fn a_part_is_refused_only_if_its_own_run_has_it_already() {
        let of_run = |run: &str, parts: &[u32]| {
            let mut recording = fixture::zipf_read();
            let parts = parts.iter().map(|part| PartRecord {
                run: run.to_owned(),
                part: *part,
                host: "ada".to_owned(),
                workers: 1,
                is_lost: false,
            });
            recording.parts = parts.collect();
            recording
        };
        let whole = of_run("a", &[1, 2]);
        assert_eq!(check("one", &whole, "other", &of_run("b", &[1, 2])), Ok(()));
        assert_eq!(check("one", &whole, "other", &of_run("a", &[3])), Ok(()));
        let repeated = check("one", &whole, "other", &of_run("a", &[2, 3])).unwrap_err();
        assert!(repeated.starts_with("part 2 of the run"), "{repeated}");
    }

    #[test]
    fn phases_that_did_not_run_at_the_same_time_are_named() {
        let (one, mut other) = (fixture::zipf_read(), fixture::zipf_read());
        assert_eq!(other_time(&one, &other), None);
        for repetition in &mut other.variants[0].repetitions {
            repetition.phases[1].started_s += 1e3;
        }
        let warning = other_time(&one, &other).unwrap();
        assert!(warning.starts_with("ran at the same time for only 0"));
        assert!(warning.contains("`mix`") && !warning.contains("`save`"));
    }

    #[test]
    fn servers_are_known_by_their_run_id() {
        let run = |target: &str, run_id: &str| {
            let mut recording = fixture::zipf_read();
            let address = Address::Unix("/run/redis.sock".into());
            for own in recording.experiment.plans_mut() {
                own.target = Target::Endpoint(Endpoint::at(address.clone()));
            }
            target.clone_into(&mut recording.server.target);
            run_id.clone_into(&mut recording.server.run_id);
            recording
        };
        for (one, other, is_warned) in [
            (run("redis://a", "1"), run("redis://b", "1"), false),
            (run("redis://a", "1"), run("redis://a", "2"), true),
            (run("redis://a", ""), run("redis://a", "2"), false),
            (run("redis://a", ""), run("redis://b", ""), true),
            (fixture::zipf_read(), fixture::zipf_read(), true),
        ] {
            let warning = other_server(&one, &other);
            assert_eq!(warning.is_some(), is_warned, "{warning:?}");
        }
    }
}
