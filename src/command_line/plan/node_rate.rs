//! The option `--node-rate` of `cachebench plan`: a rate, or the results of a search for the highest rate.

use std::path::Path;

use crate::command_line::terminal;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::search::{Found, Limit};
use cachebench_stored::read;
use cachebench_support::input::BadInput;
use cachebench_workload as workload;

/// Returns the requests per second that one node serves.
///
/// # Errors
///
/// [`BadInput`] when `text` is neither a rate nor the path of a recording with one search that has found a rate.
pub(crate) fn read(text: &str) -> Result<f64, BadInput> {
    let wrong = |why: String| BadInput(format!("--node-rate {text}: {why}"));
    if !Path::new(text).exists() {
        return workload::rate(text).map_err(|_| {
            wrong(
                "this is no rate and no file; write a rate such as 120k/s, or the folder of a run"
                    .to_owned(),
            )
        });
    }
    let recording = read::read(Path::new(text)).map_err(|error| wrong(error.to_string()))?;
    let searches = recording.variants.iter().flat_map(|variant| {
        Found::all(variant)
            .into_iter()
            .map(move |found| (variant, found))
    });
    let searches: Vec<_> = searches.collect();
    let [(variant, found)] = searches.as_slice() else {
        return Err(wrong(format!(
            "the run has {} results of a search, and one is needed; run a workload without `compare` in which one phase has rate: {{ highest: p99 < 2ms }}, or write a rate",
            searches.len()
        )));
    };
    if found.low <= 0.0 {
        return Err(wrong(format!(
            "no rate met {}; search again with another objective",
            found.objective
        )));
    }
    if found.limit != Limit::Server {
        let limit = found.limit.name();
        terminal::warning(&format!(
            "--node-rate {text}: {limit} was the limit of the search, so a node may serve more, and fewer nodes may be enough"
        ));
    }
    let busiest = Scope::phase(&found.phase).metric(PhaseMeasure::BusiestNodeShare);
    Ok(found.low * busiest.value(variant).unwrap_or(1.0))
}
