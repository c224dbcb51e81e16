//! Tests how a run connects to servers other than by plain TCP with an IPv4 address: TLS, Unix sockets, IPv6, passwords
//! and RESP3.

use std::process::Command;

use cachebench_model::recording::records::Recording;
use cachebench_runner::RunError;
use cachebench_workload::{Changes, load};

use crate::certificates::Certificates;
use crate::common::{Server, free_port};
use crate::{assert_closed, phases, redis, run};

const LOAD: &str = "
keys: { count: 500 }
phases:
  - save: { keys: all, clients: 3, pipeline: 10 }
  - mix: { count: 1k, rate: 5k/s, clients: 5, operations: { get: 90%, set: 10% } }
";

/// Runs the workload [`LOAD`] on an endpoint with these settings.
fn run_on(endpoint: &str) -> Result<Recording, RunError> {
    let yaml = format!("target: {{ endpoint: {endpoint} }}\n{LOAD}");
    let plan = load("reach.yaml", &yaml, &Changes::default());
    run(
        &plan.unwrap_or_else(|problems| panic!("{problems}")),
        |_| (),
    )
}

/// Checks that the workload [`LOAD`] runs to its end on an endpoint, and that every request is answered.
fn arrives(endpoint: &str) {
    let recording = run_on(endpoint).unwrap_or_else(|error| panic!("{endpoint}: {error}"));
    for phase in phases(&recording) {
        assert_closed(phase);
        assert!(
            phase.errors.is_empty() && phase.due == phase.operations,
            "{endpoint}: {phase:#?}"
        );
    }
    assert_eq!(
        phases(&recording)[1].hits + phases(&recording)[1].operations_by_kind["set"],
        1_000
    );
}

/// Returns the error of a run on an endpoint that must be rejected.
fn refusal(endpoint: &str) -> String {
    run_on(endpoint).expect_err("a refusal").to_string()
}

#[test]
fn unix_sockets_and_ipv6() {
    let folder = tempfile::tempdir().expect("a folder");
    let socket = folder.path().join("redis.sock");
    let Some(server) = redis(&[
        "--unixsocket",
        &socket.display().to_string(),
        "--bind",
        "127.0.0.1 -::1",
    ]) else {
        return;
    };
    arrives(&format!("{{ url: 'unix://{}?db=3' }}", socket.display()));
    if std::net::TcpStream::connect(("::1", server.port)).is_ok() {
        arrives(&format!("{{ url: 'redis://[::1]:{}/1' }}", server.port));
    } else {
        println!("SKIPPED: IPv6: this machine has no ::1");
    }
    let error = refusal(&format!("{{ url: 'unix://{}.gone' }}", socket.display()));
    assert!(
        error.contains("redis.sock.gone") && error.contains("check the path of the socket"),
        "{error}"
    );
}

#[test]
fn users_passwords_and_protocols() {
    let Some(server) = redis(&[]) else { return };
    let at = |login: &str| format!("redis://{login}127.0.0.1:{}/2", server.port);
    let mut connection = server.connect();
    for (command, arguments) in [
        (
            "ACL",
            vec!["SETUSER", "ann", "on", ">word", "~*", "&*", "+@all"],
        ),
        ("CONFIG", vec!["SET", "requirepass", "secret"]),
    ] {
        let done = redis::cmd(command).arg(&arguments).exec(&mut connection);
        done.expect(command);
    }
    for login in ["ann:word@", ":secret@"] {
        for protocol in ["resp2", "resp3"] {
            arrives(&format!("{{ url: '{}', protocol: {protocol} }}", at(login)));
        }
    }
    let wrong = refusal(&format!("{{ url: '{}' }}", at("ann:wrong@")));
    assert!(
        wrong.contains("WRONGPASS") && wrong.contains("check the user and the password"),
        "{wrong}"
    );
    assert!(
        !wrong.contains("wrong@") && !wrong.contains(":wrong"),
        "{wrong}"
    );
    let none = refusal(&format!("{{ url: '{}' }}", at("")));
    assert!(
        none.contains("NOAUTH") && none.contains("password_env"),
        "{none}"
    );
    let database = refusal(&format!(
        "{{ url: '{}' }}",
        at("ann:word@").replace("/2", "/99")
    ));
    assert!(database.contains("number of the database"), "{database}");
}

#[test]
fn connections_have_a_name() {
    let Some(server) = redis(&[]) else { return };
    let endpoint = format!("{{ url: '{}', client_name: from-here }}", server.url());
    let yaml = format!(
        "target: {{ endpoint: {endpoint} }}\n{}",
        LOAD.replace("count: 1k", "count: 5k")
    );
    let plan = load("reach.yaml", &yaml, &Changes::default()).expect("a plan");
    let mut names = 0;
    run(&plan, |event| {
        if matches!(event, cachebench_runner::Event::Progress(_)) {
            let list: String = redis::cmd("CLIENT")
                .arg("LIST")
                .query(&mut server.connect())
                .expect("CLIENT LIST");
            names = names.max(list.matches("name=from-here").count());
        }
    })
    .expect("a recording");
    assert!(names >= 5, "{names}");
}

/// Starts redis-server with TLS, and returns it with its TLS port. Returns `None` if it does not support TLS.
pub(crate) fn encrypted(certificates: &Certificates, clients: &str) -> Option<(Server, u16)> {
    let port = free_port();
    let file = |name: &str| certificates.file(name).display().to_string();
    let directives = [
        "--tls-port",
        &port.to_string(),
        "--tls-cert-file",
        &file("server.crt"),
        "--tls-key-file",
        &file("server.key"),
        "--tls-ca-cert-file",
        &file("ca.crt"),
        "--tls-auth-clients",
        clients,
    ];
    Some((redis(&directives)?, port))
}

#[test]
fn tls_with_a_private_certificate_authority() {
    let Some(certificates) = Certificates::make() else {
        return;
    };
    let Some((_server, port)) = encrypted(&certificates, "no") else {
        return;
    };
    let ca = certificates.settings(&[("ca", "ca.crt")]);
    let at =
        |host: &str, tls: &str| format!("{{ url: 'rediss://{host}:{port}', tls: {{ {tls} }} }}");
    arrives(&at("localhost", &ca));
    arrives(&at("127.0.0.1", &format!("{ca}, server_name: cache.test")));
    arrives(&at("127.0.0.1", "verify: none"));

    let name = refusal(&at("127.0.0.1", &ca));
    assert!(name.contains("server_name"), "{name}");
    let other = refusal(&at(
        "localhost",
        &certificates.settings(&[("ca", "other.crt")]),
    ));
    assert!(
        other.contains("UnknownIssuer") && other.contains("ca=FILE"),
        "{other}"
    );
    let system = refusal(&at("localhost", ""));
    assert!(system.contains("ca=FILE"), "{system}");
    let key = refusal(&at(
        "localhost",
        &certificates.settings(&[("ca", "ca.key")]),
    ));
    assert!(key.contains("ca.key contains no certificate"), "{key}");

    for (file, outcome) in [
        ("ca.crt", "has no keys"),
        ("other.crt", "UnknownIssuer"),
        ("absent.crt", "set SSL_CERT_FILE to a readable PEM file"),
    ] {
        let mut capture = Command::new(env!("CARGO_BIN_EXE_cachebench"));
        capture.args(["capture", &format!("valkeys://localhost:{port}/1")]);
        capture
            .env("SSL_CERT_FILE", certificates.file(file))
            .env_remove("SSL_CERT_DIR");
        let error = String::from_utf8(capture.output().expect("it runs").stderr).unwrap();
        assert!(error.contains(outcome), "{file}: {error}");
    }
}

#[test]
fn tls_with_certificates_for_clients() {
    let Some(certificates) = Certificates::make() else {
        return;
    };
    let Some((server, port)) = encrypted(&certificates, "yes") else {
        return;
    };
    let ca = certificates.settings(&[("ca", "ca.crt")]);
    let own = certificates.settings(&[
        ("ca", "ca.crt"),
        ("certificate", "client.crt"),
        ("key", "client.key"),
    ]);
    arrives(&format!(
        "{{ url: 'rediss://localhost:{port}', protocol: resp3, tls: {{ {own} }} }}"
    ));
    let file = |name| certificates.file(name).display().to_string();
    let (authority, certificate, key) = (file("ca.crt"), file("client.crt"), file("client.key"));
    let url =
        format!("rediss://localhost:{port}?ca={authority}&certificate={certificate}&key={key}");
    arrives(&format!("{{ url: '{url}' }}"));
    let mut capture = Command::new(env!("CARGO_BIN_EXE_cachebench"));
    capture.args(["capture", &url]);
    let output = capture.output().expect("it runs");
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(error.contains("has no keys"), "{error}");

    let unknown = refusal(&format!(
        "{{ url: 'rediss://localhost:{port}', tls: {{ {ca} }} }}"
    ));
    assert!(unknown.contains("certificate=FILE"), "{unknown}");
    let plain = refusal(&format!("{{ url: 'redis://localhost:{port}' }}"));
    assert!(plain.contains("rediss://"), "{plain}");
    let not_tls = refusal(&format!(
        "{{ url: 'rediss://localhost:{}', tls: {{ {own} }} }}",
        server.port
    ));
    assert!(not_tls.contains("does not use TLS"), "{not_tls}");
}
