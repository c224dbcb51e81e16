//! `cachebench capture memcached://HOST`: counts for a while, logs if asked to, and then lists the keys.

use std::path::Path;
use std::time::{Duration, Instant};

use cachebench_capture::memcached::server::{self, REPLY_TIME_MAX, Server};
use cachebench_capture::memcached::texts::{KEYS_MAX, Texts};
use cachebench_files::write::Saved;
use cachebench_model::plan::{Address, Endpoint, Tls};
use cachebench_model::stats::format;
use cachebench_runner::StopFlag;
use cachebench_sizing::advice::LOG_BYTES_MAX;
use cachebench_sizing::sample::capture::Capture;
use cachebench_support::input::BadInput;
use cachebench_traces::reduce::NameHasher;
use cachebench_traces::reduce::lines::LineReducer;

use super::{files, names};
use crate::command_line::terminal;

fn server(endpoint: &Endpoint) -> Result<Server<'_>, BadInput> {
    let is_plain = matches!(endpoint.tls, Tls::Off)
        && endpoint.user.is_empty()
        && endpoint.password.is_empty()
        && endpoint.password_env.is_empty();
    match &endpoint.address {
        _ if !endpoint.further_addresses.is_empty() => Err(BadInput("`capture` reads one memcached at a time; capture each into a file of its own".to_owned())),
        Address::Tcp { host, port } if is_plain => Ok(Server { host, port: *port }),
        _ => Err(BadInput("`capture` reaches memcached only over TCP, without TLS and a password; save the replies to `stats`, `stats slabs`, `stats items` \
             and `lru_crawler metadump all` with another client, and give them to `cachebench report`".to_owned())),
    }
}

/// Returns the sample for `path`, and its log if there is a `hasher` for that.
pub(super) fn sample(
    endpoint: &Endpoint,
    (path, length): (&Path, Duration),
    hasher: Option<&NameHasher>,
    interrupt: &StopFlag,
) -> anyhow::Result<(Capture, Vec<Saved>)> {
    let (server, log_path) = (server(endpoint)?, path.with_extension("monitor"));
    if hasher.is_some() {
        super::logs::require_other_name(path, 1)?;
    }
    let _reserved = files::reserve(path, KEYS_MAX as u64)?;
    let (mut texts, mut remarks, mut logs) = (Texts::default(), Vec::new(), Vec::new());
    let failed = |error| {
        anyhow::anyhow!(
            "cannot capture {endpoint}: {error}; check that this is a running memcached without a password, and no proxy"
        )
    };
    server.stats(&mut texts).map_err(failed)?;
    terminal::note(&format!(
        "Counting the requests of {endpoint} for {}, then listing at most {} keys for at most {}. Nothing is written to the server. Ctrl-C ends the count early.",
        format::seconds(length.as_secs_f64()),
        format::count(KEYS_MAX as u64),
        format::seconds(REPLY_TIME_MAX.as_secs_f64())
    ));
    let until = Instant::now() + length;
    let mut log = hasher.map(|hasher| (hasher, LineReducer::new(hasher.clone())));
    if let Some((hasher, reducer)) = &mut log {
        terminal::note(&format!(
            "Logging up to {} of requests with `watch`, which costs the server CPU time. {}",
            format::bytes(LOG_BYTES_MAX as f64),
            names::contents(hasher)
        ));
        let record = |file: &mut std::fs::File| {
            remarks.extend(server.log(until, interrupt, file, reducer)?);
            Ok(())
        };
        match files::write_private(&log_path, record) {
            Ok(path) => logs.push(Saved {
                path,
                instead: None,
            }),
            Err(error) => remarks.push(format!("The capture lacks a log: {}.", error.source)),
        }
    }
    server::wait(until, interrupt);
    server.stats(&mut texts).map_err(failed)?;
    remarks.extend(
        server
            .dump(&mut texts)
            .err()
            .map(|error| format!("The capture lacks keys: {error}.")),
    );
    let mut capture = texts.capture()?;
    if let Some(((hasher, reducer), file)) = log.zip(logs.first()) {
        let stored = names::learn(hasher, [&reducer], Some(&capture));
        if let Err(error) = names::restore(&stored, &file.path) {
            let why = terminal::with_causes(&error);
            remarks.push(format!("The capture lacks a log: {why}."));
            logs.clear();
        }
    }
    capture.sample.remarks.extend(remarks);
    terminal::warnings(&capture.sample.remarks);
    capture.logs = Some(logs.iter().filter_map(files::identify_log).collect());
    Ok((capture, logs))
}
