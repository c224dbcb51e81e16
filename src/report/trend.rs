//! Shows one metric over many recordings and finds significant changes. This is for information only and not for gates,
//! because changes of the machine look the same as changes of the server.

use std::io::Write as _;
use std::path::{Path, PathBuf};

use schemars::JsonSchema;
use serde::Serialize;

use super::ReportError;
use super::document::{
    Block, Cell, Column, Document, MISSING, Section, TableOf, Text, Tone, detail, literal, prose,
    time,
};
use super::plot_files::{self, Pngs};
use cachebench_files::own_files;
use cachebench_files::write::write_file;
use cachebench_model::plan::Unit;
use cachebench_model::plan::metric::{AnyMetric, FigureKind, Topic};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::provenance::Provenance;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_model::stats::change_points::{ChangePoint, MEASUREMENTS_MIN};
use cachebench_model::stats::format;
use cachebench_plot as plot;
use cachebench_plot::Svg;
use cachebench_plot::trend::Marks;
use cachebench_stored::read::RECORDING_FILE;
use cachebench_verdicts::difference::runs::{self, Side};
use cachebench_verdicts::difference::{Difference, Doubt};
use cachebench_verdicts::gate::comparable::{self, Aspect, matching_variants};
use cachebench_verdicts::gate::settings;
use cachebench_verdicts::history;

const PAGE_FILE: &str = "trend.html";

/// A sentence or a cell names so many changed settings.
const SETTINGS_SHOWN: usize = 3;

/// The name and version of the trend's JSON format.
pub const SCHEMA: &str = "cachebench.trend/1";

/// The trend of one metric over many recordings.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(title = "TrendFigures")]
pub struct History {
    /// The name and version of this JSON format, [`SCHEMA`].
    pub schema: String,
    /// Name of the workload.
    pub workload: String,
    /// The metric as written on the command line.
    pub metric: String,
    /// The label of the variant that the trend shows.
    #[serde(rename = "cell")]
    pub variant: String,
    /// The unit of the measured values.
    pub unit: Unit,
    /// The measurements of the metric, one per recording, oldest first.
    pub points: Vec<Point>,
    /// The recordings at which the mean of the metric has changed significantly.
    pub changes: Vec<Level>,
    /// The recordings that the trend does not contain, each with the reason.
    pub left_out: Vec<String>,
    /// The paths of the files with the plot and the HTML page.
    pub files: Vec<String>,
    /// The commit and the branch of each of `points`.
    commits: Vec<Provenance>,
    /// Where each of `changes` has happened.
    changed_at: Vec<Step>,
    /// The indices of the `points` whose load reached the server in another way than that of the point before, as through a Unix
    /// socket. Changes are looked for only among the points of one way.
    method_changes: Vec<usize>,
    /// For each of `points`, the settings that differ from those of the point before, which is `first`.
    changed_settings: Vec<Vec<comparable::Difference>>,
    /// How the newest of `points` clearly differs from the one before, if values vary and no later run has confirmed that yet.
    unconfirmed: Option<Difference>,
    /// The number of runs like the newest in which a change can be found, if there are fewer.
    #[serde(skip)]
    runs_needed: Option<usize>,
}

/// The measurement of the metric in one recording.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct Point {
    /// The file of the recording.
    pub path: String,
    /// When the run that made the recording started.
    pub started_at: String,
    /// The name and version of the server.
    pub server: String,
    /// The value of the metric in the recording; absent if it is the time of a recovery that did not happen before
    /// the end of the phase, or of a lost delivery.
    pub value: Option<f64>,
    /// The warnings of the run that concern this metric.
    pub warnings: Vec<String>,
}

/// A significant change of the metric's mean.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct Level {
    /// Index of the first measurement after the change, in the list of measurements.
    pub index: usize,
    /// When the first run after the change started.
    pub started_at: String,
    /// Mean of the metric between the previous change and this one; absent if a recovery did not happen or a delivery
    /// was lost.
    pub before: Option<f64>,
    /// Mean of the metric between this change and the next one; absent if a recovery did not happen or a delivery was
    /// lost.
    pub after: Option<f64>,
    /// The probability that such a difference occurs by chance.
    pub p_value: f64,
}

/// The commits on both sides of a change. If runs have skipped commits, one of those can be the cause.
#[derive(Debug, Serialize, JsonSchema)]
struct Step {
    /// The first run after the change.
    #[serde(flatten)]
    first: Provenance,
    /// The last run before the change.
    previous: Provenance,
    /// Whether the change is for the better or the worse.
    difference: Difference,
}

impl History {
    /// Collects the values of the metric from `recordings`, which are in time order and given with their file names. Skips those that
    /// cannot be compared with the newest one. `provenance` gives that of the recording with a path.
    pub fn of(
        recordings: &[(String, Recording)],
        question: &Question<'_>,
        provenance: impl Fn(&str) -> Option<Provenance>,
    ) -> Option<Self> {
        let (_, newest) = recordings.last()?;
        let (points, runs, left_out) = comparable_points(recordings, newest, question);
        // The user has asked about this very metric, so no other one makes up for it.
        let metric =
            Selector::of(newest.first_plan(), question.metric).map(|selector| runs::Metric {
                may_be_traded: false,
                ..runs::Metric::of(newest.first_plan(), selector)
            });
        let steps = metric
            .map(|metric| history::steps(metric, &runs, &values(&points)))
            .unwrap_or_default();
        let methods = metric
            .map(|metric| history::methods(metric, &runs))
            .unwrap_or_default();
        let commits: Vec<_> = points
            .iter()
            .map(|one| provenance(&one.path).unwrap_or_default())
            .collect();
        let changed_at = steps.changes.iter().map(|step| Step {
            first: commits[step.change.index].clone(),
            previous: commits[step.change.index - 1].clone(),
            difference: step.difference,
        });
        let changed = runs
            .windows(2)
            .map(|pair| settings::changed(pair[0].run, pair[1].run));
        let like_newest = methods
            .iter()
            .filter(|method| Some(*method) == methods.last())
            .count();
        Some(Self {
            changed_at: changed_at.collect(),
            commits,
            method_changes: (1..methods.len())
                .filter(|index| methods[*index] != methods[index - 1])
                .collect(),
            changed_settings: runs
                .first()
                .map(|_| Vec::new())
                .into_iter()
                .chain(changed)
                .collect(),
            unconfirmed: steps.unconfirmed,
            runs_needed: (!steps.are_exact && like_newest < MEASUREMENTS_MIN)
                .then_some(MEASUREMENTS_MIN),
            schema: SCHEMA.to_owned(),
            workload: newest.first_plan().name.clone(),
            metric: question.text.to_owned(),
            variant: newest
                .variants
                .get(question.variant)
                .map_or_else(String::new, |variant| variant.label.clone()),
            unit: question.metric.definition().unit,
            changes: steps
                .changes
                .iter()
                .filter_map(|step| level(&step.change, &points))
                .collect(),
            points,
            left_out,
            files: Vec::new(),
        })
    }

    /// Says what the user has changed before the point with this `index`.
    fn settings_at(&self, index: usize) -> Option<String> {
        let changed = self
            .changed_settings
            .get(index)
            .filter(|all| !all.is_empty())?;
        let each = changed
            .iter()
            .map(|one| format!("{} from {} to {}", one.what, one.first, one.other));
        Some(format::list(&each.collect::<Vec<_>>(), SETTINGS_SHOWN))
    }

    fn method_note(&self) -> Option<String> {
        let point = self.points.get(*self.method_changes.last()?)?;
        Some(format!(
            " From {} on, the load reached the server in another way (a Unix socket or a shared core). Only runs that were measured alike are compared.",
            point.place()
        ))
    }

    /// Names the oldest and the newest run.
    fn span(&self) -> Option<String> {
        let points = &self.points;
        Some(format!(
            "From {}{} to {}{}",
            points.first()?.place(),
            crate::at_commit(self.commits.first()),
            points.last()?.place(),
            crate::at_commit(self.commits.last())
        ))
    }
}

impl Point {
    /// The folder of the recording, or its file if that has a name of its own.
    fn place(&self) -> &str {
        let folder = self
            .path
            .strip_suffix(RECORDING_FILE)
            .and_then(|rest| rest.strip_suffix('/'));
        folder.unwrap_or(&self.path)
    }
}

impl Level {
    fn change_point(&self) -> ChangePoint {
        ChangePoint {
            index: self.index,
            before: self.before.unwrap_or(f64::INFINITY),
            after: self.after.unwrap_or(f64::INFINITY),
            p_value: self.p_value,
        }
    }
}

impl Step {
    fn place(&self) -> Option<String> {
        let commit = self.first.revision()?;
        Some(match self.previous.short_commit() {
            _ if self.first.commit == self.previous.commit => {
                format!("between two runs of commit {commit}")
            }
            Some(previous) => format!("at commit {commit}, after {previous}"),
            None => format!("at commit {commit}"),
        })
    }
}

/// The metric and the variant that the trend shows.
#[derive(Debug, Clone, Copy)]
pub struct Question<'a> {
    /// The metric that the trend shows.
    pub metric: AnyMetric,
    /// The metric as written on the command line.
    pub text: &'a str,
    /// Index of the variant in the newest recording.
    pub variant: usize,
}

impl History {
    /// Names each run by its commit, or else by its folder. Returns `None` for fewer than two runs.
    pub(crate) fn plot(&self) -> Option<Svg> {
        let changed = (0..self.points.len()).filter(|index| self.settings_at(*index).is_some());
        let marks = Marks {
            methods: &self.method_changes,
            settings: &changed.collect::<Vec<_>>(),
        };
        let names = self
            .points
            .iter()
            .zip(&self.commits)
            .map(|(point, commit)| {
                let place = point.place();
                commit
                    .short_commit()
                    .unwrap_or_else(|| place.rsplit('/').next().unwrap_or(place))
            });
        let names: Vec<&str> = names.collect();
        let means = if self.changes.is_empty() {
            ""
        } else {
            " The orange lines are the levels between significant changes."
        };
        let values = values(&self.points);
        let never = match values.contains(&f64::INFINITY) {
            true => " Dots at the upper edge mean \u{201c}never\u{201d}.",
            false => "",
        };
        let how_to_read = format!(
            "{}, {}: each dot is one run.{means}{never}",
            self.workload, self.variant
        );
        let trend = plot::trend::Trend {
            title: &self.metric,
            how_to_read: &how_to_read,
            values: &values,
            changes: &self
                .changes
                .iter()
                .map(Level::change_point)
                .collect::<Vec<_>>(),
        };
        plot::trend::draw_named(&trend, &names, marks, |value| self.say(finite(value)))
    }

    /// Formats a measurement or a mean.
    fn say(&self, value: Option<f64>) -> String {
        value.map_or_else(|| "never".to_owned(), |value| self.unit.format(value))
    }
}

/// Returns the points of the trend, their runs, and a reason for each recording that is left out.
fn comparable_points<'a>(
    recordings: &'a [(String, Recording)],
    newest: &Recording,
    question: &Question<'_>,
) -> (Vec<Point>, Vec<Side<'a>>, Vec<String>) {
    let (mut points, mut runs, mut left_out) = (Vec::new(), Vec::new(), Vec::new());
    for (path, one) in recordings {
        match value(newest, one, question) {
            Ok((value, run)) => {
                runs.push(run);
                points.push(Point {
                    path: path.clone(),
                    started_at: one.started_at.clone(),
                    server: one.of_all_servers(|server| server.product()),
                    value: finite(value),
                    warnings: warnings(run, question),
                });
            }
            Err(why) => left_out.push(format!("{path}: {why}")),
        }
    }
    (points, runs, left_out)
}

/// Returns `None` for an infinite value, which JSON cannot contain.
fn finite(value: f64) -> Option<f64> {
    Some(value).filter(|value| value.is_finite())
}

/// Returns the measurements. The time of a recovery that did not happen, or of a lost delivery, is infinite.
fn values(points: &[Point]) -> Vec<f64> {
    let values = points.iter().map(|point| point.value);
    values.map(|value| value.unwrap_or(f64::INFINITY)).collect()
}

/// Writes the plot to `file`, with an HTML page and `answer.png` next to it. Writes nothing for fewer than two measurements. Returns the
/// names of the files.
pub fn write_history(
    history: &History,
    file: &Path,
    pngs: Pngs,
) -> Result<Vec<PathBuf>, ReportError> {
    let Some(svg) = history.plot() else {
        return Ok(Vec::new());
    };
    let page = file.with_file_name(PAGE_FILE);
    let report = describe(history, Some(svg.clone()));
    let mut files = vec![
        write_file(file, |out| out.write_all(svg.for_file().as_bytes()))?,
        plot_files::write_page(&report, &page)?,
    ];
    files.extend(plot_files::write_answer(
        &report,
        file.parent().unwrap_or(file),
    )?);
    let png = file.with_extension("png");
    if pngs == Pngs::All || own_files::is_ours(&png) && !files.contains(&png) {
        files.extend(plot_files::write_png(&svg, &png)?);
    }
    Ok(files)
}

/// Describes the trend with its plot, the significant changes and all measurements.
pub fn describe(history: &History, svg: Option<Svg>) -> Document {
    let has_commits = history.commits.iter().any(|one| one.commit.is_some());
    let measurements = TableOf::new((1_usize..).zip(&history.points))
        .column("recording", |(number, one)| {
            Text::from(format!("{number} ")) + literal(&one.path)
        })
        .column_if(has_commits, "commit", |(number, _)| {
            history
                .commits
                .get(number - 1)
                .and_then(Provenance::revision)
        })
        .column("started", |(_, one)| time(&one.started_at))
        .column("server", |(_, one)| one.server.clone())
        .column("value", |(_, one)| {
            let warnings = one.warnings.iter();
            let warnings = warnings.map(|warning| Text::from("Warning: ") + prose(warning));
            Cell::from(history.say(one.value)).remarks(warnings)
        });
    let plot = svg.map(|svg| Block::Plot {
        id: Some("trend"),
        svg,
    });
    let changed = history
        .points
        .iter()
        .enumerate()
        .filter_map(|(index, point)| {
            let commit = crate::at_commit(history.commits.get(index));
            Some(literal(point.place()) + format!("{commit}: {}", history.settings_at(index)?))
        });
    let skipped = history.left_out.iter().map(|why| format!("Skipped {why}"));
    Document {
        name: format!("{} over time – cachebench", history.metric),
        title: format!(
            "{} of {} ({})",
            history.metric, history.workload, history.variant
        )
        .into(),
        subject: detail(history.span().unwrap_or_default()),
        answer: (answer(history)
            + &newest_change(history).unwrap_or_default()
            + &newest_unconfirmed(history).unwrap_or_default()
            + &history.method_note().unwrap_or_default())
            .into(),
        sections: vec![
            Section::default().with_all(plot),
            changes(history, has_commits),
            Section::headed("Changed settings").with(Block::List(
                changed.map(|text| (Tone::Plain, text)).collect(),
            )),
            Section::new("Measurements")
                .folded_if(history.points.len() > 12)
                .detail(measurements)
                .brief(Block::list(Tone::Caution, newest_warning(history)))
                .with(Block::list(Tone::Quiet, skipped)),
        ],
        ..Document::default()
    }
}

fn changes(history: &History, has_commits: bool) -> Section {
    let has_p_values = history.changes.iter().any(|change| change.p_value > 0.0);
    let table = TableOf::new(history.changes.iter().zip(&history.changed_at))
        .column_if(has_commits, "commit", |(_, step)| {
            step.first.short_commit().map(str::to_owned)
        })
        .column("first run after the change", |(one, _)| {
            time(&one.started_at)
        })
        .column("mean before", |(one, _)| history.say(one.before))
        .column("mean after", |(one, _)| history.say(one.after))
        .column(Column::words("verdict"), |(_, step)| {
            crate::difference::word(step.difference)
        })
        .column_if(
            has_p_values,
            Column::figures("p-value").if_room(),
            |(one, _)| format!("{:.1e}", one.p_value),
        );
    Section::new("Changes").with(table)
}

fn answer(history: &History) -> String {
    let count = history.points.len();
    let newest = history.points.last();
    let newest = newest.map_or(MISSING.to_owned(), |point| history.say(point.value));
    let is_unclear = |step: &Step| matches!(step.difference, Difference::Unclear(_));
    let kind = if history.changed_at.iter().any(is_unclear) {
        ""
    } else {
        "significant "
    };
    let changes = match (history.changes.len(), history.runs_needed) {
        (0, Some(needed)) => {
            let which = if count < needed {
                ""
            } else {
                " like the newest"
            };
            format!("At least {needed} recordings{which} are needed to find a change.")
        }
        (0, None) => "No significant change.".to_owned(),
        (1, _) => format!("One {kind}change."),
        (many, _) => format!("{many} {kind}changes."),
    };
    format!(
        "{}, newest value {newest}. {changes}",
        cachebench_support::words::counted(count as u64, "recording")
    )
}

/// A sentence that names the commit of the newest change.
fn newest_change(history: &History) -> Option<String> {
    let step = history.changed_at.last()?;
    let change = history.changes.last()?;
    let release = match step.first.behaviour == step.previous.behaviour {
        true => "",
        false => {
            " That run also had another release of cachebench, whose results can differ by design."
        }
    };
    let doubt = match step.difference {
        Difference::Unclear(Doubt::Chance | Doubt::Luck) => {
            " Other seeds may vary as much.".to_owned()
        }
        Difference::Unclear(why) => format!(
            " That is unclear, because {}.",
            crate::difference::doubt(why)
        ),
        _ => String::new(),
    };
    Some(format!(
        " The mean {}went from {} to {} {}.{}{doubt}{release}",
        if history.changes.len() > 1 {
            "last "
        } else {
            ""
        },
        history.say(change.before),
        history.say(change.after),
        step.place()
            .or_else(|| Some(format!("at {}", history.points.get(change.index)?.place())))?,
        history
            .settings_at(change.index)
            .map_or(String::new(), |text| format!(" That run changed {text}."))
    ))
}

fn newest_unconfirmed(history: &History) -> Option<String> {
    let ([.., before, _], Some(_)) = (history.points.as_slice(), history.unconfirmed) else {
        return None;
    };
    Some(format!(
        " The newest run{} clearly differs from the {} of the run before, but no later run has confirmed that yet.",
        crate::at_commit(history.commits.last()),
        history.say(before.value)
    ))
}

fn newest_warning(history: &History) -> Option<String> {
    let points = history.points.iter();
    let warnings: Vec<&String> = points.filter_map(|point| point.warnings.first()).collect();
    Some(format!(
        "{} of {} runs have a warning about this metric. The newest warning: {}",
        warnings.len(),
        history.points.len(),
        warnings.last()?
    ))
}

fn level(change: &ChangePoint, points: &[Point]) -> Option<Level> {
    Some(Level {
        index: change.index,
        started_at: points.get(change.index)?.started_at.clone(),
        before: finite(change.before),
        after: finite(change.after),
        p_value: change.p_value,
    })
}

/// Returns the value of the metric in the recording `one` with its variant, or the reason to skip this recording. The time of
/// a recovery that did not happen, or of a lost delivery, is infinite.
fn value<'a>(
    newest: &Recording,
    one: &'a Recording,
    question: &Question<'_>,
) -> Result<(f64, Side<'a>), String> {
    let selector = Selector::of(newest.first_plan(), question.metric);
    let is_speed =
        selector.is_some_and(|selector| runs::Metric::of(newest.first_plan(), selector).is_speed);
    if let Some(comparable::Difference { aspect, what, .. }) =
        comparable::obstacles(newest, one, is_speed).first()
    {
        return Err(match aspect.name() {
            _ if *aspect == Aspect::Machine => {
                "it ran on another machine than the newest recording".to_owned()
            }
            name if name == what => format!("its {name} differs from that of the newest recording"),
            name => format!("its {name} ({what}) differs from that of the newest recording"),
        });
    }
    if one.outcome != Outcome::Complete {
        return Err("its run was interrupted or failed".to_owned());
    }
    let variants = matching_variants(newest, one);
    let partner = variants.iter().find(|(mine, _)| *mine == question.variant);
    let variant = partner
        .and_then(|(_, theirs)| one.variants.get(*theirs))
        .ok_or_else(|| {
            let wanted = newest.variants.get(question.variant);
            let label = wanted.map_or("", |variant| variant.label.as_str());
            format!("it does not contain the variant `{label}`")
        })?;
    let value =
        Selector::of(one.first_plan(), question.metric).and_then(|metric| metric.value(variant));
    let value = value.map(|value| (value, Side { run: one, variant }));
    value.ok_or_else(|| match question.metric {
        AnyMetric::Phase(phase, _, measure) if measure.topic() == Topic::Recovery => {
            let phase = one.first_plan().phases.get(phase);
            let name = phase.map_or("", |phase| phase.name.as_str());
            variant.why_no_recovery(name).to_owned()
        }
        _ => format!("it has no value for `{}`", question.text),
    })
}

/// Returns the warnings of a run that concern the metric of the trend.
fn warnings(Side { run, variant }: Side<'_>, question: &Question<'_>) -> Vec<String> {
    let (phase, kind) = (
        Selector::of(run.first_plan(), question.metric).and_then(Selector::phase),
        question.metric.definition().kind,
    );
    let about = run.warnings_about(&variant.label, phase, kind);
    let texts = about.iter().filter_map(|index| run.warnings.get(*index));
    let batched = super::load::batch_note(run).filter(|_| kind == FigureKind::Speed);
    texts
        .map(|warning| warning.told())
        .chain(batched.map(str::to_owned))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::metric::{Part, PhaseMeasure};
    use cachebench_model::recording::fixture::{failover, zipf_read};

    fn recordings(count: usize) -> Vec<(String, Recording)> {
        let recording = |index: usize| {
            let mut one = zipf_read();
            one.started_at = format!("2026-11-{:02}T13:00:00Z", index + 1);
            let level = if index < count / 2 { 1.0 } else { 0.7 };
            one.variants[0].repetitions[0].phases[0].throughput =
                50_000.0 * level + (index % 3) as f64 * 100.0;
            (format!("{index}/recording.json"), one)
        };
        (0..count).map(recording).collect()
    }

    fn question() -> Question<'static> {
        Question {
            metric: AnyMetric::Phase(0, Part::Whole, PhaseMeasure::Throughput),
            text: "save.throughput",
            variant: 0,
        }
    }

    /// Adds phases to the plan of the test recording, which has none. Metrics are looked up by the phase names in the
    /// plan.
    fn with_phase(mut recordings: Vec<(String, Recording)>) -> Vec<(String, Recording)> {
        let plan =
            cachebench_workload::parse("keys: { count: 9 }\nphases: [{ save: {} }]\n").unwrap();
        let plans = recordings
            .iter_mut()
            .flat_map(|(_, one)| one.experiment.plans_mut());
        plans.for_each(|own| own.phases.clone_from(&plan.first().phases));
        recordings
    }

    #[test]
    fn a_significant_change_is_found_and_drawn() {
        let figures = History::of(&with_phase(recordings(30)), &question(), |_| None).unwrap();
        assert_eq!((figures.points.len(), figures.changes.len()), (30, 1));
        assert_eq!(figures.changes[0].index, 15);
        let plain = anstream::adapter::strip_str(&crate::document::terminal::render(
            &describe(&figures, None),
            80,
        ))
        .to_string();
        assert!(
            plain.contains("2026-11-16 13:00:00 UTC") && plain.contains("35.1k/s"),
            "{plain}"
        );
        assert!(figures.plot().unwrap().contains("50.1k/s → 35.1k/s"));
        let folder = tempfile::tempdir().unwrap();
        let files =
            write_history(&figures, &folder.path().join("picture.svg"), Pngs::Answer).unwrap();
        let page = std::fs::read_to_string(&files[1]).unwrap();
        assert!(page.contains("One significant change.") && page.contains("<svg"));
        let schema = crate::schema_of::<History>().to_value();
        jsonschema::validate(&schema, &serde_json::to_value(figures).unwrap()).unwrap();
    }

    #[test]
    fn a_recovery_that_never_happened_is_the_worst_value() {
        let yaml = "
target: { embedded-cluster: { replicas: 1 } }
keys: { count: 10 }
phases: [ save, mix: { operations: get, for: 30s } ]
events: [ { phase: mix, at: 7s, kill: master 1 } ]
";
        let mut one = failover();
        one.experiment = cachebench_workload::parse(yaml).unwrap();
        let recording = |index: u32| {
            let mut one = one.clone();
            let recovery_s = (index < 8).then(|| 2.4 + f64::from(index % 3) * 0.1);
            cachebench_model::recording::fixture::recover(
                &mut one.variants[0].repetitions[0],
                recovery_s,
                Some(2.1),
            );
            (format!("{index}/recording.json"), one)
        };
        let recordings: Vec<_> = (0..12).map(recording).collect();
        let recovery = Question {
            metric: AnyMetric::Phase(1, Part::Whole, PhaseMeasure::Recovery),
            text: "mix.recovery",
            variant: 0,
        };
        let figures = History::of(&recordings, &recovery, |_| None).unwrap();
        assert_eq!((figures.points.len(), figures.changes.len()), (12, 1));
        assert_eq!(
            (figures.changes[0].index, figures.changes[0].after),
            (8, None)
        );
        let plain = anstream::adapter::strip_str(&crate::document::terminal::render(
            &describe(&figures, None),
            80,
        ))
        .to_string();
        assert!(plain.contains("newest value never"), "{plain}");
        let svg = figures.plot().unwrap();
        assert!(svg.contains("→ never"), "{svg:?}");
        let schema = crate::schema_of::<History>().to_value();
        jsonschema::validate(&schema, &serde_json::to_value(figures).unwrap()).unwrap();
    }

    #[test]
    fn incomparable_recordings_are_skipped_with_a_reason() {
        let mut recordings = with_phase(recordings(5));
        for own in recordings[1].1.experiment.plans_mut() {
            own.seed = 7;
        }
        recordings[2].1.machine.cores = 64;
        recordings[3].1.outcome = Outcome::Interrupted;
        let figures = History::of(&recordings, &question(), |_| None).unwrap();
        assert_eq!(figures.points.len(), 2);
        assert_eq!(
            figures.left_out,
            [
                "1/recording.json: its seed differs from that of the newest recording",
                "2/recording.json: it ran on another machine than the newest recording",
                "3/recording.json: its run was interrupted or failed"
            ]
        );
        assert!(History::of(&[], &question(), |_| None).is_none());
    }

    #[test]
    fn another_way_to_the_server_is_marked_and_is_no_change() {
        for (first_with_socket, expected) in [(15, vec![]), (3, vec![15])] {
            let mut recordings = with_phase(recordings(30));
            for (_, recording) in &mut recordings[first_with_socket..] {
                recording.variants[0].repetitions[0].phases[0].unix_socket = true;
            }
            let figures = History::of(&recordings, &question(), |_| None).unwrap();
            let changes: Vec<usize> = figures.changes.iter().map(|change| change.index).collect();
            assert_eq!((figures.points.len(), changes), (30, expected));
            let history = History::of(&recordings, &question(), |_| None).unwrap();
            assert_eq!(history.method_changes, [first_with_socket]);
            assert!(figures.plot().unwrap().contains("measured differently"));
        }
    }
}
