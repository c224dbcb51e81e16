//! Scripts that run for a long time, use much memory or fail, while other clients use the server.

use embedded_server::keyspace::Expiry;

use crate::client::{Client, node};
use crate::wait::wait_until;

const BUSY: &str =
    "-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.";

/// Waits until the server is busy with the script of another client.
fn wait_until_busy(client: &mut Client) {
    wait_until("the server is busy", || {
        client.send("PING\r\n");
        client.line() == BUSY
    });
}

#[test]
fn script_kill_ends_an_endless_script() {
    let node = node(&[("busy-reply-threshold", "1")]);
    let (mut running, mut other) = (Client::of(&node), Client::of(&node));
    for script in [
        "while true do end",
        "while true do pcall(function() while true do end end) end",
        "coroutine.wrap(function() while true do end end)()",
    ] {
        running.send(format!("EVAL \"{script}\" 0\r\n"));
        wait_until_busy(&mut other);
        other.ask("GET a", &format!("{BUSY}\r\n"));
        other.ask("SCRIPT KILL", "+OK\r\n");
        let answer = running.line();
        assert!(answer.contains("Script killed by user"), "{answer}");
        other.ask(
            "SCRIPT KILL",
            "-NOTBUSY No scripts in execution right now.\r\n",
        );
        running.ask("EVAL \"return 1\" 0", ":1\r\n");
    }
}

#[test]
fn a_script_that_has_written_continues_after_its_client_disconnects() {
    let node = node(&[("busy-reply-threshold", "1")]);
    let (mut running, mut other) = (Client::of(&node), Client::of(&node));
    running.send(
        "EVAL \"redis.call('select',2) redis.call('set','a',1) while redis.call('exists','end') == 0 do end \
         redis.call('set','b',2)\" 0\r\n",
    );
    wait_until_busy(&mut other);
    other.send("SCRIPT KILL\r\n");
    assert!(other.line().starts_with("-UNKILLABLE"));
    drop(running);
    wait_until("one client is left", || {
        node.visit(|server| server.clients.len()) == Ok(1)
    });
    // This client gets the slot of the one that has gone, but neither its reply nor its fate.
    let mut next = Client::of(&node);
    wait_until_busy(&mut next);
    node.visit(|server| {
        let db = server.keyspace.db(2).unwrap();
        server.keyspace.set_string(db, b"end", b"", Expiry::Never);
    })
    .unwrap();
    wait_until("the script ends", || {
        other.send("SELECT 2\r\n");
        other.line() != BUSY
    });
    other.ask("GET a", "$1\r\n1\r\n");
    other.ask("GET b", "$1\r\n2\r\n");
    next.ask("ECHO mine", "$4\r\nmine\r\n");
}

#[test]
fn a_transaction_continues_after_a_slow_script() {
    let node = node(&[("busy-reply-threshold", "1")]);
    let (mut running, mut other) = (Client::of(&node), Client::of(&node));
    running.ask("MULTI", "+OK\r\n");
    running.ask("INCR n", "+QUEUED\r\n");
    running.ask("EVAL \"while true do end\" 0", "+QUEUED\r\n");
    running.ask("INCR n", "+QUEUED\r\n");
    running.send("EXEC\r\n");
    wait_until_busy(&mut other);
    other.ask("SCRIPT KILL", "+OK\r\n");
    assert_eq!(running.line(), "*3");
    assert_eq!(running.line(), ":1");
    assert!(running.line().contains("Script killed"));
    assert_eq!(running.line(), ":2");
    other.ask("GET n", "$1\r\n2\r\n");
}

#[test]
fn a_script_beyond_the_memory_or_stack_limit_fails_alone() {
    let node = node(&[]);
    let mut client = Client::of(&node);
    for (script, text) in [
        (
            "local t, s = {}, string.rep('x', 1e6) for i = 1, 1e9 do t[i] = i .. s end",
            "not enough memory",
        ),
        ("local t = {} t[1] = t return t", "reached lua stack limit"),
        (
            "return ('a'):rep(1e5):match(('a?'):rep(1e5))",
            "pattern too complex",
        ),
        (
            "return cmsgpack.unpack(('\\\\145'):rep(1e5))",
            "nested too deeply",
        ),
    ] {
        client.send(format!("EVAL \"{script}\" 0\r\n"));
        let mut answer = client.line();
        while answer.starts_with('*') {
            answer = client.line();
        }
        assert!(answer.contains(text), "{script}: {answer}");
        client.ask("EVAL \"return 1\" 0", ":1\r\n");
    }
}

#[test]
fn a_function_beyond_the_memory_limit_fails_alone() {
    let node = node(&[]);
    let mut client = Client::of(&node);
    let code = "#!lua name=a\\nlocal calls = 0 redis.register_function('a', function(_, args) calls = calls + 1 \
                local s = 'x' for _ = 1, args[1] do s = s .. s end return calls end)";
    client.ask(&format!("FUNCTION LOAD \"{code}\""), "$1\r\na\r\n");
    client.ask("FCALL a 0 1", ":1\r\n");
    client.send("FCALL a 0 40\r\n");
    let answer = client.line();
    assert!(answer.contains("not enough memory"), "{answer}");
    client.ask("FCALL a 0 1", ":3\r\n");
}

#[test]
fn a_server_can_stop_during_a_script() {
    let node = node(&[("busy-reply-threshold", "1")]);
    let (mut running, mut other) = (Client::of(&node), Client::of(&node));
    running.send(
        "EVAL \"redis.call('set','a',1) while true do pcall(redis.call,'get','a') end\" 0\r\n",
    );
    wait_until_busy(&mut other);
    node.stop();
}

#[test]
fn pcall_returns_many_values() {
    let node = node(&[]);
    let mut client = Client::of(&node);
    let script =
        "local t = {} for i = 1, 7000 do t[i] = i end return select('#', pcall(unpack, t))";
    client.ask(&format!("EVAL \"{script}\" 0"), ":7001\r\n");
}

#[test]
fn the_memory_of_scripts_and_functions_is_shown() {
    let node = node(&[]);
    let mut client = Client::of(&node);
    client.send("SCRIPT LOAD \"return 1\"\r\n");
    client.line();
    client.line();
    let spaces = " ".repeat(5000);
    client.send(format!(
        "FUNCTION LOAD \"#!lua name=a\\nredis.register_function('f',redis.log){spaces}\"\r\n"
    ));
    client.expect("$1\r\na\r\n");
    let mut figure = |name: &str| client.info(name).parse::<usize>().unwrap();
    let functions = figure("used_memory_functions");
    assert!((5000..6000).contains(&functions), "{functions}");
    let scripts = figure("used_memory_scripts_eval");
    assert!(scripts > 0);
    assert_eq!(figure("used_memory_scripts"), scripts + functions);
    let interpreters = figure("used_memory_vm_eval") + figure("used_memory_vm_functions");
    assert_eq!(figure("used_memory_vm_total"), interpreters);
    client.send("MEMORY STATS\r\n");
    client.skip_to("functions.caches");
    client.expect(format!(":{functions}\r\n"));
}

#[test]
fn a_queued_script_is_checked_again_by_exec() {
    let node = node(&[]);
    let (mut queuing, mut other) = (Client::of(&node), Client::of(&node));
    queuing.ask("MULTI", "+OK\r\n");
    queuing.ask("EVAL \"#!lua\\nreturn 1\" 0", "+QUEUED\r\n");
    other.ask("REPLICAOF 127.0.0.1 1", "+OK\r\n");
    queuing.ask(
        "EXEC",
        "-EXECABORT Transaction discarded because of: READONLY You can't write against a read only replica.\r\n",
    );
    // A script that only reads may run on a replica.
    queuing.ask("MULTI", "+OK\r\n");
    queuing.ask("EVAL \"#!lua flags=no-writes\\nreturn 1\" 0", "+QUEUED\r\n");
    queuing.ask("EXEC", "*1\r\n:1\r\n");
}

#[test]
fn a_script_on_a_stale_replica_is_told_why_a_command_fails() {
    let node = node(&[("replica-serve-stale-data", "no")]);
    let mut client = Client::of(&node);
    client.ask("REPLICAOF 127.0.0.1 1", "+OK\r\n");
    client.send("EVAL \"#!lua flags=allow-stale,no-writes\\nreturn redis.call('get','a')\" 0\r\n");
    let refused = client.line();
    let expected = "-ERR Can not execute the command on a stale replica";
    assert!(refused.starts_with(expected), "{refused}");
    client.ask(
        "EVAL \"return 1\" 0",
        "-MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.\r\n",
    );
}

#[test]
fn an_error_that_a_script_catches_is_counted_once() {
    let node = node(&[("maxmemory", "1")]);
    let mut client = Client::of(&node);
    client.ask("EVAL \"redis.pcall('set','a',1)\" 1 a", "$-1\r\n");
    assert_eq!(client.info("errorstat_OOM"), "count=1");
    client.send("EVAL \"return redis.call('set','a',1)\" 1 a\r\n");
    assert!(client.line().starts_with("-OOM"));
    assert_eq!(client.info("errorstat_OOM"), "count=2");
}

#[test]
fn scripts_get_sets_in_a_fixed_order() {
    let node = node(&[]);
    let mut client = Client::of(&node);
    client.ask("SADD s c bb a b", ":4\r\n");
    client.ask(
        "EVAL \"return table.concat(redis.call('sort','s','by','x'))\" 0",
        "$5\r\nabbbc\r\n",
    );
}

#[test]
fn scripts_cannot_change_the_metatable_of_global_variables() {
    let node = node(&[]);
    let mut client = Client::of(&node);
    client.send("EVAL \"getmetatable(_G).__index = {}\" 0\r\n");
    let refused = client.line();
    assert!(
        refused.contains("Attempt to modify a readonly table"),
        "{refused}"
    );
}

#[test]
fn a_client_is_told_about_the_keys_of_its_scripts_that_read() {
    let node = node(&[]);
    let (mut tracking, mut other) = (Client::of(&node), Client::of(&node));
    tracking.send("HELLO 3\r\nECHO end\r\n");
    tracking.skip_to("end");
    tracking.ask("CLIENT TRACKING ON", "+OK\r\n");
    // A script that reads nothing tracks nothing.
    tracking.ask("EVAL_RO \"return redis.call('ping')\" 1 a", "+PONG\r\n");
    other.ask("SET a 1", "+OK\r\n");
    tracking.ask("EVAL \"return redis.call('exists','b')\" 1 a", ":0\r\n");
    other.ask("SET a 2", "+OK\r\n");
    tracking.expect(">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\na\r\n");
    tracking.ask("PING", "+PONG\r\n");
}
