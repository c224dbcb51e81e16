//! The bytes that requests put on the network, and how they spread over the keys.

use super::fitted::FittedPattern;
use super::reading::Reader;
use super::sampled_keys::bytes_per_request;
use crate::advice::{Advice, ServerKind};
use crate::details::Compared;
use crate::popularity::Popularity;
use cachebench_model::stats::format;

#[derive(Debug, Clone)]
pub(crate) struct Network {
    pub(crate) popularity: Popularity,
    /// What the server has measured, beside what the sizes of the keys explain.
    pub(crate) mbit_per_s: Option<Compared>,
}

/// Protocol overhead and the errors of a sample account for a smaller gap between the measured traffic and the explained one.
const EXPLAINED_MIN: f64 = 0.5;

pub(crate) fn mbit(bytes: f64) -> f64 {
    bytes * 8.0 / 1e6
}

impl Network {
    /// The sizes of the keys say how the traffic spreads. Its total is the measured one, if there is one.
    pub(crate) fn of(reader: &Reader<'_>, patterns: &[FittedPattern]) -> Self {
        let (sources, today) = (reader.sources, reader.today);
        let mut popularity = popularity(reader, patterns);
        let captured = sources
            .capture
            .and_then(|capture| Some(capture.network_bytes_per_s? / capture.sample.reads_per_s?));
        let per_read = captured.or(sources.given.network_bytes_per_read);
        let per_read = per_read.filter(|bytes| bytes.is_finite() && *bytes > 0.0);
        let recorded_per_s = today.requests_per_s / today.busier;
        let mbit_per_s = per_read.map(|per_read| {
            let measured = per_read * today.reads_per_s;
            let explained =
                std::mem::replace(&mut popularity.bytes_per_request, measured / recorded_per_s);
            let share = explained / popularity.bytes_per_request;
            if share < EXPLAINED_MIN {
                popularity.give_to_one_key(1.0 - share);
            }
            Compared {
                server: mbit(measured),
                model: mbit(explained * recorded_per_s),
            }
        });
        Self {
            popularity,
            mbit_per_s,
        }
    }

    /// Says so if it is unknown which keys cause most of the traffic.
    pub(crate) fn note(&self, has_log: bool, kind: ServerKind) -> Option<String> {
        let Compared { server, model } = self.mbit_per_s?;
        let advice = if has_log {
            Advice::FindLargeKeys.text(kind)
        } else {
            Advice::LogWithSample.text(kind)
        };
        (model < server * EXPLAINED_MIN).then(|| {
            format!(
                "The server measured {} Mbit/s of network traffic, and the plan uses that figure. The known sizes of keys explain only \
                 {} Mbit/s. One large key may cause the rest, so the plan puts it on one master. To find such a key, {advice}.",
                format::short(server),
                format::short(model)
            )
        })
    }
}

fn popularity(reader: &Reader<'_>, patterns: &[FittedPattern]) -> Popularity {
    let Some(log) = reader.log else {
        let sample = reader.sources.capture.map(|capture| &capture.sample);
        return Popularity::assumed(sample.map_or(0.0, bytes_per_request));
    };
    let mut mean_bytes = [0; 256];
    for (known, pattern) in reader.patterns.iter().zip(patterns) {
        if let Some(logged) = known.logged {
            mean_bytes[usize::from(logged.place)] = pattern.shape.memory_bytes as u32;
        }
    }
    let keys = log.keys.iter().filter(|key| key.requests > 0);
    Popularity::from_requests(keys.map(|key| {
        let value_bytes = match key.bytes {
            0 => mean_bytes[usize::from(key.pattern)],
            bytes => bytes,
        };
        (
            key.requests,
            key.network_bytes + u64::from(key.values_moved) * u64::from(value_bytes),
        )
    }))
}
