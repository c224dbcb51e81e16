//! The paths that public items had before they were moved or renamed, so that programs that use them still compile.
//!
//! Each module `in_X` has what is missing in the module `X`, which re-exports it. New programs use the paths on the right.

#![allow(missing_docs, reason = "each item is documented at its present path")]

pub(crate) mod in_root {
    pub mod drive {
        pub use crate::loadgen::replay::TraceReplay as Replaying;
        pub use crate::loadgen::server_address::Access;
        pub use crate::loadgen::{
            InterleavedLoad as Turns, Job, KeyHistory as Known, Limits, LoadError as Fault,
            PhaseProgress as Advance, PhaseResult as Driven, Published, ReceivedMessages as Heard,
            RegeneratedRequests as Redraw, SliceResult as Turn, StopFlag as Interrupt,
            StoredValue as Found, drive, open_connection as dial, read_back,
            run_for_each_key as sweep, run_phases_in_parallel as drive_together,
        };

        pub mod access {
            pub use crate::loadgen::server_address::{Access, LoginCommand as Greeting, Peer};
        }

        pub mod cluster {
            pub use crate::loadgen::cluster::{
                ClusterConnection as Shards, Map, RedirectCounts as Met,
            };
        }

        pub mod encode {
            pub use crate::loadgen::resp::encode::{Encoder, RequestKeys, append_command};
        }

        pub mod ledger {
            pub use crate::loadgen::acked_writes::{
                AckedWrites as Ledger, ExpectedValue as Promise, version,
            };
        }

        pub mod pace {
            pub use crate::loadgen::schedule::{PreciseSleep as Waiter, Schedule, nanoseconds};
        }

        pub mod replay {
            pub use crate::loadgen::replay::TraceReplay as Replaying;
        }

        pub mod resp {
            pub use crate::loadgen::resp::scan::{LINE_LIMIT, Malformed, Reply, Scanner, Step};
        }

        pub mod spectrum {
            pub use crate::loadgen::latency_buckets::LatencyBuckets as Spectrum;
        }

        pub mod stream {
            pub use crate::loadgen::transport::Stream;
        }

        pub mod tally {
            pub use crate::loadgen::counters::{
                Counts, Latencies, Measured, MeasuredKind, WorkerCounters as Tally,
            };
        }

        pub mod timeline {
            pub use crate::loadgen::timeline::{Interval, Intervals, Timeline};
        }

        pub mod tls {
            pub use crate::loadgen::tls::{Connector, Encrypted};
        }

        pub mod touch {
            pub use crate::loadgen::last_access::{AccessTimes as Touches, KeyAccess as Touch};
        }
    }

    pub mod target {
        pub use crate::targets::admin_connection::{Control, Info};
        pub use crate::targets::{
            ClusterControl as Hand, RunningTarget as Running, TargetError, Wait, Watch, name,
            permit,
        };

        pub mod capacity {
            pub use crate::targets::calibrate_maxmemory::{Calibration, calibrate, directives};
        }

        pub mod control {
            pub use crate::targets::admin_connection::{Control, Info};
        }

        pub mod endpoint {}
    }
}

pub(crate) mod in_gate {
    pub use crate::gate::side_by_side::merge;

    pub mod identity {
        pub use crate::gate::comparable::{
            Aspect, Difference, differences, is_same_endpoint, matching_variants as matching_cells,
            plan_differences,
        };
    }

    pub mod merge {
        pub use crate::gate::side_by_side::merge;
    }

    pub mod pairs {
        pub use crate::gate::ab_decision::{
            ALPHA, Compared, Decision, Figures, LOOKS, Metric, Pair, Verdict, decide,
            next_checkpoint as next_look,
        };
    }
}

pub(crate) mod in_gate_exact {
    pub use crate::gate::exact::nondeterminism_reason as why_not_exact;
}

pub(crate) mod in_plot {
    pub mod insertion {
        pub use crate::plot::survival_by_insertion::draw;
    }

    pub mod last_access {
        pub use crate::plot::survival_by_last_access::draw;
    }

    pub mod pairs {
        pub use crate::plot::ab_pairs::draw;
    }

    pub mod spectrum {
        pub use crate::plot::latency_percentiles::draw;
    }
}

pub(crate) mod in_recording {
    pub mod keys {
        pub use crate::recording::packed_columns::{
            Damaged, pack_bits, pack_numbers, unpack_bits, unpack_numbers,
        };
    }

    pub mod losses {
        pub use crate::recording::lost_writes::{FoundValue as Instead, LostWrite, list};
    }
}

pub(crate) mod in_recording_model {
    pub use crate::recording::model::VariantRecord as CellRecord;
}

pub(crate) mod in_report_figures {
    pub use crate::report::figures::VariantFigures as CellFigures;
}

pub(crate) mod in_runner {
    pub use crate::loadgen::PhaseProgress as Advance;
    pub use crate::loadgen::latency_buckets::LatencyBuckets as Spectrum;
    pub use crate::runner::ab_test::contest;
    pub use crate::runner::{NoObserver as Ignore, PhaseLength as Extent, StopFlag as Interrupt};

    pub mod contest {
        pub use crate::runner::ab_test::{
            AbProgress as Course, AbTest as Contest, Timing, contest,
        };
    }
}

pub(crate) mod in_simulate {
    pub use crate::sizing::server_memory;
}

pub(crate) mod in_stats {
    pub mod human {
        pub use crate::stats::format::{bytes, change, count, percent, seconds, short};
    }

    pub mod pool {
        pub use crate::stats::histograms::pool;
    }
}

pub(crate) mod in_survival {
    pub mod lost {
        pub use crate::survival::lost_writes::{
            acknowledged_keys as promised, find_lost_writes as judge,
        };
    }
}

pub(crate) mod in_trace {
    pub use crate::trace::timestamps::spread;

    pub mod spread {
        pub use crate::trace::timestamps::spread;
    }
}

pub(crate) mod in_traffic {
    pub use crate::traffic::belady::optimal_hits as ideal;
    pub use crate::traffic::distribution::permutation::KeyPermutation as Scatter;
    pub use crate::traffic::key_frequency::key_frequencies as census;
    pub use crate::traffic::ttl::TtlDistribution as Lifetimes;
    pub use crate::traffic::value_checksum::write_checksum as seal;
    pub use crate::traffic::values::ValueGenerator as ValueSource;
    pub use crate::traffic::worker_share as share_of;

    pub mod alias {
        pub use crate::traffic::distribution::alias_table::Alias;
    }

    pub mod arrival {
        pub use crate::traffic::arrivals::Arrivals;
    }

    pub mod census {
        pub use crate::traffic::key_frequency::{Census, key_frequencies as census};
    }

    pub mod gaussian {
        pub use crate::traffic::distribution::gaussian::Gaussian;
    }

    pub mod ideal {
        pub use crate::traffic::belady::{
            Cache, ExistingKeys as Made, Ideal, REQUESTS_MAX, Use, optimal_hits as ideal,
        };
    }

    pub mod key {
        pub use crate::traffic::number_text::{
            NumberedText, append_decimal, decimal_digits, write_over_zeros,
        };
    }

    pub mod lifetime {
        pub use crate::traffic::ttl::TtlDistribution as Lifetimes;
    }

    pub mod names {
        pub use crate::traffic::key_names::KeyNames;
    }

    pub mod newest {
        pub use crate::traffic::distribution::latest::Newest;
    }

    pub mod popularity {
        pub use crate::traffic::distribution::hotspot::Popularity;
    }

    pub mod scatter {
        pub use crate::traffic::distribution::permutation::KeyPermutation as Scatter;
    }

    pub mod seal {
        pub use crate::traffic::value_checksum::{
            ChecksumResult as Seal, SEAL_BYTES, STEP_NS, Verifier, write_checksum as seal,
        };
    }

    pub mod sequential {
        pub use crate::traffic::distribution::sequential::Sequential;
    }

    pub mod size {
        pub use crate::traffic::value_size::Sizes;
    }

    pub mod spaces {
        pub use crate::traffic::distribution::weighted_spaces::Spaces;
    }

    pub mod staircase {
        pub use crate::traffic::distribution::rejection_table::RejectionTable as Staircase;
    }

    pub mod stream {
        pub use crate::traffic::rng::{Stream, below, derive, mix};
    }

    pub mod uniform {
        pub use crate::traffic::distribution::uniform::Uniform;
    }

    pub mod value {
        pub use crate::traffic::values::ValueGenerator as ValueSource;
    }

    pub mod ycsb {
        pub use crate::traffic::distribution::ycsb_zipfian::YcsbZipfian;
    }

    pub mod zipfian {
        pub use crate::traffic::distribution::zipfian::Zipfian;
    }
}

pub(crate) mod in_workload {
    pub use crate::workload::{Span as Place, warnings as advice};

    pub mod criteria {
        pub use crate::workload::objectives::{
            Tolerance, ToleranceKind as Tolerated, add_objectives as demand, length, metric,
            objective, tolerance,
        };
    }
}

pub(crate) mod in_workload_limits {
    pub use crate::workload::limits::VARIANTS as CELLS;
}

pub(crate) mod in_workload_plan {
    pub use crate::workload::commands::effect_of;
    pub use crate::workload::plan::{
        Argument as Word, ArgumentPart as Part, ClusterAction as Deed, FollowUp as Follow,
        FollowUpCondition as When, GeneratedValues as Filler, HistogramBucket as Bar,
        KeyDistribution as Order, PhaseEnd as Until, PopularityShare as Piece, Rate as Pace,
        RateStep as Stretch, RecordedTrace as TraceSource, Variant as Cell,
    };
}
