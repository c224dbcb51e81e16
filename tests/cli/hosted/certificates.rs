//! The certificates that people make for test servers, which redis-cli accepts.

use std::process::Command;

use super::redis;
use crate::common::{free_port, program_or_skip};
use crate::tool::{Ending, Place};

/// Settings of TLS, each with a part of its error, which is empty if the run succeeds.
type Attempts<'a> = &'a [(&'a str, &'a str)];

#[test]
fn usual_certificates_are_accepted_only_with_their_authority() {
    if program_or_skip("openssl", "TLS").is_none() {
        return;
    }
    let place = Place::with("keys: { count: 5 }\nphases: [ save ]\n");
    let openssl = |line: String| {
        Ending::of(
            Command::new("openssl")
                .args(line.split(' '))
                .current_dir(place.folder()),
        )
        .must_be(0, &[]);
    };
    let new = |name: &str, curve: &str| {
        format!(
            "-newkey ec -pkeyopt ec_paramgen_curve:{curve} -nodes -subj /CN={name} -keyout {name}.key"
        )
    };
    for (name, curve) in [("own", "P-256"), ("other", "P-256"), ("rare", "P-521")] {
        openssl(format!(
            "req -x509 {} -addext subjectAltName=DNS:cache.test -out {name}.crt",
            new(name, curve)
        ));
    }
    // Before OpenSSL 3.2, this gives version 1. Later it gives version 3. Both name only the host `old`, in the common name.
    openssl(format!("req {} -out old.csr", new("old", "P-256")));
    let sign = "x509 -req -in old.csr -CA own.crt -CAkey own.key -set_serial 1 -out old.crt";
    openssl(sign.to_owned());

    let client = "ca=own.crt&server_name=old&certificate=old.crt";
    let cases: [(_, _, Attempts<'_>); 3] = [
        (
            "own",
            "no",
            &[
                ("ca=own.crt", ""),
                ("ca=other.crt", "UnknownIssuer"),
                ("ca=own.crt&server_name=else", "server_name"),
            ],
        ),
        (
            "old",
            "yes",
            &[
                (&format!("{client}&key=old.key"), ""),
                (&format!("{client}&key=own.key"), "belong together"),
                ("ca=own.crt&certificate=old.crt&key=old.key", "server_name"),
                ("ca=old.crt&certificate=old.crt&key=old.key", ""),
                ("ca=other.crt", "UnknownIssuer"),
            ],
        ),
        ("rare", "no", &[("verify=none", "")]),
    ];
    for (name, needs_client, attempts) in cases {
        let (port, folder) = (free_port(), place.folder().display());
        let Some(_server) = redis(&format!(
            "--tls-port {port} --tls-cert-file {folder}/{name}.crt --tls-key-file {folder}/{name}.key --tls-ca-cert-file {folder}/own.crt \
             --tls-auth-clients {needs_client}"
        )) else {
            return;
        };
        for (settings, refusal) in attempts {
            let line = format!(
                "run workload.yaml --out out --quiet --target rediss://127.0.0.1:{port}?{settings}"
            );
            let code = if refusal.is_empty() { 0 } else { 1 };
            place.must_end(code, &line).must_be(code, &[refusal]);
        }
    }
}
