//! Tests the cachebench program as users and scripts call it: exit codes, error messages, and the files that remain
//! after an interrupted run.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    reason = "a test ends by panicking; clippy's exemption does not reach a test's helpers"
)]

#[path = "../common/mod.rs"]
mod common;

mod advice;
mod answer_kinds;
mod answers;
mod bad_workloads;
mod beside_others;
mod cache_time;
mod ci;
mod clients;
mod compared_loads;
mod endings;
mod example;
mod example_screens;
mod examples;
mod exported_tables;
mod fates;
mod first_workloads;
mod gate_files;
mod highest_rate;
mod history;
mod hosted;
mod hostile;
mod judging;
mod key_traffic;
mod large_runs;
mod manual;
mod many_tests;
mod memcached;
mod metrics;
mod mishaps;
mod modes;
mod network;
mod new_ttls;
mod one_answer;
mod one_comparison;
mod one_line;
mod one_name;
mod one_screen;
mod outages;
mod own_files;
mod page;
mod peers;
mod pictures;
mod planning;
mod problems;
mod production;
mod promises;
mod reactions;
mod record;
mod redis_cli;
mod regressions;
mod sale;
mod saved_files;
mod screen;
mod secrets;
mod serve;
mod simulation;
mod smallest_size;
mod spawning;
mod stalls;
mod stampedes;
mod steady_state;
mod studies;
mod suspension;
mod tool;
mod topology;
mod trace_as_workload;
mod trace_formats;
mod trace_gates;
mod tune;
mod unsaved;
mod vocabulary;
mod waiting;
