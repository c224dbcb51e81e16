//! Real proxies in front of redis-server: twemproxy and HAProxy.

use std::fs;
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use super::flood::{SMALL, flood};
use super::{REPLAY, keys, phases, redis, trace};
use crate::common::memcached::Memcached;
use crate::common::{Server, free_port, program_or_skip, wait_while_running};
use crate::tool::Place;

struct Proxy {
    process: Child,
    url: String,
    _folder: tempfile::TempDir,
}

impl Proxy {
    /// Starts the program `name` with `options` and a file with `settings`, in which `PORT` stands for a free port.
    fn start(name: &str, options: &str, settings: &str) -> Option<Self> {
        // Only root has this folder in PATH.
        let installed = Some(Path::new("/usr/sbin").join(name)).filter(|program| program.is_file());
        let program = installed.or_else(|| program_or_skip(name, "a proxy"))?;
        let (folder, port) = (tempfile::tempdir().unwrap(), free_port());
        let file = folder.path().join("settings");
        fs::write(&file, settings.replace("PORT", &port.to_string())).unwrap();
        let mut command = Command::new(program);
        command
            .args(options.split(' '))
            .arg(file)
            .stderr(Stdio::null());
        let mut proxy = Self {
            process: command.spawn().unwrap(),
            url: format!("redis://127.0.0.1:{port}"),
            _folder: folder,
        };
        wait_while_running(&mut proxy.process, name, || {
            TcpStream::connect(("127.0.0.1", port)).is_ok()
        });
        Some(proxy)
    }

    fn twemproxy(servers: &[Server]) -> Option<Self> {
        let line = |server: &Server| format!("   - 127.0.0.1:{}:1\n", server.port);
        let servers: String = servers.iter().map(line).collect();
        let settings = format!(
            "pool:\n  listen: 127.0.0.1:PORT\n  hash: md5\n  distribution: modula\n  redis: true\n  servers:\n{servers}"
        );
        Self::start(
            "nutcracker",
            &format!("-a 127.0.0.1 -s {} -c", free_port()),
            &settings,
        )
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
fn twemproxy_gets_a_replay_and_a_flood() {
    let Some((first, second)) = redis(SMALL).zip(redis(SMALL)) else {
        return;
    };
    let servers = [first, second];
    let Some(proxy) = Proxy::twemproxy(&servers) else {
        return;
    };
    let place = Place::with(REPLAY);
    fs::write(place.folder().join("trace.txt"), trace()).unwrap();
    place.must_end(
        0,
        &format!("run workload.yaml --out out --quiet --target {}", proxy.url),
    );
    let recording = place.recording();
    assert_eq!(
        (phases(&recording)[0].hits, phases(&recording)[0].misses),
        (600, 300)
    );
    assert!(
        servers
            .iter()
            .all(|server| server.calls("set") > 100 && keys(server).is_empty())
    );

    // The proxy does not tell whether the servers have keys of others.
    place.must_end(
        2,
        &format!("run hosted_flood --quiet --target {}", proxy.url),
    );
    let recording = flood(&proxy.url, "--allow evict");
    assert!(recording.variants[0].repetitions[0].samples.is_empty());
    assert!(servers.iter().all(|server| keys(server).is_empty()));
}

#[test]
fn haproxy_may_close_idle_connections() {
    let Some(server) = redis(SMALL) else { return };
    let settings = format!(
        "global\n maxconn 100\nlisten cache\n mode tcp\n bind 127.0.0.1:PORT\n timeout connect 5s\n timeout client 1s\n timeout server 1s\n \
         server one 127.0.0.1:{}\n",
        server.port
    );
    let Some(proxy) = Proxy::start("haproxy", "-db -f", &settings) else {
        return;
    };
    // The pauses between the phases are longer than the time limits of the proxy.
    let recording = flood(&proxy.url, "");
    assert_eq!(
        recording.variants[0].repetitions[0].maxmemory_bytes,
        3 << 20
    );
    assert_eq!(keys(&server), [""; 0]);
}

fn round_robin(ports: &[u16]) -> Option<Proxy> {
    let mut settings = "global\n maxconn 100\n nbthread 1\nlisten cache\n mode tcp\n balance roundrobin\n bind 127.0.0.1:PORT\n \
         timeout connect 5s\n timeout client 1m\n timeout server 1m\n".to_owned();
    for (number, port) in ports.iter().enumerate() {
        settings += &format!(" server s{number} 127.0.0.1:{port}\n");
    }
    Proxy::start("haproxy", "-db -f", &settings)
}

#[test]
fn a_load_balancer_may_lead_to_one_memcached_but_not_to_several() {
    let Some((first, second)) = Memcached::start("").zip(Memcached::start("")) else {
        return;
    };
    let place = Place::with("keys: { count: 10 }\nphases: [ save ]");
    let (a, b) = (first.port, second.port);
    let refusal = ["reached different servers", "memcached://a"].as_slice();
    for (ports, code, words) in [([a, a, a], 0, [].as_slice()), ([a, a, b], 2, refusal)] {
        let Some(proxy) = round_robin(&ports) else {
            return;
        };
        let url = proxy.url.replace("redis", "memcached");
        place
            .must_end(code, &format!("run workload.yaml --out out --target {url}"))
            .must_be(code, words);
        assert_eq!(first.stat("curr_items") + second.stat("curr_items"), 0);
    }
}

#[test]
fn a_load_balancer_before_independent_servers_is_refused() {
    let Some((first, second)) = redis(SMALL).zip(redis(SMALL)) else {
        return;
    };
    let Some(proxy) = round_robin(&[first.port, second.port]) else {
        return;
    };
    let place = Place::with("keys: { count: 10 }\nphases: [ save ]");
    let line = format!("run workload.yaml --out out --target {}", proxy.url);
    place
        .must_end(2, &line)
        .must_be(2, &["reached different servers"]);
    assert!(keys(&first).is_empty() && keys(&second).is_empty());
}
