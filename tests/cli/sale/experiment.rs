//! Plans a sale from a real server under a [`Shop`], and then runs that sale on a real server of the ordered size: once with the shop,
//! and once with `sale.yaml`. A test and a benchmark use this.

use std::fs;
use std::path::Path;
use std::process::Output;
use std::thread;

use serde_json::Value;

use super::shop::Shop;
use crate::common::{Kind, Server};

/// The sale has this many times today's visitors.
const TRAFFIC: f64 = 3.0;

pub(crate) struct Experiment {
    pub(crate) server: Kind,
    pub(crate) today: Shop,
    pub(crate) today_bytes: u64,
    /// The memory of the only node that can be ordered.
    pub(crate) node_bytes: u64,
    /// The shop warms a cache for this time, and is then captured or measured for the other.
    pub(crate) warm_up_s: f64,
    pub(crate) measured_s: f64,
    /// The warm-up of the sale with the shop. The ordered cache may keep keys for longer, and must be full before it is measured.
    pub(crate) sale_warm_up_s: f64,
    /// Both sales are measured for this many seconds more, to make the error of chance small beside their difference.
    pub(crate) longer_s: u32,
    /// Whether the two sales run at the same time, which needs the memory twice.
    pub(crate) in_parallel: bool,
}

/// The hit ratios of the sale.
#[derive(Debug)]
pub(crate) struct Outcome {
    pub(crate) maxmemory_bytes: u64,
    /// The lower end of the plan's interval, its prediction, and the upper end.
    pub(crate) predicted: [f64; 3],
    pub(crate) shop: f64,
    pub(crate) workload: f64,
    /// The exit code of `cachebench run sale.yaml`.
    pub(crate) exit_code: Option<i32>,
}

/// Runs cachebench in `folder`. It must succeed, except that `run` may miss an expectation, which the [`Outcome`] tells.
fn cachebench(folder: &Path, line: &str) -> Output {
    let mut command = crate::common::verbose_cachebench();
    let output = command
        .current_dir(folder)
        .args(line.split_whitespace())
        .output();
    let output = output.expect("cachebench runs");
    let errors = String::from_utf8_lossy(&output.stderr);
    let has_missed = line.starts_with("run ") && output.status.code() == Some(3);
    assert!(output.status.success() || has_missed, "{line}: {errors}");
    output
}

impl Experiment {
    fn start(&self, maxmemory_bytes: u64) -> Option<Server> {
        let bytes = maxmemory_bytes.to_string();
        let directives = ["--maxmemory", &bytes, "--maxmemory-policy", "allkeys-lru"];
        Server::start(self.server, &directives)
    }

    /// Leaves the captured files and the folder `plan` in `folder`. Returns `None` if the server is not installed.
    pub(crate) fn run(&self, folder: &Path) -> Option<Outcome> {
        let order = self.plan(folder)?["order"].clone();
        assert_eq!(order["masters"], 1);
        let maxmemory_bytes = order["maxmemory_bytes"].as_u64().expect("a size");
        let with_shop = || {
            let (server, mut sale) = (self.start(maxmemory_bytes)?, self.today);
            sale.visitors_per_s *= TRAFFIC;
            sale.seed += 1;
            let mut shop = sale.open(server.connect());
            shop.serve(self.sale_warm_up_s);
            Some(shop.serve(self.measured_s + f64::from(self.longer_s)))
        };
        let with_workload = || {
            let server = self.start(maxmemory_bytes)?;
            let url = server.url();
            self.lengthen(folder);
            let output = cachebench(folder, &format!("run sale.yaml --target {url} --out sale"));
            let recording =
                cachebench_stored::read::read(&folder.join("sale")).expect("a recording");
            let phases = &recording.variants[0].repetitions[0].phases;
            let measured = &phases[phases.len() - 1 - usize::from(self.longer_s > 0)..];
            let hits: u64 = measured.iter().map(|phase| phase.hits).sum();
            let misses: u64 = measured.iter().map(|phase| phase.misses).sum();
            Some((hits as f64 / (hits + misses) as f64, output.status.code()))
        };
        let (shop, workload) = match self.in_parallel {
            true => thread::scope(|scope| {
                let shop = scope.spawn(with_shop);
                let workload = with_workload();
                (shop.join().expect("the shop"), workload)
            }),
            false => (with_shop(), with_workload()),
        };
        Some(Outcome {
            maxmemory_bytes,
            predicted: ["low", "value", "high"]
                .map(|end| order["hit_ratio"][end].as_f64().expect("a share")),
            shop: shop?,
            workload: workload?.0,
            exit_code: workload?.1,
        })
    }

    /// Copies `sale.yaml` into `folder`. The additional time is a phase of its own, because an expectation counts the misses of `sale`.
    fn lengthen(&self, folder: &Path) {
        let mut text = fs::read_to_string(folder.join("plan/sale.yaml")).expect("a workload");
        if self.longer_s > 0 {
            let end = text
                .find("\nexpect:")
                .expect("expectations after the phases");
            let seconds = self.longer_s;
            let phase = format!(
                "  - traffic: {{ name: longer, for: {seconds}s, clients: 4, pipeline: 16 }}\n"
            );
            text.insert_str(end, &phase);
        }
        fs::write(folder.join("sale.yaml"), text).expect("room for a file");
    }

    /// Captures today's server while the shop is open, and returns the plan.
    fn plan(&self, folder: &Path) -> Option<Value> {
        let server = self.start(self.today_bytes)?;
        let (url, seconds) = (server.url(), self.measured_s);
        let mut shop = self.today.open(server.connect());
        shop.serve(self.warm_up_s);
        thread::scope(|scope| {
            let line = format!(
                "capture {url} --for {seconds}s --keys-per-second 100 --with-log --out keys.json"
            );
            let capture = scope.spawn(move || cachebench(folder, &line));
            while !capture.is_finished() {
                shop.serve(0.1);
            }
        });
        // The price list has one node, and the database has no limit that would need a second master.
        let nodes = format!("name,memory,price\nnode,{}b,100\n", self.node_bytes);
        fs::write(folder.join("nodes.csv"), nodes).expect("room for a file");
        let line = format!(
            "plan keys.json keys.monitor --traffic {TRAFFIC}x --nodes nodes.csv --database-limit 1M/s \
             --growth page:*=same --growth session:*=per_visitor --growth cart:*=per_visitor --out plan --output-format json"
        );
        Some(serde_json::from_slice(&cachebench(folder, &line).stdout).expect("JSON"))
    }
}
