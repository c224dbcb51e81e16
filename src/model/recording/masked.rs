//! Takes passwords and control characters out of a recording. All result files and reports are made from recordings, so
//! this is done once: when a run ends, and for passwords also when a file is read, which an older version may have written.

use super::records::{Outcome, PhaseRecord, Recording, Repetition};
use super::warning::Warning;
use cachebench_support::mask;

impl Recording {
    /// The recording without passwords, and without control characters in what servers have said.
    #[must_use]
    pub fn masked(mut self) -> Self {
        self.change_servers(|server| {
            let values = server.configuration.values_mut();
            for text in values.chain([&mut server.name, &mut server.version]) {
                *text = mask::one_line(text);
            }
        });
        self.messages()
            .for_each(|text| *text = mask::lines(&mask::message(text)));
        self.without_passwords()
    }

    #[must_use]
    pub fn without_passwords(mut self) -> Self {
        #[rustfmt::skip]
        let Self {
            experiment, command, merged, variants,
            // `change_servers` and `messages` have these.
            server: _, servers: _, outcome: _, warnings: _,
            schema: _, cachebench: _, started_at: _, machine: _, parts: _, expectations: _, seed_variation: _,
        } = &mut self;
        *experiment = experiment.clone().masked();
        let merged = merged.iter_mut().map(|one| &mut one.command);
        for command in merged.chain([command]) {
            *command = mask::arguments(command);
        }
        for directive in variants.iter_mut().flat_map(|one| &mut one.directives) {
            directive.value = mask::directive(&directive.name, &directive.value);
        }
        self.change_servers(|server| {
            for (name, value) in &mut server.configuration {
                *value = mask::directive(name, value);
            }
        });
        self
    }

    /// The texts that can quote a server.
    fn messages(&mut self) -> impl Iterator<Item = &mut String> {
        let variants = self.variants.iter_mut();
        let repetitions = variants.flat_map(|one| &mut one.repetitions);
        let failures = repetitions.flat_map(messages_of_repetition);
        let why = match &mut self.outcome {
            Outcome::Failed(why) => Some(why),
            Outcome::Complete | Outcome::Interrupted => None,
        };
        failures
            .chain(self.warnings.iter_mut().flat_map(Warning::texts))
            .chain(why)
    }
}

fn messages_of_repetition(repetition: &mut Repetition) -> impl Iterator<Item = &mut String> {
    #[rustfmt::skip]
    let Repetition {
        phases, events,
        started_s: _, maxmemory_bytes: _, capacity_keys: _, timeline: _, cluster: _, samples: _, survival: _, fates: _, read_back: _, journal: _,
        has_shared_rss: _, outages: _, full_resyncs: _, key_share: _,
    } = repetition;
    let failures = events.iter_mut().filter_map(|event| event.failure.as_mut());
    failures.chain(phases.iter_mut().flat_map(messages_of_phase))
}

fn messages_of_phase(phase: &mut PhaseRecord) -> impl Iterator<Item = &mut String> {
    #[rustfmt::skip]
    let PhaseRecord {
        unspecific_error, replies, stalls, search,
        name: _, started_s: _, elapsed_s: _, operations: _, operations_by_kind: _, latency_by_kind: _, connect: _, tls_handshake: _,
        errors: _, due: _, in_flight: _, hits: _, misses: _, reads_by_space: _, bytes: _, value_bytes: _, transactions: _, latency_by_node: _,
        missing_fields: _, left_out: _, refills: _, moved_keys: _, replica_lag: _, verified: _, fan_out: _, application: _, applied: _,
        warm_start: _,
        offered_rate: _, throughput: _, latency: _, service_time: _, lateness: _, queued: _, client_threads: _, client_cpu_s: _,
        client_spin_s: _, client_delayed_s: _, client_stall_ns: _, reconnects: _, cluster: _, server_cpu_s: _, drawn: _,
        shared_core: _, unix_socket: _, steady_state: _, staggered: _, concurrent: _, batched: _, requests_by_worker: _, coalesced: _,
        parallel_misses: _, peak_misses: _, peak_errors: _, peak_queries: _, lengths: _, blocked: _, cpu_quota: _, cache_timeline: _, has_real_clock: _,
        server_busy_share: _, server_quota: _, network: _, others_cpu_share: _,
    } = phase;
    let values = replies.iter_mut().flat_map(|one| &mut one.values);
    let listed = stalls.iter_mut().flat_map(|stalls| &mut stalls.list);
    let of_search = search.iter_mut().flat_map(|search| &mut search.stall);
    let blames = listed.chain(of_search).map(|stall| &mut stall.blame);
    let names = blames.flat_map(|blame| [&mut blame.detail, &mut blame.hidden_client]);
    let values = values.map(|(value, _)| value);
    values.chain(unspecific_error).chain(names.flatten())
}
