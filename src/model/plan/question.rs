//! What a workload asks about, as far as that is known before it runs.

use super::metric::{AnyMetric, FigureKind};
use super::{Dimension, Directive, Expectation, Experiment, Load, Plan};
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

    /// The expectations that apply to this variant.
    pub fn own_expectations(&self) -> impl Iterator<Item = &Expectation> {
        self.expect
            .iter()
            .filter(|expectation| !expectation.is_for_other_variants)
    }

    /// Whether this variant must meet `expectation`, which may be from the plan of another one.
    pub fn must_meet(&self, expectation: &Expectation) -> bool {
        self.own_expectations()
            .any(|own| own.text == expectation.text)
    }

    /// The named measures of the time until a figure is reached, each with the index of its phase. No list of all measures can have them.
    pub fn timed_goals(&self) -> Vec<(usize, super::metric::PhaseMeasure)> {
        distinct(self.named_metrics().filter_map(|named| match named {
            AnyMetric::Phase(phase, _, measure) => measure.goal().map(|_| (phase, measure)),
            AnyMetric::Run(_) => None,
        }))
    }
}

impl Experiment {
    /// Whether the answer or an expectation may depend on latency or throughput. If not, a run may take shortcuts that change only these.
    pub fn judges_speed(&self) -> bool {
        let is_speed = |metric: AnyMetric| metric.definition().kind == FigureKind::Speed;
        let plan = self.first();
        plan.named_metrics().any(is_speed)
            || !plan.stop_if.is_empty()
            // In a fixed time, the speed decides how many requests are sent.
            || plan.loads().any(|load| load.until.elapsed().is_some())
            || plan.searches().next().is_some()
            || plan.answer.is_empty() && !self.asks_about_keys()
    }

    /// Whether a report without an `answer` is certain to be about hits or survivors.
    fn asks_about_keys(&self) -> bool {
        let plan = self.first();
        if self.variants.len() == 1 {
            return plan.loads().any(Load::reacts);
        }
        let differs = |directive: &Directive| {
            Directive::steers_eviction(&directive.name)
                && self
                    .variants
                    .iter()
                    .any(|variant| !variant.directives.contains(directive))
        };
        let mut directives = self.compared_directives();
        (directives.any(differs) || self.varies(Dimension::CAPACITY))
            && (plan.loads().any(Load::reads) || !plan.written_survival().groups.is_empty())
    }
}
