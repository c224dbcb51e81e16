//! The options that several subcommands have and that do not change a workload.

use std::ops::Deref;
use std::path::PathBuf;
use std::time::Duration;

use clap::Command;

use super::password::PasswordArgs;
use cachebench_workload::objectives;

/// Declares for each option a type that a subcommand can flatten into its arguments, and then use like the option's value.
macro_rules! shared {
    ($($name:ident { $(#[$attribute:meta])+ $field:ident: $($kind:tt)+ })*) => {$(
        #[derive(Debug, clap::Args)]
        pub(crate) struct $name { $(#[$attribute])+ pub(crate) $field: $($kind)+ }

        impl Deref for $name {
            type Target = $($kind)+;
            fn deref(&self) -> &Self::Target { &self.$field }
        }
    )*};
}

shared! {
    Out {
        /// Folder for the results [default: reports/NAME-TIME]
        #[arg(long, value_name = "DIR")] out: Option<PathBuf>
    }
    Quiet {
        /// Do not print the plan, the progress and warnings; the result still contains the warnings
        #[arg(long)] quiet: bool
    }
    PrintWorkload {
        /// Print the workload file that stands for the source and the options, and exit
        #[arg(long)] print_workload: bool
    }
    MetricsAddress {
        /// Serve Prometheus metrics at http://ADDRESS/metrics during the run; ADDRESS is for example 127.0.0.1:9464
        #[arg(long, value_name = "ADDRESS")] metrics: Option<String>
    }
    Metrics {
        /// Use only this metric, named as under `expect` in a workload, for example mix.hit_ratio; may be repeated
        #[arg(long, value_name = "METRIC")] metric: Vec<String>
    }
    Variants {
        /// The variant of the workload's `compare` matrix, for example allkeys-lru [default: the first]
        #[arg(long, value_name = "LABEL")] variant: Vec<String>
    }
    Length {
        /// How long to record [default: until the command ends, or until Ctrl-C]
        #[arg(long = "for", visible_alias = "duration", value_name = "TIME", value_parser = objectives::length)] length: Option<Duration>
    }
    Replicas {
        /// Number of replicas per master
        #[arg(long, value_name = "N", default_value_t = 1)] replicas: u32
    }
}

/// The server that gets the load.
#[derive(Debug, clap::Args)]
pub(crate) struct TargetArgs {
    /// Server to use instead of the workload's `target`: embedded (cachebench's own server), embedded-cluster,
    /// spawn:PROGRAM (starts a program such as redis-server), "spawn:PROGRAM --port {port}", redis://[user:password@]host[:port][/database],
    /// rediss://…[?ca=FILE] (TLS), unix:///path, host:port, redis://A,B,C (sharded by the client),
    /// redis+sentinel://A,B/NAME or memcached://host:port. Repeat the option to compare servers
    #[arg(long, value_name = "TARGET")]
    pub(crate) target: Vec<String>,
    #[command(flatten)]
    pub(crate) password: PasswordArgs,
    /// What cachebench may do with the external server that the command line names, as in --allow config,scripts: `scripts` allows scripts
    /// and functions, `modules` commands that cachebench does not know, `config` CONFIG SET, and `cluster` failovers and moving hash slots.
    /// Three permissions cost other applications' data: `evict` allows writes that could evict their keys, `overwrite` allows changing
    /// `existing` keys (or, in `bench` and `memtier`, those of --no-prefix), and `flush` empties the database. With any target, `files` lets
    /// the results quote files that a workload file names outside its folder and the working directory
    #[arg(long, value_name = "PERMISSION", value_delimiter = ',')]
    pub(crate) allow: Vec<String>,
}

/// Each comment is the help of a shared option in the subcommands that follow it, with the option's field and the name of its value.
macro_rules! helps {
    ($($(#[doc = $help:literal])+ $takers:literal $field:ident $($value_name:literal)?;)*) => {
        /// Gives the shared options of a subcommand its own help.
        pub(crate) fn describe(mut command: Command) -> Command {
            $(if $takers.split(' ').any(|taker| taker == command.get_name()) {
                command = command.mut_arg(stringify!($field), |option| option.help(concat!($($help),+).trim())$(.value_name($value_name))?);
            })*
            command
        }
    };
}

helps! {
    /// How long to sample keys and to log commands [default: 60s; less before a watch of under 5m]
    "capture" length "TIME";
    /// Judge only this metric of the A/B test: hit_ratio, throughput, mean, p50, p99, stall, cpu_per_request, memory or resident_memory;
    /// may be repeated [default: all]
    "gate" metric "METRIC";
    /// The metric, named as under `expect` in a workload, for example hit_ratio, mix.p99, survival.read or server.evicted_keys
    "trend" metric "METRIC";
    /// Find the smallest cache that meets a condition, such as "hit_ratio >= 90%". With --capacity, only those sizes are tried. Replaces
    /// the workload's `expect`, and may be repeated
    "simulate" objective "CONDITION";
    /// Folder for the results and the report [default: reports/NAME-TIME; none with quiet output]
    "bench memtier" out "DIR";
    /// Output file [default: capture-HOST-TIME.json]
    "capture" out "FILE";
    /// Folder for the report and the plots [default: reports/compare-NAME-TIME]
    "compare" out "DIR";
    /// Workload file to create; it must not exist yet [default: traffic.yaml]
    "fit" out "FILE.yaml";
    /// Folder for the results [default: reports/NAME-TIME; for existing results or two traces, no files are written]
    "gate" out "DIR";
    /// Write cachebench.1 and one page per subcommand into this folder, instead of one page to stdout
    "man" out "DIR";
    /// Folder for the report and its plots [default: reports/plan-NAME-TIME]
    "plan" out "DIR";
    /// Folder for the report and its plot [default: reports/tune-NAME-TIME]
    "tune" out "DIR";
    /// File for the trace [default: record-TIME.trace]. An earlier trace there is renamed to FILE.1, FILE.2 and so on
    "record" out "FILE";
    /// Folder for the report and the plots [default: the folder of the results; for other sources, reports/NAME-TIME]
    "report" out "DIR";
    /// File for the plot; trend.html is written next to it [default: DIR/trend.svg]
    "trend" out "FILE.svg";
    /// Name the hottest key of each changed pattern of a trace. It may contain personal data
    "gate" show_names;
    /// Server to use instead of host and port: embedded (cachebench's own server), embedded-cluster, spawn:PROGRAM, or a URL
    "bench memtier" target "TARGET";
    /// Compare the speed of this variant of the workload's `compare`, for example allkeys-lru; may be repeated [default: all]
    "gate" variant "LABEL";
}
