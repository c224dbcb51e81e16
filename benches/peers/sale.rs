//! Checks a plan at a real size: plans a sale from Valkey under a shop, and runs it on a Valkey of the ordered size.

#[path = "../../tests/cli/sale/experiment.rs"]
mod experiment;
#[path = "../../tests/cli/sale/shop.rs"]
mod shop;

use crate::common::Kind;
use experiment::Experiment;
use shop::Shop;

/// Runs the experiment for a sale whose cache has about `megabytes`. The times are the same for all sizes.
pub(crate) fn measure(megabytes: u64) {
    let gigabytes = megabytes as f64 / 1024.0;
    let experiment = Experiment {
        // MONITOR of Redis 7.0 writes 13 MB of values per second, which is less than this shop stores.
        server: Kind::Valkey,
        today: Shop {
            visitors_per_s: 100.0 * gigabytes,
            pages: (500_000.0 * gigabytes) as usize,
            page_bytes: 20_000,
            page_ttl_s: 600,
            session_ttl_s: 60,
            pause_s: 4.0,
            seed: 7,
        },
        today_bytes: (megabytes << 20) / 4,
        // A node needs memory besides the keys.
        node_bytes: (megabytes << 20) * 15 / 8,
        warm_up_s: 150.0,
        measured_s: 40.0,
        sale_warm_up_s: 150.0,
        longer_s: 0,
        in_parallel: false,
    };
    let folder = tempfile::tempdir().expect("a temporary folder");
    let Some(outcome) = experiment.run(folder.path()) else {
        return;
    };
    let [low, value, high] = outcome.predicted.map(|share| 100.0 * share);
    println!(
        "\nhit ratio of a sale with maxmemory {} MiB",
        outcome.maxmemory_bytes >> 20
    );
    println!("  plan       {value:.1} % ({low:.1} to {high:.1})");
    println!("  the shop   {:.1} %", 100.0 * outcome.shop);
    println!(
        "  sale.yaml  {:.1} %, exit code {}",
        100.0 * outcome.workload,
        outcome.exit_code.unwrap_or(-1)
    );
}
