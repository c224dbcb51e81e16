//! Tests that the end of a recording does not cut the application off.

use std::io::Read as _;

use rustix::process::{Pid, Signal, kill_process};

use super::{Proxy, ask, lines};

#[test]
fn clients_go_on_after_the_trace_is_complete() {
    let mut proxy = Proxy::start("--for 3s");
    let mut client = proxy.connect();
    ask(&mut client, "SET before 1", "+OK\r\n");
    proxy.wait_for("The recording is complete");
    let shown = proxy.place.must_end(0, "record --show t.trace");
    assert_eq!(shown.stderr, "");
    ask(&mut client, "GET before", "1\r\n");
    for signal in [Signal::HUP, Signal::TSTP] {
        kill_process(Pid::from_child(&proxy.child), signal).unwrap();
    }
    proxy.wait_for("is not suspended");
    ask(&mut proxy.connect(), "GET after", "-1\r\n");
    assert_eq!(proxy.finish(), ["SET before 1 -> value"]);
}

#[test]
fn a_script_can_limit_the_forwarding() {
    let mut proxy = Proxy::start("--for 3s --forward-for 0s");
    let mut client = proxy.connect();
    ask(&mut client, "GET before", "-1\r\n");
    assert_eq!(client.read(&mut [0]).unwrap(), 0);
    assert!(proxy.child.wait().unwrap().success());
    assert_eq!(lines(&proxy.place, "t.trace"), ["GET before -> nil"]);
}
