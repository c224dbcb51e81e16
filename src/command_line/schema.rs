//! `cachebench schema`: prints the JSON Schemas of workloads, recordings and JSON output.

use super::check::Findings;
use super::cluster::ClusterStarted;
use super::completions::Printed;
use super::examples::Examples;
use super::fit::Written;
use super::init::Copied;
use super::options::output_format::Format;
use super::{exit_code::Exit, terminal};
use cachebench_report::comparison::ComparisonFigures;
use cachebench_report::contents::ContentsReport;
use cachebench_report::gate::Explained;
use cachebench_report::gate::many::TestResults;
use cachebench_report::metric_values::WithMetrics;
use cachebench_report::schema_of;
use cachebench_report::simulation::Simulation;
use cachebench_report::trend::History;
use cachebench_report::tuning::TuningReport;
use cachebench_sizing::details::DetailedAnswer;
use cachebench_sizing::order::from_figures::FromFigures;
use cachebench_sizing::sample::capture::Capture;
use cachebench_traces::usage::table::KeyTable;
use cachebench_workload as workload;

#[derive(Debug, clap::Args)]
#[command(arg_required_else_help = true)]
pub(super) struct Arguments {
    /// The document that the schema describes
    of: Of,
    /// Ignored, because a schema is always JSON
    #[command(flatten)]
    _format: Format,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Of {
    /// The workload file
    Workload,
    /// The results file (recording.json) that `cachebench run` writes
    Recording,
    /// JSON output of `cachebench run` and `report`
    Summary,
    /// JSON output of `cachebench report` for a trace
    KeyPatterns,
    /// JSON output of `cachebench report` for a sample, a dump or INFO
    Contents,
    /// JSON output of `cachebench check`
    Check,
    /// JSON output of `cachebench examples`
    Examples,
    /// JSON output of `cachebench init`
    Init,
    /// JSON output of `cachebench compare`
    Comparison,
    /// JSON output of `cachebench gate`
    Gate,
    /// JSON output of `cachebench run` and `gate` for several workloads, and their file tests.json
    Tests,
    /// JSON output of `cachebench trend`
    Trend,
    /// JSON output of `cachebench simulate`
    Simulation,
    /// JSON output of `cachebench simulate` for several traces
    Study,
    /// JSON output of `cachebench report` for a trace without commands
    TraceProfile,
    /// JSON output of `cachebench plan`
    Plan,
    /// JSON output of `cachebench plan` for figures alone
    PlanFromFigures,
    /// JSON output of `cachebench tune`
    Tuning,
    /// JSON output of `cachebench fit`
    Fit,
    /// The file that `cachebench capture` writes
    Capture,
    /// JSON output of `cachebench cluster`
    Cluster,
    /// JSON output of `cachebench completions` and `man`
    Printed,
}

pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    let schema = match arguments.of {
        Of::Workload => workload::schema::workload(),
        Of::Recording => cachebench_stored::recording::schema().to_value(),
        Of::Summary => schema_of::<WithMetrics>().to_value(),
        Of::KeyPatterns => schema_of::<KeyTable>().to_value(),
        Of::Contents => schema_of::<ContentsReport>().to_value(),
        Of::Check => schema_of::<Findings>().to_value(),
        Of::Examples => schema_of::<Examples>().to_value(),
        Of::Init => schema_of::<Copied>().to_value(),
        Of::Comparison => schema_of::<ComparisonFigures>().to_value(),
        Of::Gate => schema_of::<Explained>().to_value(),
        Of::Tests => schema_of::<TestResults>().to_value(),
        Of::Study => schema_of::<cachebench_report::study::Study>().to_value(),
        Of::TraceProfile => schema_of::<cachebench_report::trace_profile::TraceReport>().to_value(),
        Of::Trend => schema_of::<History>().to_value(),
        Of::Simulation => schema_of::<Simulation>().to_value(),
        Of::Plan => schema_of::<DetailedAnswer>().to_value(),
        Of::PlanFromFigures => schema_of::<FromFigures>().to_value(),
        Of::Tuning => schema_of::<TuningReport>().to_value(),
        Of::Fit => schema_of::<Written>().to_value(),
        Of::Capture => schema_of::<Capture>().to_value(),
        Of::Cluster => schema_of::<ClusterStarted>().to_value(),
        Of::Printed => schema_of::<Printed>().to_value(),
    };
    terminal::result(&serde_json::to_string_pretty(&schema)?)?;
    Ok(Exit::Done)
}
