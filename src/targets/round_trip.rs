//! Measures the idle round trip to a server.

use std::time::{Duration, Instant};

use super::admin_connection::Control;
use super::external::reach;
use cachebench_loadgen::StopFlag;
use cachebench_model::plan::{Endpoint, Plan};

/// A busy machine delays some of the PINGs, so the shortest of many counts.
const PINGS_MAX: usize = 30;
/// For a distant server such delays matter less, and each PING costs more. So there are only as many as fit into this time.
const PINGS_MIN: usize = 3;
const ENOUGH: Duration = Duration::from_millis(60);

/// Returns `None` if the server does not answer PING.
pub fn measure(control: &mut Control) -> Option<Duration> {
    let began = Instant::now();
    let mut times = Vec::new();
    while times.len() < PINGS_MIN || times.len() < PINGS_MAX && began.elapsed() < ENOUGH {
        let sent = Instant::now();
        control.ask::<()>(&["PING"]).ok()?;
        times.push(sent.elapsed());
    }
    times.into_iter().min()
}

/// Like [`measure`], for an external server before the run. The run itself reports a server that cannot be reached.
pub fn to_endpoint(plan: &Plan, interrupt: &StopFlag) -> Option<Duration> {
    let first_node = Endpoint {
        cluster: false,
        ..plan.target.endpoint()?.clone()
    };
    let (_, mut control, _) = reach(&first_node, &plan.timeouts, interrupt).ok()?;
    // Like all administrative connections, it sends INFO. So its PINGs can be told from a load of PINGs in MONITOR.
    control.cpu_info();
    measure(&mut control)
}
