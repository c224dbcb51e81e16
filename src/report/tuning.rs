//! The answer of `cachebench tune`: who loses keys, the remedies side by side, and the lines for the recommended one.

use schemars::JsonSchema;
use serde::Serialize;

use crate::document::{Block, Column, Document, Notice, Section, TableOf, Tone, detail, prose};
use cachebench_model::stats::format::{self, estimated_count, long_seconds, percent};
use cachebench_plot::Plot;
use cachebench_plot::plan::policies;
use cachebench_sizing::predict::outlook::{Outlook, PolicyCurve};
use cachebench_sizing::tune::answer::{ALL_KEYS, Kind, Loss, Remedy, Server, Tuning};
use cachebench_sizing::words;

const SCHEMA: &str = "cachebench.tuning/1";
const TITLE: &str = "Who loses keys, and what mends it?";
/// The cost of slow decay is told for a key that was used so often.
const USES: f64 = 100.0;
/// From this share on, the answer speaks of all keys of a pattern.
const NEARLY_ALL: f64 = 0.95;
/// The table has a column for the misses of so many patterns.
const PATTERN_COLUMNS: usize = 3;

/// The JSON output of `cachebench tune`.
#[derive(Debug, Serialize, JsonSchema)]
pub struct TuningReport {
    /// The name and version of this format: `cachebench.tuning/1`.
    schema: &'static str,
    /// The result in words.
    answer: String,
    /// What the recommended remedy costs, as sentences.
    costs: Vec<String>,
    #[serde(flatten)]
    tuning: Tuning,
    /// The paths of the written files.
    pub files: Vec<String>,
}

impl TuningReport {
    pub fn new(tuning: Tuning) -> Self {
        let mut sentences = tell_losses(&tuning);
        sentences.push(tell_advice(&tuning));
        if tuning.kept.is_empty() && tuning.losses.len() > 1 {
            sentences
                .push("If some keys must never be evicted, name them with `--keep`.".to_owned());
        }
        Self {
            schema: SCHEMA,
            answer: sentences.join(" "),
            costs: costs(&tuning),
            tuning,
            files: Vec::new(),
        }
    }

    pub fn plots(&self) -> Vec<Plot> {
        let tuning = &self.tuning;
        if tuning.refuses_writes {
            return Vec::new();
        }
        let named = ["today's settings", "recommended"]
            .into_iter()
            .zip(tuning.hit_ratio_curves());
        let curves = (named.filter(|(_, curve)| !curve.points.is_empty())).map(|(name, curve)| {
            PolicyCurve {
                policy: name.to_owned(),
                curve,
                least_bytes: 0.0,
            }
        });
        let outlook = Outlook {
            maxmemory_bytes: Some(tuning.today.bytes()),
            hit_ratio: Some(tuning.hit_ratio(tuning.today.misses())),
            masters: tuning.masters,
            curves: curves.collect(),
            ..Outlook::default()
        };
        let how_to_read = "Each line shows the hit ratio that one configuration would have with other amounts of memory. In a split, the \
                           server that evicts gets the difference.";
        let svg = policies::draw_explained(&outlook, &[], how_to_read);
        let plot = svg.map(|svg| Plot {
            name: "hit_ratio_by_memory",
            svg,
        });
        plot.into_iter().collect()
    }

    pub fn describe(&self, plots: &[Plot]) -> Document {
        let tuning = &self.tuning;
        let losses = TableOf::new(&tuning.losses)
            .column(Column::words("pattern"), |loss| loss.pattern.clone())
            .column("evicted", |loss| percent(loss.evicted_share))
            .column("eviction age", |loss| {
                loss.eviction_age_s.map_or("unknown".to_owned(), about)
            })
            .column("TTL", |loss| loss.ttl_s.map_or("none".to_owned(), about));
        Document {
            name: format!("{TITLE} – cachebench"),
            title: detail(TITLE),
            answer: prose(&self.answer),
            caveat: (!tuning.caveats.is_empty()).then(|| Notice::warning(tuning.caveats.join(" "))),
            sections: vec![
                Section::plots(plots),
                Section::new("Remedies").with(remedies(tuning)).on_screen(0),
                Section::new("Costs")
                    .with(Block::list(Tone::Plain, &self.costs))
                    .on_screen(0),
                Section::new("What to change")
                    .with_all(changes(tuning))
                    .on_screen(0),
                Section::new("Keys that are evicted before their TTL")
                    .with(losses)
                    .caption(
                        "The share is that of all keys of the pattern which are evicted or expire.",
                    ),
                Section::background("About the sources")
                    .with(Block::list(Tone::Quiet, &tuning.notes)),
            ],
            ..Document::default()
        }
    }
}

/// Formats a duration in whole seconds, or in whole minutes from two minutes on.
fn about(seconds: f64) -> String {
    let unit = if seconds < 120.0 { 1.0 } else { 60.0 };
    long_seconds((seconds / unit).round().max(1.0) * unit)
}

fn named(patterns: &[impl AsRef<str>]) -> String {
    let quoted: Vec<_> = patterns
        .iter()
        .map(|pattern| format!("`{}`", pattern.as_ref()))
        .collect();
    format::list(&quoted, 3)
}

fn tell_loss(loss: &Loss) -> String {
    let keys = match loss.pattern.as_str() {
        ALL_KEYS => "keys".to_owned(),
        pattern => format!("`{pattern}` keys"),
    };
    let age = loss
        .eviction_age_s
        .map_or_default(|age_s| format!(" after about {} without use", about(age_s)));
    match loss.ttl_s {
        Some(ttl_s) if loss.evicted_share >= NEARLY_ALL => format!(
            "The {keys} are evicted{age}, although their TTL is {}.",
            about(ttl_s)
        ),
        Some(ttl_s) => format!(
            "{} of the {keys} are evicted{age}, although their TTL is {}.",
            percent(loss.evicted_share),
            about(ttl_s)
        ),
        None => format!("The {keys} are evicted{age}."),
    }
}

fn tell_losses(tuning: &Tuning) -> Vec<String> {
    if tuning.refuses_writes {
        return vec![
            "The server is full and cannot evict enough keys, so it refuses writes.".to_owned(),
        ];
    }
    let [first, others @ ..] = tuning.losses.as_slice() else {
        return vec!["No keys are evicted before their TTL.".to_owned()];
    };
    let mut sentences = vec![tell_loss(first)];
    if !others.is_empty() {
        let patterns: Vec<_> = others.iter().map(|loss| &loss.pattern).collect();
        sentences.push(format!("Keys of {} are evicted too.", named(&patterns)));
    }
    if let Some((pattern, share)) = &tuning.largest {
        sentences.push(format!(
            "`{pattern}` takes {} of the memory.",
            percent(*share)
        ));
    }
    sentences
}

fn tell_advice(tuning: &Tuning) -> String {
    let today = &tuning.today;
    let remedy = &tuning.recommended;
    let [before, after] =
        [today, remedy].map(|remedy| words::hit_ratio(tuning.hit_ratio(remedy.misses())));
    let effect = if tuning.refuses_writes {
        format!("The hit ratio is then {after}")
    } else {
        format!("The hit ratio goes from {before} to {after}")
    };
    let kept = named(&tuning.kept);
    let memory = format::bytes(remedy.bytes() as f64);
    match remedy.kind {
        Kind::Today if !tuning.kept.is_empty() && !today.keeps => {
            format!("Change nothing now, but the source cannot show that {kept} will always fit.")
        }
        Kind::Today if tuning.losses.is_empty() => "Change nothing.".to_owned(),
        Kind::Today => format!(
            "Change nothing: no other settings are clearly better than today's, which give {before} hits."
        ),
        Kind::Settings => {
            let purpose = if today.keeps || !remedy.keeps {
                "Use".to_owned()
            } else {
                format!("To keep {kept}, use")
            };
            let worth = tuning.memory_worth.map_or_default(|worth| {
                format!(", for which today's settings would need {worth:.2} times the memory")
            });
            format!(
                "{purpose} {} with the settings below. {effect}{worth}.",
                remedy.servers[0].settings.policy
            )
        }
        Kind::Ttl => format!(
            "To keep {kept}, shorten the TTL of {}. {effect}.",
            new_ttls(remedy)
        ),
        Kind::Split if remedy.bytes() <= today.bytes() => {
            format!(
                "To keep {kept}, move these keys to a second server; today's memory is enough for both. {effect}."
            )
        }
        Kind::Split => format!(
            "To keep {kept}, move these keys to a second server; both together need {memory}. {effect}."
        ),
        Kind::Memory => format!("To keep {kept}, raise the memory to {memory}. {effect}."),
    }
}

fn new_ttls(remedy: &Remedy) -> String {
    let patterns: Vec<_> = remedy.ttls.keys().collect();
    let ttl = remedy
        .ttls
        .values()
        .next()
        .map_or_default(|ttl_s| format!("{ttl_s} s"));
    format!("{} to {ttl}", named(&patterns))
}

fn costs(tuning: &Tuning) -> Vec<String> {
    let today = &tuning.today.servers[0].settings;
    let mut costs = Vec::new();
    for settings in tuning
        .recommended
        .servers
        .iter()
        .map(|server| &server.settings)
    {
        if settings.policy == "noeviction" && settings != today {
            costs.push("A full server with noeviction refuses writes. Its size is for the traffic of the source, so add room for busier times.".to_owned());
        }
        if tuning.refuses_writes && settings.policy.starts_with("allkeys") {
            costs.push("This policy can evict any key. Name those that the application cannot fetch again with `--keep`.".to_owned());
        }
        if settings.is_lfu() && settings != today {
            let time = about(
                settings
                    .remembers_s(USES)
                    .min(tuning.longest_ttl_s.unwrap_or(f64::INFINITY)),
            );
            costs.push(format!("If other keys become popular, a key that was read {USES} times still takes their room for up to {time}."));
        }
        if settings.is_lfu() && !today.is_lfu() {
            costs.push("A running server that switches to LFU has no counts yet, and misses more until it has. Switch at a quiet time.".to_owned());
        }
    }
    costs
}

fn remedies(tuning: &Tuning) -> TableOf<&Remedy> {
    let name = |remedy: &Remedy| match remedy.kind {
        Kind::Today => "today".to_owned(),
        Kind::Settings => remedy.servers[0].settings.policy.clone() + ", tuned",
        Kind::Ttl => remedy
            .ttls
            .values()
            .next()
            .map_or_default(|ttl_s| format!("TTL of {ttl_s} s")),
        Kind::Split => "second server".to_owned(),
        Kind::Memory => "more memory".to_owned(),
    };
    let keeps = |remedy: &Remedy| match remedy.holds_for_traffic {
        Some(factor) => format!("yes, at {} traffic", words::traffic_factor(factor)),
        None if remedy.kind == Kind::Today
            && tuning
                .losses
                .iter()
                .any(|loss| tuning.kept.contains(&loss.pattern)) =>
        {
            "no".to_owned()
        }
        None => "not promised".to_owned(),
    };
    let refuses = |remedy: &Remedy| remedy.kind == Kind::Today && tuning.refuses_writes;
    let mut patterns: Vec<_> = tuning.today.misses_per_second.iter().collect();
    patterns.sort_by(|(_, a), (_, b)| b.total_cmp(a));
    patterns.retain(|(_, misses)| **misses >= 0.01 * tuning.today.misses());
    let mut table = TableOf::new(std::iter::once(&tuning.today).chain(&tuning.remedies))
        .column(Column::words("remedy"), |remedy| name(remedy))
        .column("memory", |remedy| format::bytes(remedy.bytes() as f64))
        .column("hit ratio", |remedy| {
            if refuses(remedy) {
                "refuses writes".to_owned()
            } else {
                words::hit_ratio(tuning.hit_ratio(remedy.misses()))
            }
        });
    for (pattern, _) in patterns.iter().take(PATTERN_COLUMNS) {
        let title = if tuning.today.misses_per_second.len() == 1 {
            "misses/s".to_owned()
        } else {
            format!("{pattern} misses/s")
        };
        table = table.column(Column::figures(title), |remedy| {
            if refuses(remedy) {
                return None;
            }
            let misses = remedy.misses_per_second.get(*pattern);
            misses.map(|misses| estimated_count(*misses))
        });
    }
    table.column_if(!tuning.kept.is_empty(), Column::words("keeps"), |remedy| {
        keeps(remedy)
    })
}

/// The lines that `server` needs, in the order of redis.conf. Those that `today` has already are left out.
fn lines(server: &Server, today: Option<&Server>, masters: u64) -> Vec<String> {
    let all = |server: &Server| {
        let memory = (
            "maxmemory",
            cachebench_support::words::bytes(server.bytes.div_ceil(masters)),
        );
        let mut directives = vec![memory];
        directives.extend(server.settings.all_directives());
        directives
    };
    let known = today.map_or_default(all);
    let new = all(server)
        .into_iter()
        .filter(|directive| !known.contains(directive));
    new.map(|(name, value)| format!("{name} {value}")).collect()
}

fn changes(tuning: &Tuning) -> Vec<Block> {
    let remedy = &tuning.recommended;
    let sentence = |text: String| Block::from(prose(&text));
    let listing = |lines: &[String]| Block::Indented(Box::new(Block::Listing(lines.join("\n"))));
    let each = if tuning.masters > 1 {
        " of each node"
    } else {
        ""
    };
    let mut blocks = Vec::new();
    for server in &remedy.servers {
        let is_new = server.patterns != [ALL_KEYS];
        let lines = lines(
            server,
            (!is_new).then(|| &tuning.today.servers[0]),
            tuning.masters,
        );
        if is_new {
            blocks.push(sentence(format!(
                "In redis.conf{each} of the new server for {}:",
                named(&server.patterns)
            )));
            blocks.push(listing(&lines));
        } else if !lines.is_empty() {
            let when = if remedy.kind == Kind::Split {
                ", once these keys have moved"
            } else {
                ""
            };
            blocks.push(sentence(format!(
                "In redis.conf{each} of today's server{when}:"
            )));
            blocks.push(listing(&lines));
            blocks.push(sentence("Or while it runs:".to_owned()));
            let commands: Vec<_> = lines
                .iter()
                .map(|line| format!("CONFIG SET {line}"))
                .collect();
            blocks.push(listing(&commands));
        }
    }
    if !remedy.ttls.is_empty() {
        blocks.push(sentence(format!(
            "In the application, set the TTL of {}.",
            new_ttls(remedy)
        )));
    }
    blocks
}
