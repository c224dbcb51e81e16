//! Tests sharded servers, replicas and Sentinels, against the real programs.

mod cluster_failovers;
mod config_files;
mod outage_table;
mod outage_targets;
mod sentinel;
mod sharding;

use std::collections::BTreeSet;

use cachebench_model::recording::records::Repetition;

use crate::common::{Kind, Server};
use crate::tool::Place;

fn redis(directives: &str) -> Option<Server> {
    let directives: Vec<&str> = directives.split_whitespace().collect();
    Server::start(Kind::Redis, &directives)
}

fn keys(server: &Server) -> BTreeSet<String> {
    server.ask("KEYS *")
}

fn first_repetition(place: &Place) -> Repetition {
    place.recording().variants.remove(0).repetitions.remove(0)
}

/// Runs the workload, and returns the metrics of its first variant by their names.
fn metrics(place: &Place, options: &str) -> impl Fn(&str) -> f64 + use<> {
    let line = format!("run workload.yaml --out out --output-format json {options}");
    let json: serde_json::Value = serde_json::from_str(&place.must_end(0, &line).stdout).unwrap();
    move |name| {
        let variants = json["metrics"].as_object().unwrap();
        let value = variants.values().next().unwrap()[name].as_f64();
        value.unwrap_or_else(|| panic!("no {name} in {json}"))
    }
}
