//! Recognizes files that people take for traffic although they list keys, counters or packets.

use cachebench_support::input::decode_start;
use cachebench_support::input::layout::{SEPARATORS, find_headings, texts};
use cachebench_support::words::monitor_risk;

/// Those of pcap with microseconds and with nanoseconds, and that of pcapng. Each comes in both byte orders.
const PCAP_MAGIC: [u32; 3] = [0xa1b2_c3d4, 0xa1b2_3c4d, 0x0a0d_0d0a];

const PACKETS: &str = concat!(
    "the file is a packet capture (pcap), which cachebench does not read; record the commands with `cachebench capture \
                       redis://HOST --with-log` or `cachebench record`, or convert them to a table with the headings time,key,size,op. ",
    monitor_risk!()
);
const REDIS_KEYS: &str = concat!(
    "the file is a list of keys, not traffic, so no hit ratio or cache size follows from it; give the dump itself to \
                          `cachebench report dump.rdb`, or record the server with `cachebench capture redis://HOST --with-log`. ",
    monitor_risk!()
);
const MEMCACHED: &str = "the file is a list of keys or counters of memcached, not traffic, so no hit ratio or cache size follows from it; \
                         give a log of `watch fetchers mutations`, or record the server with `cachebench capture memcached://HOST --with-log`";

/// Says what a file that begins like this is, and what to bring instead.
pub fn no_traffic(begin: &[u8]) -> Option<&'static str> {
    let Some(text) = decode_start(begin) else {
        return packets(begin);
    };
    let table_of_keys = find_headings(text.as_bytes(), SEPARATORS, |rows, index| {
        describes_keys(&texts(&rows[index])).then_some(REDIS_KEYS)
    });
    let table_of_keys = table_of_keys.map(|headings| headings.columns);
    table_of_keys.or_else(|| text.lines().find_map(of_line))
}

/// Requests have no encoding, and no number of elements.
fn describes_keys(headings: &[String]) -> bool {
    let has = |name: &str| {
        headings
            .iter()
            .any(|heading| heading.eq_ignore_ascii_case(name))
    };
    has("key") && has("type") && (has("encoding") || has("num_elements") || has("element_count"))
}

pub(super) fn packets(begin: &[u8]) -> Option<&'static str> {
    let has_magic = |magic: &u32| {
        begin.starts_with(&magic.to_le_bytes()) || begin.starts_with(&magic.to_be_bytes())
    };
    (PCAP_MAGIC.iter().any(has_magic) && begin.contains(&0)).then_some(PACKETS)
}

fn of_line(line: &str) -> Option<&'static str> {
    let line = line.to_ascii_lowercase();
    let is_number = |word: &str| word.parse::<u64>().is_ok();
    match Vec::from_iter(line.split_whitespace())[..] {
        // redis-cli with --memkeys, --bigkeys, --hotkeys or --keystats
        ["#", "scanning", "the", "entire", "keyspace", ..]
        | [_, "biggest", _, "found", "so", "far", ..]
        | ["sampled", _, "keys", "in", "the", "keyspace!"] => Some(REDIS_KEYS),
        // lru_crawler metadump
        [key, expiry, access, ..]
            if key.starts_with("key=")
                && expiry.starts_with("exp=")
                && access.starts_with("la=") =>
        {
            Some(MEMCACHED)
        }
        // stats cachedump, and memcached-tool dump
        ["item", _, _, "b;", _, "s]"] | ["dumping", "memcache", "contents"] => Some(MEMCACHED),
        // memcached-tool display
        ["#", "item_size", "max_age", ..] => Some(MEMCACHED),
        ["add", _, flags, expiry, bytes] if [flags, expiry, bytes].into_iter().all(is_number) => {
            Some(MEMCACHED)
        }
        ["stat", name, value] if (name == "pid" || name.contains(':')) && is_number(value) => {
            Some(MEMCACHED)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_and_packets_are_told_from_traces() {
        for (begin, expected) in [
            (
                &b"\xef\xbb\xbfdatabase,type,key,size_in_bytes,encoding,num_elements\r\n"[..],
                Some(REDIS_KEYS),
            ),
            (
                b"\n# Scanning the entire keyspace to find biggest keys as well as\n",
                Some(REDIS_KEYS),
            ),
            (
                b"key=a exp=-1 la=1700000000 cas=2 fetch=no cls=1 size=63\n",
                Some(MEMCACHED),
            ),
            (b"ITEM a [3 b; 0 s]\r\n", Some(MEMCACHED)),
            (b"add a 0 0 3\r\nabc\r\n", Some(MEMCACHED)),
            (b"\xd4\xc3\xb2\xa1\x02\0\x04\0", Some(PACKETS)),
            (b"\n\r\r\n\x1c\0\0\0", Some(PACKETS)),
            (b"time,key,type,size\n1,a,get,3\n", None),
            (b"key=1\nkey=2\n", None),
        ] {
            assert_eq!(no_traffic(begin), expected, "{}", begin.escape_ascii());
        }
    }
}
