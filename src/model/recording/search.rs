//! The trials of a search for the highest rate within an objective, and its result.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::bottleneck::Bottleneck;
use super::records::VariantRecord;
use super::stalls::Stall;
use super::starved::Excuse;
use crate::stats::format;

/// A search for the highest rate within an objective. The other results of its phase are those of the trial that confirmed this rate, or
/// of the one with the lowest rate if there is none. Rates are scheduled requests per second, without those that follow a reply.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SearchRecord {
    /// The conditions that a trial must meet, such as `p99 < 2ms`.
    pub objective: String,
    /// The highest rate that a confirming trial has met; 0 if there is none, and absent if the run ended during the search.
    pub highest_rate: Option<f64>,
    /// The lowest rate above `highest_rate` that missed the objective; absent if no higher rate was tried.
    pub missed_rate: Option<f64>,
    /// What prevented a higher rate; absent if the run ended during the search.
    pub limit: Option<Limit>,
    /// The name of the time that the trials have in `latency_s`: the first one in the objective, or else `p99`.
    pub latency: String,
    /// The limit of the objective for this time in seconds; absent if it has none.
    pub latency_limit_s: Option<f64>,
    /// All trials in time order.
    pub trials: Vec<Trial>,
    /// The longest stall of the server that has made a trial miss the objective; absent if there was none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stall: Option<Stall>,
    /// What the trials above `highest_rate` have shown, if `limit` is `server`: `server` (its main thread), `cpu_quota`,
    /// `likely_cpu_quota`, `link`, `packet_loss`, `round_trip` (the objective is below it) or `unknown`. Later versions may add names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>")]
    pub bottleneck: Option<Bottleneck>,
}

impl SearchRecord {
    fn is_spoilt(&self) -> bool {
        matches!(self.limit, Some(Limit::Generator | Limit::Machine))
    }

    /// The most that an idle machine could have found. It is no rate at which the server itself has missed every trial.
    fn ceiling(&self) -> Option<f64> {
        let found = self.highest_rate?;
        let is_too_high = |rate: &f64| {
            let mut trials = self.trials.iter().filter(|one| one.rate == *rate);
            *rate > found && trials.all(|one| one.missed == Some(Limit::Server))
        };
        let too_high = self.trials.iter().map(|one| one.rate).filter(is_too_high);
        Some(if self.is_spoilt() {
            too_high.fold(f64::INFINITY, f64::min)
        } else {
            found
        })
    }
}

/// A period with one rate.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Trial {
    /// Why the search made this trial.
    pub purpose: Purpose,
    /// Scheduled requests per second.
    pub rate: f64,
    /// How many of them were answered per second.
    pub answered_rate: f64,
    /// The time that the search names in `latency`, in seconds; absent if it was not measured.
    pub latency_s: Option<f64>,
    /// Whether the number of waiting requests stayed bounded. Otherwise the trial misses every objective.
    pub kept_up: bool,
    /// Whether more than 1% of the requests waited for a free connection.
    pub queued: bool,
    /// Why the trial missed the objective; absent if it met it.
    pub missed: Option<Limit>,
    /// For how long requests were scheduled, in seconds; absent in earlier recordings.
    #[serde(default, skip_serializing_if = "is_default")]
    pub length_s: f64,
    /// Number of the server's stalls, if they have made the trial miss the objective; otherwise absent.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stalls: u64,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Why a search makes a trial.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Purpose {
    /// A short trial that narrows the range.
    Search,
    /// A long trial. Only its rate can be the result.
    Confirm,
    /// A long trial above the result with four times as many requests in flight, which shows whether the connections were the limit.
    MoreInFlight,
}

/// What prevents a higher rate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Limit {
    /// The server, or the network on the way to it.
    Server,
    /// The setting `to` of the search.
    Maximum,
    /// The settings `clients` and `pipeline`.
    Connections,
    /// The load generator, which could not send the requests in time.
    Generator,
    /// Other programs, or the server, which used the CPU cores of the load generator.
    Machine,
}

impl Limit {
    /// The subject of a sentence such as "… was the limit".
    pub fn name(self) -> &'static str {
        match self {
            Self::Server => "the server",
            Self::Maximum => "the maximum rate",
            Self::Connections => "the number of requests in flight",
            Self::Generator => "cachebench",
            Self::Machine => "the busy machine",
        }
    }
}

/// The results of the searches of one phase in all repetitions of a variant. Rates are scheduled requests per second.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct Found {
    /// The label of the variant.
    #[serde(rename = "cell")]
    pub variant: String,
    /// The name of the phase.
    pub phase: String,
    /// The conditions, such as `p99 < 2ms`.
    pub objective: String,
    /// The highest rate within the objective, as the mean of the repetitions; 0 if no rate met it.
    pub highest_rate: f64,
    /// The lower end of its interval: the lowest result of a repetition.
    pub low: f64,
    /// The upper end: the highest `missed_rate` of a repetition; absent if one of them has none.
    pub high: Option<f64>,
    /// What prevented a higher rate. It is the server only if it was in every repetition.
    pub limit: Limit,
    /// Number of repetitions whose search has ended.
    pub repetitions: usize,
}

impl Found {
    /// What the machine of the load generator has to do with a result below `wanted`; none if it has limited no search of this phase.
    pub fn excuse(variant: &VariantRecord, phase: &str, wanted: f64) -> Option<Excuse> {
        let searches = variant
            .phases()
            .filter(|one| one.name == phase)
            .filter_map(|one| one.search.as_ref());
        let spoilt = searches.clone().find(|one| one.is_spoilt())?;
        let ceilings: Vec<f64> = searches.filter_map(SearchRecord::ceiling).collect();
        let ceiling = ceilings.iter().sum::<f64>() / ceilings.len() as f64;
        let mut text = format!(
            "{} was the limit at {} requests/s",
            spoilt.limit?.name(),
            format::short(spoilt.missed_rate.or(spoilt.highest_rate)?)
        );
        if ceiling.is_finite() {
            text += &format!(", and the server itself at {}", format::short(ceiling));
        }
        Some(Excuse {
            suffices: wanted < ceiling,
            text,
        })
    }

    /// One result for each phase of `variant` whose search has ended in any repetition.
    pub fn all(variant: &VariantRecord) -> Vec<Self> {
        let mut all: Vec<Self> = Vec::new();
        for phase in variant.repetitions.iter().flat_map(|one| &one.phases) {
            let Some(SearchRecord {
                objective,
                highest_rate: Some(rate),
                missed_rate,
                limit: Some(limit),
                ..
            }) = phase.search.clone()
            else {
                continue;
            };
            let Some(found) = all.iter_mut().find(|one| one.phase == phase.name) else {
                all.push(Self {
                    variant: variant.label.clone(),
                    phase: phase.name.clone(),
                    objective,
                    highest_rate: rate,
                    low: rate,
                    high: missed_rate,
                    limit,
                    repetitions: 1,
                });
                continue;
            };
            found.repetitions += 1;
            found.highest_rate += (rate - found.highest_rate) / found.repetitions as f64;
            found.low = found.low.min(rate);
            found.high = found.high.zip(missed_rate).map(|(a, b)| a.max(b));
            if limit != Limit::Server {
                found.limit = limit;
            }
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_machine_excuses_no_rate_that_the_server_itself_has_missed() {
        let missed = |rate, limit| Trial {
            purpose: Purpose::Search,
            rate,
            answered_rate: rate,
            latency_s: None,
            kept_up: true,
            queued: false,
            missed: Some(limit),
            length_s: 1.0,
            stalls: 0,
        };
        let mut variant = super::super::fixture::zipf_read().variants.remove(0);
        variant.repetitions[0].phases[1].search = Some(SearchRecord {
            objective: String::new(),
            highest_rate: Some(1000.0),
            missed_rate: Some(1100.0),
            limit: Some(Limit::Machine),
            latency: String::new(),
            latency_limit_s: None,
            stall: None,
            bottleneck: None,
            trials: vec![
                missed(2000.0, Limit::Server),
                missed(1100.0, Limit::Machine),
            ],
        });
        let suffices = |wanted| Found::excuse(&variant, "mix", wanted).unwrap().suffices;
        assert_eq!([1500.0, 50_000.0].map(suffices), [true, false]);
    }
}
