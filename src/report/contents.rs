//! The report of what fills a cache, from a sample, a dump or INFO, and from logs beside them.

use std::cmp::Reverse;

use schemars::JsonSchema;
use serde::Serialize;

use super::document::{Block, Cell, Column, Document, Notice, Section, TableOf, Tone};
use super::document::{detail, literal, prose};
use super::memory_account::{self, bytes};
use super::{history, key_patterns};
use cachebench_model::stats::format;
use cachebench_plot::plan::over_time;
use cachebench_sizing::advice::ServerKind;
use cachebench_sizing::contents::{Contents, Counters, PatternContents};
use cachebench_sizing::sample::account::Use;
use cachebench_support::words::counted;
use cachebench_traces::usage::table::{KeyTable, PatternRow};

/// So many patterns fit on one screen beside the answer.
const PATTERNS_SHOWN: usize = 5;
/// Above this share of `maxmemory`, one large write or client buffer reaches the limit.
const NEARLY_FULL: f64 = 0.95;

/// What `cachebench report` finds in a sample, a dump or the output of INFO.
#[derive(Debug, Serialize, JsonSchema)]
pub struct ContentsReport {
    /// `cachebench.contents/1`.
    schema: &'static str,
    /// The paths of the given files.
    sources: Vec<String>,
    /// The findings as sentences.
    answer: String,
    #[serde(flatten)]
    contents: Contents,
    /// The table of the logs, if there are any.
    key_patterns: Vec<KeyTable>,
}

impl ContentsReport {
    pub fn new(sources: Vec<String>, contents: Contents, mut log: Option<KeyTable>) -> Self {
        if let Some((log, counters)) = log.as_mut().zip(contents.counters)
            && counters.evicted_per_s > Some(0.0)
            && counters.lookups_per_s > 0.0
        {
            log.allow_for_unseen_misses(counters.misses_per_s / counters.lookups_per_s);
        }
        let sentences = [
            contents.slabs.as_ref().and_then(super::slabs::lead),
            contents.history.as_ref().map(history::lead),
            memory_account::lead(&contents),
            Some(size(&contents)),
            fullest_master(&contents),
            refused_writes(&contents),
            eviction_age(&contents),
            idle_shares(&contents),
            growth(&contents),
        ];
        Self {
            schema: "cachebench.contents/1",
            sources,
            answer: Vec::from_iter(sentences.into_iter().flatten()).join(" "),
            contents,
            key_patterns: Vec::from_iter(log),
        }
    }

    pub fn plots(&self) -> Vec<cachebench_plot::Plot> {
        let over_time = self.contents.history.iter().flat_map(over_time::of_history);
        over_time
            .chain(memory_account::plot(&self.contents.account))
            .collect()
    }

    pub fn describe(&self) -> Document {
        let (contents, sources) = (&self.contents, format::list(&self.sources, 4));
        let of_logs = self.key_patterns.iter().flat_map(|table| &table.warnings);
        let large = memory_account::warnings(contents);
        let warnings = large.iter().chain(&contents.notes).chain(of_logs);
        let document = Document {
            name: format!("{sources} – cachebench"),
            title: "What fills the cache?".into(),
            subject: detail(sources),
            answer: prose(&self.answer),
            sections: vec![
                Section::notices(warnings.map(Notice::warning)),
                Section::plots(&self.plots()),
                patterns(contents),
                memory_account::section(&contents.account),
                super::slabs::section(contents.slabs.as_ref()),
                growing(contents),
                largest(contents),
                misses(contents, self.key_patterns.first()),
                with_sentences(
                    Section::new("How to find out more"),
                    &Vec::from_iter(next_step(contents)),
                ),
            ],
            ..Document::default()
        };
        key_patterns::added_to(document, &self.key_patterns)
    }
}

fn with_sentences(section: Section, sentences: &[String]) -> Section {
    section
        .with_all(sentences.iter().map(|sentence| prose(sentence)))
        .gists(sentences)
}

fn share(part: u64, all: u64) -> String {
    format::percent((part as f64 / all.max(1) as f64).min(1.0))
}

fn sum(contents: &Contents, figure: fn(&PatternContents) -> Option<u64>) -> Option<u64> {
    contents
        .patterns
        .iter()
        .filter_map(figure)
        .reduce(u64::saturating_add)
}

fn key_bytes(contents: &Contents) -> u64 {
    sum(contents, |pattern| Some(pattern.memory_bytes)).unwrap_or(0)
}

fn size(contents: &Contents) -> String {
    let used = match contents.used_bytes {
        0 => "an unknown amount".to_owned(),
        used => bytes(used),
    };
    let limit = match contents.maxmemory_bytes {
        None => "of memory".to_owned(),
        Some(0) => "of memory without a limit".to_owned(),
        Some(limit) => format!("of {}", bytes(limit)),
    };
    let policy = match contents.maxmemory_policy.as_str() {
        "" => String::new(),
        _ if contents.slabs.is_some() => String::new(),
        policy => format!(" ({policy})"),
    };
    let keys = contents.keys.map(|keys| {
        let lasting = contents
            .keys_without_ttl
            .filter(|_| keys > 0)
            .map(|lasting| format!(", {} of them without a TTL", share(lasting, keys)));
        format!(
            " and has {}{}",
            counted(keys, "key"),
            lasting.unwrap_or_default()
        )
    });
    let subject = contents
        .part
        .map_or("The cache".to_owned(), |part| format!("This one {part}"));
    format!(
        "{subject} uses {used} {limit}{policy}{}.",
        keys.as_deref().unwrap_or("; the number of keys is unknown")
    )
}

/// The used share of `maxmemory` on the master where it is highest.
fn highest_fill(contents: &Contents) -> Option<f64> {
    let of_masters = contents
        .masters
        .iter()
        .map(|master| (master.used_bytes, master.maxmemory_bytes));
    let all = of_masters.chain(Some(contents.used_bytes).zip(contents.maxmemory_bytes));
    all.filter(|(_, limit)| *limit > 0)
        .map(|(used, limit)| used as f64 / limit as f64)
        .reduce(f64::max)
}

fn fullest_master(contents: &Contents) -> Option<String> {
    let masters = contents.masters.len();
    let fill = highest_fill(contents).filter(|_| masters > 1)?;
    Some(format!(
        "The fullest of {masters} masters is at {} of its limit.",
        format::percent(fill)
    ))
}

fn refused_writes(contents: &Contents) -> Option<String> {
    let refused = contents
        .masters
        .iter()
        .map(|master| master.refused_writes)
        .fold(0, u64::saturating_add);
    (refused > 0).then(|| {
        format!(
            "Since its start, the cache has refused {} for lack of memory.",
            counted(refused, "write")
        )
    })
}

fn eviction_age(contents: &Contents) -> Option<String> {
    let age = format::long_seconds(contents.eviction_age_s?.round().max(1.0));
    Some(if contents.is_eviction_age_a_bound {
        format!("An evicted key has stayed for at most {age} on average.")
    } else {
        format!("Keys are evicted after about {age} without use.")
    })
}

fn idle_shares(contents: &Contents) -> Option<String> {
    let all = key_bytes(contents);
    let hour = sum(contents, |pattern| pattern.idle_hour_bytes).filter(|idle| *idle > 0)?;
    let day = sum(contents, |pattern| pattern.idle_day_bytes)?;
    Some(format!(
        "Of the keys' memory, {} has been idle for an hour, and {} for a day.",
        share(hour, all),
        share(day, all)
    ))
}

fn growth(contents: &Contents) -> Option<String> {
    let all = contents.patterns.iter().filter_map(|pattern| {
        let growth = pattern.growth.as_ref()?;
        let (rate, since) = (
            format::bytes(growth.bytes_per_day),
            format::long_seconds(growth.since_s),
        );
        Some((
            format!("`{}` ({rate} a day for {since})", pattern.pattern),
            growth,
        ))
    });
    let (names, growths): (Vec<_>, Vec<_>) = all.unzip();
    if names.is_empty() {
        return without_shown_growth(contents);
    }
    let server = if contents.masters.len() > 1 {
        "the first master"
    } else {
        "the server"
    };
    let full = match (contents.full_in_s, &contents.full_on) {
        (Some(0.0), _) => " The server is already full.".to_owned(),
        (Some(seconds), Some(date)) => format!(
            " At that rate {server} is full in {}, on {date}.",
            format::long_seconds(seconds)
        ),
        _ => String::new(),
    };
    let doubt = match growths.iter().any(|growth| growth.is_doubtful) {
        true => {
            " But the server counted no new keys, so a job may only be reading old ones in turn."
        }
        false => "",
    };
    let finding = match growths.iter().filter(|growth| growth.is_observed).count() {
        0 => "Judging by their idle times, keys without a TTL pile up",
        observed if observed == growths.len() => "During the watch, keys without a TTL piled up",
        _ => "Judging by the watch and by idle times, keys without a TTL pile up",
    };
    Some(format!(
        "{finding} in {}.{full}{doubt}",
        format::list(&names, 3)
    ))
}

fn without_shown_growth(contents: &Contents) -> Option<String> {
    if let Some(per_s) = contents.new_without_ttl_per_s {
        return Some(format!(
            "The server gained {} keys without a TTL per second, but nothing shows whether that will last.",
            format::estimated_count(per_s)
        ));
    }
    if contents.open_growth.is_some() {
        return contents.open_growth.clone();
    }
    let sentence = match sum(contents, |pattern| pattern.idle_hour_bytes) {
        _ if contents.patterns.is_empty() => return None,
        _ if contents.watched_stores.is_some() && contents.keys_without_ttl != Some(0) => {
            "The watch saw no keys without a TTL pile up."
        }
        None => "There are no idle times, so unused memory and growth are unknown.",
        Some(_) if contents.keys_without_ttl == Some(0) => return None,
        Some(_) if contents.ages_show_growth => {
            "The idle times show no steady growth in the frequent patterns."
        }
        Some(_) => "The idle times do not reach back far enough to show growth.",
    };
    Some(sentence.to_owned())
}

fn pattern_table(rows: &[PatternContents], all_bytes: u64) -> TableOf<&PatternContents> {
    let has_idle_times = rows.iter().any(|row| row.idle_hour_bytes.is_some());
    let idle = |idle: Option<u64>, all: u64| Cell::or_missing(idle.map(|idle| share(idle, all)));
    let is_estimate = |row: &PatternContents| row.margin_bytes > 0 || row.is_lower_bound;
    TableOf::new(rows)
        .column("pattern", |row| literal(&row.pattern))
        .column(Column::words("type").detail(), |row| row.value_type.clone())
        .column("keys", |row| format::short(row.keys as f64))
        .column("memory", |row| bytes(row.memory_bytes))
        .column_if(rows.iter().any(is_estimate), "±", |row| {
            if row.is_lower_bound {
                return "or more".to_owned();
            }
            format!(
                "{}%",
                (100.0 * row.margin_bytes as f64 / row.memory_bytes.max(1) as f64).ceil()
            )
        })
        .column(Column::figures("share").detail(), |row| {
            share(row.memory_bytes, all_bytes)
        })
        .column("no TTL", |row| share(row.keys_without_ttl, row.keys))
        .column(Column::figures("TTL left").if_room(), |row| {
            let ttls = row
                .remaining_ttl_s
                .map(|ttls| ttls.map(format::long_seconds));
            let range = ttls
                .as_ref()
                .filter(|[least, _, most]| least != most)
                .map(|[least, _, most]| format!("{least} to {most}"));
            Cell::or_missing(ttls.map(|[_, median, _]| median)).note(range)
        })
        .column_if(
            has_idle_times,
            Column::figures("idle 1 h").if_room(),
            |row| idle(row.idle_hour_bytes, row.memory_bytes),
        )
        .column_if(
            has_idle_times,
            Column::figures("idle 1 d").if_room(),
            |row| idle(row.idle_day_bytes, row.memory_bytes),
        )
}

fn patterns(contents: &Contents) -> Section {
    let (rows, all) = (&contents.patterns, key_bytes(contents));
    let (shown, others) = rows.split_at(PATTERNS_SHOWN.min(rows.len()));
    let more = others
        .iter()
        .map(|row| row.memory_bytes)
        .reduce(u64::saturating_add);
    let measure = match contents.server_kind() {
        ServerKind::Redis => "like MEMORY USAGE",
        ServerKind::Memcached => "as the size of the items",
    };
    Section::new("Memory by key pattern")
        .caption(format!(
            "From {}. Memory is counted {measure}, and ± is the margin of the sample at 95% confidence. \
             “No TTL” is a share of the pattern's keys, “idle” a share of its memory, and \
             “TTL left” the median.",
            counted(contents.sampled_keys, "key")
        ))
        .brief(pattern_table(shown, all))
        .brief(pattern_table(others, all))
        .detail(pattern_table(rows, all))
        .gists(more.map(|more| {
            format!(
                "Not shown: {} in {}.",
                bytes(more),
                counted(others.len() as u64, "smaller pattern")
            )
        }))
}

fn growing(contents: &Contents) -> Section {
    let rows = contents
        .patterns
        .iter()
        .filter_map(|row| Some((&row.pattern, row.growth.as_ref()?)));
    let table = TableOf::new(rows)
        .column("growing pattern", |(pattern, _)| literal(*pattern))
        .column("keys a day", |(_, growth)| {
            format::estimated_count(growth.keys_per_day)
        })
        .column("memory a day", |(_, growth)| {
            format::bytes(growth.bytes_per_day)
        })
        .column("for", |(_, growth)| format::long_seconds(growth.since_s));
    Section::new("What grows without a TTL")
        .caption("A watch has counted more and more of these keys, or their idle times are spread evenly, as when keys are written and then abandoned. If the application no longer needs the old ones, give them a TTL, which deletes them for good.")
        .with(table)
}

fn largest(contents: &Contents) -> Section {
    let keys = &contents.largest_keys;
    let heading = if contents.is_of_dump {
        "largest key"
    } else {
        "largest known key"
    };
    let table = TableOf::new(keys)
        .column(heading, |key| {
            literal(key.name.as_ref().unwrap_or(&key.pattern))
        })
        .column("memory", |key| bytes(key.memory_bytes))
        .column("TTL left", |key| key.ttl_s.map(format::long_seconds));
    // `capture` skips its SCAN for large keys if sampling error could account for the unexplained memory, so some may be unknown.
    let account = &contents.account;
    let hidden =
        if !contents.is_of_dump && account.bytes(Use::Unexplained) > account.total_bytes / 20 {
            " Larger ones may be in the unexplained memory."
        } else {
            ""
        };
    let gist = keys.first().map(|key| {
        format!(
            "The {heading} has {}: `{}`.{hidden}",
            bytes(key.memory_bytes),
            key.name.as_ref().unwrap_or(&key.pattern)
        )
    });
    Section::new("Largest keys").with(table).gists(gist)
}

fn misses(contents: &Contents, log: Option<&KeyTable>) -> Section {
    let counted = contents
        .counters
        .map(|counters| hit_ratio(contents, &counters))
        .or_else(|| without_rates(contents));
    let sentences = Vec::from_iter(counted.into_iter().chain(log.and_then(log_shares)));
    let section = with_sentences(Section::new("Why lookups miss"), &sentences);
    let section = match contents
        .counters
        .and_then(|counters| counters.causes())
        .filter(|_| contents.watched_stores.is_none())
    {
        Some(_) => section.detail(Block::Sentence(
            Tone::Quiet,
            "These limits assume that a key is stored again after a miss, so that each eviction or expiry causes at most one.".into(),
        )),
        None => section,
    };
    let Some(log) = log else { return section };
    let misses = total(log, &known_misses);
    let moved = total(log, &PatternRow::bandwidth_bytes);
    let mut rows = Vec::from_iter(&log.patterns);
    rows.sort_by_key(|row| Reverse(known_misses(row)));
    section.detail(
        TableOf::new(rows)
            .column("pattern in the log", |row| literal(&row.pattern))
            .column("share of misses", |row| {
                row.hit_ratio.map(|_| share(row.misses, misses))
            })
            .column("share of bandwidth", |row| {
                (!lacks_sizes(row)).then(|| share(row.bandwidth_bytes(), moved))
            }),
    )
}

fn hit_ratio(contents: &Contents, counters: &Counters) -> String {
    let time = counters
        .seconds
        .map_or("since the server started".to_owned(), |seconds| {
            format!("in {}", format::long_seconds(seconds.round()))
        });
    if counters.lookups_per_s == 0.0 {
        return format!("There were no lookups {time}.");
    }
    let miss_ratio = counters.misses_per_s / counters.lookups_per_s;
    let start = format!(
        "The hit ratio {time} was {}.",
        format::percent(1.0 - miss_ratio)
    );
    if let Some(stores) = contents.watched_stores.filter(|stores| stores.all() > 0.0) {
        let [evicted, expired, deleted, unseen] = [
            stores.after_eviction,
            stores.after_expiry,
            stores.after_deletion,
            stores.unseen,
        ]
        .map(|keys| format::percent(keys / stores.all()));
        return format!(
            "{start} In the second half of the watch, {evicted} of the new keys had come back after an eviction, {expired} after \
             their expiry and {deleted} after a deletion, and {unseen} had not been seen before."
        );
    }
    let Some([evicted, expired, others]) = counters.causes() else {
        return start;
    };
    let causes = [
        ("evictions can explain", "up to", evicted),
        ("expiry can explain", "up to", expired),
        (
            "keys that were deleted or never stored explain",
            "at least",
            others,
        ),
    ];
    let causes = causes.iter().filter(|(.., share)| *share > 0.0);
    let causes = causes.map(|(cause, limit, share)| match *share {
        1.0 => format!("{cause} all"),
        share => format!("{cause} {limit} {}", format::percent(share)),
    });

    let premise = if others > 0.0 && evicted + expired > 0.0 {
        ", if each miss is refilled"
    } else {
        ""
    };
    let memory = more_memory(contents, evicted > 0.0);
    format!(
        "{start} Of the misses, {}{premise}. {memory}",
        format::list(&Vec::from_iter(causes), 3)
    )
}

fn evicted_since_start(contents: &Contents) -> u64 {
    contents
        .account
        .reported
        .as_ref()
        .map_or(0, |all| all.evicted_keys)
}

/// Rules memory out as a cause of misses only if no counter speaks for it.
fn more_memory(contents: &Contents, evicts: bool) -> &'static str {
    if refused_writes(contents).is_some() {
        "A refused write is never stored either, so more memory may raise the hit ratio."
    } else if evicts {
        "More memory can only prevent misses of evicted keys."
    } else if evicted_since_start(contents) > 0 {
        "Nothing was evicted in that time, but keys were evicted earlier, and may miss now."
    } else if highest_fill(contents) >= Some(NEARLY_FULL) {
        "Nothing is evicted, but a server is full or nearly full, so refused writes may cause misses."
    } else if contents.maxmemory_bytes.is_none()
        || contents
            .account
            .reported
            .as_ref()
            .is_some_and(|all| all.has_been_full)
    {
        "Nothing is evicted, but the server may have been full and refused writes."
    } else {
        "Nothing is evicted, so more memory will not raise the hit ratio."
    }
}

fn without_rates(contents: &Contents) -> Option<String> {
    let evicted = match evicted_since_start(contents) {
        0 => String::new(),
        keys => format!(", and the server has evicted {}", counted(keys, "key")),
    };
    Some(format!(
        "Since the counters began, the hit ratio was {}{evicted}.",
        format::percent(contents.lifetime_hit_ratio?)
    ))
}

fn known_misses(row: &PatternRow) -> u64 {
    row.hit_ratio.map_or(0, |_| row.misses)
}

/// Reads of single fields from before the log have no size, and are not among the `unsized_reads`.
fn lacks_sizes(row: &PatternRow) -> bool {
    row.unsized_reads > 0 || row.hits > 0 && row.read_bytes == 0
}

fn total(log: &KeyTable, figure: &dyn Fn(&PatternRow) -> u64) -> u64 {
    log.patterns.iter().map(figure).fold(0, u64::saturating_add)
}

fn log_shares(log: &KeyTable) -> Option<String> {
    let unknown = log.patterns.iter().filter(|row| lacks_sizes(row));
    let bandwidth = match &Vec::from_iter(unknown.map(|row| format!("`{}`", row.pattern)))[..] {
        [] => "bandwidth".to_owned(),
        names => format!(
            "known bandwidth; the size of the replies for {} is unknown",
            format::list(names, 3)
        ),
    };
    let most = |figure: &dyn Fn(&PatternRow) -> u64, what: &str| {
        let row = log.patterns.iter().max_by_key(|row| figure(row))?;
        let all = total(log, figure);
        (all > 0).then(|| {
            format!(
                "`{}` has {} of the {what}",
                row.pattern,
                share(figure(row), all)
            )
        })
    };
    let parts = Vec::from_iter(
        most(&known_misses, "visible misses")
            .into_iter()
            .chain(most(&PatternRow::bandwidth_bytes, &bandwidth)),
    );
    (!parts.is_empty()).then(|| format!("In the log, {}.", parts.join(", and ")))
}

fn next_step(contents: &Contents) -> Option<String> {
    let is_large = |row: &&PatternContents| row.memory_bytes > key_bytes(contents) / 10;
    let kind = contents.server_kind();
    let is_redis = kind == ServerKind::Redis;
    Some(match contents.counters {
        _ if contents.patterns.is_empty() => {
            format!("To see which keys fill the cache and which grow, run `cachebench capture {} --with-log --out keys.json` and then `cachebench report keys.json keys*.monitor`.", kind.url())
        }
        None if is_redis && contents.history.is_none() => "For the memory limit and the misses, add the output of `redis-cli INFO`.".to_owned(),
        None if contents.maxmemory_bytes.is_some() => return None,
        None => "For the memory limit and the misses, add the output of `stats`.".to_owned(),
        Some(_)
            if is_redis && contents
                .patterns
                .iter()
                .filter(is_large)
                .any(PatternContents::is_rough) =>
        {
            "For smaller margins, give a dump.rdb, or capture with a higher `--keys-per-second` (100 by default), which loads the server more.".to_owned()
        }
        Some(counters)
            if is_redis && counters.evicted_per_s > Some(0.0) && contents.watched_stores.is_none() =>
        {
            "`cachebench simulate` of the same files predicts other sizes, and `capture --watch` observes them.".to_owned()
        }
        Some(counters) if counters.evicted_per_s > Some(0.0) => {
            "`cachebench simulate` of the same files predicts other sizes.".to_owned()
        }
        Some(_) => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_sizing::contents::LargeKey;
    use cachebench_sizing::sample::account::Item;

    #[test]
    fn unexplained_memory_may_hide_larger_keys_unless_a_dump_shows_all_keys() {
        let doubts = |unexplained_bytes, is_of_dump| {
            let mut contents = Contents {
                is_of_dump,
                ..Contents::default()
            };
            contents.largest_keys.push(LargeKey {
                name: None,
                pattern: "page:*".to_owned(),
                memory_bytes: 9,
                ttl_s: None,
            });
            contents.account.total_bytes = 1000;
            contents.account.items.push(Item {
                used_for: Use::Unexplained,
                pattern: None,
                bytes: unexplained_bytes,
            });
            format!("{:?}", largest(&contents)).contains("Larger ones may be")
        };
        assert!(doubts(120, false));
        assert!(!doubts(20, false));
        assert!(!doubts(120, true));
    }
}
