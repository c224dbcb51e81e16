//! Names the parts of the answer of `cachebench plan` in plots, on the page and in the terminal.

use crate::answer::{Answer, AssumptionKind, MemoryPartKind, Order};
use cachebench_model::stats::format;

/// Returns what to order: `3 masters + 3 replicas of 26 GiB`, or with a price list `of cache.r26 (26 GiB)`.
#[must_use]
pub fn order(order: &Order) -> String {
    let counted = |count: u32, word: &str| match count {
        1 => format!("1 {word}"),
        _ => format!("{count} {word}s"),
    };
    let replicas = match order.replicas {
        0 => String::new(),
        replicas => format!(" + {}", counted(replicas, "replica")),
    };
    let size = format::bytes(order.node_bytes as f64);
    let size = match order.node_type.as_str() {
        "" => size,
        name => format!("{name} ({size})"),
    };
    format!("{}{replicas} of {size}", counted(order.masters, "master"))
}

/// Returns the number and the size of the masters, for labels in plots: `3 × 26 GiB`.
#[must_use]
pub fn masters(order: &Order) -> String {
    let size = format::bytes(order.node_bytes as f64);
    format!("{} × {size}", order.masters)
}

/// Formats the price of an order per month: `1,310` or, if any price of the answer is not a whole number, `1,310.00`.
#[must_use]
pub fn price(answer: &Answer, order: &Order) -> String {
    let cents = |order: &Order| {
        order
            .price_per_month
            .map(|price| (price * 100.0).round() as u64)
    };
    let Some(price) = cents(order) else {
        return "–".to_owned();
    };
    let visitors = answer.if_visitors.iter().map(|case| &case.order);
    let mut all = answer.candidates.iter().chain(visitors).filter_map(cents);
    let whole = format::count(price / 100);
    if all.any(|price| price % 100 > 0) {
        format!("{whole}.{:02}", price % 100)
    } else {
        whole
    }
}

/// Returns the traffic of the sale as a multiple of today's: `6x`.
#[must_use]
pub fn traffic_factor(factor: f64) -> String {
    format!("{}x", format::short(factor))
}

/// Formats a hit ratio with one decimal, so that hit ratios in a column are easy to compare: `93.1%`.
#[must_use]
pub fn hit_ratio(value: f64) -> String {
    format!("{:.1}%", value * 100.0)
}

/// Formats a difference between hit ratios: `1 point`, `1.5 points`.
#[must_use]
pub fn points(difference: f64) -> String {
    match format::short((difference.abs() * 1000.0).round() / 10.0).as_str() {
        "1" => "1 point".to_owned(),
        points => format!("{points} points"),
    }
}

/// Returns the interval of a hit ratio in percent: `91.2 to 94.4`.
#[must_use]
pub fn percent_interval(low: f64, high: f64) -> String {
    let [low, high] = [low, high].map(|share| format!("{:.1}", share * 100.0));
    format::range(&low, &high)
}

impl AssumptionKind {
    /// Returns what is uncertain, to continue "Least certain: ".
    #[must_use]
    pub fn question(self) -> &'static str {
        match self {
            Self::VisitorShare => "how many keys belong to one visitor each",
            Self::Prediction => "how the hit ratio changes with more traffic",
            Self::TrafficFactor => "the amount of traffic",
            Self::KeyBytes => "how much memory a key needs",
            Self::Fragmentation => "how much memory is lost to fragmentation",
        }
    }

    /// Returns the name of the assumption for a table or a plot.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::VisitorShare => "Per-visitor keys",
            Self::Prediction => "Hit ratio at the sale",
            Self::TrafficFactor => "Traffic",
            Self::KeyBytes => "Memory per key",
            Self::Fragmentation => "Fragmentation",
        }
    }

    /// Formats a value of the assumption with its unit.
    #[must_use]
    pub fn value(self, value: f64) -> String {
        match self {
            Self::VisitorShare => format::percent(value),
            Self::Prediction if value.abs() < 0.000_5 => "as predicted".to_owned(),
            Self::Prediction if value < 0.0 => format!("−{}", points(value)),
            Self::Prediction => format!("+{}", points(value)),
            Self::TrafficFactor => traffic_factor(value),
            Self::KeyBytes => format::bytes(value),
            Self::Fragmentation => format!("{value:.2}"),
        }
    }
}

impl MemoryPartKind {
    /// Returns the name of this part of a node's memory.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Keys => "keys and values",
            Self::Fragmentation => "fragmentation",
            Self::Buffers => "buffers",
            Self::ForkCopies => "copies during a save",
            Self::System => "operating system",
            Self::Free => "free",
        }
    }

    /// Explains this part of a node's memory to readers who do not operate servers.
    #[must_use]
    pub fn explanation(self) -> &'static str {
        match self {
            Self::Keys => "the cache itself, limited by maxmemory",
            Self::Fragmentation => "gaps between values that the server cannot use",
            Self::Buffers => "replies on their way to clients and replicas",
            Self::ForkCopies => {
                "data that change while the server saves or copies itself to a replica"
            }
            Self::System => "what the machine itself needs",
            Self::Free => "reserve",
        }
    }
}
