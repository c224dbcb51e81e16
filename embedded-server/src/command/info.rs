//! The INFO command. Fields for features that this server does not have contain the same value as on a Redis server
//! that does not use the feature, so that monitoring tools find every field.

use std::fmt::{Display, Write};

use crate::server::Server;
use crate::server::client::Client;
use crate::server::pubsub::Topic;
use crate::server::replication_state::Failover;
use crate::server::stats::Stats;
use crate::system::{host, thread_cpu};

type Section = (&'static str, fn(&mut Lines, &Server, &Client));

/// The sections of INFO in order. The flag of each says whether INFO without arguments includes the section.
const SECTIONS: &[(bool, Section)] = &[
    (true, ("server", server)),
    (true, ("clients", clients)),
    (true, ("memory", memory)),
    (true, ("persistence", persistence)),
    (true, ("stats", stats)),
    (true, ("replication", replication)),
    (true, ("cpu", cpu)),
    (true, ("modules", modules)),
    (false, ("commandstats", commandstats)),
    (true, ("errorstats", errorstats)),
    (false, ("latencystats", latencystats)),
    (true, ("cluster", cluster)),
    (true, ("keyspace", keyspace)),
];

/// Formats the requested sections of INFO, or the default ones. `default`, `all` and `everything` stand for several
/// sections, and unknown names are ignored.
#[must_use]
pub(crate) fn text(server: &Server, client: &Client, asked: &[Vec<u8>]) -> String {
    let has = |name: &str| asked.iter().any(|asked| asked == name.as_bytes());
    let (default, all) = (
        asked.is_empty() || has("default"),
        has("all") || has("everything"),
    );
    let mut lines = Lines::default();
    for (by_default, (name, write)) in SECTIONS {
        if all || (default && *by_default) || has(name) {
            lines.section(name);
            write(&mut lines, server, client);
        }
    }
    lines.0
}

/// The text of INFO: lines of the form `name:value`, with a title before each section.
#[derive(Debug, Default)]
struct Lines(String);

impl Lines {
    fn section(&mut self, name: &str) {
        if !self.0.is_empty() {
            self.0.push_str("\r\n");
        }
        let mut letters = name.chars();
        let title: String = match name {
            "cpu" => "CPU".to_owned(),
            _ => letters
                .next()
                .into_iter()
                .flat_map(char::to_uppercase)
                .chain(letters)
                .collect(),
        };
        // Writing to a string cannot fail, so the result is ignored here and in the other methods.
        let _ = write!(self.0, "# {title}\r\n");
    }

    fn put(&mut self, name: &str, value: impl Display) {
        let _ = write!(self.0, "{name}:{value}\r\n");
    }

    /// Adds several fields with the same value to the text of INFO.
    fn put_each(&mut self, names: &[&str], value: impl Display) {
        for name in names {
            self.put(name, &value);
        }
    }

    /// Adds two fields for a size: one in bytes, and one in a readable form, such as `used_memory_human`.
    fn put_bytes(&mut self, name: &str, bytes: u64) {
        self.put(name, bytes);
        self.put(&format!("{name}_human"), human(bytes));
    }
}

/// Formats a size as Redis does, as in `512B`, `1.50K` or `2.00M`.
#[must_use]
pub(crate) fn human(bytes: u64) -> String {
    const UNITS: [(u64, &str); 4] = [
        (1 << 40, "T"),
        (1 << 30, "G"),
        (1 << 20, "M"),
        (1 << 10, "K"),
    ];
    match UNITS.iter().find(|(size, _)| bytes >= *size) {
        Some((size, unit)) => format!("{:.2}{unit}", bytes as f64 / *size as f64),
        None => format!("{bytes}B"),
    }
}

fn ratio(part: u64, whole: u64) -> f64 {
    part as f64 / whole.max(1) as f64
}

fn server(lines: &mut Lines, server: &Server, _: &Client) {
    let up_s = server.now_ms.saturating_sub(server.identity.started_ms) / 1000;
    let mode = if server.cluster.is_some() {
        "cluster"
    } else {
        "standalone"
    };
    let version = server.config.reported_version();
    let is_valkey = version.server == "valkey";
    let mode_field = if is_valkey {
        "server_mode"
    } else {
        "redis_mode"
    };
    lines.put("redis_version", version.of_redis());
    if is_valkey {
        lines.put("server_name", version.server);
        lines.put("valkey_version", &version.number);
        lines.put("valkey_release_stage", "ga");
    } else {
        lines.put("server_name", "cachebench");
    }
    lines.put("cachebench_version", env!("CARGO_PKG_VERSION"));
    lines.put("redis_git_sha1", "00000000");
    lines.put("redis_git_dirty", 0);
    lines.put("redis_build_id", "0");
    lines.put(mode_field, mode);
    lines.put("os", host::system());
    lines.put("arch_bits", usize::BITS);
    lines.put("monotonic_clock", "POSIX clock_gettime");
    lines.put("multiplexing_api", host::MULTIPLEXING_API);
    lines.put("atomicvar_api", "rust");
    lines.put("process_id", std::process::id());
    lines.put("process_supervised", "no");
    lines.put("run_id", &server.identity.run_id);
    lines.put("tcp_port", server.identity.port);
    lines.put("server_time_usec", server.now_us);
    lines.put("virtual_clock", u8::from(server.clock.is_virtual()));
    lines.put("uptime_in_seconds", up_s);
    lines.put("uptime_in_days", up_s / 86_400);
    lines.put("hz", server.config.hz);
    lines.put("configured_hz", server.config.hz);
    lines.put("lru_clock", (server.now_ms / 1000) & 0xff_ffff);
    lines.put("executable", host::executable());
    let file = server
        .identity
        .config_file
        .as_deref()
        .map(|path| path.display().to_string());
    lines.put("config_file", file.unwrap_or_default());
    lines.put("io_threads_active", 0);
    if let Some(ms) = server.shutdown_in_ms() {
        lines.put("shutdown_in_milliseconds", ms);
    }
}

fn clients(lines: &mut Lines, server: &Server, client: &Client) {
    let each = || server.clients.iter().chain([client]);
    // The field `connected_clients` does not include replicas, which `connected_slaves` counts.
    let replicas = server.all_replicas().count();
    lines.put("connected_clients", server.clients.len() - replicas);
    lines.put("cluster_connections", server.cluster_connections());
    lines.put("maxclients", server.config.maxclients);
    lines.put(
        "client_recent_max_input_buffer",
        each().map(|client| client.input_bytes).max().unwrap_or(0),
    );
    lines.put(
        "client_recent_max_output_buffer",
        each()
            .map(|client| client.output().len())
            .max()
            .unwrap_or(0),
    );
    let waiting = server.blocked.len() + server.pause.postponed.len();
    lines.put("blocked_clients", waiting);
    let [tracking, ..] = server.tracking.counts();
    lines.put("tracking_clients", tracking);
    lines.put("clients_in_timeout_table", server.blocked.with_deadline());
}

fn memory(lines: &mut Lines, server: &Server, _: &Client) {
    let keyspace = &server.keyspace;
    let (used, dataset) = (keyspace.used_memory(), keyspace.dataset_memory());
    let (resident, total) = (host::resident_bytes(), host::memory_bytes());
    let peak = server.stats.peak_memory.max(used);
    lines.put_bytes("used_memory", used);
    lines.put_bytes("used_memory_rss", resident);
    lines.put_bytes("used_memory_peak", peak);
    lines.put(
        "used_memory_peak_perc",
        format!("{:.2}%", 100.0 * ratio(used, peak)),
    );
    lines.put("used_memory_overhead", used.saturating_sub(dataset));
    lines.put("used_memory_startup", server.startup_and_client_bytes().0);
    lines.put("used_memory_dataset", dataset);
    lines.put(
        "used_memory_dataset_perc",
        format!("{:.2}%", 100.0 * ratio(dataset, used)),
    );
    lines.put_each(&["allocator_allocated", "allocator_active"], used);
    lines.put("allocator_resident", resident);
    lines.put_bytes("total_system_memory", total);
    scripts(lines, server);
    lines.put_bytes("maxmemory", server.config.keyspace.maxmemory);
    lines.put("maxmemory_policy", server.config.keyspace.policy);
    if let Some(model) = keyspace.memory_model() {
        lines.put("memory_like", model.name());
        lines.put("evicted_large_collections", keyspace.large_evictions());
    }
    fragmentation(lines, resident, used);
    buffers(lines, server);
}

fn scripts(lines: &mut Lines, server: &Server) {
    let (figures, libraries) = (server.scripting.figures, server.scripting.libraries());
    let interpreters = figures.lua_bytes + figures.functions_lua_bytes;
    lines.put_bytes("used_memory_lua", figures.lua_bytes as u64);
    lines.put("used_memory_vm_eval", figures.lua_bytes);
    lines.put("used_memory_scripts_eval", figures.cached_bytes);
    lines.put("number_of_cached_scripts", figures.cached);
    lines.put("number_of_functions", libraries.functions_len());
    lines.put("number_of_libraries", libraries.len());
    lines.put("used_memory_vm_functions", figures.functions_lua_bytes);
    lines.put_bytes("used_memory_vm_total", interpreters as u64);
    lines.put("used_memory_functions", libraries.bytes());
    let scripts = figures.cached_bytes + libraries.bytes();
    lines.put_bytes("used_memory_scripts", scripts as u64);
}

fn fragmentation(lines: &mut Lines, resident: u64, used: u64) {
    lines.put("allocator_frag_ratio", "1.00");
    lines.put("allocator_frag_bytes", 0);
    lines.put(
        "mem_fragmentation_ratio",
        format!("{:.2}", ratio(resident, used)),
    );
    lines.put(
        "mem_fragmentation_bytes",
        i128::from(resident) - i128::from(used),
    );
}

fn buffers(lines: &mut Lines, server: &Server) {
    let backlog = server.replication.backlog_bytes();
    let replicas = server.all_replicas().map(|(client, _)| client);
    let (taken, waiting) = replicas.fold((0, 0), |(taken, waiting), client| {
        (taken + client.bytes(), waiting + client.output().len())
    });
    // The output buffers of replicas are not part of `used_memory` on this server, so none of it is left out here.
    lines.put("mem_not_counted_for_evict", 0);
    lines.put("mem_replication_backlog", backlog);
    lines.put("mem_total_replication_buffers", backlog + waiting);
    lines.put("mem_clients_slaves", taken);
    lines.put("mem_clients_normal", server.startup_and_client_bytes().1);
    let links = server
        .cluster
        .iter()
        .flat_map(|state| state.waiting.values());
    lines.put("mem_cluster_links", links.sum::<usize>());
    lines.put("mem_aof_buffer", server.append_only.unsent_bytes());
    lines.put("mem_allocator", "libc");
    lines.put_each(
        &[
            "active_defrag_running",
            "lazyfree_pending_objects",
            "lazyfreed_objects",
        ],
        0,
    );
}

fn persistence(lines: &mut Lines, server: &Server, _: &Client) {
    lines.put("loading", u8::from(server.loading.is_some()));
    lines.put_each(
        &[
            "async_loading",
            "current_cow_peak",
            "current_cow_size",
            "current_cow_size_age",
        ],
        0,
    );
    lines.put("current_fork_perc", "0.00");
    lines.put_each(
        &["current_save_keys_processed", "current_save_keys_total"],
        0,
    );
    saves(lines, server);
    append_only_file(lines, server);
    lines.put_each(&["module_fork_in_progress", "module_fork_last_cow_size"], 0);
    if let Some(loading) = server.loading {
        lines.put("loading_start_time", loading.began_ms / 1000);
        lines.put("loading_total_bytes", loading.bytes);
        lines.put("loading_rdb_used_mem", loading.used_memory);
        lines.put("loading_loaded_bytes", loading.done);
        let percent = format!("{:.2}", loading.percent());
        lines.put("loading_loaded_perc", percent);
        lines.put("loading_eta_seconds", loading.eta_s(server.now_ms));
    }
}

fn saves(lines: &mut Lines, server: &Server) {
    let saving = &server.saving;
    let under_way_ms = saving.under_way_ms(server.now_ms);
    let seconds = |ms: Option<i64>| ms.map_or(-1, |ms| ms / 1000);
    lines.put("rdb_changes_since_last_save", saving.changes);
    lines.put("rdb_bgsave_in_progress", u8::from(under_way_ms.is_some()));
    lines.put("rdb_last_save_time", saving.saved_ms / 1000);
    let status = if saving.failed { "err" } else { "ok" };
    lines.put("rdb_last_bgsave_status", status);
    lines.put("rdb_last_bgsave_time_sec", seconds(saving.took_ms));
    lines.put("rdb_current_bgsave_time_sec", seconds(under_way_ms));
    lines.put("rdb_saves", saving.saves);
    lines.put("rdb_last_cow_size", 0);
    lines.put("rdb_last_load_keys_expired", saving.loaded.expired);
    lines.put("rdb_last_load_keys_loaded", saving.loaded.keys);
}

/// Writes the fields of INFO about the append-only file. As in Redis, its sizes are shown only if there is one.
fn append_only_file(lines: &mut Lines, server: &Server) {
    let (state, is_rewriting) = (&server.append_only, server.is_rewriting());
    let seconds = |ms: Option<i64>| ms.map_or(-1, |ms| ms / 1000);
    let status = |is_ok: bool| if is_ok { "ok" } else { "err" };
    let under_way_ms = is_rewriting.then_some(server.now_ms - state.began_ms);
    lines.put("aof_enabled", u8::from(state.is_on));
    lines.put("aof_rewrite_in_progress", u8::from(is_rewriting));
    lines.put("aof_rewrite_scheduled", u8::from(state.is_scheduled));
    lines.put("aof_last_rewrite_time_sec", seconds(state.took_ms));
    lines.put("aof_current_rewrite_time_sec", seconds(under_way_ms));
    lines.put("aof_last_bgrewrite_status", status(state.failures == 0));
    lines.put("aof_rewrites", state.rewrites);
    lines.put("aof_rewrites_consecutive_failures", state.failures);
    lines.put("aof_last_write_status", status(state.refusal.is_none()));
    lines.put("aof_last_cow_size", 0);
    if state.is_on {
        lines.put("aof_current_size", state.bytes);
        lines.put("aof_base_size", state.base_bytes);
        lines.put("aof_pending_rewrite", u8::from(state.needs_base));
        lines.put("aof_buffer_length", state.unsent_bytes());
        lines.put_each(&["aof_pending_bio_fsync", "aof_delayed_fsync"], 0);
    }
}

fn stats(lines: &mut Lines, server: &Server, _: &Client) {
    traffic(lines, &server.stats);
    keys(lines, server);
    forks_and_defragmentation(lines, server);
    let [_, keys, items, prefixes] = server.tracking.counts();
    lines.put("tracking_total_keys", keys);
    lines.put("tracking_total_items", items);
    lines.put("tracking_total_prefixes", prefixes);
    replies(lines, &server.stats);
}

fn traffic(lines: &mut Lines, stats: &Stats) {
    let kilobytes = |rate: u64| format!("{:.2}", rate as f64 / 1024.0);
    lines.put("total_connections_received", stats.connections);
    lines.put("total_commands_processed", stats.commands);
    lines.put("instantaneous_ops_per_sec", stats.command_rate.per_second());
    lines.put("total_net_input_bytes", stats.input_bytes);
    lines.put("total_net_output_bytes", stats.output_bytes);
    let (from_master, to_replicas) = (&stats.replication_input, &stats.replication_output);
    lines.put("total_net_repl_input_bytes", from_master.bytes);
    lines.put("total_net_repl_output_bytes", to_replicas.bytes);
    lines.put(
        "instantaneous_input_kbps",
        kilobytes(stats.input_rate.per_second()),
    );
    lines.put(
        "instantaneous_output_kbps",
        kilobytes(stats.output_rate.per_second()),
    );
    lines.put(
        "instantaneous_input_repl_kbps",
        kilobytes(from_master.rate.per_second()),
    );
    lines.put(
        "instantaneous_output_repl_kbps",
        kilobytes(to_replicas.rate.per_second()),
    );
    lines.put("rejected_connections", stats.rejected_connections);
    lines.put("sync_full", stats.full_syncs);
    lines.put("sync_partial_ok", stats.partial_syncs);
    lines.put("sync_partial_err", stats.refused_partial_syncs);
}

fn keys(lines: &mut Lines, server: &Server) {
    let counters = server.keyspace.counters();
    lines.put("expired_keys", counters.expired);
    lines.put("expired_stale_perc", "0.00");
    lines.put("expired_time_cap_reached_count", 0);
    lines.put(
        "expire_cycle_cpu_milliseconds",
        server.stats.expire_cycle_ns / 1_000_000,
    );
    lines.put("evicted_keys", counters.evicted);
    lines.put("evicted_clients", server.stats.evicted_clients);
    let exceeded_ms = server.keyspace.eviction_exceeded_ms();
    lines.put(
        "total_eviction_exceeded_time",
        counters.eviction_exceeded_ms + exceeded_ms,
    );
    lines.put("current_eviction_exceeded_time", exceeded_ms);
    lines.put("keyspace_hits", counters.hits);
    lines.put("keyspace_misses", counters.misses);
    lines.put(
        "pubsub_channels",
        server.pubsub.names(Topic::Channel).count(),
    );
    lines.put("pubsub_patterns", server.pubsub.patterns());
    lines.put(
        "pubsubshard_channels",
        server.pubsub.names(Topic::Shard).count(),
    );
}

/// Writes the fields of INFO about background snapshots, for which Redis forks, about active defragmentation, and about the cached
/// connection of MIGRATE.
fn forks_and_defragmentation(lines: &mut Lines, server: &Server) {
    lines.put("latest_fork_usec", 0);
    lines.put("total_forks", server.saving.background_snapshots);
    lines.put(
        "migrate_cached_sockets",
        u8::from(server.migrate_connection.is_some()),
    );
    let own = server.replication.local_expiries.len();
    lines.put("slave_expires_tracked_keys", own);
    let moved = server.keyspace.counters().moved;
    lines.put("active_defrag_hits", moved);
    lines.put("active_defrag_misses", 0);
    lines.put_each(&["active_defrag_key_hits", "active_defrag_key_misses"], 0);
    lines.put_each(
        &["total_active_defrag_time", "current_active_defrag_time"],
        0,
    );
}

fn replies(lines: &mut Lines, stats: &Stats) {
    lines.put("unexpected_error_replies", stats.unexpected_errors);
    lines.put("total_error_replies", stats.error_replies);
    lines.put("dump_payload_sanitizations", 0);
    lines.put("total_reads_processed", stats.reads);
    lines.put("total_writes_processed", stats.writes);
    lines.put_each(
        &[
            "io_threaded_reads_processed",
            "io_threaded_writes_processed",
        ],
        0,
    );
    lines.put("acl_access_denied_auth", stats.auth_failures);
    lines.put("acl_access_denied_cmd", stats.denied_commands);
    lines.put("acl_access_denied_key", stats.denied_keys);
    lines.put("acl_access_denied_channel", stats.denied_channels);
    lines.put(
        "client_query_buffer_limit_disconnections",
        stats.query_limit_disconnections,
    );
    lines.put(
        "client_output_buffer_limit_disconnections",
        stats.output_limit_disconnections,
    );
    lines.put_each(&["reply_buffer_shrinks", "reply_buffer_expands"], 0);
}

fn replicas(lines: &mut Lines, server: &Server) {
    let replicas: Vec<_> = server.all_replicas().collect();
    lines.put("connected_slaves", replicas.len());
    if let Some(healthy) = server.healthy_replicas() {
        lines.put("min_slaves_good_slaves", healthy);
    }
    for (index, (client, replica)) in replicas.into_iter().enumerate() {
        let (ip, port) = (client.replica_host(), replica.port);
        let (state, lag_s) = if replica.is_online {
            ("online", (server.now_ms - replica.heard_ms) / 1000)
        } else if client
            .resync
            .as_ref()
            .is_some_and(|resync| resync.is_delayed())
        {
            ("wait_bgsave", 0)
        } else {
            ("send_bulk", 0)
        };
        let offset = replica.acknowledged;
        lines.put(
            &format!("slave{index}"),
            format!("ip={ip},port={port},state={state},offset={offset},lag={lag_s}"),
        );
    }
}

/// Writes the fields of INFO about a replica's connection to its master.
fn link(lines: &mut Lines, server: &Server) {
    let state = &server.replication;
    let seconds_since = |ms: i64| (server.now_ms - ms) / 1000;
    let status = if state.is_linked { "up" } else { "down" };
    lines.put("master_link_status", status);
    let silent_s = state.is_linked.then(|| seconds_since(state.heard_ms));
    lines.put("master_last_io_seconds_ago", silent_s.unwrap_or(-1));
    lines.put("master_sync_in_progress", u8::from(state.sync.is_some()));
    lines.put_each(
        &["slave_read_repl_offset", "slave_repl_offset"],
        state.offset,
    );
    if let Some(sync) = &state.sync {
        let left = i128::from(sync.bytes) - i128::from(sync.read);
        let percent = match sync.bytes {
            0 => 0.0,
            bytes => 100.0 * ratio(sync.read, bytes),
        };
        lines.put("master_sync_total_bytes", sync.bytes);
        lines.put("master_sync_read_bytes", sync.read);
        lines.put("master_sync_left_bytes", left);
        lines.put("master_sync_perc", format!("{percent:.2}"));
        lines.put(
            "master_sync_last_io_seconds_ago",
            seconds_since(sync.heard_ms),
        );
    }
    if !state.is_linked {
        let down_s = state.unlinked_ms.map_or(-1, seconds_since);
        lines.put("master_link_down_since_seconds", down_s);
    }
}

fn replication(lines: &mut Lines, server: &Server, _: &Client) {
    let state = &server.replication;
    match &state.master {
        Some(master) => {
            lines.put("role", "slave");
            lines.put("master_host", &master.host);
            lines.put("master_port", master.port);
            link(lines, server);
            let setting = |name| server.config.get(name).unwrap_or_default();
            lines.put("slave_priority", setting("replica-priority"));
            lines.put("slave_read_only", u8::from(server.config.replica_read_only));
            let is_announced = setting("replica-announced") == "yes";
            lines.put("replica_announced", u8::from(is_announced));
        }
        None => lines.put("role", "master"),
    }
    replicas(lines, server);
    let previous = state.previous.as_ref();
    let failover = Failover::state(state.failover.as_ref());
    lines.put("master_failover_state", failover);
    lines.put("master_replid", &state.id);
    lines.put(
        "master_replid2",
        previous.map_or_else(|| "0".repeat(40), |(id, _)| id.clone()),
    );
    lines.put("master_repl_offset", state.offset);
    lines.put(
        "second_repl_offset",
        previous.map_or(-1, |(_, until)| i64::try_from(until + 1).unwrap_or(-1)),
    );
    lines.put("repl_backlog_active", u8::from(state.backlog_bytes() > 0));
    lines.put(
        "repl_backlog_size",
        server.config.get("repl-backlog-size").unwrap_or_default(),
    );
    lines.put(
        "repl_backlog_first_byte_offset",
        state.offset - state.backlog_bytes() as u64 + 1,
    );
    lines.put("repl_backlog_histlen", state.backlog_bytes());
}

/// Writes the CPU time of the server's thread. That of the whole process could include a client in the same process.
fn cpu(lines: &mut Lines, _: &Server, _: &Client) {
    let time = thread_cpu::of_this_thread();
    let (system, user) = (time.system.as_secs_f64(), time.user.as_secs_f64());
    lines.put("used_cpu_sys", format!("{system:.6}"));
    lines.put("used_cpu_user", format!("{user:.6}"));
    lines.put_each(
        &["used_cpu_sys_children", "used_cpu_user_children"],
        "0.000000",
    );
    lines.put("used_cpu_sys_main_thread", format!("{system:.6}"));
    lines.put("used_cpu_user_main_thread", format!("{user:.6}"));
}

fn modules(_: &mut Lines, _: &Server, _: &Client) {}

fn commandstats(lines: &mut Lines, server: &Server, _: &Client) {
    for (command, stats) in server.stats.by_command() {
        let total_us = stats.total_ns() as f64 / 1000.0;
        let value = format!(
            "calls={},usec={total_us:.0},usec_per_call={:.2},rejected_calls={},failed_calls={}",
            stats.calls,
            total_us / stats.calls.max(1) as f64,
            stats.rejected,
            stats.failed,
        );
        lines.put(&format!("cmdstat_{}", command.full_name), value);
    }
}

fn errorstats(lines: &mut Lines, server: &Server, _: &Client) {
    for (code, count) in server.stats.errors() {
        lines.put(
            &format!("errorstat_{}", String::from_utf8_lossy(code)),
            format_args!("count={count}"),
        );
    }
}

fn latencystats(lines: &mut Lines, server: &Server, _: &Client) {
    let percentiles = server.config.string("latency-tracking-info-percentiles");
    for (command, stats) in server.stats.by_command() {
        let Some(histogram) = &stats.histogram else {
            continue;
        };
        let values: Vec<_> = percentiles
            .split_whitespace()
            .filter_map(|percent| Some((percent, percent.parse().ok()?)))
            .map(|(name, percent)| {
                format!(
                    "p{name}={:.3}",
                    histogram.percentile(percent) as f64 / 1000.0
                )
            })
            .collect();
        lines.put(
            &format!("latency_percentiles_usec_{}", command.full_name),
            values.join(","),
        );
    }
}

fn cluster(lines: &mut Lines, server: &Server, _: &Client) {
    lines.put("cluster_enabled", u8::from(server.cluster.is_some()));
}

fn keyspace(lines: &mut Lines, server: &Server, _: &Client) {
    let keyspace = &server.keyspace;
    for db in keyspace.databases().filter(|db| keyspace.len(*db) > 0) {
        let (keys, expires, ttl) = (
            keyspace.len(db),
            keyspace.volatile_len(db),
            keyspace.average_ttl_ms(db),
        );
        lines.put(
            &format!("db{}", db.index()),
            format_args!("keys={keys},expires={expires},avg_ttl={ttl}"),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;
    use crate::server::client;

    fn info(asked: &[&str]) -> String {
        let server = Server::new(Config::default().into(), 1);
        let asked: Vec<_> = asked.iter().map(|name| name.as_bytes().to_vec()).collect();
        text(&server, &client::tests::client(), &asked)
    }

    #[test]
    fn sections_are_told_by_name_by_default_and_all_together() {
        assert!(info(&["cpu"]).starts_with("# CPU\r\nused_cpu_sys:"));
        assert_eq!(info(&["nix"]), "");
        let (default, all) = (info(&[]), info(&["everything"]));
        assert!(default.contains("# Memory\r\n") && !default.contains("# Commandstats"));
        assert!(all.contains("# Commandstats\r\n") && all.contains("\r\n\r\n# Keyspace"));
        let titles = |text: &str| text.lines().filter(|line| line.starts_with('#')).count();
        assert_eq!(titles(&info(&["memory", "default"])), titles(&default));
    }

    #[test]
    fn bytes_as_people_read_them() {
        assert_eq!(
            [0, 1023, 1536, 2 << 20].map(human),
            ["0B", "1023B", "1.50K", "2.00M"]
        );
    }
}
