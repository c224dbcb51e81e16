//! Measures how late requests are sent in an open loop, with the client on one core and redis-server on the other.

use cachebench::recording::model::Latency;

use crate::client::last_phase;
use crate::common::{Kind, Server};
use crate::on_core;

/// The rates at which requests are scheduled.
const RATES: [&str; 3] = ["1k/s", "10k/s", "50k/s"];

/// Measures and prints the lateness of requests at each rate.
pub(crate) fn measure() {
    let Some(server) = Server::start_behind(&on_core("0"), Kind::Redis, &[]) else {
        return;
    };
    println!(
        "\nLateness of requests on an open loop, microseconds: 50 connections, redis-server answers"
    );
    for rate in RATES {
        let text = format!(
            "name: l\nkeys: {{ count: 10k }}\nphases:\n  - save: {{ keys: all, pipeline: 64 }}\n  \
             - mix: {{ operations: get, keys: uniform, rate: {rate}, for: 5s, clients: 50 }}\n"
        );
        let phase = last_phase(&text, &server.url());
        let lateness = phase.lateness.as_ref().expect("an open loop");
        println!(
            "{rate:>6}   lateness p50 {:6.1} p99 {:6.1}   response time p50 {:6.1} p99 {:6.1}   core busy {:3.0} %, \
             watching the clock {:3.0} %, held by other threads {:.1} %, requests that found no free connection {:.1} %",
            at(lateness, "50"),
            at(lateness, "99"),
            at(&phase.latency, "50"),
            at(&phase.latency, "99"),
            100.0 * (phase.client_cpu_s - phase.client_spin_s) / phase.elapsed_s,
            100.0 * phase.client_spin_s / phase.elapsed_s,
            100.0 * phase.client_delayed_s / phase.elapsed_s,
            100.0 * phase.queued as f64 / phase.due as f64,
        );
    }
}

fn at(latency: &Latency, percentile: &str) -> f64 {
    latency.percentiles_s[percentile] * 1e6
}
