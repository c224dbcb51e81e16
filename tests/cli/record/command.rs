//! Tests `cachebench record -- COMMAND`: the command runs as it would alone, and finds the embedded server.

use std::fs::{self, File};
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use super::{contents, lines, records};
use crate::common::{program_or_skip, wait_while_running};
use crate::tool::{Ending, Place};

fn in_shell(place: &Place, options: &str, script: &str) -> Command {
    let mut command = place.command(&format!("record --out t.trace {options} -- sh -c"));
    command
        .arg(script)
        .env("CACHEBENCH", env!("CARGO_BIN_EXE_cachebench"));
    command
}

#[test]
fn the_command_has_its_streams_and_gives_the_exit_code() {
    let place = Place::with("input");
    let mut command = in_shell(
        &place,
        "--url-env BROKER",
        r#"cat; test "$BROKER" = "redis://$REDIS_HOST:$REDIS_PORT" && exit 42"#,
    );
    let ending = Ending::of(command.stdin(File::open(place.workload()).unwrap()));
    ending.must_be(42, &["no client has connected", "REDIS_URL"]);
    assert_eq!(ending.stdout, "input");
    Ending::of(&mut in_shell(&place, "--overwrite", "kill -KILL $$")).must_be(137, &[]);
    let before = fs::read(place.folder().join("t.trace")).unwrap();
    let ending = place.must_end(127, "record --out t.trace -- no-such-program");
    ending.must_be(127, &["cannot run `no-such-program`"]);
    place.must_end(126, "record --out t.trace -- ./workload.yaml");
    assert_eq!(fs::read(place.folder().join("t.trace")).unwrap(), before);
    assert!(!place.folder().join("t.trace.1").exists());
    place
        .must_end(2, "record")
        .must_be(2, &["nothing to record"]);
}

#[test]
fn signals_reach_the_command_and_its_cleanup_is_recorded() {
    let script = r#"trap '"$CACHEBENCH" redis-cli -p $REDIS_PORT DEL lock; exit 7' INT TERM; touch ready; while :; do sleep 0.05; done"#;
    for signal in [Signal::TERM, Signal::INT] {
        let place = Place::with("");
        let mut command = in_shell(&place, "", script);
        // Tests that a script starts in the background have SIGINT ignored, and a shell cannot undo that.
        // SAFETY: signal() may be called between fork and exec.
        unsafe {
            command.pre_exec(|| {
                libc::signal(libc::SIGINT, libc::SIG_DFL);
                Ok(())
            });
        }
        let mut child = command
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        wait_while_running(&mut child, "the command runs", || {
            place.folder().join("ready").exists()
        });
        kill_process(Pid::from_child(&child), signal).unwrap();
        Ending::from(child.wait_with_output().unwrap()).must_be(7, &[]);
        assert_eq!(lines(&place, "t.trace").last().unwrap(), "DEL lock -> zero");
        assert_eq!(place.must_end(0, "record --show t.trace").stderr, "");
    }
}

const WITH_REDIS_PY: &str = r#"
import os, redis
r = redis.from_url(os.environ["REDIS_URL"], protocol=3)
copy = r.script_load("redis.call('SET', KEYS[2], redis.call('GET', KEYS[1]), 'PX', 500000)")
r.set("a", "abc")
p = r.pipeline(transaction=False)
p.evalsha("0" * 40, 0).evalsha(copy, 2, "a", "b").eval("redis.call('DEL', 'c') error('no')", 0)
p.eval("redis.call('SELECT', 3) return redis.call('EXISTS', 'a')", 0)
p.execute(raise_on_error=False)
r.pipeline().evalsha(copy, 2, "b", "d").get("d").execute()
"#;

#[test]
fn the_embedded_server_shows_the_commands_of_scripts() {
    let Some(python) = program_or_skip("python-redis", "recording redis-py") else {
        return;
    };
    let place = Place::with("");
    let mut command = place.command("record --out t.trace --");
    Ending::of(command.arg(python).args(["-c", WITH_REDIS_PY])).must_be(0, &["1 NOSCRIPT"]);
    let lines = lines(&place, "t.trace");
    let first = lines
        .iter()
        .position(|line| line.starts_with("SET a"))
        .unwrap();
    let without_script = |line: &String| match line.starts_with("EVAL") {
        true => format!("EVAL {}", line.rsplit_once(" -> ").unwrap().1),
        false => line.clone(),
    };
    let expected = "SET a xxx -> value|EVAL NOSCRIPT|EVAL nil|lua GET a -> value [3]|lua SET b xxx PX 500000 -> value|\
                    EVAL ERR|lua DEL c -> zero|EVAL zero|db3 lua SELECT 3 -> value|db3 lua EXISTS a -> zero|MULTI -> value|EVAL nil|";
    let stored: Vec<_> = lines[first..].iter().map(without_script).collect();
    assert_eq!(stored[..12].join("|") + "|", expected);
    assert_eq!(
        stored[12..],
        [
            "lua GET b -> value [3]",
            "lua SET d xxx PX 500000 -> value",
            "GET d -> value [3]",
            "EXEC -> value"
        ]
    );
}

#[test]
fn all_requests_of_redis_benchmark_are_stored_with_hashed_names() {
    let Some(generator) = program_or_skip("redis-benchmark", "recording redis-benchmark") else {
        return;
    };
    let place = Place::with("");
    let script = format!(
        "{0} -p $REDIS_PORT -q -n 800 -c 5 -P 16 -r 1000 SET user:__rand_int__ 7 && {0} -p $REDIS_PORT -q -n 1 -c 1 GET user:jane",
        generator.display()
    );
    Ending::of(&mut in_shell(&place, "--hash-names", &script)).must_be(0, &[]);
    let records = records(&place, "t.trace");
    let sets = records
        .iter()
        .filter(|record| record["command"][0] == "SET");
    let names: Vec<_> = sets
        .clone()
        .map(|record| record["command"][1].as_str().unwrap())
        .collect();
    assert_eq!(names.len(), 800);
    assert!(
        names.iter().all(|name| name.len() == 17
            && name.starts_with("user:")
            && !name.contains("000000000"))
    );
    let trips = sets.map(|record| format!("{} {}", record["connection"], record["round_trip"]));
    assert_eq!(trips.collect::<std::collections::BTreeSet<_>>().len(), 50);
    assert!(!contents(&place, "t.trace").contains("jane"));
}
