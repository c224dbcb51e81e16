//! What a workload asks about, as far as that is known before it runs.

use super::compared::Dimension;
use super::metric::{AnyMetric, FigureKind};
use super::{Directive, Expectation, Load, Plan};
use cachebench_support::lists::distinct;

impl Directive {
    pub fn new(name: &str, value: impl Into<String>) -> Self {
        Self {
            name: name.to_owned(),
            value: value.into(),
        }
    }

    /// Whether the directive with this name decides which keys a full server keeps.
    pub fn steers_eviction(name: &str) -> bool {
        ["maxmemory", "lfu-", "lru-"]
            .iter()
            .any(|start| name.starts_with(start))
    }

    /// Whether it decides how the values of a type are encoded, as `hash-max-listpack-entries` does.
    pub fn limits_encoding(name: &str) -> bool {
        ["hash-", "list-", "set-", "zset-", "stream-", "hll-"]
            .iter()
            .any(|start| name.starts_with(start))
    }
}

impl Plan {
    /// The metrics in `answer` and `expect`. The objectives of a gate are among the expectations.
    pub fn named_metrics(&self) -> impl Iterator<Item = AnyMetric> {
        self.answer_metrics()
            .chain(self.expect.iter().flat_map(Expectation::metrics))
    }

    /// The named measures of the time until a figure is reached, each with the index of its phase. No list of all measures can have them.
    pub fn timed_goals(&self) -> Vec<(usize, super::metric::PhaseMeasure)> {
        distinct(self.named_metrics().filter_map(|named| match named {
            AnyMetric::Phase(phase, _, measure) => measure.goal().map(|_| (phase, measure)),
            AnyMetric::Run(_) => None,
        }))
    }

    /// Whether the answer or an expectation may depend on latency or throughput. If not, a run may take shortcuts that change only these.
    pub fn judges_speed(&self) -> bool {
        let is_speed = |metric: AnyMetric| metric.definition().kind == FigureKind::Speed;
        self.named_metrics().any(is_speed)
            || !self.stop_if.is_empty()
            // In a fixed time, the speed decides how many requests are sent.
            || self.loads().any(|load| load.until.elapsed().is_some())
            || self.searches().next().is_some()
            || self.answer.is_empty() && !self.asks_about_keys()
    }

    /// Whether a report without an `answer` is certain to be about hits or survivors.
    fn asks_about_keys(&self) -> bool {
        if self.variants.len() == 1 {
            return self.loads().any(Load::reacts);
        }
        let differs = |directive: &Directive| {
            Directive::steers_eviction(&directive.name)
                && self
                    .variants
                    .iter()
                    .any(|variant| !variant.directives.contains(directive))
        };
        let mut directives = self.compared_directives();
        (directives.any(differs) || self.matrix().varies(Dimension::CAPACITY))
            && (self.loads().any(Load::reads) || !self.written_survival().groups.is_empty())
    }
}
