//! TLS certificates for tests, created by openssl.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::common::program_or_skip;

/// TLS certificates for these tests: an authority, a server and a client.
pub(crate) struct Certificates(tempfile::TempDir);

impl Certificates {
    /// Creates the certificates. Returns `None` if openssl is not installed.
    pub(crate) fn make() -> Option<Self> {
        program_or_skip("openssl", "TLS")?;
        let made = Self(tempfile::tempdir().expect("a folder"));
        for authority in ["ca", "other"] {
            made.openssl(&format!(
                "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN={authority} -keyout {authority}.key -out {authority}.crt"
            ));
        }
        std::fs::write(
            made.file("names"),
            "subjectAltName=DNS:localhost,DNS:cache.test",
        )
        .expect("a file");
        for name in ["server", "client"] {
            made.openssl(&format!(
                "req -newkey rsa:2048 -nodes -subj /CN={name} -keyout {name}.key -out {name}.csr"
            ));
            made.openssl(&format!(
                "x509 -req -in {name}.csr -CA ca.crt -CAkey ca.key -CAcreateserial -days 2 -extfile names -out {name}.crt"
            ));
        }
        Some(made)
    }

    fn openssl(&self, arguments: &str) {
        let mut command = Command::new("openssl");
        command
            .args(arguments.split(' '))
            .current_dir(self.folder());
        let status = command.stdout(Stdio::null()).stderr(Stdio::null()).status();
        assert!(
            status.expect("openssl runs").success(),
            "openssl {arguments}"
        );
    }

    fn folder(&self) -> &Path {
        self.0.path()
    }

    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.folder().join(name)
    }

    /// Returns the `tls` setting of an endpoint with these certificate files.
    pub(crate) fn settings(&self, keys: &[(&str, &str)]) -> String {
        let folder = self.folder().display();
        let entries = keys
            .iter()
            .map(|(key, name)| format!("{key}: '{folder}/{name}'"));
        entries.collect::<Vec<_>>().join(", ")
    }
}
