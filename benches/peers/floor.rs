//! Compares the CPU time per request of the embedded server and of the load generator with that of `floor.c`, which only makes the
//! system calls that no server or client can do without.

use std::net::{Ipv4Addr, TcpStream};
use std::process::{Child, Stdio};

use crate::client::{SLICES, cpu_of_children, own_cpu_us, succeed};
use crate::common::wait::wait_until;
use crate::common::{Kind, Server, cpu_of, free_port};
use crate::ratio::alternate;
use crate::{command, compile, on_core};

struct FloorServer(Child);

impl Drop for FloorServer {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

pub(crate) fn measure(rounds: usize) {
    let (folder, port) = (
        tempfile::tempdir().expect("a temporary folder"),
        free_port(),
    );
    let Some(floor) = compile("floor", folder.path()) else {
        return;
    };
    let theirs = FloorServer(
        command(&on_core("0"), &floor)
            .args(["server", &port.to_string()])
            .spawn()
            .expect("the floor runs"),
    );
    wait_until("the floor listens", || {
        TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_ok()
    });
    let ours = Server::start_behind(&on_core("0"), Kind::Cachebench, &["--maxmemory", "0"])
        .expect("built for this benchmark");
    println!(
        "\nCPU microseconds per request of cachebench and of the floor; their ratio within a round: min median max"
    );
    for (pipeline, requests) in SLICES {
        let cpu_us = |port: u16, cpu_s: &dyn Fn() -> f64| {
            let before = cpu_s();
            succeed(
                command(&on_core("1"), &floor)
                    .args(format!("client {port} {pipeline} {requests}").split(' ')),
            );
            (cpu_s() - before) * 1e6 / requests as f64
        };
        ours.ask::<()>("FLUSHALL");
        alternate(
            &format!("server, pipeline {pipeline}"),
            rounds,
            |is_ours| match is_ours {
                true => cpu_us(ours.port, &|| ours.cpu().as_secs_f64()),
                false => cpu_us(port, &|| cpu_of(theirs.0.id()).as_secs_f64()),
            },
        );
        alternate(
            &format!("client, pipeline {pipeline}"),
            rounds,
            |is_ours| match is_ours {
                true => own_cpu_us(&ours, pipeline, requests),
                false => cpu_us(ours.port, &cpu_of_children),
            },
        );
        alternate(
            &format!("workload, pipeline {pipeline}"),
            rounds,
            |is_ours| {
                ours.ask::<()>("FLUSHALL");
                if is_ours {
                    workload_cpu_us(&ours, pipeline)
                } else {
                    cpu_us(ours.port, &cpu_of_children)
                }
            },
        );
    }
}

/// The same load as an ordinary workload, which also counts its keys, deletes them and writes a report.
fn workload_cpu_us(server: &Server, pipeline: u32) -> f64 {
    const WORKLOAD: &str = "keys: 100k\nvalues: 32b\nphases: [mix: { operations: { get: 50%, set: 50% }, keys: uniform, for: 3s, clients: 50 }]";
    let folder = tempfile::tempdir().expect("a temporary folder");
    std::fs::write(folder.path().join("mix.yaml"), WORKLOAD).expect("room for a workload");
    let line = format!(
        "run mix.yaml --out out --pipeline {pipeline} --target {}",
        server.url()
    );
    let program = Kind::Cachebench
        .program()
        .expect("built for this benchmark");
    let before = cpu_of_children();
    succeed(
        command(&on_core("1"), &program)
            .current_dir(&folder)
            .stdout(Stdio::null())
            .args(line.split(' ')),
    );
    let cpu_s = cpu_of_children() - before;
    let recording = cachebench_stored::read::read(&folder.path().join("out")).expect("a recording");
    cpu_s * 1e6 / recording.variants[0].repetitions[0].phases[0].operations as f64
}
