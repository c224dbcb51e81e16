//! Says how busy the server, the network and cachebench were, and which of them was the limit.

use super::document::terminal::join;
use cachebench_model::plan::Load;
use cachebench_model::recording::bottleneck::{Bottleneck, KEEPS_UP};
use cachebench_model::recording::records::{PhaseRecord, Recording};
use cachebench_model::stats::format;

/// The paragraph at the end of the first screen of `bench`.
pub(super) fn of_bench(recording: &Recording, load: &Load, record: &PhaseRecord) -> String {
    let has_limit = record
        .offered_rate
        .is_none_or(|rate| record.throughput < KEEPS_UP * rate);
    let variant = recording.variants.first();
    let is_starved =
        variant.is_some_and(|variant| recording.starved(variant, Some(&record.name)).is_some());
    // A busy machine has its own sentence, and lowers all shares. It cannot fake the other signs.
    let limit = Some(Bottleneck::of(record, load.clients)).filter(|limit| {
        let has_own_sign = matches!(
            limit,
            Bottleneck::CpuQuota | Bottleneck::Link | Bottleneck::PacketLoss
        );
        has_limit && (has_own_sign || !is_starved)
    });
    let sentences = [
        limit.map(|limit| with_advice(limit, load, record)),
        Some(cpu(recording, record)),
        network(record),
    ];
    join(sentences.into_iter().flatten(), " ")
}

/// Returns a sentence such as `The server was the limit`, without its period.
pub(super) fn named(bottleneck: Bottleneck) -> &'static str {
    match bottleneck {
        Bottleneck::Server => "The server was the limit",
        Bottleneck::ServerAndCachebench => "The server and cachebench were both at their limit",
        Bottleneck::CpuQuota => "The server's CPU quota was the limit",
        Bottleneck::LikelyCpuQuota => "A CPU quota of the server was likely the limit",
        Bottleneck::Link => "The bandwidth of the link was the limit",
        Bottleneck::PacketLoss => "Lost packets were the limit",
        Bottleneck::Stalls => "Stalls took much of the time",
        Bottleneck::RoundTrip => "Too few requests in flight were the limit",
        Bottleneck::Cachebench => "cachebench was the limit",
        Bottleneck::Machine => "cachebench waited for a core",
        Bottleneck::Unknown => "The signs do not show what the limit was",
    }
}

fn with_advice(bottleneck: Bottleneck, load: &Load, record: &PhaseRecord) -> String {
    let in_flight = u64::from(load.clients) * u64::from(load.pipeline);
    let more = match bottleneck {
        Bottleneck::CpuQuota => record
            .server_quota
            .map(|quota| format!(", at {:.2} cores", quota.cores)),
        Bottleneck::Link => Some("; more clients would only lengthen its queue".to_owned()),
        Bottleneck::RoundTrip => Some(format!(
            ": {} for each round trip. Try more clients (-c) or a pipeline (-P)",
            format::count(in_flight)
        )),
        Bottleneck::Cachebench => Some("; try --threads".to_owned()),
        Bottleneck::Machine => Some("; give it one of its own".to_owned()),
        _ => None,
    };
    format!("{}{}.", named(bottleneck), more.unwrap_or_default())
}

fn cpu(recording: &Recording, record: &PhaseRecord) -> String {
    let threads = match (
        recording.first_plan().is_on_memcached(),
        record.cluster.is_some(),
    ) {
        (true, _) => "The server's threads were",
        (false, true) => "The busiest node's main thread was",
        (false, false) => "The server's main thread was",
    };
    let of_server = match (record.server_busy_share, record.server_cpu_s) {
        (Some(share), _) => format!("{threads} {:.0}% busy", 100.0 * share),
        (None, Some(cpu_s)) => format!("The server used {:.2} cores", cpu_s / record.elapsed_s),
        (None, None) => "The server's CPU time could not be measured".to_owned(),
    };
    if record.client_spin_s > 0.0 {
        let cores = record.client_cpu_s / record.elapsed_s;
        return format!(
            "{of_server}, and cachebench used {cores:.2} cores, including the time in which it polled the clock to send punctually."
        );
    }
    let own = record.client_busy_share().min(1.0);
    format!("{of_server}, and cachebench was {:.0}% busy.", 100.0 * own)
}

fn network(record: &PhaseRecord) -> Option<String> {
    record.network?;
    let round_trip = format::seconds(record.quickest_round_trip_s());
    let (sent, received) = record.bytes_per_s()?;
    Some(format!(
        "The idle round trip was {round_trip}; the load sent {}/s and received {}/s.",
        format::bytes(sent),
        format::bytes(received)
    ))
}
