//! Runs the fuzz targets without a fuzzer, on a limited number of random and mutated inputs with a fixed seed.
//!
//! This finds simple errors in every test run. `fuzz/README.md` explains how to run the fuzzer.

#[path = "../../fuzz/src/lib.rs"]
#[allow(
    unreachable_pub,
    reason = "public to the fuzz crate, which this file belongs to"
)]
#[allow(
    clippy::expect_used,
    clippy::panic,
    reason = "a fuzz target reports an error by panicking"
)]
mod targets;

use rand::rngs::StdRng;
use rand::{Rng, RngExt, SeedableRng};

/// Number of inputs for each fuzz target. All targets together take a few seconds.
const INPUTS: usize = 20_000;
/// Number of inputs for the targets that take half a millisecond for each.
const SLOW_INPUTS: usize = INPUTS / 4;
/// Maximum length of a random input, and maximum growth of a mutated one, in bytes.
const BYTES_MAX: usize = 300;

#[test]
fn what_a_socket_sends() {
    try_with(
        targets::resp_commands,
        &[
            b"\x03*3\r\n$3\r\nSET\r\n$5\r\nkey-1\r\n$7\r\nvalue-1\r\n*1\r\n$4\r\nPING\r\n",
            b"\x01SET user:1 \"Tantia Tope\"\r\nGET 'user:1'\n\r\n*0\r\n*-1\r\nPING \"\\x41\\n\"\r\n",
            b"\x07*2\r\n$3\r\nGET\r\n$1048577\r\n",
            b"\x00*1048577\r\n$0\r\n\r\n",
        ],
    );
}

#[test]
fn what_memcached_sends() {
    let packet = |opcode: u8, status: u8, extras: u8, body: &[u8]| {
        let header = [
            0x81,
            opcode,
            0,
            0,
            extras,
            0,
            0,
            status,
            0,
            0,
            0,
            body.len() as u8,
        ];
        [&header[..], &[0; 12], body].concat()
    };
    let binary = [
        b"\x02aagm\n".to_vec(),
        packet(0x00, 0, 4, b"\0\0\0\0value"),
        packet(0x00, 1, 0, b"Not found"),
        packet(0x05, 0, 0, &7_u64.to_be_bytes()),
        packet(0x10, 0, 0, b""),
    ];
    try_times(
        SLOW_INPUTS,
        targets::memcached_replies,
        &[
            b"\x00abcpg\nVA 2\r\nxy\r\nHD\r\nEN\r\nVA 1\r\nz\r\nEN\r\nVA 2\r\n12\r\n",
            b"\x03dhijl\nSERVER_ERROR out of memory\r\nHD\r\nNS\r\nHD\r\nHD s5\r\nHD t-1\r\nMN\r\n",
            b"\x04acfg\nVALUE a 0 1\r\nx\r\nEND\r\nVALUE b 0 2\r\nyz\r\nVALUE a 0 0\r\n\r\nEND\r\nEND\r\nSTORED\r\n1\r\n",
            b"\x07ekc\nDELETED\r\nNOT_FOUND\r\nEND\r\nSTORED\r\nVALUE a 0 0\r\n\r\nSERVER_ERROR down\r\n",
            b"\x06mno\nSTAT bytes 5\r\nEND\r\nERROR\r\nEND\r\nSTAT curr_items 1\r\nEND\r\nkey=a%20b exp=-1\nEND\r\n",
            &binary.concat(),
        ],
    );
}

#[test]
fn what_restore_takes() {
    try_with(
        targets::restore_payload,
        &[
            // A RESTORE payload with a hash that has a field with the lowest possible expiry time (found by libFuzzer).
            b"\x18\x00\x00\x00\x00\x00\x00\x00\x00\x01\x01\x011\x01\x01\x00",
            b"\x00\x05hello",
            b"\x00\xc190",
            b"\x00\xc3\x09\x40\x64\x01aa\xe0\x57\x00\x01aa",
            b"\x00\x80\x00\x00\x00\x01a",
            b"\x01\x02\x01a\x01b",
            b"\x02\x02\x01b\x01a",
            b"\x04\x02\x02f3\xc0\x03\x02f2\xc0\x02",
            b"\x05\x01\x01a\x00\x00\x00\x00\x00\x00\xf0\x3f",
            b"\x0b\x0e\x02\x00\x00\x00\x03\x00\x00\x00\x01\x00\x02\x00\x03\x00",
            b"\x0d\x11\x11\x00\x00\x00\x0d\x00\x00\x00\x02\x00\x00\x01a\x03\xf2\xff",
            b"\x10\x12\x12\x00\x00\x00\x04\x00\x81a\x02\x01\x01\x81b\x02\x81x\x02\xff",
            b"\x11\x14\x14\x00\x00\x00\x04\x00\x81a\x02\x01\x01\x81b\x02\x832.5\x04\xff",
            b"\x12\x01\x02##\x00\x00\x00\x07\x00\x81a\x02\x81b\x02\x01\x01\x02\x01\xc1,\x02\xf2\x90\xee\xfe\x04\xf4\x00\x00\x00\x00\x00\x01\x00\x00\x09\xff",
            // A RESTORE payload with a list whose nodes have one element each, except for the last node, which is
            // empty.
            b"\x12\x02\x01\x01a\x01\x00",
            STREAM,
            MISCOUNTED_STREAM,
            b"\x18\x05\x00\x00\x00\x00\x00\x00\x00\x01\x01\x01a\x01b",
        ],
    );
}

/// A stream block for RESTORE that contains one entry fewer than its header says.
const MISCOUNTED_STREAM: &[u8] = b"\x0f\x01\x10\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\
    \x1d\x1d\x00\x00\x00\x0a\x00\x02\x01\x00\x01\x01\x01\x81f\x02\x00\x01\x02\x01\x01\x01\x00\x01\x81v\x02\x04\x01\xff\
    \x01\x01\x00\x00";

/// A stream for RESTORE with two entries and a deleted one, and a consumer group with one pending entry.
const STREAM: &[u8] = b"\x13\x01\x10\x00\x00\x00\x00\x00\x00\x00\x05\x00\x00\x00\x00\x00\x00\x00\x01\xc34:\x07:\x00\x00\x00\x18\x00\x02\x01@\x00\x07\x81a\x02\x00\x01\x03\x01\x00\x20\x01\x04\x01\x01\x04\x01\x02`\x07\x00\x02\x20\x09@\x0f@\x09\x02\x81b\x02\x20\x04\x06c\x02\x03\x01\x08\x01\xff\x02\x06\x02\x05\x02\x05\x01\x03\x01\x01g\x05\x02\x02\x01\x00\x00\x00\x00\x00\x00\x00\x05\x00\x00\x00\x00\x00\x00\x00\x02\xca\xff\x05\x04\xa2\x01\x00\x00\x01\x01\x01c\xca\xff\x05\x04\xa2\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x05\x00\x00\x00\x00\x00\x00\x00\x02";

#[test]
fn a_snapshot() {
    try_with(
        targets::snapshot,
        &[
            b"REDIS0010\xfa\x09redis-ver\x067.0.15\xfe\x00\xfb\x01\x00\x00\x01a\x01b\xff\x00\x00\x00\x00\x00\x00\x00\x00",
            b"REDIS0010\xfe\x03\xfc\x00\xe8\x76\x48\x17\x00\x00\x00\xf8\x09\x01\x01l\x01\x01a\xf9\x07\x02\x01s\x01\x01a\xff\x00\x00\x00\x00\x00\x00\x00\x00",
        ],
    );
}

#[test]
fn a_message_of_the_bus() {
    let gossip = [&[0, 1], [b'b'; 40].as_slice(), &[0; 64]].concat();
    let update = [&[7, 0], [0; 8].as_slice(), &[b'c'; 40], &[1; 2048]].concat();
    let published = b"\x04\x00\x00\x00\x00\x01\x00\x00\x00\x02abc";
    try_with(
        targets::bus_message,
        &[&gossip, &update, published, b"RCmb\x00\x00\x08\xd0\x00\x01"],
    );
}

#[test]
fn a_configuration_file() {
    try_times(
        SLOW_INPUTS,
        targets::configuration_file,
        &[
            b"maxmemory 100mb\nmaxmemory-policy allkeys-lru\n# a comment\nsave \"\"\nrequirepass \"a b\"\n",
            b"client-output-buffer-limit normal 0 0 0\nnotify-keyspace-events KEA\nport 0\nbind 127.0.0.1 ::1\n",
        ],
    );
}

#[test]
fn an_acl_file() {
    try_times(
        SLOW_INPUTS,
        targets::acl_file,
        &[
            b"user a on >secret ~a* %R~b* &c* +@all -@admin +config|get (~d* +get) (%W~e +set)\n",
            b"user b nopass allkeys allchannels -@all +select|0 +select|1 -select skip-sanitize-payload",
            b"user default reset on #ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad +@read +@read\n\n",
        ],
    );
}

#[test]
fn a_recording() {
    try_with(
        targets::recording,
        &[
            br#"{"schema":"cachebench.recording/1","cachebench":"0.1.0","started_at":"","command":[],"outcome":"complete"}"#,
            br#"{"schema":"cachebench.recording/9","cachebench":"9.0.0"}"#,
            b"\x02\x0a",
            b"\x1c\x84\x93\x13\x00\x00\x00\x03\x00\x00\x00\x00\x00\x00\x00\x03\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x03\xe8\x3f\xf0\x00\x00\x00\x00\x00\x00\x02\x01\x02",
        ],
    );
}

#[test]
fn a_trace() {
    try_times(
        SLOW_INPUTS,
        targets::trace,
        &[
            b"\x00\x01\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x10\x00\x00\x00\xff\xff\xff\xff\xff\xff\xff\xff",
            b"\x011,key,3,10,7,get,0\n2,key,3,10,7,set,60\n",
            b"\x02key-1\nkey-2\n\n",
            b"\x031339518083.107412 [0 127.0.0.1:60866] \"SET\" \"a \\\"b\\\"\" \"\\x00\\n\"\n",
            b"\x04time,key,size,op,ttl\n1.5,a,10,get,\n2,b,,set,60\n",
            b"\x02\x28\xb5\x2f\xfd\x04\x00\x11\x00\x00ab",
            b"\x02\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\x03",
        ],
    );
}

#[test]
fn what_the_proxy_records() {
    try_times(
        INPUTS / 100,
        targets::recorded_traffic,
        &[
            b"MULTI\r\n*3\r\n$4\r\nMGET\r\n$1\r\na\r\n$1\r\nb\r\nEXEC\r\n\0+OK\r\n+QUEUED\r\n*1\r\n*2\r\n$1\r\nv\r\n_\r\n",
            b"SUBSCRIBE a b\nCLIENT REPLY SKIP\nZADD k NX 1 -7\n\0>3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n|1\r\n+a\r\n:1\r\n",
        ],
    );
    try_times(
        INPUTS / 20,
        targets::recorded_trace,
        &[b"\x01\x02\x01\x00\x00\x09\x99\x12\x02\x04\x00\x09\x10MGET\x07b\x04c\x81\x05\x07\x0cSET\x04k\x29\x02\x05\x03\x02{}"],
    );
}

#[test]
fn what_the_planner_reads() {
    try_times(
        SLOW_INPUTS,
        targets::planning,
        &[
            b"\x88name,memory,price\nlarge,26 GB,310\n",
            b"\x89name;memory;price;network\nlarge;26,5 GB;310,20;1000\n",
            b"\x01REDIS0010\xfa\x09redis-ver\x067.0.15\xfe\x00\xfb\x01\x00\xf8\x05\x00\x01a\x01b\xff",
        ],
    );
}

#[test]
fn what_script_libraries_decode() {
    try_times(
        SLOW_INPUTS,
        targets::script_libraries,
        &[
            br#"{"a":[1,2.5,null,true,"\u00e9"],"b":{}}"#,
            b"\x82\xa1a\x93\x01\xcb\x40\x04\x00\x00\x00\x00\x00\x00\xc0\xa1b\xda\x00\x02xy",
            b"<i4s c0 >I2 !8 d",
            b"local a = { 1, 'b' } return function(...) return #a + select('#', ...) end",
        ],
    );
}

#[test]
fn an_append_only_file() {
    // Each input starts a server, or two.
    try_times(
        INPUTS / 100,
        targets::append_only_file,
        &[
            b"*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n",
            b"#TS:1700000000\r\n*1\r\n$5\r\nMULTI\r\n*2\r\n$4\r\nINCR\r\n$1\r\nb\r\n*1\r\n$4\r\nEXEC\r\n",
            b"REDIS0010\xfe\x00\xfb\x01\x00\x00\x01a\x01b\xff\x00\x00\x00\x00\x00\x00\x00\x00*3\r\n$3\r\nSET\r\n$1\r\nc\r\n$1\r\n1\r\n",
        ],
    );
}

/// Calls a fuzz target with every sample, with mutated samples, and with random bytes.
fn try_with(target: fn(&[u8]), samples: &[&[u8]]) {
    try_times(INPUTS, target, samples);
}

fn try_times(inputs: usize, target: fn(&[u8]), samples: &[&[u8]]) {
    let mut rng = StdRng::seed_from_u64(42);
    samples.iter().for_each(|sample| target(sample));
    for _ in 0..inputs {
        let input = match samples.get(rng.random_range(0..=samples.len())) {
            Some(sample) => mutated(sample, samples, &mut rng),
            None => noise(&mut rng),
        };
        target(&input);
    }
}

fn noise(rng: &mut StdRng) -> Vec<u8> {
    let mut bytes = vec![0; rng.random_range(0..BYTES_MAX)];
    rng.fill_bytes(&mut bytes);
    bytes
}

/// Returns a sample with one to four random changes: truncated, or with bytes inserted, appended, removed or flipped.
fn mutated(sample: &[u8], samples: &[&[u8]], rng: &mut StdRng) -> Vec<u8> {
    let mut bytes = sample.to_vec();
    for _ in 0..rng.random_range(1..=4) {
        let at = rng.random_range(0..=bytes.len());
        match rng.random_range(0..6) {
            0 => bytes.truncate(at),
            1 => bytes.insert(at, rng.random()),
            2 => bytes.extend_from_slice(samples[rng.random_range(0..samples.len())]),
            3 => drop(bytes.drain(at..bytes.len().min(at + 3))),
            4 => bytes
                .splice(at..at, (0..rng.random_range(0..20)).map(|_| b'9'))
                .for_each(drop),
            _ => bytes
                .iter_mut()
                .skip(at)
                .take(1)
                .for_each(|byte| *byte ^= 1 << rng.random_range(0..8)),
        }
    }
    bytes
}
