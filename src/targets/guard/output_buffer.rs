//! How large the output buffer of a connection that only listens may grow, such as that of MONITOR. It counts against `maxmemory`.

use super::grant::{ADMINISTRATION_BYTES, reading_bytes};
use crate::admin_connection::{Control, Info};
use crate::{TargetError, free_memory};
use cachebench_model::PolicyKind;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BufferAllowance {
    /// The server has no `maxmemory`.
    Unlimited,
    /// So many bytes fit into the free memory.
    Free(u64),
    /// The server is full, or does not tell. So many bytes may displace keys, as for a run that only reads.
    Displacing(u64),
}

impl BufferAllowance {
    /// Returns the server's `maxmemory` in bytes: 0 if there is no limit, `None` if that is unknown.
    pub fn limit(control: &mut Control, info: &Info) -> Result<Option<u64>, TargetError> {
        free_memory::limit(control, info)
    }

    /// `limit` is what [`Self::limit`] has returned. The owner can have changed it since, which `info` then shows.
    pub fn of(info: &Info, limit: Option<u64>) -> Self {
        let shown = Some(info.count("maxmemory")).filter(|bytes| *bytes > 0);
        let limit = match shown.or(limit) {
            Some(0) => return Self::Unlimited,
            Some(limit) if info.has_field("used_memory") => limit,
            _ => return Self::Displacing(reading_bytes(info.count("used_memory"))),
        };
        let free = free_memory::free_bytes(info, limit).saturating_sub(ADMINISTRATION_BYTES);
        if info.text("role") == "slave" {
            // A replica neither evicts by itself nor refuses the writes of its master.
            return Self::Free(free.max(reading_bytes(limit)));
        }
        let is_full = info.count("evicted_keys") > 0 || free < ADMINISTRATION_BYTES;
        let displaceable = reading_bytes(limit).min(evictable_bytes(info));
        match is_full && displaceable > free {
            true => Self::Displacing(displaceable),
            false => Self::Free(free),
        }
    }

    /// The share of its keys that such a buffer may cost a full server.
    pub fn displaceable_share(info: &Info) -> f64 {
        let used = info.count("used_memory").max(1);
        (reading_bytes(used) as f64 / used as f64).min(1.0)
    }

    pub fn bytes(self) -> u64 {
        match self {
            Self::Unlimited => u64::MAX,
            Self::Free(bytes) | Self::Displacing(bytes) => bytes,
        }
    }
}

/// Estimates what the server can evict before it has to refuse writes.
fn evictable_bytes(info: &Info) -> u64 {
    let share = match PolicyKind::of(info.text("maxmemory_policy")) {
        policy if policy.evicts_nothing() => 0.0,
        policy if policy.evicts_only_with_ttl() => {
            info.keys_with_ttl() as f64 / info.keys().max(1) as f64
        }
        _ => 1.0,
    };
    (share * info.count("used_memory") as f64) as u64
}

#[cfg(test)]
mod tests {
    use super::BufferAllowance::{Displacing, Free, Unlimited};
    use super::*;

    const MIB: u64 = 1 << 20;

    #[test]
    fn only_a_server_that_evicts_anyway_may_lose_keys() {
        for (limit_mib, used_mib, rest, expected) in [
            (
                Some(50),
                48,
                "allkeys-lru",
                Free(2 * MIB - ADMINISTRATION_BYTES),
            ),
            (
                Some(50),
                48,
                "allkeys-lru evicted_keys:1",
                Displacing(4 * MIB),
            ),
            (Some(1000), 1000, "allkeys-lfu", Displacing(10 * MIB)),
            (Some(50), 50, "noeviction", Free(0)),
            (Some(50), 50, "noeviction role:slave", Free(4 * MIB)),
            (Some(50), 50, "volatile-lru db0:keys=100,expires=0", Free(0)),
            (
                Some(50),
                50,
                "volatile-lru db3:keys=100,expires=2",
                Displacing(MIB),
            ),
            (None, 800, "allkeys-lru", Displacing(8 * MIB)),
            (Some(0), 800, "noeviction", Unlimited),
        ] {
            let text = format!("used_memory:{} maxmemory_policy:{rest}", used_mib * MIB);
            let info = Info::parse(&text.replace(' ', "\n"));
            let limit = limit_mib.map(|mib| mib * MIB);
            assert_eq!(BufferAllowance::of(&info, limit), expected, "{text}");
        }
    }
}
