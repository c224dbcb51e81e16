//! The fuzz targets: functions that take any bytes, must not panic, and assert what must hold of what they read.
//!
//! libFuzzer calls them from `fuzz_targets/`, and `tests/pure/fuzz_smoke.rs` on a stable compiler.

use std::cell::RefCell;
use std::fs;
use std::io::{BufRead as _, BufReader, Cursor, Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use cachebench_capture::rdb;
use cachebench_loadgen::memcached::{Dialect, Translator};
use cachebench_loadgen::resp::scan::{Scanner, Step};
use cachebench_model::plan::{TraceColumns as Columns, TraceFormat as Format};
use cachebench_model::recording::packed_columns;
use cachebench_model::recording::records::Latency;
use cachebench_model::server_memory::ServerMemory;
use cachebench_sizing::fit::evidence::{Given, PatternOptions, Sources};
use cachebench_sizing::order::plan::PlanRequest;
use cachebench_sizing::order::plan::{Wishes, plan_with};
use cachebench_sizing::order::price_list::PriceList;
use cachebench_sizing::predict::predictor::Predictor;
use cachebench_sizing::sample::capture::Capture;
use cachebench_sizing::sample::key_sample::{KeySample, SampledKey};
use cachebench_stored::read;
use cachebench_support::input::decode;
use cachebench_traces::key_uses::key_uses;
use cachebench_traces::trace::{Trace, recognize};
use cachebench_traffic::phase::encode::append_command;
use embedded_server::acl;
use embedded_server::cluster::bus_codec;
use embedded_server::config::Config;
use embedded_server::rdb::reader::Reader;
use embedded_server::rdb::{crc64, dump_payload, writer};
use embedded_server::resp::parser::{Batch, Limits, Parser, ProtocolError};
use embedded_server::{Handle, Options, Server, types};

/// What a socket sends. However the bytes are cut, the same commands come out, and the same error ends them.
pub fn resp_commands(data: &[u8]) {
    let Some((cut, bytes)) = data.split_first() else {
        return;
    };
    let whole = commands(bytes, bytes.len());
    let pieces = commands(bytes, usize::from(*cut) % 16 + 1);
    assert_eq!(whole, pieces, "cut every {} bytes", cut % 16 + 1);
}

/// What memcached sends. The first byte chooses the protocol and the cut, and the next line has one byte for each request. However the
/// replies are cut, the same RESP comes out, with at most one reply for each request.
pub fn memcached_replies(data: &[u8]) {
    let [choice, rest @ ..] = data else {
        return;
    };
    let dialect = [Dialect::Meta, Dialect::Text, Dialect::Binary][usize::from(choice % 3)];
    let mut parts = rest.splitn(2, |byte| *byte == b'\n');
    let (kinds, bytes) = (
        parts.next().unwrap_or_default(),
        parts.next().unwrap_or_default(),
    );
    let whole = translated(dialect, kinds, bytes, bytes.len());
    let pieces = translated(dialect, kinds, bytes, usize::from(choice / 3) % 16 + 1);
    assert_eq!(whole, pieces);
    let (mut scanner, mut rest, mut count) = (Scanner::default(), whole.0.as_slice(), 0);
    while let Step::Reply(used, _) = scanner.next(rest).expect("RESP") {
        (rest, count) = (&rest[used..], count + 1);
    }
    assert!(count <= kinds.len(), "{count} replies");
}

/// The replies for `bytes`, which arrive in pieces of `size`, and whether they were valid. The letters from `a` on stand for requests.
fn translated(dialect: Dialect, kinds: &[u8], bytes: &[u8], size: usize) -> (Vec<u8>, bool) {
    let requests = [
        "GET a",
        "SET a b",
        "MGET a b c",
        "MSET a b c d",
        "DEL a b",
        "EXISTS a",
        "INCR a",
        "APPEND a b",
        "STRLEN a",
        "PTTL a",
        "GETSET a b",
        "PING",
        "INFO",
        "DBSIZE",
        "SCAN 0 MATCH a*",
        "HGET a b",
    ];
    let (mut translator, mut replies, mut buffer) =
        (Translator::new(dialect), Vec::new(), Vec::new());
    for kind in kinds {
        let text = requests[usize::from(kind.wrapping_sub(b'a')) % requests.len()];
        let mut request = Vec::new();
        append_command(
            &text.split(' ').map(str::as_bytes).collect::<Vec<_>>(),
            &mut request,
        );
        translator
            .requests(&request, &mut Vec::new(), &mut replies)
            .expect("a request");
    }
    let is_valid = bytes.chunks(size.max(1)).all(|piece| {
        buffer.extend_from_slice(piece);
        let used = translator.replies(&buffer, &mut replies);
        used.map(|used| drop(buffer.drain(..used))).is_ok()
    });
    (replies, is_valid)
}

type Commands = (Vec<Vec<Vec<u8>>>, Option<ProtocolError>);

/// Every command in `bytes`, which arrive in pieces of `size`.
fn commands(bytes: &[u8], size: usize) -> Commands {
    let limits = Limits {
        bulk_bytes_max: 1 << 20,
        authenticated: true,
    };
    let (mut parser, mut batch, mut buffer) = (Parser::default(), Batch::default(), Vec::new());
    let mut found = Vec::new();
    for piece in bytes.chunks(size.max(1)) {
        buffer.extend_from_slice(piece);
        loop {
            batch.clear();
            let progress = parser.parse(&mut buffer, limits, &mut batch);
            let words = |command: embedded_server::resp::parser::Arguments<'_>| {
                command.iter().map(<[u8]>::to_vec).collect()
            };
            found.extend(batch.commands(&buffer).map(words));
            assert!(progress.consumed <= buffer.len());
            buffer.drain(..progress.consumed);
            match progress.error {
                Some(error) => return (found, Some(error)),
                None if progress.starved => break,
                None => {}
            }
        }
    }
    (found, None)
}

/// What RESTORE takes: as it is, and in an envelope that holds, so that what is inside is looked at too.
/// What can be read can be written and read again.
pub fn restore_payload(data: &[u8]) {
    let limits = types::Limits::default();
    let _ = dump_payload::decode(data, &limits);
    let mut enveloped = [data, &10_u16.to_le_bytes()].concat();
    enveloped.extend(crc64::checksum(&enveloped).to_le_bytes());
    if let Ok(value) = dump_payload::decode(&enveloped, &limits) {
        let written = dump_payload::encode(value.view(), true);
        let again = dump_payload::decode(&written, &limits);
        let again = again.map(|value| dump_payload::encode(value.view(), true));
        assert_eq!(again, Ok(written));
    }
}

/// A snapshot. What can be read of it can be written and read again, as a whole and piece by piece.
pub fn snapshot(data: &[u8]) {
    let limits = types::Limits::default();
    let mut writer = writer::Writer::new(true, true);
    let mut keys = 0;
    for record in Reader::whole(data.to_vec(), limits.clone()).map_while(Result::ok) {
        if let writer::Record::Entry(entry) = record {
            writer.entry(
                &entry.key,
                entry.value.view(),
                writer::EntryMetadata::default(),
            );
            keys += 1;
        }
    }
    let written = writer.finish();
    let mut reader = Reader::new(limits.clone());
    let mut in_pieces = 0;
    for piece in written.chunks(7) {
        reader.feed(piece);
        in_pieces += reader.by_ref().filter(Result::is_ok).count();
    }
    reader.close();
    in_pieces += reader.by_ref().filter(Result::is_ok).count();
    assert!(reader.is_over());
    let whole = Reader::whole(written, limits).filter(Result::is_ok).count();
    assert_eq!((whole, in_pieces), (keys, keys));
}

/// A `redis.conf`. What was accepted prints as a value that is accepted.
pub fn configuration_file(data: &[u8]) {
    let mut config = Config::default();
    let mut no_file = |_: &str| Err("no files here".to_owned());
    if config
        .apply_text(&String::from_utf8_lossy(data), &mut no_file)
        .is_ok()
    {
        let changed: Vec<_> = config
            .changed()
            .map(|(directive, value)| (directive.name, value))
            .collect();
        for (name, value) in changed {
            let again = Config::default().set(name, &value);
            assert!(
                again.is_ok(),
                "{name} prints as {value:?}, which it refuses: {again:?}"
            );
        }
    }
}

/// Lines of an ACL file. A user that was accepted is told in words that make the same user again.
pub fn acl_file(data: &[u8]) {
    let Ok(users) = acl::read(data, "users.acl", false) else {
        return;
    };
    for (name, user) in users {
        let told = user.describe();
        let again = acl::read(&told, "users.acl", false);
        let again = again.map(|mut users| users.remove(&name));
        assert!(
            again
                .as_ref()
                .is_ok_and(|again| again.as_ref() == Some(&user)),
            "{} makes {again:?}",
            told.escape_ascii()
        );
    }
}

/// A `recording.json`, and the packed figures inside of one.
pub fn recording(data: &[u8]) {
    if let Ok(recording) = read::parse(data, Path::new("recording.json")) {
        for phase in recording
            .variants
            .iter()
            .flat_map(|variant| &variant.repetitions)
            .flat_map(|r| &r.phases)
        {
            let _ = phase.latency.histogram();
        }
    }
    let text = STANDARD.encode(data);
    let _ = packed_columns::unpack_bits(&text, data.len() as u64 * 8);
    // A run that claims many keys is told from one that has them.
    for count in [0, 10, 10_000] {
        if let Ok(numbers) = packed_columns::unpack_numbers(&text, count) {
            let again = packed_columns::unpack_numbers(
                &packed_columns::pack_numbers(numbers.iter().copied()),
                count,
            );
            assert_eq!(again.ok(), Some(numbers));
        }
    }
    let mut latency = Latency::of(&hdrhistogram());
    latency.histogram = text;
    let _ = latency.histogram();
}

fn hdrhistogram() -> hdrhistogram::Histogram<u64> {
    hdrhistogram::Histogram::new_with_bounds(1, 1_000, 1)
        .unwrap_or_else(|_| unreachable!("bounds that hold"))
}

/// A trace of somebody's requests, in the format that the first byte chooses.
pub fn trace(data: &[u8]) {
    let Some((format, bytes)) = data.split_first() else {
        return;
    };
    let _ = recognize("t", Cursor::new(bytes.to_vec()));
    let formats = [
        Format::OracleGeneral,
        Format::Twitter,
        Format::Ids,
        Format::Monitor,
        Format::Csv(columns()),
    ];
    let format = &formats[usize::from(*format) % formats.len()];
    let Ok(mut trace) = Trace::new("t", Cursor::new(bytes.to_vec()), format) else {
        return;
    };
    let mut latest_ns = 0;
    while let Ok(Some(request)) = trace.next() {
        assert!(request.at_ns >= latest_ns, "times do not run backwards");
        latest_ns = request.at_ns;
        key_uses(&request, &mut |_| ());
    }
}

/// What a client and a server send through the proxy. They take turns at each zero byte. Whatever it is, the trace can be read.
pub fn recorded_traffic(data: &[u8]) {
    let turns = [true, false].into_iter().cycle();
    let pieces = turns.zip(data.split(|byte| *byte == 0));
    let file = cachebench_proxy::trace_of(pieces, data.len().is_multiple_of(4));
    let file = Cursor::new(file.expect("memory for compression"));
    let mut trace = Trace::new("t", file, &Format::Monitor).expect("its header");
    while trace.next().expect("its commands").is_some() {}
}

/// The records in a block of a trace of `cachebench record`. The block is put into a valid frame of zstd, without compression.
pub fn recorded_trace(data: &[u8]) {
    let size = u32::try_from(data.len()).unwrap_or(0).min(1 << 16);
    let frame = [
        b"\x28\xb5\x2f\xfd\xa0",
        &size.to_le_bytes()[..],
        &(size << 3 | 1).to_le_bytes()[..3],
        &data[..size as usize],
    ];
    let (frame, length) = (frame.concat(), size + 12);
    let header = r#"{"program":"","started_us":0,"has_script_commands":true,"pattern_words":{"a":"b","b":"c"}}"#;
    // The first byte chooses the format of `trace`.
    let lines = format!("\x03cachebench.trace/1\n{header}\n");
    trace(
        &[
            lines.as_bytes(),
            &length.to_le_bytes(),
            &(!length).to_le_bytes(),
            &frame,
        ]
        .concat(),
    );
}

/// What the planner reads: a price list, an RDB file, or the numbers of a capture, as the first byte chooses. An answer has hit ratios
/// from 0 to 1.
pub fn planning(data: &[u8]) {
    let Some((kind, bytes)) = data.split_first() else {
        return;
    };
    // An answer takes much longer than the parsers, so only one of 256 inputs asks for one.
    match kind {
        0 => {
            let capture = Capture::from(key_sample(bytes));
            let sources = Sources {
                log: None,
                capture: Some(&capture),
                is_dump: false,
                sizes: None,
                given: Given::default(),
                server: ServerMemory::Redis88,
                convert: |_, _, _, _| None,
                options: &|_| PatternOptions::default(),
            };
            let request = PlanRequest {
                traffic_factor: 1.0 + f64::from(bytes.first().copied().unwrap_or(0)) / 4.0,
                database_limit_per_s: None,
                requests_per_s: None,
                server: ServerMemory::USUAL,
                node_types: Vec::new(),
                replicas_per_master: 1,
            };
            if let Ok(predictor) = Predictor::new(&sources, request.traffic_factor)
                && let Ok(planned) = plan_with(&sources, &predictor, &request, &Wishes::default())
            {
                assert!((0.0..=1.0).contains(&planned.answer.order.hit_ratio.value));
            }
        }
        1..128 => drop(rdb::key_sample(Cursor::new(bytes.to_vec()))),
        _ => drop(decode(bytes).map(|text| PriceList::read(&text))),
    }
}

/// A capture with 500 keys, whose numbers come from `bytes`.
fn key_sample(bytes: &[u8]) -> KeySample {
    // Small, large and fractional numbers.
    let number = |place: usize| {
        let byte = bytes.get(place % bytes.len().max(1)).copied().unwrap_or(0);
        f64::from(byte & 15) * 10_f64.powi(i32::from(byte >> 4) - 2)
    };
    let key = |place: usize| SampledKey {
        pattern: "a:*".to_owned(),
        idle_s: Some(number(place)),
        frequency: None,
        memory_bytes: number(place + 1) as u64,
        ttl_s: None,
    };
    KeySample {
        schema: "cachebench.capture/1".to_owned(),
        server: String::new(),
        taken_at: String::new(),
        maxmemory_bytes: Some(number(2) as u64),
        maxmemory_policy: "allkeys-lru".to_owned(),
        keys: number(3) as u64,
        dataset_bytes: number(4) as u64,
        reads_per_s: Some(number(5)),
        hit_ratio: Some(number(6)),
        remarks: Vec::new(),
        unsized_values: None,
        is_after_lfu: false,
        sampled: (0..500).map(key).collect(),
    }
}

fn columns() -> Columns {
    let some = |name: &str| Some(name.to_owned());
    Columns {
        key: "key".to_owned(),
        time: some("time"),
        size: some("size"),
        operation: some("op"),
        ttl: some("ttl"),
        count: some("count"),
        time_unit: None,
        operations: Vec::new(),
    }
}

/// What a node sends on the cluster bus: as it is, and behind a header that holds, so that what follows it is looked at
/// too. What is read as a message is written so that it reads the same again.
pub fn bus_message(data: &[u8]) {
    bus_bytes(data);
    let [kind, count, body @ ..] = data else {
        return;
    };
    let bytes = u32::try_from(bus_codec::HEADER_BYTES + body.len()).unwrap_or(u32::MAX);
    let mut message = [b"RCmb".as_slice(), &bytes.to_be_bytes(), &[0, 1]].concat();
    message.extend([0, 1, 0, kind % 12, 0, *count]);
    message.resize(40, 0);
    message.resize(80, b'a');
    message.resize(bus_codec::HEADER_BYTES, 0);
    message.extend_from_slice(body);
    bus_bytes(&message);
}

fn bus_bytes(bytes: &[u8]) {
    let Ok(Some(length)) = bus_codec::message_bytes(bytes) else {
        return;
    };
    let read = bytes.get(..length).map(bus_codec::decode);
    if let Some(Ok(Some(message))) = read {
        let again = bus_codec::decode(&bus_codec::encode(&message));
        assert_eq!(again, Ok(Some(message)));
    }
}

/// A server for scripts, with a connection to it.
struct ScriptServer {
    _server: Handle,
    connection: BufReader<TcpStream>,
}

impl ScriptServer {
    fn start() -> Self {
        let server = Server::start(Options::for_tests()).expect("a server");
        let connection = BufReader::new(TcpStream::connect(server.addr()).expect("a connection"));
        Self {
            _server: server,
            connection,
        }
    }

    /// Runs a script that returns a string, and returns this string.
    fn eval(&mut self, script: &str, argument: &[u8]) -> Vec<u8> {
        let words = [b"EVAL", script.as_bytes(), b"0", argument];
        let mut command = b"*4\r\n".to_vec();
        for word in words {
            command.extend(format!("${}\r\n", word.len()).bytes());
            command.extend(word);
            command.extend(b"\r\n");
        }
        self.connection
            .get_mut()
            .write_all(&command)
            .expect("a server that runs");
        let mut header = String::new();
        self.connection.read_line(&mut header).expect("a reply");
        let length = header
            .strip_prefix('$')
            .and_then(|length| length.trim_end().parse::<usize>().ok());
        let mut reply = vec![0; length.unwrap_or_else(|| panic!("{script}: {header}")) + 2];
        self.connection
            .read_exact(&mut reply)
            .expect("the rest of the reply");
        reply.truncate(reply.len() - 2);
        reply
    }
}

/// What the libraries of Lua scripts decode, and source code that is only compiled. A value that cjson or cmsgpack has decoded stays as
/// long when it is encoded, decoded and encoded again; the order of its fields can change.
pub fn script_libraries(data: &[u8]) {
    thread_local! {
        static SERVER: RefCell<ScriptServer> = RefCell::new(ScriptServer::start());
    }
    const LIBRARIES: &str = r#"
        local data = ARGV[1]
        pcall(loadstring, data)
        pcall(struct.unpack, string.sub(data, 1, 8), data)
        pcall(struct.size, data)
        for _, library in ipairs({ { cjson.decode, cjson.encode }, { cmsgpack.unpack, cmsgpack.pack } }) do
            local is_valid, value = pcall(library[1], data)
            if is_valid then
                local is_encoded, text = pcall(library[2], value)
                if is_encoded and #library[2](library[1](text)) ~= #text then
                    return 'differs: ' .. text
                end
            end
        end
        return 'ok'"#;
    let answer = SERVER.with_borrow_mut(|server| server.eval(LIBRARIES, data));
    assert_eq!(answer, b"ok", "{}", String::from_utf8_lossy(&answer));
}

/// An append-only file. If the server accepts it, it has the same keys after another start.
pub fn append_only_file(data: &[u8]) {
    let folder = tempfile::tempdir().expect("a folder");
    fs::write(folder.path().join("appendonly.aof"), data).expect("a file");
    let keys = || {
        let folder = folder.path().to_str().expect("a name in UTF-8");
        let options = Options::for_tests()
            .with("dir", folder)
            .and_then(|options| options.with("appendonly", "yes"));
        let mut options = options.expect("valid directives");
        options.restore = true;
        let server = Server::start(options).ok()?;
        Some(server.db(0).keys().expect("a server that runs"))
    };
    if let Some(first) = keys() {
        assert_eq!(keys(), Some(first));
    }
}
