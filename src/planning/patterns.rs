//! The options of `cachebench plan` that name patterns of keys, and the patterns that get a model of their own.

use std::collections::{BTreeMap, BTreeSet};

use embedded_server::text::glob;

use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_model::plan::{NewTtl, RecordedTrace, Ttl};
use cachebench_sizing::fit::evidence::PatternOptions;
use cachebench_sizing::sample::capture::{Capture, largest};
use cachebench_support::input::BadInput;
use cachebench_support::words;
use cachebench_traces::key_pattern;
use cachebench_traces::key_pattern::matching::as_glob;
use cachebench_workload::{share, time_to_live};

/// The pattern of the keys that fit no other.
const OTHERS: &str = "*";
const TTL: &str = "--ttl";
/// Maximum number of patterns in all options together.
const OPTIONS_MAX: usize = 40;

/// What an option says about the keys that match its pattern.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Statement {
    Growth(KeyGrowth),
    Constant(f64),
    Keep,
    /// These keys reach the database, and none that the options do not name.
    Database,
    /// Whether these keys cost queries. That says nothing about others.
    CostsQueries(bool),
    Ttl(f64),
}

/// The options with patterns. For each kind, the first one that matches counts.
#[derive(Debug, Default)]
pub struct PatternRules(Vec<(&'static str, String, Statement)>);

impl PatternRules {
    pub fn growth(&mut self, given: &[String]) -> Result<(), BadInput> {
        let known =
            [KeyGrowth::Same, KeyGrowth::PerVisitor, KeyGrowth::Flash].map(|one| (one.name(), one));
        self.add_with_values(
            ("--growth", "growth", "session:*=per_visitor"),
            given,
            |growth| {
                let found = known.iter().find(|(name, _)| *name == growth);
                let unknown = || words::unknown("growth", growth, &known.map(|(name, _)| name));
                found
                    .map(|(_, growth)| Statement::Growth(*growth))
                    .ok_or_else(unknown)
            },
        )
    }

    pub fn constant(&mut self, given: &[String]) -> Result<(), BadInput> {
        self.add_with_values(
            ("--constant", "share", "page:*=20%"),
            &with_patterns(given),
            |text| share(text).map(Statement::Constant),
        )
    }

    /// A TTL without a pattern is for the keys that no pattern names.
    pub fn ttl(&mut self, given: &[String]) -> Result<(), BadInput> {
        let mut given = with_patterns(given);
        given.sort_by_key(|text| text.starts_with("*="));
        self.add_with_values((TTL, "TTL", "page:*=10m"), &given, |ttl| match ttl {
            "none" => Ok(Statement::Ttl(f64::INFINITY)),
            time => time_to_live(time).map(|time| Statement::Ttl(time.as_secs_f64())),
        })?;
        let mut patterns = BTreeSet::new();
        match self
            .0
            .iter()
            .find(|(option, pattern, _)| *option == TTL && !patterns.insert(pattern))
        {
            Some((_, pattern, _)) => Err(BadInput(format!(
                "{TTL} takes one value for `{pattern}` here; run the command once for each"
            ))),
            None => Ok(()),
        }
    }

    /// Adds the setting `ttl` of a replay, which comes after the options.
    pub(crate) fn add_ttls_of(&mut self, trace: &RecordedTrace) {
        for NewTtl { pattern, ttl } in &trace.ttls {
            let ttl_s = match ttl {
                Ttl::After(time) => time.as_secs_f64(),
                _ => f64::INFINITY,
            };
            self.0
                .push(("ttl:", pattern.clone(), Statement::Ttl(ttl_s)));
        }
    }

    pub(crate) fn has_ttls(&self) -> bool {
        self.0
            .iter()
            .any(|(.., statement)| matches!(statement, Statement::Ttl(_)))
    }

    /// Whether a pattern has no wildcard, as in `--keep session`. It may then be the name of a key space.
    pub(crate) fn has_names(&self) -> bool {
        self.0
            .iter()
            .any(|(_, given, _)| !given.contains(['*', '?']))
    }

    /// Lets the options name a pattern by the name of its key space. `known` has each name with its pattern.
    pub(crate) fn resolve_names(&mut self, known: &[(String, String)]) {
        for (_, given, _) in &mut self.0 {
            if known.iter().all(|(_, pattern)| pattern != given)
                && let Some((_, pattern)) = known.iter().find(|(name, _)| name == given)
            {
                given.clone_from(pattern);
            }
        }
    }

    pub fn keep(&mut self, given: &[String]) -> Result<(), BadInput> {
        given
            .iter()
            .try_for_each(|pattern| self.add("--keep", pattern, Statement::Keep))
    }

    pub fn database(&mut self, given: &[String]) -> Result<(), BadInput> {
        given.iter().try_for_each(|text| {
            let (pattern, statement) = match text.rsplit_once('=') {
                Some((pattern, "yes")) => (pattern, Statement::CostsQueries(true)),
                Some((pattern, "no")) => (pattern, Statement::CostsQueries(false)),
                _ => (text.as_str(), Statement::Database),
            };
            self.add("--database", pattern, statement)
        })
    }

    fn add_with_values(
        &mut self,
        (option, what, example): (&'static str, &str, &str),
        given: &[String],
        parse: impl Fn(&str) -> Result<Statement, String>,
    ) -> Result<(), BadInput> {
        for text in given {
            let (pattern, value) = text.rsplit_once('=').ok_or_else(|| {
                BadInput(format!("{option} {text}: write a pattern of key names and its {what}, as in {option} '{example}'"))
            })?;
            let statement =
                parse(value).map_err(|message| BadInput(format!("{option} {text}: {message}")))?;
            self.add(option, pattern, statement)?;
        }
        Ok(())
    }

    fn add(
        &mut self,
        option: &'static str,
        pattern: &str,
        statement: Statement,
    ) -> Result<(), BadInput> {
        self.0.push((option, pattern.to_owned(), statement));
        match self.0.len() > OPTIONS_MAX {
            true => Err(BadInput(format!(
                "the options name more than {OPTIONS_MAX} patterns; join some, as in 'user:*'"
            ))),
            false => Ok(()),
        }
    }

    /// Returns what the options say about the keys with a pattern of the sources.
    pub(crate) fn of(&self, pattern: &str) -> PatternOptions {
        let has_database = self
            .0
            .iter()
            .any(|(.., statement)| *statement == Statement::Database);
        let mut options = PatternOptions {
            reaches_database: has_database.then_some(false),
            ..PatternOptions::default()
        };
        for (.., statement) in self
            .0
            .iter()
            .rev()
            .filter(|(_, given, _)| covers(given, pattern))
        {
            match *statement {
                Statement::Growth(growth) => options.growth = growth,
                Statement::Constant(share) => options.constant_share = share,
                Statement::Keep => options.is_kept = true,
                Statement::Database => options.reaches_database = Some(true),
                Statement::CostsQueries(costs) => {
                    (options.costs_queries, options.reaches_database) =
                        (costs, (!costs).then_some(false));
                }
                Statement::Ttl(ttl_s) => options.new_ttl_s = Some(ttl_s),
            }
        }
        options
    }

    /// Divides a `pattern` where options match only some of its `names`. Returns the pattern of each part with its share.
    pub(crate) fn parts(&self, pattern: &str, names: &[Vec<u8>]) -> BTreeMap<String, f64> {
        let mut counts = BTreeMap::<&str, f64>::new();
        for name in names {
            let mut given = self.0.iter().map(|(_, given, _)| given.as_str());
            let within = given
                .find(|given| !covers(given, pattern) && glob::matches(given.as_bytes(), name));
            *counts.entry(within.unwrap_or(pattern)).or_default() += 1.0;
        }
        counts
            .into_iter()
            .map(|(part, count)| (part.to_owned(), count / names.len() as f64))
            .collect()
    }

    /// Checks that each option has matched one of the `patterns`. Only `--growth` may be left without effect, because the question
    /// about it then stays open.
    pub(crate) fn check(&self, patterns: &[String]) -> Result<Vec<String>, BadInput> {
        let mut warnings = Vec::new();
        let unused = self
            .0
            .iter()
            .filter(|(_, given, _)| !patterns.iter().any(|pattern| covers(given, pattern)));
        for (option, given, statement) in unused {
            let start = format!("{option} {given}: no key name matches this pattern");
            let known = format!("the keys have names like {}", patterns.join(", "));
            match statement {
                Statement::Growth(_) => {
                    warnings.push(format!("{start}, so it has no effect; {known}"))
                }
                _ if *option == "--database"
                    && given.starts_with(|first: char| first.is_ascii_digit()) =>
                {
                    return Err(BadInput(format!(
                        "{start}; {known}. For the rate that the database can handle, write `--database-limit {given}`"
                    )));
                }
                _ => return Err(BadInput(format!("{start}; {known}; write one of these"))),
            }
        }
        Ok(warnings)
    }
}

/// Makes the values without a pattern apply to all keys.
fn with_patterns(given: &[String]) -> Vec<String> {
    let with_pattern = |text: &String| {
        if text.contains('=') {
            text.clone()
        } else {
            format!("{OTHERS}={text}")
        }
    };
    given.iter().map(with_pattern).collect()
}

/// Whether the pattern of an option covers a pattern of the sources.
fn covers(given: &str, pattern: &str) -> bool {
    given == pattern || glob::matches(given.as_bytes(), pattern.as_bytes())
}

/// The patterns that get a model of their own.
pub(crate) struct Groups {
    /// The last one is [`OTHERS`].
    pub(crate) names: Vec<String>,
    /// Each pattern as a glob, with the place of its group, in the order in which names are compared with them.
    globs: Vec<(Vec<u8>, u8)>,
}

impl Groups {
    /// Chooses the patterns from a sample and from `logged` names, and gives them to the keys of the sample.
    pub(crate) fn new(
        rules: &PatternRules,
        mut capture: Option<&mut Capture>,
        logged: &[Vec<u8>],
    ) -> Self {
        let mut shares = capture.as_ref().map(|one| one.shares()).unwrap_or_default();
        let mut sampled: Vec<(Vec<u8>, String)> = shares
            .keys()
            .filter(|name| *name != OTHERS)
            .map(|name| (as_glob(name), name.clone()))
            .collect();
        sampled.sort_by_key(|(_, name)| std::cmp::Reverse(name.len()));
        for (name, own) in logged.iter().zip(key_pattern::patterns(logged)) {
            let known = sampled
                .iter()
                .find(|(pattern, _)| glob::matches(pattern, name));
            *shares
                .entry(known.map_or(own, |(_, name)| name.clone()))
                .or_default() += 1.0 / logged.len() as f64;
        }
        let large = largest(&shares);
        let given = || rules.0.iter().map(|(_, given, _)| given);
        // A small pattern keeps what the options say about it if it joins the others that the first of them covers.
        let group = |pattern: &str| {
            let covering = given().filter(|given| covers(given, pattern));
            let narrowest = covering.max_by_key(|given| given.len());
            match large.iter().any(|large| large == pattern) {
                true => pattern.to_owned(),
                false => narrowest.map_or(OTHERS, String::as_str).to_owned(),
            }
        };
        capture.iter_mut().for_each(|one| one.rename(group));
        // The log can also tell apart keys within a pattern, as `item:1*` does in `item:*`.
        let is_within = |given: &&String| {
            !shares.keys().any(|pattern| covers(given, pattern))
                && logged
                    .iter()
                    .any(|name| glob::matches(given.as_bytes(), name))
        };
        let mut found: Vec<&String> = shares.keys().filter(|name| *name != OTHERS).collect();
        found.sort_by_key(|name| std::cmp::Reverse(name.len()));
        let within = given()
            .filter(is_within)
            .map(|given| (given.clone().into_bytes(), given.clone()));
        let all: Vec<(Vec<u8>, String)> = within
            .chain(found.into_iter().map(|name| (as_glob(name), group(name))))
            .collect();
        let mut places: BTreeMap<&str, u8> = all
            .iter()
            .filter(|(_, name)| name != OTHERS)
            .map(|(_, name)| (name.as_str(), 0))
            .collect();
        places
            .values_mut()
            .zip(0..)
            .for_each(|(place, number)| *place = number);
        let place = |name: &str| places.get(name).copied().unwrap_or(places.len() as u8);
        Self {
            globs: all
                .iter()
                .map(|(pattern, name)| (pattern.clone(), place(name)))
                .collect(),
            names: places
                .keys()
                .copied()
                .chain([OTHERS])
                .map(str::to_owned)
                .collect(),
        }
    }

    /// A group for each of the known `patterns`.
    pub(crate) fn of_patterns(mut patterns: Vec<String>) -> Self {
        patterns.sort_by_key(|name| std::cmp::Reverse(name.len()));
        patterns.truncate(usize::from(u8::MAX));
        let globs = patterns.iter().map(|name| as_glob(name)).zip(0..).collect();
        patterns.push(OTHERS.to_owned());
        Self {
            names: patterns,
            globs,
        }
    }

    /// Returns the place of the pattern of a key.
    pub(crate) fn of(&self, name: &[u8]) -> u8 {
        let found = self
            .globs
            .iter()
            .find(|(pattern, _)| glob::matches(pattern, name));
        found.map_or(self.names.len() as u8 - 1, |(_, place)| *place)
    }
}

/// Returns the test of whether a name has this pattern of a sample.
pub(super) fn matcher(pattern: &str) -> impl Fn(&[u8]) -> bool + use<> {
    let pattern = as_glob(pattern);
    move |name| glob::matches(&pattern, name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_key_space_stands_for_its_pattern_unless_a_key_has_that_name() {
        let patterns = ["user:*:cart", "views", "views:*"];
        let known = patterns.map(|pattern| {
            (
                crate::workload_writer::names::words(pattern),
                pattern.to_owned(),
            )
        });
        let mut rules = PatternRules::default();
        rules
            .keep(&["user-cart".to_owned(), "views".to_owned()])
            .unwrap();
        rules.resolve_names(&known);
        assert_eq!(
            patterns.map(|pattern| rules.of(pattern).is_kept),
            [true, true, false]
        );
    }

    #[test]
    fn options_reach_small_patterns_and_parts_of_patterns() {
        let words = "aa bb cc dd ee ff gg hh ii jj kk lock"
            .split(' ')
            .zip((1..=12).rev());
        let names = words.flat_map(|(word, size)| {
            (0..20 * size).map(move |number| format!("{word}x:{number}").into_bytes())
        });
        let mut rules = PatternRules::default();
        rules
            .growth(&["aax:1?=flash".to_owned(), "*=same".to_owned()])
            .unwrap();
        rules.keep(&["lock*".to_owned()]).unwrap();
        let groups = Groups::new(&rules, None, &names.collect::<Vec<_>>());
        let of = |name: &str| {
            let pattern = &groups.names[usize::from(groups.of(name.as_bytes()))];
            let options = rules.of(pattern);
            (pattern.as_str(), options.growth, options.is_kept)
        };
        assert_eq!(of("aax:12"), ("aax:1?", KeyGrowth::Flash, false));
        assert_eq!(of("aax:22"), ("aax:*", KeyGrowth::Same, false));
        assert_eq!(of("lockx:3"), ("lock*", KeyGrowth::Same, true));
        assert_eq!(of("kkx:3"), ("*", KeyGrowth::Same, false));
    }
}
