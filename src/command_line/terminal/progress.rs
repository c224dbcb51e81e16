//! Shows the progress of a run on stderr: a live view on a terminal, one line per repetition in a log.

use cachebench_model::plan::Experiment;
use std::time::{Duration, Instant};

use unicode_truncate::UnicodeTruncateStr as _;

use super::live_history::History;
use super::long_step::LongStep;
use super::time_left::TimeLeft;
use super::{live_charts, progress_view};
use crate::command_line::terminal;
use cachebench_model::plan::Plan;
use cachebench_model::recording::records::PhaseRecord;
use cachebench_model::stats::format;
use cachebench_report::text::wrap;
use cachebench_runner as runner;
use cachebench_runner::{Event, Observer, PhaseLength, ServersNow};
use cachebench_workload::outline;

/// The most lines of notes above the live view, which can be redrawn only while it fits the terminal.
const PASSING_LINES: usize = 10;
/// The charts leave so many lines for the latest notes, such as events.
const LINES_BESIDE_CHARTS: usize = 3;

/// Minimum time between two updates of the live view.
pub(crate) const REDRAW_INTERVAL: Duration = Duration::from_millis(200);
/// Time between two progress lines in a log while a phase runs.
pub(crate) const LOG_INTERVAL: Duration = Duration::from_secs(30);

/// A shorter run needs no estimate of its length.
const LONG_RUN_S: f64 = 10.0;

/// Prints the events of a run, such as the start of a phase.
pub(crate) struct Progress {
    style: Style,
    variants: usize,
    /// Total number of repetitions, over all variants.
    runs: usize,
    /// Number of repetitions that have started.
    begun: usize,
    repetition: String,
    phase: String,
    extent: PhaseLength,
    /// A summary of each finished phase in the current repetition.
    ended: Vec<String>,
    /// The step between phases that is running.
    step: Option<LongStep>,
    started: Instant,
    time_left: TimeLeft,
    /// The events of each variant, such as failovers, in the order of their times.
    events: Vec<Vec<Planned>>,
    variant: usize,
    /// The events of the running phase that are still to come, the next one last.
    coming: Vec<Planned>,
    /// The notes so far, if they vanish with the live view.
    passing: Option<Vec<String>>,
    /// The unit of the throughput.
    unit: &'static str,
    history: History,
    /// The lines of the charts, with the columns and rows that they were drawn for.
    charts: Option<([usize; 2], Vec<String>)>,
}

/// An event of the workload.
#[derive(Clone)]
struct Planned {
    phase: usize,
    at_s: f64,
    what: String,
}

fn events(plan: &Plan) -> Vec<Planned> {
    let of_cluster = plan
        .events
        .iter()
        .map(|one| (one.phase, one.at, plan.worded(&one.deed)));
    let of_application = plan.application.iter().flat_map(|one| &one.events);
    let all =
        of_cluster.chain(of_application.map(|one| (one.phase, one.at, one.action.to_string())));
    let mut events: Vec<Planned> = all
        .map(|(phase, at, what)| Planned {
            phase,
            at_s: at.as_secs_f64(),
            what,
        })
        .collect();
    events.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
    events
}

enum Style {
    /// Nothing is printed, because of `--quiet`.
    Silent,
    /// A live view is shown on a terminal. Contains the time of its last update.
    Live(Option<Instant>),
    /// Lines are printed to a log. Contains the time of the last line.
    Log(Instant),
}

impl Progress {
    /// Creates the progress display for a run of `plan`.
    pub(crate) fn new(experiment: &Experiment, is_quiet: bool) -> Self {
        let style = match (is_quiet, terminal::is_interactive()) {
            (true, _) => Style::Silent,
            (false, true) => Style::Live(None),
            (false, false) => Style::Log(Instant::now()),
        };
        let (repetition, phase) = (String::new(), String::new());
        let runs = experiment.runs();
        Self {
            style,
            variants: experiment.variants.len(),
            runs,
            begun: 0,
            repetition,
            phase,
            extent: PhaseLength::Requests(0),
            ended: Vec::new(),
            step: None,
            started: Instant::now(),
            time_left: TimeLeft::new(experiment, runs),
            events: experiment.plans().map(events).collect(),
            variant: 0,
            coming: Vec::new(),
            passing: None,
            unit: experiment
                .first()
                .throughput_unit(&experiment.first().phases),
            history: History::default(),
            charts: None,
        }
    }

    /// Like [`Self::new`], but only early warnings remain on a terminal. A log also gets signs of life.
    pub(crate) fn passing(experiment: &Experiment, is_quiet: bool) -> Self {
        let mut progress = Self::new(experiment, is_quiet);
        progress.passing = Some(vec![outline(experiment)]);
        progress
    }

    fn passing_lines(&self, columns: usize, most: usize) -> Vec<String> {
        let room = columns.saturating_sub(1);
        let notes: Vec<String> = self
            .passing
            .iter()
            .flatten()
            .map(|note| wrap(note, "  ", room))
            .collect();
        let lines = notes.iter().flat_map(|note| note.lines());
        let older = lines
            .clone()
            .count()
            .saturating_sub(most.min(PASSING_LINES));
        lines
            .skip(older)
            .map(|line| line.unicode_truncate(room).0.to_owned())
            .collect()
    }

    fn began(&mut self, variant: usize, label: &str) {
        self.end_repetition();
        self.variant = variant;
        self.history = History::default();
        self.time_left
            .repetition_began(self.started.elapsed().as_secs_f64());
        self.begun += 1;
        let run = format!("run {} of {}", self.begun, self.runs);
        self.repetition = if self.variants > 1 {
            format!("{label}, {run}")
        } else {
            run
        };
    }

    /// Returns `name` with the current repetition, if there are several.
    fn title(&self, name: &str) -> String {
        match self.runs > 1 && self.begun > 0 {
            true => format!("{name}, {}", self.repetition),
            false => name.to_owned(),
        }
    }

    fn phase_began(&mut self, phase: usize, name: &str, extent: PhaseLength) {
        self.time_left
            .phase_began(phase, self.started.elapsed().as_secs_f64());
        let events = self.events.get(self.variant).into_iter().flatten();
        self.coming = events
            .filter(|one| one.phase == phase)
            .rev()
            .cloned()
            .collect();
        (self.phase, self.extent) = (name.to_owned(), extent);
        self.history.begin_phase(name);
        self.charts = None;
        self.draw(&runner::Progress::default(), true);
    }

    /// Updates the live view if there is one and its last update is old enough, or if `at_once` is set.
    fn draw(&mut self, progress: &runner::Progress, at_once: bool) {
        let Style::Live(last) = &mut self.style else {
            return;
        };
        if at_once || last.is_none_or(|last| last.elapsed() >= REDRAW_INTERVAL) {
            *last = Some(Instant::now());
            let title = self.title(&self.phase);
            let columns = terminal::stderr_columns();
            let mut lines = progress_view::lines(&title, self.extent, progress, columns);
            let next = self
                .coming
                .last()
                .map(|one| (one.what.as_str(), one.at_s - progress.elapsed_s));
            lines.extend(progress_view::outlook(self.left_s(progress), next, columns));
            // The cursor cannot return to a line that has left the screen.
            let rows = terminal::stderr_rows().saturating_sub(1);
            let room = [
                progress_view::room(columns),
                rows.saturating_sub(lines.len() + LINES_BESIDE_CHARTS),
            ];
            lines.extend_from_slice(self.charts(room));
            let notes = self.passing_lines(columns, rows.saturating_sub(lines.len()));
            terminal::show(&[notes, lines].concat());
        }
    }

    /// Drawing takes far longer than the other lines, so it waits for a new moment or another size.
    fn charts(&mut self, room: [usize; 2]) -> &[String] {
        self.charts.take_if(|(drawn_for, _)| *drawn_for != room);
        let [columns, rows] = room;
        &self
            .charts
            .get_or_insert_with(|| {
                (
                    room,
                    live_charts::lines(&self.history, self.unit, columns, rows),
                )
            })
            .1
    }

    fn left_s(&self, progress: &runner::Progress) -> Option<f64> {
        self.time_left
            .seconds(self.extent, progress, self.started.elapsed().as_secs_f64())
    }

    fn progress(&mut self, progress: &runner::Progress) {
        while let Some(event) = self.coming.pop_if(|one| one.at_s <= progress.elapsed_s) {
            let place = self.title(&self.phase);
            self.print_line(&format!(
                "{place}, at {}: {}",
                format::seconds(event.at_s),
                event.what
            ));
        }
        self.draw(progress, false);
        if let Style::Log(last) = &mut self.style
            && last.elapsed() >= LOG_INTERVAL
        {
            *last = Instant::now();
            let elapsed = format::seconds(progress.elapsed_s.floor());
            let left = self.left_s(progress).map(progress_view::time_left);
            let left = left.map_or_else(String::new, |left| format!("; {left}"));
            terminal::note(&format!(
                "{}: {} running for {elapsed}, {}{left}",
                self.repetition,
                self.phase,
                rates(progress, self.unit)
            ));
        }
    }

    fn phase_ended(&mut self, record: &PhaseRecord) {
        if record.due > 0 {
            let errors = record.failed();
            let errors = if errors > 0 {
                format!(", {} errors", format::count(errors))
            } else {
                String::new()
            };
            self.ended.push(format!(
                "{} {} {}{errors}",
                record.name,
                format::short(record.throughput),
                self.unit
            ));
        }
    }

    /// Writes the log line with the results of a finished repetition.
    fn end_repetition(&mut self) {
        let ended = std::mem::take(&mut self.ended);
        if let (Style::Log(last), false) =
            (&mut self.style, ended.is_empty() || self.passing.is_some())
        {
            *last = Instant::now();
            terminal::note(&format!("{}: {}", self.repetition, ended.join("; ")));
        }
    }

    /// Prints a line above the live view.
    fn print_line(&mut self, text: &str) {
        if let Some(notes) = &mut self.passing {
            notes.push(text.to_owned());
        } else if !matches!(self.style, Style::Silent) {
            terminal::note(text);
        }
    }

    /// Prints a warning at once if it may be a reason to stop the run. Other warnings are part of the result.
    fn warn(&self, text: &str) {
        if self.begun == 0 && !matches!(self.style, Style::Silent) {
            terminal::warning(text);
        }
    }
}

impl Observer for Progress {
    fn on_distance(&mut self, round_trip_s: f64, length_s: f64, has_batches: bool) {
        if matches!(self.style, Style::Silent) || length_s < LONG_RUN_S && !has_batches {
            return;
        }
        let batches = if has_batches {
            "; speed does not count, so requests are sent in batches where possible"
        } else {
            ""
        };
        let text = format!(
            "the round trip to the server is {}, so the run will take at least {}{batches}",
            format::seconds(round_trip_s),
            format::long_seconds(length_s.floor().max(1.0))
        );
        terminal::note(&wrap(&text, "  ", terminal::stderr_columns()));
    }

    fn on_step(&mut self, name: &str) {
        // The step before must have erased its line before the next one draws.
        self.step = None;
        let is_quiet = matches!(self.style, Style::Silent);
        self.step = Some(LongStep::begin(&self.title(name), is_quiet));
    }

    fn on_servers(&mut self, progress: &runner::Progress, servers: &dyn Fn() -> ServersNow) {
        if matches!(self.style, Style::Live(_)) && self.history.add(progress, servers) {
            self.charts = None;
        }
    }

    fn on(&mut self, event: Event<'_>) {
        if !matches!(event, Event::Warning(_)) {
            self.step = None;
        }
        match event {
            Event::Connected { server } => {
                self.end_repetition();
                self.time_left.skips_pauses = server.clock == "virtual";
                self.print_line(&format!("server: {}", server.product()));
            }
            Event::Calibrating { keys } => self.on_step(&format!(
                "measuring the maxmemory that fits {} keys",
                format::count(keys)
            )),
            Event::Calibrated {
                label,
                maxmemory_bytes,
                fitting_keys,
            } => {
                self.print_line(&format!(
                    "maxmemory: {} bytes, enough for {} keys{}",
                    format::count(maxmemory_bytes),
                    format::count(fitting_keys),
                    label.map(|label| format!(" ({label})")).unwrap_or_default()
                ));
            }
            Event::StartingDatabase => self.on_step("filling the database"),
            Event::DatabaseReady { name, page_s } => self.print_line(&format!(
                "database: {name}, {} for a page",
                format::seconds(page_s)
            )),
            Event::RepetitionBegan { variant, label, .. } => self.began(variant, label),
            Event::PhaseBegan {
                phase,
                name,
                extent,
            } => self.phase_began(phase, name, extent),
            Event::Progress(progress) => self.progress(progress),
            Event::PhaseEnded { record, .. } => self.phase_ended(record),
            Event::Probed { .. } => {}
            Event::Warning(text) => self.warn(text),
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.step = None;
        self.end_repetition();
        if let Style::Live(_) = self.style {
            terminal::show(&[]);
        }
    }
}

/// Formats the current rates, for example `52.3k requests/s, hit ratio 94.7%, 12 errors`.
fn rates(progress: &runner::Progress, unit: &str) -> String {
    let mut parts = vec![format!("{} {unit}", format::short(progress.rate))];
    parts.extend(
        progress
            .hit_ratio
            .map(|ratio| format!("hit ratio {}", format::percent(ratio))),
    );
    if progress.so_far.deliveries.count() > 0 {
        parts.push(format!(
            "{} deliveries/s",
            format::short(progress.delivery_rate)
        ));
    }
    let errors = progress.so_far.counts.errors;
    if errors > 0 {
        parts.push(format!("{} errors", format::count(errors)));
    }
    parts.join(", ")
}
