//! Determines from INFO how much memory a server uses for other things than keys.

use super::Control;
use super::admin_connection::Info;
use super::error::TargetError;

/// Maximum size of a replication backlog that is filled before the run. A larger one is left as it is.
const BACKLOG_MAX: u64 = 256 << 20;
/// Size of the values that are written to fill the replication backlog.
const FILLER_BYTES: u64 = 64 << 10;

/// Memory that counts towards `maxmemory` but contains no keys, in bytes. INFO reports its parts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct MemoryOverhead {
    /// Memory of the replication backlog in bytes.
    pub backlog: u64,
    /// Memory of the hash slot index in cluster mode, in bytes.
    pub slots: u64,
    /// Memory of the connection buffers in bytes.
    pub clients: u64,
}

impl MemoryOverhead {
    /// Computes the overhead from a server's INFO.
    #[must_use]
    pub fn of(info: &Info) -> Self {
        // The embedded server does not count its replication backlog and hash slot index towards `maxmemory`.
        if !info.text("cachebench_version").is_empty() {
            return Self {
                clients: info.count("mem_clients_normal"),
                ..Self::default()
            };
        }
        let backlog = info.count("mem_replication_backlog");
        let clients = info.count("mem_clients_normal");
        let known = [
            "used_memory_startup",
            "mem_clients_slaves",
            "mem_aof_buffer",
        ];
        let known = known.iter().map(|name| info.count(name)).sum::<u64>();
        let tables = info
            .count("used_memory_overhead")
            .saturating_sub(known + backlog + clients);
        // Outside a cluster, the server has no slot index, and its hash tables belong to the keys themselves.
        let slots = if info.text("cluster_enabled") == "1" {
            tables
        } else {
            0
        };
        Self {
            backlog,
            slots,
            clients,
        }
    }

    /// Returns the total memory in bytes that counts towards `maxmemory` but contains no keys.
    #[must_use]
    pub fn total(self) -> u64 {
        self.backlog + self.slots + self.clients
    }
}

/// Returns the memory that the server compares with `maxmemory`, in bytes. Output buffers for replicas do not count.
pub fn counted_memory(info: &Info) -> u64 {
    info.count("used_memory")
        .saturating_sub(info.count("mem_not_counted_for_evict"))
}

/// Fills the replication backlog of a master by writing `key` repeatedly. The backlog counts towards `maxmemory` and
/// grows up to its configured size, so without this step the room for keys would shrink during the run.
pub(super) fn fill_backlog(control: &mut Control, key: &str) -> Result<(), TargetError> {
    let info = control.info()?;
    let (size, filled) = (
        info.count("repl_backlog_size"),
        info.count("repl_backlog_histlen"),
    );
    if info.count("repl_backlog_active") == 0 || filled >= size || size > BACKLOG_MAX {
        return Ok(());
    }
    let value = "0".repeat(FILLER_BYTES as usize);
    for _ in 0..=(size - filled) / FILLER_BYTES {
        control.send::<()>(&[b"SET", key.as_bytes(), value.as_bytes()], "SET")?;
    }
    control.ask(&["DEL", key])
}

/// Sends the commands that cachebench itself uses at some time during a run, on `key` if they need one. Redis and Valkey allocate
/// a latency histogram at the first use of a command, which would take room from the keys after the calibration.
pub(super) fn allocate_histograms(control: &mut Control, key: &str) -> Result<(), TargetError> {
    let commands = [
        vec!["CONFIG", "GET", "maxmemory"],
        vec!["MSET", key, ""],
        vec!["GET", key],
        vec!["EXISTS", key],
        vec!["PEXPIRE", key, "60000"],
        vec!["DEL", key],
    ];
    let commands = commands.map(|words| words.into_iter().map(str::as_bytes).collect());
    // A server that refuses some of them allocates nothing for these.
    control
        .pipeline(&commands, "the commands of the cleanup")
        .map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_not_used_for_keys_is_listed() {
        // These are replies of Redis 8.2.3 in cluster mode with a key in nearly every slot, and of Valkey 9.1 with a
        // replica.
        let cluster = Info::parse(
            "used_memory:32895216\r\nused_memory_overhead:31169864\r\nused_memory_startup:2403352\r\nmem_clients_normal:0\r\n\
             mem_replication_backlog:0\r\ncluster_enabled:1\r\n",
        );
        assert_eq!(MemoryOverhead::of(&cluster).slots, 28_766_512);
        let alone = Info::parse(
            "used_memory:20000000\r\nused_memory_overhead:12000000\r\nused_memory_startup:700000\r\nmem_clients_normal:17160\r\n\
             mem_replication_backlog:10502444\r\nmem_not_counted_for_evict:3000000\r\ncluster_enabled:0\r\n",
        );
        let besides = MemoryOverhead::of(&alone);
        assert_eq!(
            (besides.backlog, besides.slots, besides.clients),
            (10_502_444, 0, 17_160)
        );
        assert_eq!(counted_memory(&alone), 17_000_000);
    }
}
