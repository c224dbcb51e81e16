//! `cachebench export`: prints the metrics of a recording for a service that keeps their history.

use std::path::PathBuf;

use super::exit_code::Exit;
use super::options::output_format::Format;
use super::options::shared::Metrics;
use super::terminal;
use cachebench_model::plan::Better;
use cachebench_model::plan::metric::AnyMetric;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_report::export;
use cachebench_stored::read;
use cachebench_support::input::BadInput;
use cachebench_workload::objectives;

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    /// A recording.json, or the folder that contains it
    #[arg(value_name = "RESULTS")]
    recording: PathBuf,
    /// Output format
    #[arg(long = "service", value_name = "FORMAT", ignore_case = true)]
    to: Service,
    #[command(flatten)]
    metric: Metrics,
    /// Ignored, because the output is always JSON
    #[command(flatten)]
    format: Format,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Service {
    /// Bencher Metric Format, for the adapter `json` of Bencher
    #[value(alias = "bmf")]
    Bencher,
    /// Latencies, memory and errors, for this `tool` of github-action-benchmark
    #[value(name = "customSmallerIsBetter")]
    SmallerIsBetter,
    /// Hit ratios and throughput, for this `tool` of github-action-benchmark
    #[value(name = "customBiggerIsBetter")]
    BiggerIsBetter,
}

pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    let recording =
        read::read(&arguments.recording).map_err(|error| BadInput(error.to_string()))?;
    if recording.outcome != Outcome::Complete {
        let message = format!(
            "{} contains the results of an incomplete run, whose figures would look like a change; run the workload again",
            arguments.recording.display()
        );
        return Err(BadInput(message).into());
    }
    let better = match arguments.to {
        Service::Bencher => None,
        Service::SmallerIsBetter => Some(Better::Lower),
        Service::BiggerIsBetter => Some(Better::Higher),
    };
    let mut metrics = Vec::new();
    for text in &*arguments.metric {
        let metric = asked(text, &recording, better)?;
        if !metrics.contains(&metric) {
            metrics.push(metric);
        }
    }
    if metrics.is_empty() {
        metrics = export::usual(recording.first_plan());
    }
    let all = export::values(&recording, &metrics).into_iter();
    let (values, never): (Vec<_>, Vec<_>) = all.partition(export::Exported::is_finite);
    for one in never {
        terminal::warning(&format!(
            "`{}` is left out, because the recovery or delivery never happened; an objective of `cachebench gate` fails on that",
            one.name()
        ));
    }
    match better {
        None => arguments.format.print(&export::for_bencher(&values))?,
        Some(better) => arguments
            .format
            .print(&export::for_github(&recording, &values, better))?,
    }
    Ok(Exit::Done)
}

/// Parses a metric that the recording must have. The service would take a change of a metric with another direction than `better`
/// the wrong way.
fn asked(text: &str, recording: &Recording, better: Option<Better>) -> anyhow::Result<AnyMetric> {
    let metric = objectives::any_metric("--metric", text, recording.first_plan())?;
    let message = match metric.definition().better {
        _ if export::values(recording, &[metric]).is_empty() => {
            format!("the results have no value for `{text}`; leave it out")
        }
        own if better.is_none_or(|better| better == own) => return Ok(metric),
        Better::Higher => {
            format!("a bigger `{text}` is better; use --service customBiggerIsBetter")
        }
        Better::Lower => {
            format!("a smaller `{text}` is better; use --service customSmallerIsBetter")
        }
        Better::Neither => {
            format!("neither a bigger nor a smaller `{text}` is better; use --service bencher")
        }
    };
    Err(BadInput(format!("--metric: {message}")).into())
}
