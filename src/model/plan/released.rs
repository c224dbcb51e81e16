//! Released methods that only outside programs use. For metrics, our own code has
//! `PhaseMeasure` and `AnyMetric`, which have all rows.

use super::{FanOut, GeneratedValues};
use crate::plan::metric::{
    AnyMetric, Better, Definition, FigureKind, Measure, Metric, PhaseMeasure, Topic, Unit,
};

impl Measure {
    /// The unit of the measured value, such as seconds.
    #[must_use]
    pub fn unit(self) -> Unit {
        self.definition().unit
    }

    /// Whether a higher or a lower measured value is better.
    #[must_use]
    pub fn better(self) -> Better {
        self.definition().better
    }

    fn definition(self) -> Definition {
        PhaseMeasure::from(self).definition()
    }

    fn topic(self) -> Topic {
        self.definition().topic
    }

    /// Whether the measured value is about the delivery of published messages, such as `delivery.mean`.
    #[must_use]
    pub fn is_delivery(self) -> bool {
        self.topic() == Topic::Delivery
    }

    /// Whether the measured value is about an application, its caches and its database.
    #[must_use]
    pub fn is_of_application(self) -> bool {
        self.topic() == Topic::Application
    }

    /// Whether the measured value is about the recovery from an event.
    #[must_use]
    pub fn is_recovery(self) -> bool {
        self.topic() == Topic::Recovery
    }

    /// Whether the measured value says how clients get over failures, so that it is rarely useful without events.
    #[must_use]
    pub fn is_of_failures(self) -> bool {
        self.topic().is_of_failures()
    }

    /// Whether the measured value is a latency of requests, such as `latency.p99`.
    #[must_use]
    pub fn is_latency(self) -> bool {
        self.topic() == Topic::Latency
    }
}

impl Metric {
    /// Whether the measured value says how clients get over failures: the recovery, duplicates and lost writes.
    #[must_use]
    pub fn is_of_failures(self) -> bool {
        self.definition().topic.is_of_failures()
    }

    /// The unit of the measured value, such as seconds.
    #[must_use]
    pub fn unit(self) -> Unit {
        self.definition().unit
    }

    /// Whether a higher or a lower value of the metric is better.
    #[must_use]
    pub fn better(self) -> Better {
        self.definition().better
    }

    fn definition(self) -> Definition {
        AnyMetric::from(self).definition()
    }
}

impl FigureKind {
    /// Returns the kind of `metric`: whether it depends on the speed of replies, on which keys exist, or on whether
    /// requests were answered.
    #[must_use]
    pub fn of(metric: Metric) -> Self {
        metric.definition().kind
    }
}

#[doc(hidden)]
impl Unit {
    pub fn of(metric: Metric) -> Self {
        metric.unit()
    }
    pub fn say(self, value: f64) -> String {
        self.format(value)
    }
}

#[doc(hidden)]
impl FanOut {
    pub const STAMP_BYTES: u64 = Self::HEADER_BYTES;
    pub fn hears_all(&self) -> bool {
        self.is_pattern_subscription()
    }
}

#[doc(hidden)]
impl GeneratedValues {
    pub const SEAL_BYTES: u64 = Self::CHECKSUM_BYTES;
}

#[doc(hidden)]
impl Measure {
    pub fn is_of_delivery(self) -> bool {
        self.is_delivery()
    }
}
