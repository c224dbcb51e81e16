//! `cachebench compare`: compares the metrics of several recordings.

use std::path::PathBuf;

use super::exit_code::Exit;
use super::options::output_format::ReportFormat;
use super::options::png_args::PngArgs;
use super::options::shared::Out;
use super::publish::{Output, Written, publish};
use super::run::runs;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_report::comparison;
use cachebench_report::comparison::ComparisonFigures;
use cachebench_stored::read;
use cachebench_support::input::BadInput;
use cachebench_verdicts::gate::comparable::{Aspect, Difference, matching_variants, obstacles};

/// Maximum number of recordings in a comparison, which is the number of distinguishable colours in a plot.
const RECORDINGS_MAX: usize = 7;

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    /// Results to compare, as recording.json files or their folders; the first is the baseline
    #[arg(value_name = "RESULTS", required = true, num_args = 2..=RECORDINGS_MAX)]
    recordings: Vec<PathBuf>,
    /// Compare the results even if they differ in this respect
    #[arg(long = "allow-different", value_name = "ASPECT", value_delimiter = ',')]
    allow: Vec<Allowed>,
    #[command(flatten)]
    out: Out,
    #[command(flatten)]
    png: PngArgs,
    #[command(flatten)]
    format: ReportFormat,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Allowed {
    /// The workload file
    Workload,
    /// The seed of random choices
    Seed,
    /// The machine that ran the load generator
    Machine,
}

impl Allowed {
    fn admits(self, aspect: Aspect) -> bool {
        matches!(
            (self, aspect),
            (Self::Workload, Aspect::Workload)
                | (Self::Seed, Aspect::Seed)
                | (Self::Machine, Aspect::Machine)
        )
    }
}

/// Writes the HTML page and prints the summary. Recordings that are not comparable are an error.
pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    let mut recordings: Vec<(String, Recording)> = Vec::new();
    let mut commits = Vec::new();
    for path in &arguments.recordings {
        if !path.exists() && super::one_line::server::is_target(&path.to_string_lossy()) {
            let why = "`compare` takes the results of runs; to compare two servers, write `cachebench bench A B`, or repeat --target of `run`";
            return Err(BadInput(why.to_owned()).into());
        }
        let (mut recording, provenance) =
            read::with_provenance(path).map_err(|error| BadInput(error.to_string()))?;
        commits.push(provenance);
        recording.sum_up_warnings();
        warn_if_incomplete(&mut recording);
        recordings.push((path.display().to_string(), recording));
    }
    require_comparable(&recordings, &arguments.allow)?;
    let mut figures = ComparisonFigures::new(&recordings);
    let name = format!("compare-{}", figures.workload);
    let folder = runs::folder(arguments.out.as_deref(), &name);
    let files = comparison::write(
        &recordings,
        &commits,
        &figures,
        &folder,
        arguments.png.wanted(),
    );
    let written = Written::at(&folder).and(|| files);
    figures.files = written.paths();
    let document = &figures.describe(&commits, &[]);
    publish(
        arguments.format.into(),
        Output::done(&figures, document, written),
    )
}

/// Adds a warning to the recording of an incomplete run, because a smaller load looks like a slower server.
fn warn_if_incomplete(recording: &mut Recording) {
    let why = match &recording.outcome {
        Outcome::Complete => return,
        Outcome::Interrupted => "it was interrupted",
        Outcome::Failed(why) => why.as_str(),
    };
    let warning = format!(
        "this run is incomplete, so a part of its load may be missing, and differences may be due to that: {why}"
    );
    recording.warnings.push(warning.into());
}

fn require_comparable(
    recordings: &[(String, Recording)],
    allowed: &[Allowed],
) -> anyhow::Result<()> {
    let Some(((name, first), others)) = recordings.split_first() else {
        return Ok(());
    };
    for (other_name, other) in others {
        // Speed on the virtual clock is not compared.
        let compares_speed = ![first, other]
            .iter()
            .any(|run| run.first_plan().target.has_virtual_clock());
        let mut found = obstacles(first, other, compares_speed);
        found.retain(|one| !allowed.iter().any(|allowed| allowed.admits(one.aspect)));
        if !found.is_empty() {
            return Err(BadInput(incomparable_message(name, other_name, &found)).into());
        }
        if matching_variants(first, other).is_empty() {
            let message = format!(
                "{name} and {other_name} have no variant in common, that is, no combination of `compare` values; record both with \
                 the same `compare` in the workload"
            );
            return Err(BadInput(message).into());
        }
    }
    Ok(())
}

/// Returns the error message for two recordings that are not comparable, with all differences and the option that
/// allows them.
fn incomparable_message(name: &str, other: &str, found: &[Difference]) -> String {
    let list = found.iter().map(|one| {
        let aspect = one.aspect.name();
        let what = match one.what == aspect {
            true => String::new(),
            false => format!(", {}", one.what),
        };
        format!("\n  {aspect}{what}: {} and {}", one.first, one.other)
    });
    let mut aspects: Vec<&str> = found.iter().map(|one| one.aspect.name()).collect();
    aspects.dedup();
    format!(
        "{name} and {other} differ in more than the server, so their results are not comparable:{}\n\
         To compare them anyway, add --allow-different {}",
        list.collect::<String>(),
        aspects.join(",")
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::recording::fixture;

    #[test]
    fn every_difference_to_an_incomplete_run_is_doubtful() {
        let doubtful = |outcome| {
            let mut other = fixture::zipf_read();
            other.outcome = outcome;
            warn_if_incomplete(&mut other);
            let recordings = [fixture::zipf_read(), other].map(|one| (String::new(), one));
            let figures = ComparisonFigures::new(&recordings);
            let mut rows = figures.rows.iter();
            let is_doubtful = rows.all(|row| !row.doubts[1].is_empty());
            (figures.recordings[1].warnings.len(), is_doubtful)
        };
        assert_eq!(doubtful(Outcome::Complete), (0, false));
        assert_eq!(doubtful(Outcome::Interrupted), (1, true));
        let lost = Outcome::Failed("part 3 of 3 was last heard 2 s after the start".to_owned());
        assert_eq!(doubtful(lost), (1, true));
    }
}
