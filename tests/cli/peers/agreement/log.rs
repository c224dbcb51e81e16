//! Records what a real server does with MONITOR, and asks cachebench about the log.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{Ipv4Addr, TcpStream};

use cachebench_model::recording::records::PhaseRecord;
use cachebench_stored::read;

use crate::common::Server;
use crate::tool::Place;

/// Hits and misses.
pub(super) type Reads = (u64, u64);

pub(super) fn counted_by(server: &Server) -> Reads {
    (server.info("keyspace_hits"), server.info("keyspace_misses"))
}

/// A log of MONITOR in a temporary folder.
pub(super) struct Log(pub(super) Place);

impl Log {
    pub(super) fn of(text: &str) -> Self {
        let place = Place::with("");
        fs::write(place.folder().join("traffic.log"), text).expect("room");
        Self(place)
    }

    /// Records the commands that `server` executes during `traffic`.
    pub(super) fn record(server: &Server, traffic: impl FnOnce()) -> Self {
        let mut monitor = TcpStream::connect((Ipv4Addr::LOCALHOST, server.port)).expect("a server");
        monitor.write_all(b"MONITOR\r\n").expect("it is sent");
        let mut lines = BufReader::new(monitor)
            .lines()
            .map(|line| line.expect("a line"));
        assert_eq!(lines.next().as_deref(), Some("+OK"));
        traffic();
        let end = redis::cmd("ECHO")
            .arg("the end")
            .exec(&mut server.connect());
        end.expect("ECHO");
        let lines = lines.take_while(|line| !line.ends_with("\"the end\""));
        Self::of(
            &lines
                .map(|line| format!("{}\n", &line[1..]))
                .collect::<String>(),
        )
    }

    /// Runs a subcommand such as `simulate` for the log, and returns the results of its phase.
    pub(super) fn phase(&self, subcommand: &str, options: &str) -> PhaseRecord {
        let _ = fs::remove_dir_all(self.0.out());
        self.0
            .must_end(0, &format!("{subcommand} traffic.log --out out {options}"));
        let recording = read::read(&self.0.out()).expect("a recording");
        recording.variants[0].repetitions[0].phases[0].clone()
    }

    pub(super) fn reads(&self, subcommand: &str, options: &str) -> Reads {
        let phase = self.phase(subcommand, options);
        (phase.hits, phase.misses)
    }

    /// Checks that a run and a simulation without a limit count `truth`, and agree on what is left out.
    #[track_caller]
    pub(super) fn must_count(&self, truth: Reads, options: &str) {
        let run = self.phase(
            "run",
            &format!("{options} --clients 8 --set phases.replay.pipeline=4"),
        );
        assert_eq!((run.hits, run.misses), truth, "run");
        assert_eq!(run.left_out.unwrap().some, 0, "left out");
        let simulated = self.phase("simulate", &format!("{options} --capacity 1M"));
        assert_eq!((simulated.hits, simulated.misses), truth, "simulate");
        assert_eq!(simulated.left_out, run.left_out);
        assert_eq!(simulated.missing_fields, run.missing_fields);
    }
}
