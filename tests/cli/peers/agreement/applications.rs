//! Logs of real applications, which use a real redis-server under MONITOR.

use std::path::Path;
use std::process::Command;

use super::log::{Log, counted_by};
use crate::common::{Kind, Server, program_or_skip};
use crate::tool::Ending;

/// Runs `program` with `interpreter`, and checks that the log has the command `sign` and is counted as by the server.
fn check(interpreter: &str, program: &str, sign: &str, options: &str) {
    let interpreter = program_or_skip(interpreter, program);
    let Some((interpreter, server)) = interpreter.zip(Server::start(Kind::Redis, &[])) else {
        return;
    };
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cli/peers/agreement");
    let log = Log::record(&server, || {
        let mut command = Command::new(interpreter);
        Ending::of(command.arg(folder.join(program)).arg(server.url())).must_be(0, &[]);
    });
    let text = log.0.text("traffic.log").to_uppercase();
    assert!(text.contains(&format!("\"{sign}\"")), "no {sign}");
    let (hits, misses) = counted_by(&server);
    assert!(hits > 100 && misses > 10, "{hits} hits, {misses} misses");
    log.must_count((hits, misses), options);
}

#[test]
fn the_cache_and_the_sessions_of_django_are_counted_as_by_the_server() {
    // The log begins on an empty server, so it has all writes.
    check(
        "python-applications",
        "django_site.py",
        "FLUSHDB",
        "--on-miss nothing",
    );
}

#[test]
fn the_jobs_of_rq_are_counted_as_by_the_server() {
    check("python-applications", "rq_jobs.py", "BLMOVE", "");
}

#[test]
fn the_jobs_of_bullmq_are_counted_as_by_the_server() {
    check("node-applications", "bullmq_jobs.cjs", "BZPOPMIN", "");
}
