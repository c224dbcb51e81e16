//! The result of a gate of two traces: its checks, the causes, and the table of before and after.

use schemars::JsonSchema;
use serde::Serialize;

use super::first_line::Rank;
use super::sections::{mark, with_checks};
use super::{Check, Explained, Kind, Passage};
use crate::document::{
    self, Block, Cell, Column, MISSING, Section, TableOf, Text, Tone, as_code, literal, prose,
};
use crate::key_patterns::ttls;
use cachebench_model::stats::format;
use cachebench_model::usage::{NO_KEY, PatternUsage, Usage};
use cachebench_support::words::counted;
use cachebench_traces::usage::table::PatternRow;
use cachebench_verdicts::gate::traces::limits::Objective;
use cachebench_verdicts::gate::traces::{Comparison, Finding, Pair, Unjudged, Verdict};

/// Of the patterns without a finding, the terminal shows so many, and pages fold the others.
const PATTERNS_SHOWN: usize = 15;

const MONITOR_NOTE: &str = "A log of MONITOR shows neither pipelines nor replies. So each command counts as a round trip, a pipeline that \
 became single calls is not noticed, errors are not checked, and hits are computed for a server that starts empty, \
 unless the baseline shows a warm one. `cachebench record` writes a trace that has all of this.";

/// The comparison of two traces.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ByPattern {
    /// Whether both traces show round trips and replies, which a log of MONITOR does not.
    has_round_trips: bool,
    /// What has changed, regressions first.
    findings: Vec<Finding>,
    /// The patterns that are only partly judged.
    unjudged: Vec<UnjudgedPattern>,
    /// The figures of all patterns.
    patterns: Vec<BeforeAndAfter>,
}

/// A pattern that is only partly judged.
#[derive(Debug, Clone, Serialize, JsonSchema)]
struct UnjudgedPattern {
    /// Such as `job:*`.
    pattern: String,
    /// What is left out.
    reason: Unjudged,
}

/// A key pattern in both traces.
#[derive(Debug, Clone, Serialize, JsonSchema)]
struct BeforeAndAfter {
    /// Absent if the pattern is new. It has another name if the pattern was renamed.
    baseline: Option<PatternRow>,
    /// Absent if the pattern is no longer used.
    candidate: Option<PatternRow>,
}

impl Explained {
    pub fn of_traces(name: &str, comparison: &Comparison<'_>, objectives: &[Objective]) -> Self {
        let Comparison {
            baseline,
            candidate,
            findings,
            ..
        } = comparison;
        let pairs = || comparison.pairs.iter().filter(|pair| pair.name() != NO_KEY);
        let baselines = || [*baseline].into_iter().chain(comparison.further);
        let mut checks = checks(comparison);
        checks.extend(
            objectives
                .iter()
                .map(|objective| of_objective(objective, candidate)),
        );
        let verdict = comparison.verdict(objectives);
        let row = |one: &PatternUsage| one.is_used().then(|| PatternRow::of(one).without_names());
        let patterns = pairs().map(|pair| BeforeAndAfter {
            baseline: row(pair.before),
            candidate: row(pair.now),
        });
        let by_pattern = ByPattern {
            has_round_trips: baselines().all(|one| one.is_recorded) && candidate.is_recorded,
            findings: findings.clone(),
            unjudged: Vec::from_iter(comparison.unjudged.iter().flat_map(|(&reason, names)| {
                names
                    .iter()
                    .cloned()
                    .map(move |pattern| UnjudgedPattern { pattern, reason })
            })),
            patterns: patterns.collect(),
        };
        Self {
            workload: name.to_owned(),
            candidate: trace(candidate),
            baseline: Some(format::list(&Vec::from_iter(baselines().map(trace)), 3)),
            checks,
            notes: notes(comparison, by_pattern.has_round_trips),
            traces: Some(by_pattern),
            ..Self::new(verdict)
        }
    }

    /// The verdict on the `objectives` of a trace without a baseline.
    pub fn of_one_trace(name: &str, trace: &Usage, objectives: &[Objective]) -> Self {
        let nothing = Comparison {
            baseline: trace,
            candidate: trace,
            further: &[],
            pairs: Vec::new(),
            findings: Vec::new(),
            unjudged: Default::default(),
            unused: Vec::new(),
        };
        let mut verdict = Self::of_traces(name, &nothing, objectives);
        verdict.baseline = None;
        verdict
    }
}

/// One check for each finding that is judged, and one for each other pattern. Harmless findings are in them too, since JUnit has only checks.
fn checks(comparison: &Comparison<'_>) -> Vec<Check> {
    let findings = &comparison.findings;
    let has_objection = |name: &str| {
        findings
            .iter()
            .any(|one| one.subject == name && one.verdict != Verdict::Harmless)
    };
    let calm = || {
        comparison
            .pairs
            .iter()
            .filter(|pair| pair.name() != NO_KEY && !has_objection(pair.name()))
    };
    let own = findings
        .iter()
        .filter(|one| calm().all(|pair| pair.name() != one.subject))
        .map(check);
    own.chain(calm().map(|pair| {
        let mut passed = passed(pair);
        passed.detail.extend(
            findings
                .iter()
                .filter(|one| one.subject == pair.name())
                .map(|one| format!("; {}", check(one).detail)),
        );
        passed
    }))
    .collect()
}

fn of_objective(objective: &Objective, trace: &Usage) -> Check {
    let (is_met, detail) = objective.check(trace);
    let mut check = Check::new(
        Kind::Objective,
        objective.text.clone(),
        Passage::passed_if(is_met),
        detail,
    );
    check.reason.weight = (Rank::Symptom, 0.0);
    check
}

fn trace(usage: &Usage) -> String {
    format!("{} ({})", usage.file, counted(usage.commands, "command"))
}

fn name(finding: &Finding) -> String {
    format!("{}.{}", finding.subject, finding.metric.name())
}

fn observed(finding: &Finding) -> Option<String> {
    let accepted = (finding.verdict == Verdict::Accepted).then_some("accepted");
    let figures = Some(finding.figures.as_str()).filter(|text| !text.is_empty());
    let parts: Vec<&str> = figures.into_iter().chain(accepted).collect();
    (!parts.is_empty()).then(|| parts.join("; "))
}

fn check(finding: &Finding) -> Check {
    let observed = observed(finding).map_or(String::new(), |text| format!(" ({text})"));
    let mut check = Check::new(
        Kind::Exact,
        name(finding),
        finding.passage(),
        format!("{}{observed}", finding.sentence),
    );
    // A finding is a whole sentence, and the worst one comes first.
    check.reason.sentence.clone_from(&check.detail);
    check
}

fn passed(pair: &Pair<'_>) -> Check {
    let detail = match pair.both(PatternUsage::is_used) {
        [false, _] => "new".to_owned(),
        [_, false] => "no longer used".to_owned(),
        _ if pair.is_polled() => {
            "values and TTLs are not worse; the numbers of commands and misses are not judged"
                .to_owned()
        }
        _ if pair.is_renamed() => format!("not worse than `{}` in the baseline", pair.before.name),
        _ => "not worse than in the baseline".to_owned(),
    };
    Check::new(Kind::Exact, pair.name().to_owned(), Passage::Passed, detail)
}

fn notes(comparison: &Comparison<'_>, has_round_trips: bool) -> Vec<String> {
    let mut notes = Vec::from_iter(comparison.unjudged.iter().map(|(reason, names)| {
        let names = format::list(
            &as_code(names),
            usize::MAX,
        );
        match reason {
            Unjudged::Polled => format!(
                "Not judged: the numbers of commands and misses of {names}, which clients poll."
            ),
            Unjudged::Backlog => format!(
                "Not judged: the memory of {names}, which depends on how much work is waiting."
            ),
            Unjudged::Scripts => format!(
                "Not judged: the contents of {names}, because only one trace shows what scripts do."
            ),
            Unjudged::Varies => format!("Not judged: changes of {names} that the differences between the baselines, or a slower run, can explain."), Unjudged::Moved => format!(
                "Not judged: changes of {names} that other patterns with random names offset."
            ),
        }
    }));
    notes.extend((!has_round_trips).then(|| MONITOR_NOTE.to_owned()));
    notes.extend(comparison.candidate.left_out.clone());
    if comparison.further.is_empty()
        && comparison
            .findings
            .first()
            .is_some_and(|one| one.verdict == Verdict::Inconclusive)
    {
        notes.push("With a second run of the baseline as another --baseline, the gate learns what varies by itself.".to_owned());
    }
    if let Some(code) = comparison
        .further
        .iter()
        .chain([comparison.baseline])
        .find_map(|one| one.exit_code.filter(|code| *code != 0))
    {
        notes.push(format!(
            "The baseline's command ended with exit code {code}, so some tests may be missing from its trace."
        ));
    }
    let unused = comparison.unused.iter();
    notes.extend(unused.map(|name| format!("The option for `{name}` has no effect, because the traces have no such pattern or finding.")));
    notes
}

impl ByPattern {
    /// What follows the number of passed checks.
    pub(super) fn reservation(&self) -> Option<String> {
        let patterns = self.unjudged.len() as u64;
        (patterns > 0).then(|| {
            format!(
                " {} could be judged only in part; see the notes.",
                counted(patterns, "pattern")
            )
        })
    }

    pub(super) fn sections(&self, figures: &Explained) -> [Section; 3] {
        let checks = self.findings.iter().map(|finding| document::Check {
            mark: mark(finding.passage()),
            name: prose(&finding.sentence),
            observed: observed(finding),
        });
        let failed = self
            .findings
            .iter()
            .filter(|one| one.verdict == Verdict::Failed);
        let options = failed.map(|one| format!("--accept '{}'", name(one).replace('\'', r"'\''")));
        let options = options.collect::<Vec<_>>().join(" ");
        let advice = (!options.is_empty()).then(|| {
            let advice = "If that is intended, make this trace the baseline, or accept it with these options:";
            [Block::from(Text::from(advice)), Block::Listing(options)]
        });
        let causes = Section::headed("What changed").with(Block::Checks(checks.collect()));
        [
            causes.with_all(advice.into_iter().flatten()),
            with_checks(
                Section::headed(Kind::Objective.name()),
                figures.of_kind(Kind::Objective),
            ),
            self.table(),
        ]
    }

    fn table(&self) -> Section {
        let has_finding = |one: &&BeforeAndAfter| {
            self.findings
                .iter()
                .any(|finding| finding.subject == one.name())
        };
        let (mut shown, mut others): (Vec<_>, Vec<_>) = self.patterns.iter().partition(has_finding);
        shown.extend(others.drain(..PATTERNS_SHOWN.min(others.len())));
        let section = Section::headed("Key patterns, baseline → now").with(self.rows(shown));
        if others.is_empty() {
            return section;
        }
        let more = counted(others.len() as u64, "more pattern");
        section
            .brief(Block::Sentence(
                Tone::Quiet,
                format!("{more} passed.").into(),
            ))
            .folded(more, self.rows(others))
    }

    fn rows<'a>(&self, rows: Vec<&'a BeforeAndAfter>) -> TableOf<&'a BeforeAndAfter> {
        let count = |of: fn(&PatternRow) -> u64| {
            move |one: &&BeforeAndAfter| one.change(|row| Some(format::count(of(row))))
        };
        let bytes = |of: fn(&PatternRow) -> u64| {
            move |one: &&BeforeAndAfter| {
                one.change(|row| (of(row) > 0).then(|| format::bytes(of(row) as f64)))
            }
        };
        let requests = Column::figures("commands");
        let requests = if self.has_round_trips {
            requests.if_room()
        } else {
            requests
        };
        TableOf::new(rows)
            .column("pattern", |one| literal(one.name()) + one.remark())
            .column_if(
                self.has_round_trips,
                "round trips",
                count(|row| row.round_trips),
            )
            .column(requests, count(|row| row.requests))
            .column("misses", count(|row| row.misses))
            .column(
                Column::figures("bytes").if_room(),
                bytes(|row| row.read_bytes + row.written_bytes),
            )
            .column("memory", bytes(|row| row.memory_bytes))
            .column("TTL", |one| one.change(ttls))
    }
}

impl BeforeAndAfter {
    fn name(&self) -> &str {
        let row = self.candidate.as_ref().or(self.baseline.as_ref());
        row.map_or("", |row| &row.pattern)
    }

    fn remark(&self) -> Text {
        match (&self.baseline, &self.candidate) {
            (None, _) => " (new)".into(),
            (_, None) => " (gone)".into(),
            (Some(before), _) if before.pattern != self.name() => {
                Text::from(" (was ") + literal(&before.pattern) + ")"
            }
            _ => Text::default(),
        }
    }

    /// A figure, or both if they differ.
    fn change(&self, of: impl Fn(&PatternRow) -> Option<String>) -> Cell {
        let text = |row: &PatternRow| of(row).unwrap_or_else(|| MISSING.to_owned());
        let mut texts: Vec<String> = self
            .baseline
            .iter()
            .chain(&self.candidate)
            .map(text)
            .collect();
        texts.dedup();
        texts.join(" → ").into()
    }
}
