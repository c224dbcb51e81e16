//! Keeps the keys of a run in the hash slots of the workload's own names, although they get a prefix on the user's cluster.
//!
//! The checksum of a cluster, CRC16, begins at 0. So a prefix whose own checksum is 0 leaves that of every name as it is.

use cachebench_model::plan::Plan;
use cachebench_traffic::slot;
use cachebench_workload::permission::prefix_of;

/// One of 65,536 endings has the right checksum, so some of these have it.
const ENDINGS_TRIED: u32 = 1 << 21;

/// Lengthens the prefix of the key spaces and the traces of `plan` to a neutral one.
pub(super) fn keep_slots(plan: &mut Plan) {
    let prefix = prefix_of(plan);
    let Some(neutral) = neutral(&prefix) else {
        return;
    };
    let lengthen = |start: &mut String| {
        if start.starts_with(&prefix) && !start.starts_with(&neutral) {
            start.replace_range(..prefix.len(), &neutral);
        }
    };
    lengthen(&mut plan.keys.name.before);
    for space in &mut plan.keys.spaces {
        lengthen(&mut space.spelt.before);
    }
    for trace in plan.loads_mut().filter_map(|load| load.recorded.as_mut()) {
        lengthen(&mut trace.prefix);
    }
}

fn neutral(prefix: &str) -> Option<String> {
    let mut candidates = (0..ENDINGS_TRIED).map(|number| format!("{prefix}{number:x}:"));
    candidates.find(|text| slot::crc16(0, text.as_bytes()) == 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_neutral_prefix_leaves_names_in_their_slots() {
        for prefix in ["cachebench:shop:", "team:cachebench:lru_flood:"] {
            let neutral = neutral(prefix).unwrap();
            assert!(neutral.starts_with(prefix));
            // The slots are those that CLUSTER KEYSLOT of Redis gives.
            for (name, expected) in [("foo", 12182), ("bar", 5061), ("123456789", 12739)] {
                assert_eq!(
                    slot::of_key(format!("{neutral}{name}").as_bytes()),
                    expected
                );
            }
        }
    }
}
