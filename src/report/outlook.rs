//! The answer of `cachebench simulate` for a capture: today's hit ratio, and what other sizes and policies would give.

use super::document::terminal::join;
use super::document::{Block, Document, Notice, RowStyle, Section, TableOf, Tone, detail, prose};
use super::needed_sizes;
use super::simulation::CacheResult;
use cachebench_model::plan::Capacity;
use cachebench_model::stats::format;
use cachebench_plot::Plot;
use cachebench_plot::plan::{over_time, policies};
use cachebench_sizing::answer::CurvePoint;
use cachebench_sizing::answer::Estimate;
use cachebench_sizing::predict::outlook::{Outlook, PolicyCurve};
use cachebench_sizing::words;
use cachebench_verdicts::findings::predicted::{self, Predicted};
use cachebench_verdicts::findings::{Conclusion, Finding};

const TITLE: &str = "Which policy and how much memory?";
const METHOD: &str = "A model of the keys and their popularity is fitted to the sources, and calibrated to the hit ratio that a server has measured, if they have one. \
    Results are for the steady state with today's traffic, and with the default maxmemory-samples, lfu-log-factor and lfu-decay-time. \
    A range is meant to contain the true value nine times in ten.";

const WATCH_METHOD: &str = "The accesses to a fixed random slice of the keys are replayed in caches that are smaller by the same share, and the difference \
     from today's size is added to the misses that the server counted. A larger size counts as observed once the watch has filled it. \
     Results are for the traffic of the watch, and for the default maxmemory-samples, lfu-log-factor and lfu-decay-time. A range is meant \
     to contain the true value nine times in ten.";

pub struct Prediction<'a> {
    outlook: &'a Outlook,
    sizes: Vec<Capacity>,
    /// The hit ratio that is asked for.
    goal: Option<f64>,
    /// Whether the user has chosen the sizes.
    are_given: bool,
}

/// One size under one policy.
#[derive(Clone, Copy)]
pub struct Cache<'a> {
    size: Capacity,
    bytes: f64,
    policy: &'a str,
    /// Absent if it would refuse writes.
    pub hit_ratio: Option<Estimate>,
}

impl<'a> Prediction<'a> {
    /// Without `sizes`, they are the smallest that reach the `goal`, or else half, once and twice today's memory.
    pub fn new(outlook: &'a Outlook, mut sizes: Vec<Capacity>, goal: Option<f64>) -> Self {
        let are_given = !sizes.is_empty();
        if !are_given {
            let mut bytes: Vec<u64> = match goal {
                Some(goal) => outlook
                    .curves
                    .iter()
                    .filter_map(|curve| curve.size_for(|point| point.hit_ratio.value, goal))
                    .collect(),
                None => outlook
                    .today_bytes()
                    .into_iter()
                    .flat_map(|bytes| [bytes / 2, bytes, bytes.saturating_mul(2)])
                    .collect(),
            };
            bytes.sort_unstable();
            bytes.dedup();
            sizes.extend(bytes.is_empty().then_some(Capacity::AsConfigured));
            sizes.extend(bytes.into_iter().map(Capacity::Bytes));
        }
        Self {
            outlook,
            sizes,
            goal,
            are_given,
        }
    }

    fn of_size(&self, size: Capacity) -> impl Iterator<Item = Cache<'a>> + use<'a> {
        self.outlook
            .curves
            .iter()
            .map(move |curve| Cache::new(curve, size))
    }

    fn caches(&self) -> Vec<Cache<'a>> {
        self.sizes
            .iter()
            .flat_map(|size| self.of_size(*size))
            .collect()
    }

    /// Whether any of the caches has other hits than an unlimited one. Otherwise, no policy can be better than another.
    pub fn depends_on_eviction(&self) -> bool {
        let hits = |size| self.of_size(size).map(|cache| cache.value());
        self.sizes
            .iter()
            .any(|size| hits(*size).ne(hits(Capacity::Bytes(u64::MAX))))
    }

    pub fn results(&self) -> Vec<CacheResult> {
        self.caches()
            .iter()
            .map(|cache| cache.result(self.outlook.reads))
            .collect()
    }

    fn predicted(&self) -> Vec<Predicted> {
        let predicted = |cache: Cache<'_>| Predicted {
            bytes: cache.bytes,
            has_todays_policy: Some(cache.policy) == self.outlook.policy.as_deref(),
            hit_ratio: cache
                .hit_ratio
                .map(|hits| [hits.low, hits.value, hits.high]),
        };
        self.caches().into_iter().map(predicted).collect()
    }

    /// The first one has all caches, in the order of [`Self::results`]. The second one ranks the policies, if the sources can do that.
    pub fn findings(&self) -> Vec<Finding> {
        let caches = self.predicted();
        let first = match self.goal {
            Some(goal) => predicted::smallest(&caches, goal, self.are_given),
            None => predicted::order(&caches, 0..caches.len()),
        };
        let can_rank = self.outlook.unranked.is_none() && self.outlook.caveat.is_none();
        let mut findings = vec![first];
        if can_rank {
            findings.extend(self.policies());
        }
        findings
    }

    /// Ranks the policies at the first size at which one is clearly ahead, or else at today's.
    fn policies(&self) -> Option<Finding> {
        let (caches, count) = (self.predicted(), self.outlook.curves.len());
        let mut sizes: Vec<_> = (0..self.sizes.len()).collect();
        sizes.sort_by_key(|index| {
            Some(self.sizes[*index]) != self.outlook.today_bytes().map(Capacity::Bytes)
        });
        let rankings = sizes
            .iter()
            .filter_map(|index| predicted::ranking(&caches, index * count..(index + 1) * count));
        rankings.min_by_key(|finding| finding.winner().is_none())
    }

    /// The smallest cache that reaches the goal, or else the best one.
    pub fn chosen(&self) -> Option<Cache<'a>> {
        let finding = self.findings().swap_remove(0);
        let Conclusion::SmallestSize { cells, .. } = finding.conclusion else {
            return None;
        };
        let best = finding.values.first().map_or(0, |best| best.variant);
        self.caches().get(*cells.first().unwrap_or(&best)).copied()
    }

    pub fn answer(&self) -> String {
        let (today, observed) = (self.today(), self.observed());
        let mut sentences = vec![self.outlook.caveat.clone(), self.unevictable()];
        sentences.extend(match self.goal {
            Some(goal) => [self.for_goal(goal), observed, today],
            None if self.is_of_full_memcached() => [today, observed, self.other_sizes()],
            None => [today, self.other_sizes(), observed],
        });
        sentences.push(self.ranking());
        let masters = self.outlook.masters;
        sentences.push((masters > 1).then(|| {
            format!("Unless stated otherwise, sizes are those of all {masters} masters together.")
        }));
        join(sentences.into_iter().flatten(), " ")
    }

    fn is_of_full_memcached(&self) -> bool {
        self.outlook
            .turnover
            .is_some_and(|turnover| turnover.memcached.is_some())
    }

    fn today(&self) -> Option<String> {
        let outlook = self.outlook;
        let used = outlook.used_bytes.map(format::bytes);
        let memory = match (used, outlook.maxmemory_bytes.map(size)) {
            (Some(used), Some(limit)) if used != limit => Some(format!("{used} of {limit} in use")),
            (used, limit) => limit.or(used.map(|used| format!("{used} in use"))),
        };
        let server = memory
            .into_iter()
            .chain(outlook.policy.clone())
            .reduce(|memory, policy| format!("{memory} and {policy}"));
        let server = server
            .map(|server| format!(", with {server}"))
            .unwrap_or_default();
        Some(format!(
            "Today's hit ratio is {}{server}.",
            words::hit_ratio(outlook.hit_ratio?)
        ))
    }

    fn unevictable(&self) -> Option<String> {
        Some(format!(
            "A volatile policy evicts only keys with a TTL, but about {} of the keys' memory has none. If those keys fill the server, it refuses writes. An \
             allkeys policy evicts them too, which is safe only if the application can rebuild them.",
            format::percent(self.outlook.unevictable_share?)
        ))
    }

    /// Says which of the sizes were observed, and how to observe the others.
    fn observed(&self) -> Option<String> {
        let largest = self
            .caches()
            .iter()
            .map(|cache| cache.bytes)
            .reduce(f64::max)?;
        let decisive = self
            .chosen()
            .filter(|_| !self.are_given)
            .map_or(largest, |cache| cache.bytes);
        let command = self.outlook.advised_watch(decisive);
        let Some(watch) = &self.outlook.watch else {
            if self.is_of_full_memcached() {
                return Some(format!(
                    "Larger sizes are a guess, which can be far off. To observe them, run {}.",
                    command?
                ));
            }
            return Some(format!(
                "Larger sizes are a guess, because the capture does not show whether evicted keys come back. To observe that, run {}.",
                command?
            ));
        };
        let from = size(watch.smallest_observed_bytes);
        let sizes = match (from, watch.largest_observed_bytes.map(size)) {
            (from, Some(to)) if from == to => "only today's size".to_owned(),
            (from, Some(to)) => format!("sizes from {from} to {to}"),
            (from, None) => format!("all sizes from {from} on"),
        };
        let policies = match &watch.unobserved_policies[..] {
            [] => String::new(),
            names => format!(", but not {}", format::list(names, 3)),
        };
        let turnovers = match (self.outlook.turnover, &command) {
            (Some(turnover), Some(_)) => format!(
                ", in which the server replaced its keys {} times,",
                format::estimated_count(watch.seconds / turnover.seconds)
            ),
            _ => String::new(),
        };
        let rest = command
            .map(|command| format!(" Larger sizes are a guess; to observe them, run {command}."));
        Some(format!(
            "The watch of {}{turnovers} has observed {sizes}{policies}.{}",
            format::long_seconds(watch.seconds.round()),
            rest.unwrap_or_default()
        ))
    }

    /// Where the figures of a cache come from.
    fn basis(&self, cache: &Cache<'_>) -> &'static str {
        let is_observed = self.outlook.watch.as_ref().is_some_and(|watch| {
            let sizes =
                watch.smallest_observed_bytes..=watch.largest_observed_bytes.unwrap_or(u64::MAX);
            sizes.contains(&(cache.bytes as u64))
                && !watch
                    .unobserved_policies
                    .iter()
                    .any(|name| name == cache.policy)
        });
        match self.outlook.advised_watch(cache.bytes) {
            Some(_) => "guess",
            None if is_observed => "watch",
            None if self.outlook.has_model => "model",
            None => "guess",
        }
    }

    /// The answer for a goal that no observed size reaches.
    fn undecided(&self, goal: f64, chosen: Cache<'_>) -> Option<String> {
        let edge = self
            .outlook
            .unobserved_above()
            .filter(|edge| !self.are_given && chosen.bytes > *edge as f64)?;
        let smallest = |end: fn(&CurvePoint) -> f64| {
            self.outlook
                .curves
                .iter()
                .filter_map(|curve| curve.size_for(end, goal))
                .min()
        };
        let range = match [
            smallest(|point| point.hit_ratio.high),
            smallest(|point| point.hit_ratio.low),
        ] {
            [Some(least), Some(most)] => format!("between {} and {}", size(least), size(most)),
            [Some(least), None] => format!("{} or more", size(least)),
            [None, _] => format!("far more than {}", size(edge)),
        };
        Some(format!(
            "This capture cannot tell how much memory you need for {}, only that it is {range}. As a guess, {} would {}.",
            needed_sizes::hits(goal),
            chosen.label(),
            chosen.outcome()
        ))
    }

    fn other_sizes(&self) -> Option<String> {
        let curves = &self.outlook.curves;
        let today = curves
            .iter()
            .find(|curve| Some(&curve.policy) == self.outlook.policy.as_ref());
        let curve = today.or(curves.first())?;
        let mut caches = Vec::from_iter(self.sizes.iter().map(|size| Cache::new(curve, *size)));
        caches.sort_by(|a, b| a.bytes.total_cmp(&b.bytes));
        let (least, most) = (caches.first()?, caches.last()?);
        let [small, large] = match self.are_given || caches.len() == 1 {
            true => [least, most].map(Cache::size_name),
            false => ["half the memory", "twice the memory"].map(str::to_owned),
        };
        let policy = if today.is_some() && self.outlook.hit_ratio.is_some() {
            "that policy"
        } else {
            &curve.policy
        };
        let ttls = if self.outlook.has_new_ttls {
            " and the new TTL"
        } else {
            ""
        };
        let policy = format!("{policy}{ttls}");
        let second = (caches.len() > 1).then(|| format!(", and {large} would {}", most.outcome()));
        // Without a measured hit ratio, no other sentence tells about today's size.
        if let [_, stated, _] = &caches[..]
            && !self.are_given
            && (self.outlook.hit_ratio.is_none() || self.outlook.has_new_ttls)
        {
            return Some(format!(
                "With {policy}, {} would {}. Half the memory would {}{}.",
                stated.size_name(),
                stated.outcome(),
                least.outcome(),
                second.unwrap_or_default()
            ));
        }
        Some(format!(
            "With {policy}, {small} would {}{}.",
            least.outcome(),
            second.unwrap_or_default()
        ))
    }

    fn ranking(&self) -> Option<String> {
        let (finding, caches) = (self.policies()?, self.caches());
        let [best, rival] = [0, 1].map(|place| caches[finding.values[place].variant]);
        let [better, worse] = [best, rival].map(|cache| words::hit_ratio(cache.value()));
        let (size, best, rival) = (best.size_name(), best.policy, rival.policy);
        Some(if let Some(reason) = &self.outlook.unranked {
            reason.clone()
        } else if self.outlook.caveat.is_some() {
            "These sources cannot tell which policy is better.".to_owned()
        } else if finding.winner().is_some() {
            format!("With {size}, {best} is better than {rival}: {better} against {worse}.")
        } else if better == worse {
            format!(
                "None of these policies is clearly better: with {size}, {best} and {rival} both give {better}."
            )
        } else {
            format!(
                "None of these policies is clearly better: with {size}, {best} gives {better} and {rival} {worse}, but their ranges overlap."
            )
        })
    }

    fn for_goal(&self, goal: f64) -> Option<String> {
        let (chosen, hits) = (self.chosen()?, needed_sizes::hits(goal));
        if let Some(undecided) = self.undecided(goal, chosen) {
            return Some(undecided);
        }
        let result = format!("{} would {}", chosen.label(), chosen.outcome());
        let which = if self.are_given {
            "of these sizes"
        } else {
            "size"
        };
        if chosen.value() < goal {
            let may_reach = self.caches().iter().any(|cache| {
                cache
                    .hit_ratio
                    .is_some_and(|hit_ratio| hit_ratio.high >= goal)
            });
            // Keys without a TTL are counted as they are today, but more of them would bring more hits.
            return Some(
                match may_reach || self.outlook.unevictable_share.is_some() && !self.are_given {
                    true => {
                        format!(
                            "The sources cannot tell whether any {which} reaches {hits}: {result}."
                        )
                    }
                    false => format!("You do not get {hits} with any {which}: {result}."),
                },
            );
        }
        if self.are_given {
            return Some(format!(
                "The smallest of these sizes that is expected to reach {hits} is {}: {result}.",
                chosen.size_name()
            ));
        }
        let masters = self.outlook.masters;
        let need = |curve: &PolicyCurve| {
            let shown = |bytes: u64| needed_sizes::per_master(bytes, masters);
            let least = shown(curve.size_for(|point| point.hit_ratio.high, goal)?);
            let range = match curve.size_for(|point| point.hit_ratio.low, goal) {
                Some(most) => format!("{least} to {}", shown(most)),
                None => format!("{least} or more"),
            };
            let bytes = curve.size_for(|point| point.hit_ratio.value, goal)?;
            let policy = needed_sizes::policy(&curve.policy);
            Some((bytes, format!("{} with {policy} ({range})", shown(bytes))))
        };
        let needs = self.outlook.curves.iter().filter_map(need).collect();
        Some(needed_sizes::sentence(&hits, needs, masters))
    }

    pub fn plots(&self) -> Vec<Plot> {
        let sizes = Vec::from_iter(self.caches().iter().map(|cache| cache.bytes));
        let all = [
            ("hit_ratio_by_memory", policies::draw(self.outlook, &sizes)),
            (
                "hit_ratio_during_watch",
                self.outlook.watch.as_ref().and_then(over_time::of_watch),
            ),
        ];
        all.into_iter()
            .filter_map(|(name, svg)| Some(Plot { name, svg: svg? }))
            .collect()
    }

    pub fn describe(&self, plots: &[Plot]) -> Document {
        let outlook = self.outlook;
        let today = outlook
            .maxmemory_bytes
            .map(Capacity::Bytes)
            .zip(outlook.policy.as_deref());
        let missed = outlook
            .hit_ratio
            .map(|hits| 1.0 - hits)
            .filter(|misses| *misses > 0.0);
        let table = TableOf::new(self.caches())
            .column("capacity", Cache::size_name)
            .column("policy", |cache| cache.policy.to_owned())
            .column("hit ratio", |cache| {
                cache.hit_ratio.map_or("refuses writes".to_owned(), |hits| {
                    words::hit_ratio(hits.value)
                })
            })
            .column("range", |cache| {
                cache
                    .hit_ratio
                    .map(|hits| words::percent_interval(hits.low, hits.high))
                    .unwrap_or_default()
            })
            .column_if(missed.is_some(), "misses against today", |cache| {
                let factor = cache
                    .hit_ratio
                    .zip(missed)
                    .map(|(hits, today)| format!("{:.2}x", (1.0 - hits.value) / today));
                factor.unwrap_or_default()
            })
            .column_if(outlook.watch.is_some(), "basis", |cache| {
                self.basis(cache).to_owned()
            })
            .styles(|cache| {
                if today == Some((cache.size, cache.policy)) {
                    RowStyle::Chosen
                } else {
                    RowStyle::Plain
                }
            });
        Document {
            title: detail(TITLE),
            name: TITLE.to_owned(),
            answer: prose(&self.answer()),
            sections: vec![
                Section::plots(plots),
                Section::new("Sizes and policies").with(table),
                Section::notices(
                    outlook
                        .notes
                        .iter()
                        .map(|note| Notice::caution("note", note)),
                ),
                Section::background("Where the numbers come from").with(Block::Sentence(
                    Tone::Quiet,
                    outlook
                        .watch
                        .as_ref()
                        .map_or(METHOD, |_| WATCH_METHOD)
                        .into(),
                )),
            ],
            ..Document::default()
        }
    }
}

fn size(bytes: u64) -> String {
    format::bytes(bytes as f64)
}

impl<'a> Cache<'a> {
    fn new(curve: &'a PolicyCurve, size: Capacity) -> Self {
        let bytes = match size {
            Capacity::Bytes(bytes) => Some(bytes as f64),
            Capacity::Keys(keys) => curve.bytes_for(|point| point.keys, keys as f64),
            Capacity::AsConfigured => None,
        };
        let bytes = bytes.unwrap_or(f64::INFINITY);
        Self {
            size,
            bytes,
            policy: &curve.policy,
            hit_ratio: curve.hit_ratio(bytes),
        }
    }

    fn value(&self) -> f64 {
        self.hit_ratio
            .map_or(f64::NEG_INFINITY, |hit_ratio| hit_ratio.value)
    }

    fn result(&self, reads: u64) -> CacheResult {
        let miss_ratio = self
            .hit_ratio
            .map_or(f64::NAN, |hit_ratio| 1.0 - hit_ratio.value);
        let (capacity_keys, capacity_bytes) = match self.size {
            Capacity::Keys(keys) => (Some(keys), None),
            Capacity::Bytes(bytes) => (None, Some(bytes)),
            Capacity::AsConfigured => (None, None),
        };
        CacheResult {
            capacity_keys,
            capacity_bytes,
            policy: self.policy.to_owned(),
            misses: (miss_ratio * reads as f64).round() as u64,
            miss_ratio,
            hit_ratio_low: self.hit_ratio.map(|hit_ratio| hit_ratio.low),
            hit_ratio_high: self.hit_ratio.map(|hit_ratio| hit_ratio.high),
        }
    }

    fn size_name(&self) -> String {
        match self.size {
            Capacity::AsConfigured => "unlimited memory".to_owned(),
            Capacity::Keys(_) | Capacity::Bytes(_) => self.result(0).size(),
        }
    }

    pub fn label(&self) -> String {
        format!("{} with {}", self.size_name(), self.policy)
    }

    fn outcome(&self) -> String {
        match self.hit_ratio {
            Some(hits) => format!(
                "give {} ({})",
                words::hit_ratio(hits.value),
                words::percent_interval(hits.low, hits.high)
            ),
            None => "make the server refuse writes".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_sizing::answer::Curve;
    use cachebench_sizing::sample::watch::length::Turnover;

    const MIB: f64 = 1_048_576.0;

    /// LRU hits 80, 90 and 94% with 50, 100 and 200 MiB, give or take a point. LFU has a `lead`.
    fn outlook(lead: f64) -> Outlook {
        let curve = |policy: &str, lead: f64| {
            let point = |(mib, value): (f64, f64)| CurvePoint {
                memory_bytes: mib * MIB,
                keys: 1000.0 * mib,
                hit_ratio: Estimate {
                    value,
                    low: value - 0.01,
                    high: value + 0.01,
                },
            };
            let points = [(50.0, 0.8 + lead), (100.0, 0.9 + lead), (200.0, 0.94)]
                .map(point)
                .to_vec();
            PolicyCurve {
                policy: policy.to_owned(),
                curve: Curve { points },
                least_bytes: 0.0,
            }
        };
        Outlook {
            unranked: None,
            has_model: true,
            policy: Some("allkeys-lru".to_owned()),
            maxmemory_bytes: Some(100 << 20),
            used_bytes: Some(100.0 * MIB),
            hit_ratio: Some(0.9),
            reads: 1000,
            masters: 1,
            empty_bytes: 0.0,
            has_measured_traffic: true,
            has_new_ttls: false,
            turnover: None,
            watch: None,
            unevictable_share: None,
            curves: vec![curve("allkeys-lru", 0.0), curve("allkeys-lfu", lead)],
            caveat: None,
            notes: Vec::new(),
        }
    }

    fn answer(outlook: &Outlook, goal: Option<f64>) -> String {
        Prediction::new(outlook, Vec::new(), goal).answer()
    }

    #[test]
    fn a_policy_is_named_only_if_the_ranges_are_apart() {
        assert_eq!(
            answer(&outlook(0.015), None),
            "Today's hit ratio is 90.0%, with 100 MiB and allkeys-lru. With that policy, half the memory would give 80.0% (79.0 to \
             81.0), and twice the memory would give 94.0% (93.0 to 95.0). None of these policies is clearly better: with 100 MiB, \
             allkeys-lfu gives 91.5% and allkeys-lru 90.0%, but their ranges overlap."
        );
        assert!(answer(&outlook(0.03), None).ends_with(
            "With 100 MiB, allkeys-lfu is better than allkeys-lru: 93.0% against 90.0%."
        ));
    }

    #[test]
    fn a_caveat_comes_first_and_leaves_the_policy_open() {
        let outlook = Outlook {
            caveat: Some("This is rough.".to_owned()),
            turnover: Some(Turnover {
                seconds: 280.0,
                watched_s: 0.0,
                reach: 1.0,
                memcached: None,
            }),
            ..outlook(0.03)
        };
        let answer = answer(&outlook, None);
        assert!(answer.starts_with("This is rough. Today's"), "{answer}");
        assert!(
            answer.ends_with(
                "--watch 2x --out keys.json`, which takes about 20 min. These sources cannot tell which policy is better."
            ),
            "{answer}"
        );
    }

    #[test]
    fn a_goal_is_ruled_out_only_by_the_whole_range() {
        for (goal, start) in [
            (
                0.9201,
                "For 92.01% hits you need 151 MiB with LRU (126 MiB to 176 MiB)",
            ),
            (
                0.945,
                "The sources cannot tell whether any size reaches 94.5% hits",
            ),
            (0.96, "You do not get 96% hits with any size"),
        ] {
            let answer = answer(&outlook(0.0), Some(goal));
            assert!(answer.starts_with(start), "{answer}");
        }
    }

    #[test]
    fn a_cache_that_refuses_writes_has_no_hit_ratio_and_meets_no_goal() {
        let mut outlook = outlook(0.0);
        outlook.curves[0].least_bytes = 69.95 * MIB;
        assert!(
            answer(&outlook, None).contains("half the memory would make the server refuse writes")
        );
        assert!(answer(&outlook, Some(0.8)).contains(", or 70 MiB with LRU"));
        let results = Prediction::new(&outlook, vec![Capacity::Keys(75_000)], None).results();
        assert_eq!(results[0].misses, 150);
    }

    #[test]
    fn a_goal_beyond_a_full_server_gets_a_range_and_the_line_that_observes_it() {
        let outlook = Outlook {
            turnover: Some(Turnover {
                seconds: 280.0,
                watched_s: 0.0,
                reach: 1.0,
                memcached: None,
            }),
            ..outlook(0.0)
        };
        for (goal, range) in [
            (0.9201, "between 126 MiB and 176 MiB"),
            (0.945, "188 MiB or more"),
            (0.96, "far more than 100 MiB"),
        ] {
            let answer = answer(&outlook, Some(goal));
            assert!(
                answer.starts_with("This capture cannot tell how much memory")
                    && answer.contains(range)
                    && answer.contains("--watch"),
                "{answer}"
            );
        }
    }

    #[test]
    fn a_curve_that_contradicts_redis_or_the_server_is_found() {
        let mut outlook = Outlook {
            empty_bytes: 40.0 * MIB,
            ..outlook(0.0)
        };
        assert_eq!(outlook.contradiction(), None);
        outlook.hit_ratio = Some(0.95);
        assert!(
            outlook
                .contradiction()
                .unwrap()
                .ends_with("which has measured 95%")
        );
        outlook.curves[0].least_bytes = 60.0 * MIB;
        assert!(outlook.contradiction().unwrap().contains("refuse writes"));
    }

    #[test]
    fn without_a_measured_hit_ratio_the_answer_begins_with_the_stated_size() {
        let outlook = Outlook {
            hit_ratio: None,
            ..outlook(0.0)
        };
        let answer = Prediction::new(&outlook, Vec::new(), None).answer();
        assert!(
            answer.starts_with("With allkeys-lru, 100 MiB would give 90.0% "),
            "{answer}"
        );
    }

    #[test]
    fn eviction_matters_only_below_the_size_of_all_keys() {
        let outlook = outlook(0.03);
        let matters = |mib: [u64; 2]| {
            let sizes = mib.map(|mib| Capacity::Bytes(mib << 20));
            Prediction::new(&outlook, sizes.to_vec(), None).depends_on_eviction()
        };
        assert_eq!([[150, 400], [200, 400]].map(matters), [true, false]);
    }
}
