//! The public Rust items of commit 22f2b95, from the output of rustdoc. This file compiles as long as programs that use them do.
//!
//! Nothing may be removed from it. It does not name generic methods, because those need arguments.

#![allow(
    dead_code,
    unused_imports,
    unused_variables,
    reason = "the check is that each name exists"
)]

/// Uses the items of a module with their fields, variants and methods. The patterns are exhaustive, so a new variant does not
/// compile, and neither does a new field of a struct that programs can build with a literal.
macro_rules! kept {
    (
        use $module:ident $(::$inner:ident)* {$($item:ident),*}
        $(struct $struct:ident $(<$argument:ty>)? $({$($field:tt)*})? $(($($element:tt)*))?;)*
        $(enum $enum:ident { $($variant:ident $({$($named:tt)*})? $(($($unnamed:tt)*))?),* })*
        $(impl $type:ty { $($method:ident),* })*
        $(trait $trait:ident { $($trait_method:ident),* })*
    ) => {
        const _: () = {
            use $module $(::$inner)*::{$($item),*};
            $(const _: fn(&$struct $(<$argument>)?) = |$struct $({$($field)*})? $(($($element)*))?| ();)*
            $(const _: fn(&$enum) = |value| match value {
                $($enum::$variant $({$($named)*})? $(($($unnamed)*))? => ()),*
            };)*
            $(const _: fn() = || { $(_ = <$type>::$method;)* };)*
            $(const _: () = {
                fn methods<Any: $trait>() { $(_ = Any::$trait_method;)* }
            };)*
        };
    };
}

kept! {
    use cachebench::application { Application }
    impl Application { restart, run, start }
}

kept! {
    use cachebench::capture { CaptureError }
    enum CaptureError { Target(_), Empty(_), NoKeyCount { server, reply }, Rejected { server, command, reply }, IdleReplica { replica,
        master }, NoCommands(_), File(_), TooFewKeys { sampled, needed, kept }, Nothing }
}

kept! {
    use cachebench::capture::key_pattern { patterns }
}

kept! {
    use cachebench::capture::key_sizes { KeySizes }
    impl KeySizes { new }
}

kept! {
    use cachebench::capture::monitor { Recorded, record }
    struct Recorded { commands, bytes, remarks };
}

kept! {
    use cachebench::capture::rdb { RdbError, key_sample, key_sizes }
    enum RdbError { Read(_), Format(_), Unsupported(_), Empty, NoIdleTimes(_) }
}

kept! {
    use cachebench::capture::server { Pace, capture }
    impl Pace { commands_per_s, keys_per_s, new }
}

kept! {
    use cachebench::cli { Exit, main }
    enum Exit { Done, CouldNot, BadInput, ExpectationFailed, CannotTell, Interrupted }
}

kept! {
    use cachebench::gate { CacheFigures, Contested, Replayed, demand }
    struct CacheFigures { hits, misses, keys, used_memory_bytes, evicted_keys };
    struct Contested { outcome, baseline, candidate, machine, phase, variant, slice_s, decision, pairs, replays };
    struct Replayed { requests, is_whole, baseline, candidate };
    impl CacheFigures { hit_ratio }
}

kept! {
    use cachebench::gate::ab_decision { ALPHA, Compared, Decision, Figures, Fitness, LOOKS, Metric, Pair, Verdict, decide,
        next_checkpoint }
    struct Compared { metric, change, low, high, level, floor, verdict, smallest_shown };
    struct Decision { pairs, candidate, again, fitness, unfit };
    struct Figures { throughput, mean_s, p50_s, p99_s, used_memory_bytes, hit_ratio, requests, errors, damaged_values };
    struct Pair { baseline, again, candidate };
    enum Fitness { Fit, Noisy, Unfit, Unknown }
    enum Metric { HitRatio, Throughput, Mean, P50, P99, Memory }
    enum Verdict { Worse, Same, Better, CannotTell }
    impl Compared { is_narrow }
    impl Decision { is_too_noisy_for, of, overall, wants_more }
    impl Metric { ALL, floor, name, ratio }
}

kept! {
    use cachebench::gate::comparable { Aspect, Difference, differences, is_same_endpoint, matching_variants, missing_variants,
        plan_differences }
    struct Difference { aspect, what, first, other };
    enum Aspect { Workload, Seed, Machine, Client, Server, Configuration, Tool }
    impl Aspect { makes_incomparable, name }
}

kept! {
    use cachebench::gate::exact { ExactGate, SAMPLE, SIMULATED, decide, nondeterminism_reason, nondeterminism_reason_of_pair,
        nondeterminism_reason_of_plan }
    struct ExactGate { variant, figure, baseline, candidate, difference, worse_by, tolerance, held };
}

kept! {
    use cachebench::gate::expectations { observed, observed_or_never, verdicts }
}

kept! {
    use cachebench::gate::failures { Failed, Failure, FailureGate, decide, decide_alone, of_contest }
    struct Failed { failed, all };
    struct FailureGate { variant, phase, failure, baseline, candidate };
    enum Failure { Error, DamagedValue, LostDelivery }
    impl FailureGate { held }
}

kept! {
    use cachebench::gate::side_by_side { merge }
}

kept! {
    use cachebench::gate::unanswered { UnansweredGate, decide }
    struct UnansweredGate { variant, requests, unanswered, phases };
}

kept! {
    use cachebench::loadgen { Access, InterleavedLoad, Job, KeyHistory, Limits, LoadError, PhaseProgress, PhaseResult, PhaseTraffic,
        Published, ReceivedMessages, RegeneratedRequests, Share, SliceResult, StopFlag, StoredValue, SubscriberShare, ThreadUsage,
        TraceReplay, VirtualTime, drive, open_connection, read_back, run_for_each_key, run_phases_in_parallel, run_share }
    struct Access { peer, tls, login_commands, timeout, is_ours, cluster, read_from, library };
    struct Job { access, traffic, replay, library, limits, origin, subscribers, virtual_time };
    struct KeyHistory { accesses, acked_writes, applied_writes };
    struct Limits { reply, unreachable, drain };
    struct PhaseProgress { elapsed_ns, due, requests, counts, by_operation, errors, in_flight, owed, latencies, deliveries };
    struct PhaseResult { measured, heard, application, known, taken, due, in_flight, began_ns, ended_ns, workers, cpu_s, delayed_s,
        spin_s, reconnects, fault, interrupted };
    struct PhaseTraffic { load, keys, values, seed, repetition, phase, workers };
    struct Published { messages, expected, reached, unanswered, doubtful, .. };
    struct ReceivedMessages { delivered, out_of_order, foreign, disconnected, resubscribed, resubscribe_time, from_due, from_send,
        so_far, cpu_s };
    struct Share { workers, start, meet };
    struct SliceResult { active_ns, counts, latency, damaged_values };
    struct SubscriberShare { run, part, parts, zero };
    struct ThreadUsage { cpu_s, delayed_s };
    struct VirtualTime { began_us, nominal_rate };
    enum LoadError { Connect { peer, source }, Slow { peer, within }, Refused { peer, why }, Handshake { peer, why }, Identity(_),
        Disconnected(_), Timeout(_), Unreachable { within, last }, Ended, KeyCommand(_), Malformed(_), UnexpectedReply, Trace(_),
        Application(_), System(_), Cancelled, Panicked }
    enum StoredValue { Missing, Version(_), Number(_), Other, Unread }
    impl Access { alone, nodes, ours, plain }
    impl InterleavedLoad { open, play, play_recorded, take_results, taken }
    impl Job { send_with }
    impl KeyHistory { empty_like, encode, merge, merge_encoded }
    impl Limits { of }
    impl LoadError { is_transient }
    impl PhaseProgress { add }
    impl PhaseTraffic { of }
    impl RegeneratedRequests { new, operation }
    impl SliceResult { add }
    impl StopFlag { is_stopped, new, pull, wait }
    impl ThreadUsage { now }
    impl TraceReplay { counts_time, has_unscaled_ttls, left_out, new, read_ahead }
}

kept! {
    use cachebench::loadgen::acked_writes { AckedWrites, ExpectedValue, version }
    enum ExpectedValue { Nothing, LeftOut, Version(_) }
    impl AckedWrites { acknowledged, count, exclude, expected, is_uncertain, keep, mark_uncertain, merge, new }
}

kept! {
    use cachebench::loadgen::applied_writes { AppliedWrites, CountedRequests }
    struct CountedRequests { phase, acknowledged, failed, replies };
    impl AppliedWrites { begin_group, begin_phase, count, empty_like, exclude, keys, merge, new, record, requests }
}

kept! {
    use cachebench::loadgen::cluster { ClusterConnection, Interruption, Library, LibraryConnection, Map, RedirectCounts }
    struct Interruption { master, from, until, has_failures };
    struct RedirectCounts { moved, asked, requests };
    impl Library { new, resubscriptions }
    impl LibraryConnection { new }
    impl Map { begin_counting_successes, end_counting_successes, owner, owners, peers, redirect_counts, requests_by_node,
        requests_by_slot, successes_by_master }
    impl RedirectCounts { since }
}

kept! {
    use cachebench::loadgen::cluster::topology { Shard, replicas, shards }
    struct Shard { slots, master, replicas };
    impl Shard { replicas }
}

kept! {
    use cachebench::loadgen::counters { Counts, Latencies, Measured, MeasuredKind, WorkerCounters }
    struct Counts { operations, hits, misses, errors };
    struct Measured { counts, by_operation, reads_by_space, verified, published, latency, service, lateness, queued, intervals, .. };
    struct MeasuredKind { name, answered, latency };
    impl Counts { plus, since }
    impl Measured { errors, merge, unspecific_error }
    impl WorkerCounters { answered, begin_batch, count_by_key_space, end_batch, error, error_with_text, finish, never_sent, new,
        new_like, publish, published, read, read_of, record_latency, sent, so_far, verified, verify }
}

kept! {
    use cachebench::loadgen::last_access { AccessTimes, KeyAccess }
    struct KeyAccess { last, count, written, deleted, refused };
    impl AccessTimes { keys, merge, new, record_access, record_deletion, record_rejected_write }
    impl KeyAccess { asked }
}

kept! {
    use cachebench::loadgen::latency_buckets { LatencyBuckets }
    impl LatencyBuckets { add, below_octave, count, quantile_ns, record, since, sum_ns }
}

kept! {
    use cachebench::loadgen::replay { KeyUse, TraceReplay, key_uses, number }
    struct KeyUse { key, id, used, adds, value_bytes, ttl_ms };
    impl KeyUse { of }
}

kept! {
    use cachebench::loadgen::resp::encode { Encoder, RequestKeys, append_command }
    struct RequestKeys { first, others, version };
    impl Encoder { append, append_of, new, without_values }
}

kept! {
    use cachebench::loadgen::resp::scan { LINE_LIMIT, Malformed, Reply, Scanner, Step }
    struct Malformed {};
    enum Reply { Value, Zero, Nil, Error }
    enum Step { Reply(_, _), More(_) }
    impl Scanner { elements, error, is_nil, next, word }
}

kept! {
    use cachebench::loadgen::resp::value { FromReply, Value }
    enum Value { Nil, Integer(_), Text(_), List(_), Map(_), Error(_) }
    impl Value { field, parse, text }
    trait FromReply { from_reply }
}

kept! {
    use cachebench::loadgen::schedule { PreciseSleep, Schedule, nanoseconds }
    impl PreciseSleep { new, wait, without_polling }
    impl Schedule { end, end_ns, is_open_loop, is_spent, needs_pacing, new, next_after, owed, sendable, since_began_ns, take, taken,
        trace_error }
}

kept! {
    use cachebench::loadgen::server_address { Access, LoginCommand, Peer }
    struct LoginCommand { command, is_needed };
    enum Peer { Tcp(_), Named { host, port }, Unix(_) }
    impl LoginCommand { optional, required }
    impl Peer { announced, host_and_port, with_port }
}

kept! {
    use cachebench::loadgen::timeline { Interval, Intervals, Timeline }
    struct Interval { counts, max_ns, .. };
    struct Intervals { width_ns, list };
    impl Interval { errors, latency_ns, quarters }
    impl Intervals { merge }
    impl Timeline { advance, error, finish, new, record, seen }
}

kept! {
    use cachebench::loadgen::tls { Blocking, Connector, Encrypted }
    impl Connector { encrypt, new }
}

kept! {
    use cachebench::loadgen::transport { Stream }
    enum Stream { Tcp(_), Unix(_), Tls(_), Cluster(_), Library(_) }
}

kept! {
    use cachebench::origin { Answer, Origin, OriginError, Page, Pool }
    struct Answer<u8> { result, waited, took };
    struct Page { version, body };
    enum OriginError { Stopped, Setup(_), Connection(_), Query(_), NoRow(_), TooManyWaiting(_) }
    impl Origin { describe, measured_page_time, page_bytes, pool, start, warning }
    impl Pool { page, update }
}

kept! {
    use cachebench::parts { Contribution, END, Invitation, LEAVE, LostPart, Meeting, PATIENCE, PartsError, Place, Step,
        from_environment, from_flag }
    struct Contribution { number, repetition, taken, warnings, doubts };
    struct Invitation { server, place, patience, workers };
    struct LostPart { rank, heard };
    struct Place { rank, size, run };
    struct Step { repetition, place };
    enum PartsError { Server { server, source }, Ended(_), Interrupted }
    impl Meeting { await_parts, clock_error, collect, continue_together, describe, error_since_start, fail, failure, first_host,
        hand_in, hand_in_history, has_ended, is_first, is_lost, join, leave, lost, name, own_name, own_workers, reach, records,
        report_missing, size, start_together, subscribers, workers }
}

kept! {
    use cachebench::plot { Plot, PlotError, all, colours }
    struct Plot { name, svg };
}

kept! {
    use cachebench::plot::ab_pairs { draw }
}

kept! {
    use cachebench::plot::latency_percentiles { draw }
}

kept! {
    use cachebench::plot::memory { draw }
}

kept! {
    use cachebench::plot::plan { all }
}

kept! {
    use cachebench::plot::plan::selection { is_movable, is_undecided, may_be_enough, orders }
}

kept! {
    use cachebench::plot::plan::words { hit_ratio, masters, order, percent_interval, points, price, traffic_factor }
}

kept! {
    use cachebench::plot::survival_by_insertion { draw }
}

kept! {
    use cachebench::plot::survival_by_last_access { draw }
}

kept! {
    use cachebench::plot::timeline { draw }
}

kept! {
    use cachebench::plot::trend { Trend, draw }
    struct Trend { title, how_to_read, values, changes };
}

kept! {
    use cachebench::recording { schema }
}

kept! {
    use cachebench::recording::application { ApplicationRecord, ApplicationServer, CacheMemory, OriginInterval }
    struct ApplicationRecord { servers, queries, duplicate_queries, updates, cache_errors, query_time, connection_wait, stale_reads,
        stale_age, memory, timeline };
    struct ApplicationServer { views, local_hits, shared_hits, misses, cached_pages, cached_bytes };
    struct CacheMemory { local_bytes, shared_bytes, repeated_bytes, distinct_pages, largest_loss };
    struct OriginInterval { at_s, length_s, queries, duplicate_queries, stale_reads, connection_wait_max_s };
}

kept! {
    use cachebench::recording::hlog { write }
}

kept! {
    use cachebench::recording::latency { Damaged, PERCENTILES, quarter_of, quarter_s }
}

kept! {
    use cachebench::recording::lost_writes { FoundValue, LostWrite, list }
    struct LostWrite { key, name, slot, written_s, instead };
    enum FoundValue { Nothing, Older(_), Unknown }
}

kept! {
    use cachebench::recording::merge { Damaged, add_recording, add_repetition, have_common_run, is_left_out }
    enum Damaged { Latency(_), Numbers(_) }
}

kept! {
    use cachebench::recording::model { AppliedRecord, Bucket, Census, ClusterLoad, ClusterRecord, ClusterSlice, Doubt, Drawn,
        EventRecord, FanOutRecord, FigureKind, GroupSurvival, HotSlot, Ideal, Interval, Latency, LongestRecovery, Losses, Machine,
        MergedRecord, Outcome, PartRecord, PhaseRecord, ReadBackRecord, Reads, Recording, RecoveryRecord, Repetition, SCHEMA, Sample,
        Server, SlotsRecord, SurvivalRecord, VariantRecord, Verdict, Verified }
    struct AppliedRecord { keys, acknowledged, failed, applied, duplicates, lost, undetermined };
    struct Bucket { from, to, written, present };
    struct Census { distinct, hottest_share, hottest_percent_share, exponent };
    struct ClusterLoad { nodes, slices, slots_per_range, requests_by_range, owners, hottest };
    struct ClusterRecord { moved, asked, requests_by_node, cpu_s_by_node };
    struct ClusterSlice { at_s, length_s, requests };
    struct Doubt { warning, variant, phase, figures };
    struct Drawn { requests, census, ideal, left_out };
    struct EventRecord { at_s, ended_s, what, stopped, failure, recoveries };
    struct FanOutRecord { published, expected, reached, unanswered, doubtful, delivered, lost, undetermined, is_partial, out_of_order,
        foreign, disconnected, resubscribed, resubscribe_max_s, delivery, transit, clock_error_s, listener_cpu_s };
    struct GroupSurvival { name, written, refused, present };
    struct HotSlot { phase, slot, requests, of, key };
    struct Ideal { room_keys, hit_ratio };
    struct Interval { at_s, length_s, phase, operations, hits, misses, errors, errors_by_kind, p50_s, p99_s, max_s, latencies };
    struct Latency { count, mean_s, min_s, max_s, percentiles_s, histogram };
    struct LongestRecovery { first_success_s, old_rate_s };
    struct Losses { keys, written, found };
    struct Machine { system, processor, cores, memory_bytes };
    struct MergedRecord { started_at, command, parts };
    struct PartRecord { run, part, host, workers, is_lost };
    struct PhaseRecord { name, started_s, elapsed_s, operations, operations_by_kind, latency_by_kind, errors, unspecific_error, due,
        in_flight, hits, misses, reads_by_space, verified, fan_out, application, applied, offered_rate, throughput, latency,
        service_time, lateness, queued, client_threads, client_cpu_s, client_spin_s, client_delayed_s, reconnects, cluster,
        server_cpu_s, drawn };
    struct ReadBackRecord { acknowledged, keys, kept, lost, undetermined, unread, left_out, losses };
    struct Reads { hits, misses };
    struct Recording { schema, cachebench, started_at, command, outcome, plan, server, machine, parts, merged, variants, expectations,
        warnings, doubts };
    struct RecoveryRecord { node, first_success_s, old_rate_s };
    struct Repetition { started_s, maxmemory_bytes, capacity_keys, phases, timeline, events, cluster, samples, survival, read_back };
    struct Sample { at_s, used_memory_bytes, rss_bytes, keys, evicted_keys, expired_keys, hits, misses, cpu_s };
    struct Server { target, name, version, clock, run_id, configuration };
    struct SlotsRecord { at_s, first, last, node };
    struct SurvivalRecord { unread, written, present, fidelity, groups, by_insertion, by_last_access, by_popularity, present_bits,
        written_bits, last_access_ranks, touches };
    struct VariantRecord { label, directives, repetitions };
    struct Verdict { text, variant, left, right, held };
    struct Verified { values, corrupt, foreign };
    enum FigureKind { Speed, Keys, Errors }
    enum Outcome { Complete, Interrupted, Failed(_) }
    impl AppliedRecord { add }
    impl ClusterRecord { busiest_share, most_cpu_s }
    impl EventRecord { recovery_s }
    impl FanOutRecord { balance }
    impl FigureKind { of }
    impl GroupSurvival { share }
    impl Latency { histogram, none, of }
    impl PhaseRecord { failed, unanswered }
    impl Recording { warnings_about }
    impl Repetition { lost_writes, recovery_in }
    impl Server { product }
    impl SurvivalRecord { accesses_of_survivors }
    impl VariantRecord { reads, why_no_recovery }
    impl Verified { add }
}

kept! {
    use cachebench::recording::packed_columns { Damaged, pack_bits, pack_numbers, unpack_bits, unpack_numbers }
}

kept! {
    use cachebench::recording::read { ReadError, SIZE_MAX_BYTES, parse, read }
    enum ReadError { Io { path, source }, NotAFile { path }, TooLarge { path, size }, Truncated { path, line, column }, NotJson { path,
        line, column, detail }, NotARecording { path, found }, Newer { path, found, writer }, Damaged { path, line, column, detail } }
    impl ReadError { is_other_result }
}

kept! {
    use cachebench::recording::write { GATE_FILE, RECORDING_FILE, Saved, WriteError, folder_for, remove_abandoned, save, write_file,
        write_recording, write_tables }
    struct Saved { path, instead };
    struct WriteError { path, source };
}

kept! {
    use cachebench::report { Figures, PAGE_FILE, ReportError, schema_of, write }
    struct Figures { schema, workload, question, answer, outcome, target, server, seed, variants, expectations, warnings, files };
    enum ReportError { Write(_), Plot(_) }
    impl Figures { failed_expectations, of }
}

kept! {
    use cachebench::report::comparison { Change, Compared, ComparisonFigures, Row, SCHEMA, Verdict, write }
    struct Change { difference, interval, verdict };
    struct Compared { letter, path, server, started_at, differences, warnings };
    struct ComparisonFigures { schema, workload, question, recordings, rows, notes, files };
    struct Row { variant, figure, unit, means, never, changes, doubts, .. };
    enum Verdict { Better, Worse, Different, Same, Unclear }
    impl Change { is_clear }
    impl ComparisonFigures { of }
    impl Row { is_doubtful, is_sure }
    impl Verdict { name }
}

kept! {
    use cachebench::report::comparison::text { summary }
}

kept! {
    use cachebench::report::figures { Estimate, ExpectationFigures, Figures, GroupFigures, KindFigures, LatencyFigures, LoadFigures,
        SCHEMA, SpaceFigures, VariantFigures }
    struct Estimate { count, mean, min, max, interval };
    struct ExpectationFigures { variant, text, observed, held };
    struct GroupFigures { name, present };
    struct KindFigures { name, operations, latency };
    struct LatencyFigures { p50_s, p99_s, p999_s, max_s };
    struct LoadFigures { name, operations, throughput, offered_rate, hit_ratio, errors, unanswered, errors_by_kind, unspecific_error,
        latency, kinds, spaces, lateness_p99_s, delivery, recovery, application, verified, drawn };
    struct SpaceFigures { name, reads, hit_ratio };
    struct VariantFigures { label, repetitions, survival, fidelity, evicted_keys, read_back, used_memory_bytes_max, total, phases };
}

kept! {
    use cachebench::report::gate { Check, GateFigures, Kind, Parts, Passage, SCHEMA, SPEED_NOTE, write }
    struct Check { kind, name, outcome, detail };
    struct GateFigures { schema, workload, candidate, baseline, outcome, verdict, checks, exact, contest, notes, files };
    struct Parts { recording, baseline, exact, has_tolerance, contest, stopped };
    enum Kind { Exact, Objective, Comparison }
    enum Passage { Passed, Failed, CannotTell }
    impl GateFigures { of, of_kind, sentence }
    impl Kind { ALL, name }
}

kept! {
    use cachebench::report::gate::junit { report }
}

kept! {
    use cachebench::report::gate::markdown { summary }
}

kept! {
    use cachebench::report::gate::text { summary }
}

kept! {
    use cachebench::report::html { page }
}

kept! {
    use cachebench::report::plan { PAGE_FILE, write }
}

kept! {
    use cachebench::report::plan::page { page }
}

kept! {
    use cachebench::report::plan::sentence { sentence }
}

kept! {
    use cachebench::report::plan::text { summary }
}

kept! {
    use cachebench::report::simulation { CacheResult, Simulation }
    struct CacheResult { capacity_keys, capacity_bytes, policy, misses, miss_ratio };
    struct Simulation { requests, caches, expectations, warnings, files };
    impl Simulation { of, text }
}

kept! {
    use cachebench::report::text { summary, wrap }
}

kept! {
    use cachebench::report::trend { Level, Point, Question, SCHEMA, TrendFigures, summary, write }
    struct Level { index, started_at, before, after, p_value };
    struct Point { path, started_at, server, value, warnings };
    struct Question { metric, text, variant };
    struct TrendFigures { schema, workload, metric, variant, unit, points, changes, left_out, files };
    impl TrendFigures { of, svg }
}

kept! {
    use cachebench::report::unit { Unit }
    enum Unit { Share, Seconds, Bytes, Rate, Count }
    impl Unit { format }
}

kept! {
    use cachebench::runner { Event, LatencyBuckets, Look, NoObserver, Observer, PhaseLength, PhaseProgress, Progress, RunError,
        StopFlag, look, reads_by_space, run, run_part, threads }
    struct Look { remarks, .. };
    struct NoObserver {};
    struct Progress { elapsed_s, rate, due_rate, hit_ratio, p50_s, p99_s, delivery_rate, delivery_p99_s, so_far };
    enum Event { Connected { server }, Calibrating { keys }, Calibrated { maxmemory_bytes, fitting_keys }, StartingDatabase,
        DatabaseReady { name, page_s }, RepetitionBegan { variant, label, repetition, repetitions }, PhaseBegan { phase, name, extent },
        Progress(_), PhaseEnded { phase, record }, Probed { variant, repetition, survival }, Warning(_) }
    enum PhaseLength { Requests(_), Seconds(_), Pause(_) }
    enum RunError { NotAllowed(_), Target(_), Trace(_), Parts(_), Interrupted }
    impl Look { within }
    trait Observer { on }
}

kept! {
    use cachebench::runner::ab_test { AbProgress, AbTest, Timing, contest }
    struct AbTest { baseline, candidate, variant, phase, timing };
    struct Timing { slice, pair, warm_up };
    enum AbProgress { Launching { launch }, Replaying { requests }, Measured { pairs, wanted }, Looked(_) }
}

kept! {
    use cachebench::runner::host { machine }
}

kept! {
    use cachebench::runner::traces { file, has_times, open }
}

kept! {
    use cachebench::simulate { CacheSetting, CacheSize, Classify, KeyAccess, KeyEvent, Policy, SimulateError, for_each_event, simulate }
    struct CacheSetting { policy, size, parameters };
    struct KeyAccess { at_ms, key, bytes, is_read, class };
    enum CacheSize { Unlimited, Keys(_), Bytes { bytes, server } }
    enum KeyEvent { Access(_), Removal(_) }
    enum Policy { Eviction(_), Belady }
    enum SimulateError { Trace(_), NoSizes, Directive(_), TooManyKeys(_), SampleTooSmall, BeladyInBytes, Application }
    impl Policy { all, name, named }
}

kept! {
    use cachebench::simulate::server_memory { ServerMemory }
    enum ServerMemory { Embedded, Redis70, Redis74, Redis82, Valkey91 }
    impl ServerMemory { ALL, allocated, closest, key_bytes, key_without_value_bytes, name, string_bytes, table_bytes, without_keys_bytes
        }
}

kept! {
    use cachebench::simulate::variants { choose, of_workload, size }
}

kept! {
    use cachebench::sizing::access_log { Access, KeyGrowth }
    struct Access { key, bytes, similar_bytes, growth, is_read };
    enum KeyGrowth { Unknown, Same, PerVisitor, Flash }
    impl KeyGrowth { ALL }
}

kept! {
    use cachebench::sizing::answer { Answer, Assumption, AssumptionCase, AssumptionKind, Basis, Curve, CurvePoint, Estimate, Goal,
        LossPoint, MemoryPart, MemoryPartKind, NodeLoss, Order, Question, SCHEMA, SelfTestPoint, SourceKind, VisitorCase }
    struct Answer { schema, question, basis, requests_per_s, order, needed_cache_bytes, cautious_order, candidates, today, sale,
        if_visitors, assumptions, node_memory, node_loss, self_test, notes, files };
    struct Assumption { kind, assumed, low, high };
    struct AssumptionCase { value, hit_ratio, node_bytes };
    struct Basis { source, observations, keys, duration_s, requests_per_s, mean_key_bytes };
    struct Curve { points };
    struct CurvePoint { memory_bytes, keys, hit_ratio };
    struct Estimate { value, low, high };
    struct LossPoint { at_s, empty_node_per_s, promoted_replica_per_s };
    struct MemoryPart { kind, bytes };
    struct NodeLoss { request_share, peak_per_s, recovery_s, series, stampede_requests, database_response_s };
    struct Order { node_type, node_bytes, masters, replicas, maxmemory_bytes, cache_bytes, price_per_month, hit_ratio, database_per_s,
        busiest_master_per_s, busiest_master_mbit_per_s, satisfies_goal };
    struct Question { traffic_factor, goal, server, policy, replicas_per_master, has_price_list };
    struct SelfTestPoint { memory_bytes, predicted, actual };
    struct VisitorCase { visitor_share, order, sale };
    enum AssumptionKind { VisitorShare, Prediction, TrafficFactor, KeyBytes, Fragmentation }
    enum Goal { DatabaseLimitPerS(_), NearBestHitRatio(_) }
    enum MemoryPartKind { Keys, Fragmentation, Buffers, ForkCopies, System, Free }
    enum SourceKind { Requests, KeySample }
    impl AssumptionKind { name, question, value }
    impl MemoryPartKind { explanation, name }
}

kept! {
    use cachebench::sizing::error { SizingError }
    enum SizingError { TrafficFactor(_), DatabaseLimit(_), TooFewRequests { requests, needed, traffic_factor }, TooFewReads { reads },
        NoSizes { unsized_share }, NoRate, NoIdleTimes { policy }, IdleSinceWrite { policy }, UnknownServer, UnknownHitRatio, TooFewKeys
        { sampled, needed }, RateTooLow { requests_per_s, accesses_per_s }, NoNodes { requests_per_s } }
}

kept! {
    use cachebench::sizing::key_sample { KeySample, SCHEMA, SampledKey }
    struct KeySample { schema, server, taken_at, maxmemory_bytes, maxmemory_policy, keys, dataset_bytes, reads_per_s, hit_ratio,
        remarks, sampled };
    struct SampledKey { pattern, idle_s, frequency, memory_bytes, ttl_s };
}

kept! {
    use cachebench::sizing::plan { PlanRequest, plan }
    struct PlanRequest { traffic_factor, database_limit_per_s, requests_per_s, server, node_types, replicas_per_master };
}

kept! {
    use cachebench::sizing::price_list { NodeType, PriceListError, read_price_list }
    struct NodeType { name, memory_bytes, price_per_month, network_mbit_per_s, requests_per_s };
    enum PriceListError { Encoding, MissingColumn { missing, found }, Value { line, text, column, expected }, Csv(_), Empty }
    impl NodeType { has_hourly_price }
}

kept! {
    use cachebench::sizing::sampled_keys { KEYS_MIN, SampledKeys }
}

kept! {
    use cachebench::sizing::source { Source }
    enum Source { Requests(_), Keys(_) }
}

kept! {
    use cachebench::sizing::usage_profile { UsageProfile }
    impl UsageProfile { finish, new, remove, request, steady }
}

kept! {
    use cachebench::stats { Summary, percentile_s, pool }
    struct Summary { count, mean, standard_deviation, min, max };
    impl Summary { mean_interval, of }
}

kept! {
    use cachebench::stats::change_points { ChangePoint, MEASUREMENTS_MIN, change_points }
    struct ChangePoint { index, before, after, p_value };
}

kept! {
    use cachebench::stats::format { bytes, change, count, estimated_count, percent, redis_memory, seconds, short }
}

kept! {
    use cachebench::stats::histograms { percentile_s, pool }
}

kept! {
    use cachebench::stats::holm { adjusted }
}

kept! {
    use cachebench::stats::short_names { fit, fit_apart }
}

kept! {
    use cachebench::stats::signed_rank { Estimate, MOST_PAIRS, estimate, p_value }
    struct Estimate { centre, low, high };
}

kept! {
    use cachebench::stats::student_t { cumulative, quantile }
}

kept! {
    use cachebench::stats::summary { Summary }
}

kept! {
    use cachebench::stats::welch { difference_interval }
}

kept! {
    use cachebench::survival { score }
}

kept! {
    use cachebench::survival::applied_writes { compare }
}

kept! {
    use cachebench::survival::lost_writes { acknowledged_keys, find_lost_writes }
}

kept! {
    use cachebench::targets { ClusterControl, Control, Info, LocalMeetingServer, Reservation, Room, RunningTarget, ServerSwitch,
        TargetError, Wait, Watch, Watched, left_behind, name, permit, product, reserve, restore_all, try_directive }
    struct Reservation { remarks, .. };
    struct Room { others, free_bytes, evicts, masters };
    struct Watched { samples, is_incomplete };
    enum TargetError { NotAllowed(_), Host { host, source }, Program { program, source }, NotUp { program, why, log }, Command {
        command, reply }, Gone { command, source }, Embedded(_), Drive(_), NoMasters, Capacity(_), Announced { node, why }, NotServing {
        node, slots, within }, System { doing, source } }
    impl ClusterControl { act, name }
    impl Control { configuration, configure, info, open, pipeline, sampled_info }
    impl Info { count, cpu_s, evicts, has_field, is_empty, keys, keys_beside, parse, reports_keys, reports_memory, text }
    impl LocalMeetingServer { start }
    impl Room { after_flush }
    impl RunningTarget { access, advance, attach, cluster_control, control, cpu_s, describe, has_virtual_clock, idle_memory_info,
        info_by_node, leave, lost_nodes, maxmemory, may_have_keys, missing_data, node_cpu_s, post_mortem, present, read_back,
        redirect_counts, room, server_switch, start, virtual_age, virtual_time, watch }
    impl ServerSwitch { start, stop }
    impl TargetError { code }
    impl Watch { stop }
}

kept! {
    use cachebench::targets::admin_connection { Control, Info }
}

kept! {
    use cachebench::targets::calibrate_maxmemory { Calibration, TraceKeys, calibrate, directives }
    struct Calibration { maxmemory_bytes, fitting_keys, is_full, besides };
    struct TraceKeys { load, count, requests, open };
    impl Calibration { off }
}

kept! {
    use cachebench::targets::external { connect, connect_to_masters }
}

kept! {
    use cachebench::targets::memory_overhead { MemoryOverhead }
    struct MemoryOverhead { backlog, slots, clients };
    impl MemoryOverhead { of, total }
}

kept! {
    use cachebench::trace { Accept, Access, Action, Columns, Format, Key, Kind, Request, Trace, TraceError, decompressed, is_compressed,
        recognize, ttl_option }
    struct Access { key, kind, size, ttl_s };
    struct Columns { key, time, size, operation, ttl, count, time_unit, operations };
    struct Request { at_ns, database, action };
    enum Action { Access(_), Command(_) }
    enum Format { OracleGeneral, Lcs, Csv(_), Twitter, Kvcache, Ids, Monitor }
    enum Key { Id(_), Name(_) }
    enum Kind { Get, Set, Add, Replace, Append, Update, Incr, Delete, Expire }
    enum TraceError { Malformed { file, record, offset, what }, Unreadable { file, record, source } }
    impl Format { has_times }
    impl Trace { next, remark }
    trait Accept { accept }
}

kept! {
    use cachebench::trace::timestamps { spread }
}

kept! {
    use cachebench::traffic { Alias, Arrivals, Gaussian, KeyNames, KeyPermutation, Keys, Newest, NumberedText, Operations, Popularity,
        Sequential, Spaces, Stream, TtlDistribution, Uniform, ValueGenerator, YcsbZipfian, Zipfian, worker_share }
    enum Operations { One(_), Mix(_) }
    enum ValueGenerator { Text(_), GeneratedValues { sizes, seed, filler, sealed }, Spaces(_) }
    impl Alias { column, draw, new, probabilities }
    impl Arrivals { draw, new, skip }
    impl Gaussian { draw, new }
    impl KeyNames { append, length, new, number, only }
    impl KeyPermutation { key, new }
    impl Keys { draw, grow, new, of, scattered }
    impl Newest { draw, exponential, grow, zipfian }
    impl NumberedText { append, least_digits, length, new, with_zeros }
    impl Operations { draw, new }
    impl Popularity { draw, new }
    impl Sequential { draw, new }
    impl Spaces { draw, new }
    impl Stream { new, of_arrivals, of_numbers, word }
    impl TtlDistribution { draw_ms, fixed_ms, new }
    impl Uniform { draw, new }
    impl ValueGenerator { append, append_of_length, length, new, of }
    impl YcsbZipfian { draw, new }
    impl Zipfian { draw, new }
}

kept! {
    use cachebench::traffic::arrivals { Arrivals }
}

kept! {
    use cachebench::traffic::belady { Cache, ExistingKeys, Ideal, REQUESTS_MAX, Use, for_each_optimal_read, optimal_hits }
    struct Cache { room, fills };
    struct Ideal { reads, hits };
    enum Use { Read, Write, Delete }
    impl ExistingKeys { all, grow, has, none, set }
}

kept! {
    use cachebench::traffic::distribution::alias_table { Alias }
}

kept! {
    use cachebench::traffic::distribution::gaussian { Gaussian }
}

kept! {
    use cachebench::traffic::distribution::hotspot { Popularity }
}

kept! {
    use cachebench::traffic::distribution::latest { Newest }
}

kept! {
    use cachebench::traffic::distribution::permutation { KeyPermutation }
}

kept! {
    use cachebench::traffic::distribution::rejection_table { RejectionTable }
}

kept! {
    use cachebench::traffic::distribution::sequential { Sequential }
}

kept! {
    use cachebench::traffic::distribution::uniform { Uniform }
}

kept! {
    use cachebench::traffic::distribution::weighted_spaces { Spaces }
}

kept! {
    use cachebench::traffic::distribution::ycsb_zipfian { YcsbZipfian }
}

kept! {
    use cachebench::traffic::distribution::zipfian { Zipfian }
}

kept! {
    use cachebench::traffic::key_frequency { Census, key_frequencies }
    struct Census { requests, distinct, hottest_share, hottest_percent_share, exponent };
}

kept! {
    use cachebench::traffic::key_names { KeyNames }
}

kept! {
    use cachebench::traffic::number_text { NumberedText, append_decimal, decimal_digits, write_over_zeros }
}

kept! {
    use cachebench::traffic::rng { Stream, below, derive, mix }
}

kept! {
    use cachebench::traffic::slot { SLOTS, of_key }
}

kept! {
    use cachebench::traffic::ttl { TtlDistribution }
}

kept! {
    use cachebench::traffic::value_checksum { ChecksumResult, SEAL_BYTES, STEP_NS, Verifier, write_checksum }
    enum ChecksumResult { Intact, Foreign, Corrupt }
    impl Verifier { finish, push, version }
}

kept! {
    use cachebench::traffic::value_size { Sizes }
    enum Sizes { Drawn(_), Listed(_, _) }
    impl Sizes { new, size }
}

kept! {
    use cachebench::traffic::values { ValueGenerator }
}

kept! {
    use cachebench::workload { Overrides, Problem, Problems, ReadFile, Source, Span, TryDirective, bytes, capacity, describe, duration,
        endpoint, load, load_with_files, outline, parse, rate, share, warnings }
    struct Overrides { target, allow, clients, seed, is_simulated, set };
    struct Problem { span, message };
    struct Source { name, text, is_file };
    struct Span { source, start, length };
    impl Problems { count, in_files, new, texts }
}

kept! {
    use cachebench::workload::commands { effect_of }
}

kept! {
    use cachebench::workload::limits { APPLICATION_SERVERS, ATTEMPTS, BYTES_IN_FLIGHT, CAPACITY_BYTES, CLIENTS, DATABASE_CONNECTIONS,
        DEPTH, DIRECTIVES, DURATION, EVENTS, EXPECTATIONS, EXPONENT, FILE_BYTES, GROUPS, KEYS, KEYS_PER_REQUEST, MASTERS, MESSAGE_BYTES,
        NAME_CHARACTERS, NODES, OPERATIONS, PAGE_TIME, PHASES, PIPELINE, PROBED_KEYS, RATE, REPEAT, REPLICAS, REQUESTS, ROWS, SPACES,
        SPEED, STEPS, TEMPLATE_BYTES, THREADS, VALUE_BYTES, VARIANTS }
}

kept! {
    use cachebench::workload::objectives { Tolerance, ToleranceKind, add_objectives, length, metric, objective, tolerance }
    struct Tolerance { of, most };
    enum ToleranceKind { HitRatio, Survivors, EvictedKeys, BytesPerKey }
    impl ToleranceKind { better }
}

kept! {
    use cachebench::workload::permission { Footprint, Refusal, footprint, is_write, key_prefix, keys_to_replay, refusal,
        unknown_commands }
    struct Refusal { why, missing };
    enum Footprint { KeySpace, Prefix, Database }
}

kept! {
    use cachebench::workload::plan { Action, Address, Application, ApplicationAction, ApplicationEvent, Argument, ArgumentPart,
        Authority, Balance, Better, CachePlace, Capacity, Client, ClientLibrary, ClockKind, ClusterAction, ClusterNode, Comparison,
        Contents, CountingKey, Database, Directive, Effect, Endpoint, Event, Expectation, FanOut, FollowUp, FollowUpCondition,
        GeneratedValues, Group, HistogramBucket, Identity, KeyChoice, KeyDistribution, KeySpace, Load, LocalCache, LocalCapacity,
        LostReplies, Measure, Metric, OnWrite, Operand, Operation, Origin, Phase, PhaseEnd, Plan, PopularityShare, Protocol, Rate,
        RateStep, ReadFrom, RecordedTrace, Resend, Resubscribe, Resubscriptions, SizeDistribution, SlotMove, Space, Speed, Subscription,
        Survival, Target, Template, Threads, TimeUnit, Timeouts, Tls, TlsSettings, TraceColumns, TraceContent, TraceFormat,
        TraceOperation, Ttl, Unit, Values, Variant, Verification }
    struct Application { cache, servers, balance, ttl, cache_timeout, local, on_write, single_flight, objective, origin, events };
    struct ApplicationEvent { phase, at, action };
    struct ClientLibrary { name, attempts, backoff, backoff_factor, backoff_min, backoff_max, queue_timeout, reply_timeout,
        connect_timeout, resend, asks_any_master, reports_timeouts, refresh, refresh_interval, cluster_down, refresh_when_down,
        resubscriptions };
    struct Directive { name, value };
    struct Endpoint { address, user, password, password_env, database, tls, protocol, client_name, allow_flush, allow_config,
        allow_cluster, cluster };
    struct Event { phase, at, deed };
    struct Expectation { text, variants, left, comparison, right };
    struct FanOut { channels, subscribers, by, messages };
    struct FollowUp { when, operation };
    struct GeneratedValues { sizes, contents, verify };
    struct Group { name, keys };
    struct HistogramBucket { size, weight };
    struct KeySpace { name, count, spaces };
    struct Load { operations, keys, order, scattered, until, clients, pipeline, pace, ttl, read_from, lost_replies, recorded, fan_out };
    struct LocalCache { capacity, ttl };
    struct Operation { name, share, words, effect, key, space, follow };
    struct Origin { database, connections };
    struct Phase { name, beside, action };
    struct Plan { name, question, seed, target, nominal_rate, timeouts, threads, client, application, directives, capacity,
        capacity_tolerance, keys, values, settle, phases, events, read_back, survival, variants, repeat, expect, notes };
    struct PopularityShare { keys, requests };
    struct RateStep { from, to, length };
    struct RecordedTrace { file, format, speed, prefix, content };
    struct Resubscriptions { node_lost, shard_lost, slot_moved };
    struct SlotMove { from, to, slots, atomic };
    struct Space { name, keys, spelt, weight, values };
    struct Survival { probe, groups };
    struct Template { before, width, after };
    struct Timeouts { connect, request, unreachable };
    struct TlsSettings { authority, identity, server_name, verification };
    struct TraceContent { bytes, xxh128 };
    struct Variant { label, directives, masters, replicas, client, application };
    enum Action { Load(_), Pause(_) }
    enum Address { Tcp { host, port }, Unix(_) }
    enum ApplicationAction { KillCache, RestartCache, FlushCache, RestartServer(_) }
    enum Argument { One(_), Keys(_), Pairs(_), Fields(_) }
    enum ArgumentPart { Text(_), Key, KeyNumber(_), Value, Number(_), Message, TtlMs, TtlS }
    enum Authority { System, File(_) }
    enum Balance { RoundRobin, Random, ByKey }
    enum Better { Higher, Lower, Neither }
    enum CachePlace { None, Local, Global, Distributed, Near }
    enum Capacity { AsConfigured, Keys(_), Bytes(_) }
    enum Client { Plain, Library(_) }
    enum ClockKind { Virtual, Real }
    enum ClusterAction { Kill(_), Restart(_), Failover(_), Pause { node, length }, Partition { nodes, length }, MigrateSlots(_) }
    enum ClusterNode { Master(_), Replica(_) }
    enum Comparison { Less, AtMost, Equal, NotEqual, AtLeast, Greater }
    enum Contents { Text, Random, Compressible(_) }
    enum CountingKey { Counter, List }
    enum Database { Embedded { page_time }, Spawn { program, page_time }, Postgres { url, password, password_env, query, update } }
    enum Effect { Read, Search, ReadMany, Exists, Write, Alter, Delete, Other }
    enum FollowUpCondition { Miss, Always }
    enum Identity { None, Files { certificate, key } }
    enum KeyChoice { Drawn, New }
    enum KeyDistribution { Sequential, Uniform, Zipfian { exponent }, YcsbZipfian, Hotspot(_), Popularity(_), Latest { exponent },
        Exponential(_), Gaussian { mean, deviation } }
    enum LocalCapacity { Pages(_), Bytes(_) }
    enum LostReplies { None, First, All }
    enum Measure { Operations, Throughput, Errors, ErrorRate, Unanswered, Hits, Misses, HitRatio, Corrupt, Foreign, Distinct,
        HottestShare, Exponent, IdealHitRatio, LatencyMean, LatencyMax, BusiestNodeShare, BusiestNodeRate, Recovery, RecoveryOldRate,
        Duplicates, Queries, DuplicateQueries, StaleReads, StaleAgeMax, CacheMemory, Delivered, Lost, Undetermined, OutOfOrder,
        DeliveryMean, DeliveryMax, LatencyPercentile(_), DeliveryPercentile(_) }
    enum Metric { GroupSurvival(_), Fidelity, Phase(_, _), Operation(_, _, _), Space(_, _, _), LostWrites, EvictedKeys, UsedMemory }
    enum OnWrite { Invalidate, WriteThrough }
    enum Operand { Number(_), Metric(_) }
    enum PhaseEnd { Count(_), Elapsed(_), Either { count, elapsed } }
    enum Protocol { Resp2, Resp3 }
    enum Rate { Closed, Constant(_), Poisson(_), Profile(_) }
    enum ReadFrom { Masters, Replicas, Any }
    enum Resend { Never, AfterBackoff, AtOnce }
    enum Resubscribe { Never, OnSameNode, After(_) }
    enum SizeDistribution { Fixed(_), Uniform { min, max }, Lognormal { median, sigma, max }, Histogram(_) }
    enum Speed { Times(_), Unpaced }
    enum Subscription { Channel, Shard, Pattern }
    enum Target { Embedded { clock }, EmbeddedCluster { masters, replicas }, Spawn { program }, SpawnCluster { program, masters,
        replicas }, Endpoint(_) }
    enum Threads { Auto, Fixed(_) }
    enum TimeUnit { S, Ms, Us, Ns, Ticks }
    enum Tls { Off, On(_) }
    enum Ttl { None, After(_), Uniform { min, max }, Lognormal { median, sigma, max }, Exponential { mean, max } }
    enum Values { Template(_), Sized(_) }
    enum Verification { Full, None }
    impl Application { flushes_cache, stops_cache }
    impl ApplicationAction { stops_cache }
    impl Argument { is_key }
    impl Better { worse_by }
    impl CachePlace { is_in_application_servers, is_shared }
    impl Client { is_plain, name }
    impl ClusterAction { has_duration, stopped }
    impl Effect { may_miss }
    impl Endpoint { at }
    impl FanOut { HEADER_BYTES, is_pattern_subscription }
    impl GeneratedValues { CHECKSUM_BYTES, of }
    impl KeySpace { behind, templates }
    impl Load { is_open_loop, of, reads, reads_values, weighted_spaces, writes }
    impl Measure { better, is_delivery, is_latency, is_of_application, is_of_failures, is_recovery, unit }
    impl Metric { better, is_of_failures, unit }
    impl Operation { command, counting_key, del, exists, expires, expires_at_a_date, get, keeps_value, keys, llen, names_its_keys,
        only_reads, publish, reads_value, set, uses_elements, values, writes_elements }
    impl Phase { load, publishes }
    impl PhaseEnd { count, elapsed }
    impl Plan { application_of, client_of, inserts_in_order, keys_and_values, loads, max_clients, min_duration, operations,
        reads_from_replicas, sets_directives, target_of }
    impl PopularityShare { ALL, remainder }
    impl SizeDistribution { largest }
    impl Target { cluster_size, into_cluster, is_cluster, is_embedded }
    impl Template { has_common_hash_tag }
    impl Values { are_verified }
}

kept! {
    use cachebench::workload::schema { workload }
}

kept! {
    use cachebench::workload::words { bytes, unknown }
}

kept! {
    use embedded_server { BindError, Clock, Config, Ended, Handle, InjectError, Level, Log, Look, LookError, Options, Pause, Server,
        StartError, Stopper, slot_migration }
    struct Config { renames, users, port, tls_port, tls_replication, tls_cluster, backlog, protected_mode, databases, maxclients,
        timeout_seconds, tcp_keepalive_seconds, hz, proto_max_bulk_len, rdb_compression, aof_timestamp_enabled, output_limits,
        maxmemory_clients, stops_writes, client_query_buffer_limit, keyspace, limits, hll_sparse_max_bytes, busy_reply_threshold_ms,
        slowlog_log_slower_than_us, slowlog_max_len, acllog_max_len, latency_monitor_threshold_ms, events, latency_tracking,
        tracking_table_max_keys, min_replicas_to_write, min_replicas_max_lag_s, repl_ping_period_s, repl_backlog_bytes,
        replica_read_only, replica_serve_stale_data, seed, .. };
    struct Ended {};
    struct Options { config, clock, config_file, log, restore };
    struct Server { config, keyspace, clock, now_us, now_ms, clients, users, acl_log, pubsub, blocked, watches, tracking, pause,
        scripting, field_expiries, monitors, stats, slowlog, latency, saving, append_only, skips_checksums, loading, faults, identity,
        replication, pinged_ms, migrations, cluster, random, log, .. };
    enum BindError { Refused { port, address, source }, Path { path, source }, NotAnAddress(_), NoBusPort(_), NotWaitedFor(_), Tls(_),
        NoAddress }
    enum Clock { Real, Virtual(_) }
    enum InjectError { Ended(_), NoSuchCommand(_) }
    enum Level { Debug, Verbose, Notice, Warning }
    enum LookError { Ended(_), NoDatabase(_), WrongType { wanted, found } }
    enum StartError { Bind(_), Cluster(_), Users(_), ReplicaOf, Thread(_), Runtime(_), Restore(_) }
    impl Clock { advance, is_virtual, now_us, sleep, virtual_clock }
    impl Config { all, apply_arguments, apply_text, changed, declare_user, get, rename_command, reported_version, set, set_all, set_raw,
        text }
    impl Handle { addr, addresses, advance, bus_port, clock, cpu_time, db, heal, is_running, load, pause, port, restart, snapshot, stop,
        stopper, struck, wait }
    impl Log { write }
    impl Look { dump, keys }
    impl Options { for_tests, with }
    impl Server { advance, advance_to, all_replicas, cancel_migrations, configured, cron, data_file, end_due_pause, enter,
        expire_fields, flush_invalidations, flush_pushes, forget, invalidate_all, is_rewriting, keyspace_cron, lacks_replicas,
        limit_output, load, log, migrate_slots, new, notify, pause_clients, publish, publish_removals, publish_to_shard, read_clock,
        record_removals, replicas, replicas_at, save, save_in_background, serve_blocked, set_cut, shut_down, shutdown_in_ms, snapshot,
        stop, touch_database, unblock, unblock_due, unpause_clients }
    impl Stopper { shut_down, stop }
}

kept! {
    use embedded_server::acl { AclLog, Context, DEFAULT_USER, DeclaredUser, Denial, Entry, Login, Reason, RefusedRule, RuleError,
        Selector, User, Users, UsersError, is_name, read }
    struct Entry { count, reason, context, object, user, at_ms, client };
    struct Login { user, is_authenticated, is_unrestricted };
    struct RefusedRule { rule, reason };
    struct User { name, is_enabled, needs_no_password, .. };
    enum Context { TopLevel, Transaction, Script }
    enum Denial { Command, Key(_), Channel(_) }
    enum Reason { Command, Key, Channel, Auth }
    enum RuleError { Syntax, Unknown, AfterAllKeys, AfterAllChannels, NoSuchPassword, NotAHash, ArgumentOfSubcommand, Duplicate,
        Unmatched, BadName }
    enum UsersError { Unread { path, error }, Mistakes(_), Declared(_), Twice }
    impl AclLog { add, clear, iter }
    impl Context { name }
    impl DeclaredUser { name, new }
    impl Login { new, of_master }
    impl Reason { name }
    impl Selector { allows_channel, allows_everything, apply, channel_rules, check, command_rules, describe, key_rules,
        may_read_all_keys, new }
    impl User { admits, allows_channel, apply, check, describe, flags, is_open, may_do_everything, may_read_all_keys, new, passwords,
        root, selectors, unrestricted, with_rules }
    impl Users { default_needs_no_password, first_login, get, has_only_default_user, iter, requires_password }
}

kept! {
    use embedded_server::clock { Clock, Stopwatch, VIRTUAL_EPOCH_US, sleep }
    impl Stopwatch { elapsed_ns, start }
}

kept! {
    use embedded_server::cluster { Action, Address, AdminError, Cluster, Event, Failover, LinkId, Message, MigrationError, NodeFlags,
        NodeId, Peer, PeerKey, ReplicationStatus, SLOTS, Settings, Slot, SlotSet, Table }
    struct Address { ip, port, other_port, bus_port };
    struct Message { header, body };
    struct Peer { id, flags, address, hostname, config_epoch, slots, master, offset, ping_sent_ms, pong_received_ms, .. };
    struct ReplicationStatus { offset, master_heard_ms, following };
    struct Settings { node_timeout_ms, require_full_coverage, replica_validity_factor, replica_ping_period_ms, migration_barrier,
        allow_replica_migration, no_failover, quick_failover, announce_ip, port, other_port, follows_other_port, bus_port, hostname };
    enum Action { Connect(_, _, _), Close(_), Send(_, _), Save { durably }, Follow(_, _), Lead, Pause(_), Resume, DropKeys(_), Deliver {
        is_sharded, channel, message }, Log(_, _) }
    enum AdminError { UnknownNode(_), UnknownTarget(_), ForgetSelf, ForgetMaster, Busy(_), Unassigned(_), NotOwner(_), AlreadyOwner(_),
        NotAMaster, SetSlotOnReplica, SlotHasKeys(_), ReplicateSelf, ReplicateReplica, NotEmpty, FailoverOfMaster,
        FailoverWithoutMaster, FailoverOfFailed, EpochWithPeers, EpochSet, ResetWithKeys }
    enum Event { Tick, Connected(_), Closed(_), Received(_, _) }
    enum Failover { Agreed, Forced, Takeover }
    enum MigrationError { NotAMaster, UnknownNode(_), ToSelf, NoOwner(_), NotOwner, SeveralShards, ManuallyMigrated, Already(_),
        NotOfSource, Down, Giving, NoneOngoing, Unknown, OutOfMemory }
    impl Address { port_for }
    impl Cluster { accept, add_slots, bump_epoch, check_claim, check_export, check_import, claim_slots, close_links_of, configure,
        count_failure_reports, current_epoch, delete_slots, describe, failover, flush_slots, forget, from_text, handle, importing,
        is_moving_slots, is_ok, last_vote_epoch, links, meet, migrating, moving, new, offer_slots, offset, offset_of, peer_at, publish,
        received, replicate, reset, save, sent, set_config_epoch, set_importing, set_migrating, set_now_ms, set_owner,
        set_replication_status, set_stable, settings, table, take_actions, to_text, transfer_slots, withdraw_offer }
    impl Message { epoch }
    impl NodeFlags { FAIL, FAILING, HANDSHAKE, MASTER, MEET, MIGRATE_TO, MYSELF, NONE, NO_ADDRESS, NO_FAILOVER, PFAIL, REPLICA, ROLES,
        bits, from_bits, intersection, intersects, parse, set, union }
    impl NodeId { as_bytes, draw, parse }
    impl Peer { has_failed, is_in_handshake, is_linked, is_master, is_replica, serves }
    impl SlotSet { all, contains, difference, extend, first, first_in_common, from_bytes, insert, is_empty, iter, len, ranges, remove,
        to_bytes }
    impl Table { ME, count, find, get, is_unclaimed, iter, masters_with_slots, me, others, owner, quorum, replicas, shard_master }
}

kept! {
    use embedded_server::cluster::bus_codec { HEADER_BYTES, MESSAGE_BYTES_MAX, UNKNOWN_SENDER_BYTES_MAX, WireError, decode, encode,
        message_bytes }
    enum WireError { Signature, Length(_), Epoch(_), Version(_), Name, Content { kind, bytes } }
}

kept! {
    use embedded_server::cluster::message { Address, Body, Gossip, GossipKind, Header, Message }
    struct Gossip { node, ping_sent_s, pong_received_s, address, flags };
    struct Header { sender, current_epoch, config_epoch, offset, slots, master, address, flags, is_ok, is_paused, is_forced };
    enum Body { Gossip { kind, entries, hostname }, Fail(_), Publish { is_sharded, channel, message }, VoteRequest, Vote, Update { node,
        config_epoch, slots }, FailoverStart, Module }
    enum GossipKind { Ping, Pong, Meet }
    impl Body { KINDS, kind, kind_name }
}

kept! {
    use embedded_server::cluster::node { LinkId, Peer, PeerKey }
}

kept! {
    use embedded_server::cluster::node_flags { NodeFlags }
}

kept! {
    use embedded_server::cluster::node_id { ID_BYTES, NodeId }
}

kept! {
    use embedded_server::cluster::nodes { PEERS_MAX, Table }
}

kept! {
    use embedded_server::cluster::nodes_conf { NodesConfError }
    struct NodesConfError { line, reason };
}

kept! {
    use embedded_server::cluster::slot { BITMAP_BYTES, SLOTS, Slot, SlotSet, of_key }
}

kept! {
    use embedded_server::cluster_member { moved_slots }
}

kept! {
    use embedded_server::command::dispatch { run }
}

kept! {
    use embedded_server::command::info { human, text }
}

kept! {
    use embedded_server::command_info { Command, CommandId, FindKeys, Flags, Group, Keys, RenameError, Renames, Table, table }
    struct Command { id, full_name, name, arity, flags, keys, find_keys, group, subcommands, container, member, is_brief,
        steers_transaction, .. };
    struct Keys { first, last, step };
    enum Group { Bitmap, Cluster, Connection, Generic, Geo, Hash, HyperLogLog, List, PubSub, Scripting, Server, Set, SortedSet, Stream,
        String, Transactions }
    enum RenameError { NoSuchCommand, Taken }
    impl Command { accepts, categories, first_key, key_positions, public_words }
    impl Flags { ADMIN, ALLOW_BUSY, ASKING, BLOCKING, DANGEROUS, DENYOOM, FAST, LOADING, MAY_REPLICATE, MOVABLE_KEYS, NONE, NOSCRIPT,
        NO_ASYNC_LOADING, NO_AUTH, NO_MANDATORY_KEYS, NO_MULTI, PUBSUB, READONLY, SKIP_MONITOR, SKIP_SLOWLOG, STALE, WRITE, and, common,
        has, names, without }
    impl Group { acl_category, name }
    impl Keys { NONE, ONE, positions }
    impl Renames { find, rename, resolve }
    impl Table { all, find, find_subcommand, meant, resolve, subcommands, top_level }
}

kept! {
    use embedded_server::config { ClientClass, Config, ConfigError, ConfigTextError, Directive, OutputLimit, OutputLimits,
        REPLY_BYTES_MAX, ReportedVersion, Scope, Value, ValueError, rewritten }
    struct ConfigTextError { place, reason };
    struct Directive { name, kind, default, mutable, alias_of, hidden, guarded, has_effect };
    struct OutputLimit { hard_bytes, soft_bytes, soft_seconds };
    struct OutputLimits(_);
    struct ReportedVersion { server, number };
    enum ClientClass { Normal, Replica, PubSub }
    enum ConfigError { Unknown(_), Refused { name, reason } }
    enum Scope { Changed, All }
    enum Value { Integer(_), Boolean(_), Choice(_), Text(_), OutputLimits(_) }
    enum ValueError { NotAnInteger, OutOfRange { min, max }, NotMemory, TooManyPercent, NotBoolean, NotAChoice(_), NotSavePoints,
        NotEvents, WrongNumber, NotAClientClass, NotALimit, NotPercentiles, Immutable, Guarded, NoSuchFolder, NotAFileName,
        WrongNumberOfWords, NotAMasterPort, NoOtherPort, NoOtherAddress, NoTls, LongHostName, NotAHostName, NotAnIpAddress,
        TooManyClients(_), NotAVersion, Duplicate, NotRenamed(_), NotAUser(_) }
    impl Directive { default_value, has_effect_alone, is_secret, takes_many_words }
    impl OutputLimits { of }
    impl ReportedVersion { of_redis, parse }
}

kept! {
    use embedded_server::config::directives { DIRECTIVES, Directive, find }
}

kept! {
    use embedded_server::config::value { Kind, Value, ValueError, memory }
    enum Kind { Integer { min, max }, Memory { min, max }, MemoryOrPercent, Boolean, Choice(_), Choices(_), Policy, Text, HostName,
        IpAddress, SavePoints, Events, Percentiles, OutputLimits, Version }
    impl Kind { parse, print }
}

kept! {
    use embedded_server::embed::cluster { ClusterError, ClusterOptions, EmbeddedCluster, NodeView }
    struct ClusterOptions { masters, replicas, port, folder, patience, directives, log };
    struct NodeView { id, address, master, slots, epoch, is_ok, known, replicas, is_synchronized };
    enum ClusterError { Size(_, _), Ports(_), Folder(_, _), Directive(_), Start(_), Ended(_), Refused(_), Migration(_), NotMoved(_, _),
        Patience(_, _) }
    impl EmbeddedCluster { addresses, count, kill, migrate_slots, node, pause, restart, set_cut, start, view, views, wait_until_ok }
}

kept! {
    use embedded_server::embed::inspect { Look, LookError, StreamEntry }
}

kept! {
    use embedded_server::keyspace { Access, AccessData, Counters, Db, Entry, Expiry, Keyspace, ObjectInfo, OutOfMemory, RemovalReason,
        RemovedKey, Settings, SlotOf, SnapshotId, Value, WriteOutcome, WrongType, memory_of_string }
    struct Counters { hits, misses, expired, evicted, moved, eviction_exceeded_ms };
    struct ObjectInfo { idle_ms, frequency, bytes };
    struct OutOfMemory {};
    struct RemovedKey { kind, db, key };
    struct Settings { maxmemory, policy, samples, eviction_tenacity, lfu_log_factor, lfu_decay_time_min, lru_clock_resolution_ms,
        active_expire_effort };
    struct WrongType {};
    enum Access { Read, Peek, Write, Silent }
    enum AccessData { IdleMs(_), Frequency(_) }
    enum Expiry { Keep, Never, At(_) }
    enum RemovalReason { Expired, Evicted }
    enum Value { String(_), Object(_) }
    enum WriteOutcome { Created, Replaced }
    impl Db { ZERO, index }
    impl Entry { bytes, encoding, expire_ms, key, object, string, type_name, value }
    impl Keyspace { advance_snapshot, average_ttl_ms, begin_snapshot, configure, copy, count_in_slot, counters, cron, databases,
        dataset_memory, db, defragment, enable_slot_index, end_snapshot, enforce_maxmemory, eviction_exceeded_ms, expire_if_due,
        expires_at_once, flush, flush_all, has_active_expiry, info_of, is_empty, keys_in_slot, len, lookup, move_key, new,
        next_removed_key, note_modification, now_ms, object_info, pause_expiration_and_eviction, prefetch, prefetch_entries, random_key,
        record_removed_keys, remove, rename, reset_counters, restore_access, set_active_expiry, set_expiry, set_ignore_maxmemory,
        set_no_touch, set_now_ms, set_object, set_outside_memory, set_string, settings, snapshot_writer, suspend_expiration, swap,
        used_memory, view, volatile_len }
}

kept! {
    use embedded_server::keyspace::event_classes { Events }
    impl Events { ALL, EVICTED, EXPIRED, GENERIC, HASH, KEYEVENT, KEYSPACE, KEY_MISS, LIST, MODULE, NEW, NONE, SET, SORTED_SET, STREAM,
        STRING, has, parse, print }
}

kept! {
    use embedded_server::lifecycle::shutdown { Ending }
    enum Ending { Now, Later, Failed }
}

kept! {
    use embedded_server::log { Level, Log }
}

kept! {
    use embedded_server::persistence::rdb_save { AlreadySaving, FileLoadError, RestoreError }
    struct RestoreError { path, source };
    enum AlreadySaving { Saving, Rewriting }
    enum FileLoadError { Unreadable(_), Unusable(_), Damaged { offset, reason }, Truncated(_), Incomplete(_) }
}

kept! {
    use embedded_server::persistence::snapshot { LoadError }
    enum LoadError { File(_), NoDatabase(_), Function(_) }
}

kept! {
    use embedded_server::rdb { Value }
    enum Value { String(_), Object(_) }
    impl Value { view }
}

kept! {
    use embedded_server::rdb::crc64 { checksum, extend }
}

kept! {
    use embedded_server::rdb::dump_payload { PayloadError, decode, decode_functions, decode_unchecked, encode, encode_functions,
        serialized_len }
    enum PayloadError { Envelope, Content, NoFunction }
}

kept! {
    use embedded_server::rdb::lzf { compress, decompress }
}

kept! {
    use embedded_server::rdb::reader { Reader }
    impl Reader { bytes_read, close, feed, is_over, new, whole }
}

kept! {
    use embedded_server::rdb::writer { Entry, EntryMetadata, FileError, Record, Writer }
    struct Entry { key, value, expire_ms, idle_s, frequency };
    struct EntryMetadata { expire_ms, idle_s, frequency };
    enum FileError { NoSnapshot, Version(_), Key { key, what, kind }, UnsupportedData(_), Damaged { at }, Overlong { at }, Checksum }
    enum Record { Auxiliary { name, value }, Select(_), Sizes { keys, volatile }, Function(_), Entry(_), Empty(_), Unsupported(_, _) }
    impl Writer { auxiliary, database, entry, finish, function, new, pending_bytes, select, take }
}

kept! {
    use embedded_server::replication { FailoverError, FailoverRequest }
    struct FailoverRequest { target, timeout_ms, is_forced };
    enum FailoverError { UnderWay, Replica, Alone, ForceWhom, Stranger, Offline, None }
}

kept! {
    use embedded_server::resp { Arguments, Batch, OwnedArguments, Parser, Protocol, ProtocolError, Reply, Span }
    enum Protocol { Resp2, Resp3 }
    enum ProtocolError { InlineTooLong, UnbalancedQuotes, CountTooLong, InvalidCount, UnauthenticatedCount, LengthTooLong,
        ExpectedBulk(_), InvalidLength, UnauthenticatedLength }
    impl Arguments { as_sent, first, from, get, is_empty, iter, len, new }
    impl Batch { byte_end, clear, commands, is_empty, len }
    impl OwnedArguments { arguments, bytes, clear, push }
    impl Parser { parse, wanted }
    impl Protocol { version }
    impl Reply { array, big_number, boolean, bulk, bulk_or_null, bytes, clear, command, count, defer_array, double, error, error_bytes,
        exact_double, finish_array, finish_map, integer, is_empty, is_over, is_resp3, len, map, new, null, null_array, ok, protocol,
        push, raw, set, set_limit, set_protocol, simple, status, take, take_error_code, truncate, verbatim }
}

kept! {
    use embedded_server::resp::parser { Arguments, Batch, Limits, OwnedArguments, Parser, Progress, ProtocolError, Span, words }
    struct Limits { bulk_bytes_max, authenticated };
    struct Progress { consumed, starved, error };
}

kept! {
    use embedded_server::resp::reply { Deferred, Protocol, Reply }
}

kept! {
    use embedded_server::scripting { Digest, Figures, Function, Header, Libraries, Library, Rules, Scripting }
    struct Figures { lua_bytes, functions_lua_bytes, cached, cached_bytes };
    struct Function { name, description, rules, .. };
    struct Header { rules, name };
    struct Library { name, code, functions };
    struct Rules { read_only, allow_oom, allow_stale, no_cluster, allow_cross_slot_keys };
    struct Scripting { figures, .. };
    impl Libraries { bytes, function, functions_len, get, insert, is_empty, iter, len, remove }
    impl Scripting { clear, has, libraries }
}

kept! {
    use embedded_server::server { Identity, Options, Server }
    struct Identity { run_id, port, started_ms, config_file };
}

kept! {
    use embedded_server::server::append_only_state { AppendOnly }
    struct AppendOnly { is_on, is_scheduled, bytes, base_bytes, rewrites, failures, failure, took_ms, .. };
    impl AppendOnly { appended, is_released, unsent_bytes }
}

kept! {
    use embedded_server::server::blocking { Blocked, Unblocked, Waiting }
    enum Unblocked { TimedOut, Error, Refused(_) }
    impl Blocked { first_keys, forget, is_empty, len, next_deadline_ms, signal, signal_all, slots, with_deadline }
    trait Waiting { serve, time_out, serves_deleted_keys, refuse }
}

kept! {
    use embedded_server::server::client { Address, Client, ClientId, Clients, Close, Endpoints, ReplyMode }
    struct Client { id, slot, db, protocol, name, library_name, library_version, login, no_touch, no_evict, reply_mode, endpoints,
        connected_ms, active_ms, last_command, channels, patterns, shards, monitor, transaction, tracks, prefixes, caching, watched,
        blocked, deny_blocking, in_script, asking, reads_replica, replica, resync, is_master, close, input_bytes, input_capacity, .. };
    struct Endpoints { peer, local, fd };
    enum Address { Ip(_), Path(_) }
    enum Close { No, AfterReply, Now }
    enum ReplyMode { On, Off, SkipNext, Skip }
    impl Address { host, is_local }
    impl Client { bytes, class, end, is_evictable, is_ordinary, is_over, new, output, reply_bytes_max, send_later, sent, set_waker,
        subscriptions, take_over, topics, wake }
    impl Clients { add, get, get_mut, is, is_empty, iter, iter_mut, len, put, release, take }
}

kept! {
    use embedded_server::server::client_memory { ClientMemory }
    struct ClientMemory { bytes, counted_bytes };
}

kept! {
    use embedded_server::server::cluster_state { ClusterState, ClusterStateError }
    struct ClusterState { cluster, .. };
    enum ClusterStateError { Damaged { path, source }, InUse(_), File { path, source } }
    impl ClusterState { endpoint }
}

kept! {
    use embedded_server::server::context { Context, Handler }
    struct Context { server, client, reply };
    impl Context { block, db }
}

kept! {
    use embedded_server::server::fault_injection { Fault, Faults, NoSuchCommand, Rule }
    struct NoSuchCommand(_);
    enum Fault { Error(_), Delay(_), Work(_), Drop, Cut(_) }
    impl Faults { add, clear, struck }
    impl Rule { after, on, times }
}

kept! {
    use embedded_server::server::field_expiry { FieldExpiries }
}

kept! {
    use embedded_server::server::full_sync_state { FullSync }
    impl FullSync { is_delayed, snapshot, waiting_bytes }
}

kept! {
    use embedded_server::server::latency_histogram { Histogram }
    impl Histogram { at_most, percentile, record, recorded }
}

kept! {
    use embedded_server::server::latency_monitor { LatencyMonitor, Spikes }
    struct Spikes { latest, worst_ms };
    impl LatencyMonitor { iter, note, of, reset }
}

kept! {
    use embedded_server::server::output_buffer { OutputBuffer }
    impl OutputBuffer { advance, append, capacity, first, has_more, is_empty, len, push, slices }
}

kept! {
    use embedded_server::server::pause { Pause, PauseMode }
    enum PauseMode { Writes, All }
    impl Pause { forget, is_on }
}

kept! {
    use embedded_server::server::persistence_state { Loaded, Loading, Saving }
    struct Loaded { keys, expired, empty };
    struct Loading { began_ms, bytes, done, used_memory };
    struct Saving { changes, saved_ms, failed, took_ms, saves, background_snapshots, loaded, .. };
    impl Loading { eta_s, percent }
    impl Saving { new, under_way_ms }
}

kept! {
    use embedded_server::server::pubsub { PubSub, Topic }
    enum Topic { Channel, Pattern, Shard }
    impl PubSub { names, patterns, subscribe, subscribers, unsubscribe }
}

kept! {
    use embedded_server::server::replication_state { Failover, Master, NextLink, Position, ReplicaState, Replication, Sync }
    struct Master { host, port };
    struct Position { id, offset };
    struct ReplicaState { port, acknowledged, heard_ms, is_online, accepts_end_mark, wants_no_keys, wants_no_functions, acknowledges };
    struct Replication { id, previous, offset, master, is_linked, next_link, unlinked_ms, sync, failover, heard_ms, .. };
    struct Sync { bytes, read, heard_ms };
    enum NextLink { Pending, Connecting, Handshake }
    impl Failover { state }
    impl Master { ip }
    impl Replication { backlog_bytes, is_recording, new }
}

kept! {
    use embedded_server::server::shutdown_state { AtEnd, Request }
    struct Request { at_end, is_forced, is_immediate };
    enum AtEnd { AsConfigured, Save, Discard }
}

kept! {
    use embedded_server::server::slot_migration_state { Migrations, Record, State }
    struct Record { name, is_import, slots, source, target, created_s, updated_s, acknowledged_s, state, message, waiting };
    enum State { Connecting, Receiving, Snapshotting, Replicating, Paused, Granted, Success, Failed, Cancelled }
    impl Migrations { find, iter }
    impl State { is_over, name }
}

kept! {
    use embedded_server::server::slowlog { Entry, SlowLog, shortened }
    struct Entry { id, unix_seconds, duration_us, arguments, peer, name };
    impl SlowLog { clear, iter }
}

kept! {
    use embedded_server::server::stats { CommandStats, Rate, Stats }
    struct CommandStats { calls, rejected, failed, timed, timed_ns, histogram };
    struct Stats { commands, connections, full_syncs, partial_syncs, refused_partial_syncs, rejected_connections, input_bytes,
        output_bytes, reads, writes, error_replies, output_limit_disconnections, evicted_clients, query_limit_disconnections,
        auth_failures, denied_commands, denied_keys, denied_channels, peak_memory, command_rate, input_rate, output_rate, .. };
    impl CommandStats { time, total_ns }
    impl Rate { per_second, read }
    impl Stats { begin, by_command, count_error, errors, of, of_mut, read_rates }
}

kept! {
    use embedded_server::server::tracking { Mode, Tracking, TrackingTable }
    struct Tracking { mode, no_loop, redirect, is_redirect_broken, prefixes, slot };
    enum Mode { All, OptIn, OptOut, Broadcast }
    impl TrackingTable { counts, disable, enable, forget_client, is_empty, of }
}

kept! {
    use embedded_server::server::transaction { Queued, Transaction, WatchedKey, Watches }
    struct Queued { command, words };
    struct Transaction { is_broken, .. };
    impl Transaction { bytes, flags, into_commands, is_empty, iter, len, queue }
    impl Watches { forget, has_changed, is_empty, touch, watch }
}

kept! {
    use embedded_server::system::host { executable, is_running, memory_bytes, resident_bytes, system }
}

kept! {
    use embedded_server::system::thread_cpu { ThreadClock, ThreadTime, of_this_thread }
    struct ThreadTime { user, system };
    impl ThreadClock { of_this_thread, read }
}

kept! {
    use embedded_server::text { is }
}

kept! {
    use embedded_server::text::float { Text, general, parse, print }
    impl Text { as_bytes }
}

kept! {
    use embedded_server::text::glob { matches, matches_ignoring_case }
}

kept! {
    use embedded_server::text::integer { parse, parse_unsigned }
}

kept! {
    use embedded_server::text::long_double { Extended }
    enum Extended { Finite { negative, mantissa, exponent }, Infinite }
    impl Extended { checked_add, from_integer, parse, to_text }
}

kept! {
    use embedded_server::text::sha1 { DIGEST_BYTES, digest, hexadecimal, parse }
}

kept! {
    use embedded_server::types { End, Hash, LexBound, Limits, List, Member, PrefetchStep, ScoreBound, Set, SortedSet, Stream, StreamId,
        Value, View }
    struct Limits { hash_max_listpack_entries, hash_max_listpack_value, set_max_intset_entries, zset_max_listpack_entries,
        zset_max_listpack_value, list_max_listpack_size, stream_node_max_bytes, stream_node_max_entries, hash_seed };
    struct ScoreBound { score, exclusive };
    struct Stream { last_id, max_deleted_id, entries_added, .. };
    struct StreamId { ms, seq };
    enum End { Left, Right }
    enum LexBound { Lowest, Highest, Included(_), Excluded(_) }
    enum Member { Integer(_), Bytes(_) }
    enum PrefetchStep { Index, Entry, Content }
    enum Value { List(_), Hash(_), Set(_), SortedSet(_), Stream(_) }
    impl Hash { at, contains, encoding, expire_time, get, is_empty, iter, len, memory_bytes, new, next_expire_time, remove,
        remove_expired, set, set_expire_time }
    impl List { encoding, get, insert, is_empty, iter, iter_back_from, iter_from, len, memory_bytes, new, peek, pop, push, remove_equal,
        set, trim }
    impl Member { bytes, to_vec }
    impl PrefetchStep { ALL }
    impl Set { add, add_member, at, contains, contains_member, encoding, is_empty, iter, len, memory_bytes, new, remove }
    impl SortedSet { at, encoding, insert, is_empty, iter, len, memory_bytes, new, range, range_back, rank, ranks_by_lex,
        ranks_by_score, remove, remove_range, score, shrink_to_encoding, with_skiplist_encoding }
    impl Stream { add, add_group, advance, attach_group, blocks, contains, count_up_to, delete, detach_group, encoding, first_id, get,
        group, group_mut, groups, has_gap_from, is_empty, lag, len, memory_bytes, new, newest_id, radix_nodes, range, range_back,
        remove_group, trim }
    impl StreamId { MAX, MIN, is_zero, new, next, previous, to_bytes }
    impl Value { encoding, is_empty, len, memory_bytes, needs_prefetch, prefetch, type_name }
}

kept! {
    use embedded_server::types::chunked_vec { ChunkedVec }
    impl ChunkedVec<u8, 1> { get, get_mut, is_empty, iter, len, memory_bytes, pop, push, swap_remove }
}

kept! {
    use embedded_server::types::geo { Found, LATITUDE_MAX, LONGITUDE_MAX, Point, Shape, search }
    struct Found { member, score, point, distance };
    struct Point { longitude, latitude };
    enum Shape { Circle { radius }, Box { width, height } }
    impl Point { distance, from_score, geohash, is_valid, score }
    impl Shape { distance_inside }
}

kept! {
    use embedded_server::types::hash { Hash, Ttl }
    enum Ttl { Clear, Keep }
}

kept! {
    use embedded_server::types::hash_table { Keyed, Table }
    trait Keyed { key, memory_bytes }
}

kept! {
    use embedded_server::types::hasher { hash_bytes }
}

kept! {
    use embedded_server::types::hyperloglog { Corrupt, Registers, add, cache_count, cached_count, count, describe, estimate, invalidate,
        is_sparse, is_valid, make_dense, merge_into, merge_registers, new }
    struct Corrupt {};
}

kept! {
    use embedded_server::types::intset { IntSet, parse_integer }
    impl IntSet { contains, get, insert, is_empty, iter, len, memory_bytes, remove, width }
}

kept! {
    use embedded_server::types::list { End, List }
}

kept! {
    use embedded_server::types::packed_list { Iter, PackedList, Pairs, Position, framed_len }
    impl PackedList { byte_len, clear, find_pair, first, get, insert, is_empty, iter, iter_from, iter_through, iter_until, last, len,
        memory_bytes, new, next, pair, pairs, pairs_between, prev, push_back, push_front, read, remove, replace, replace_second, seek,
        shrink, split_off }
}

kept! {
    use embedded_server::types::set { Member, Set, difference, intersect, union }
}

kept! {
    use embedded_server::types::small_bytes { SmallBytes }
    impl SmallBytes { as_mut_slice, as_slice, concat, memory_bytes }
}

kept! {
    use embedded_server::types::sorted_set { Iter, LexBound, ScoreBound, SortedSet }
}

kept! {
    use embedded_server::types::stream { AddError, Consumer, ConsumerId, Entry, Fields, Group, Pending, Stream, StreamId, TrimTo }
    struct Consumer { seen_at, .. };
    struct Entry { id, fields };
    struct Group { last_id, entries_read, .. };
    struct Pending { consumer, delivered_at, deliveries };
    enum AddError { NotGreater, TooLarge }
    enum TrimTo { Newest(_), From(_) }
    impl Consumer { name, pending }
    impl Group { acknowledge, assign, consumer, consumer_count, consumers, find_consumer, get_or_create_consumer, memory_bytes, new,
        pending, pending_in, remove_consumer, update_seen_time }
}

kept! {
    use eviction { AccessHistory, Candidate, EvictionPolicy, Evictor, KeyRef, KeyScope, KeySource, MetadataKind, PolicyName,
        PolicyParameters, Rng, SimulatedEviction, SimulatedPolicy, UnknownPolicy, UsePolicy }
    struct AccessHistory { idle_ms, frequency };
    struct Candidate { key, metadata, expire_ms };
    struct KeyRef { database, id };
    struct PolicyParameters { samples, lfu_log_factor, lfu_decay_time_min, lru_clock_resolution_ms };
    struct UnknownPolicy(_);
    enum KeyScope { AllKeys, Volatile }
    enum MetadataKind { LruClock(_), LfuCounter, Own }
    enum PolicyName { VolatileLru, VolatileLrm, VolatileLfu, VolatileRandom, VolatileTtl, AllKeysLru, AllKeysLrm, AllKeysLfu,
        AllKeysRandom, AllKeysLruExact, AllKeysSieve, AllKeysS3Fifo, NoEviction }
    enum SimulatedPolicy { Lru, Fifo, Clock, Sieve, S3Fifo, Arc, TwoQ, Lirs, WTinyLfu, Gdsf, Caffeine, Moka, FoyerLfu, FoyerS3Fifo,
        QuickCache, AllKeysLru, AllKeysLrm, AllKeysLfu, AllKeysRandom, VolatileLru, VolatileLrm, VolatileLfu, VolatileRandom,
        VolatileTtl, NoEviction }
    impl Evictor { clear, evict, history, memory_bytes, new, on_access, on_import, on_insert, on_modify, on_remove, on_rename,
        reconfigure, rng, set_now_ms, with_frequency, with_idle_ms }
    impl PolicyName { ALL, create, from_name, name, names, needs_access_data, needs_modifications }
    impl Rng { below, new, next_f64, next_u64 }
    impl SimulatedPolicy { ALL, from_name, name }
    trait EvictionPolicy { on_insert, on_access, on_modify, on_remove, evict, on_rename, on_import, history, metadata_kind, set_now_ms,
        memory_bytes }
    trait KeySource { databases, len, sample, random, contains }
    trait SimulatedEviction { contains, on_miss, insert, on_access, on_modify, remove, evict, set_now_ms, set_expire_ms, volatile_keys }
    trait UsePolicy { server }
}

kept! {
    use eviction::alloc_size { heap_bytes }
}
