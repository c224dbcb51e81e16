//! Logs in to a real server with the addresses of psql. Where psql is installed, it must come to the same result.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::path::Path;
use std::process::{Command, Stdio};

use super::*;

const RULES: &str = "local all all trust
hostssl all tls 127.0.0.1/32 scram-sha-256
hostnossl all plain 127.0.0.1/32 password
hostssl all card 127.0.0.1/32 cert
host all old,ann 127.0.0.1/32 md5
";

/// The password of `ann` has a ligature, which SASLprep turns into two letters.
const USERS: &str =
    "CREATE USER tls PASSWORD 'p@s/ :x'; CREATE USER plain PASSWORD 'x'; CREATE USER card;
    CREATE USER ann PASSWORD 'ﬁx'; SET password_encryption = md5; CREATE USER old PASSWORD 'x'";

/// Says who is logged in, and whether the connection is encrypted.
const WHO: &str = "SELECT user || ' ' || ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()";

/// Creates certificates as the manual of PostgreSQL does. `own` is self-signed, and the others are signed by `ca`.
const CERTIFICATES: &str = "set -e
    new() { name=$1 subject=$2; shift 2
        openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout $name.key -subj /CN=$subject \"$@\"; }
    sign() { name=$1 subject=$2; shift 2
        new $name $subject | openssl x509 -req -CA ca.crt -CAkey ca.key -set_serial 2 -days 2 -out $name.crt \"$@\"; }
    new ca authority -x509 -out ca.crt; new other authority -x509 -out other.crt; new own localhost -x509 -sha384 -out own.crt
    echo subjectAltName=DNS:localhost > names
    sign bare localhost; sign named unused -extfile names; sign card card -extfile names
    chmod 600 *.key";

/// A server with TLS on a TCP port.
struct Listening {
    server: Server,
    folder: String,
    port: u16,
}

impl Listening {
    fn start() -> Option<Self> {
        let server = server()?;
        let folder = server.address().servers[0].host.clone();
        let mut shell = Command::new("sh");
        let made = shell
            .args(["-c", CERTIFICATES])
            .current_dir(&folder)
            .output()
            .unwrap();
        if made.status.code() == Some(127) {
            println!("SKIPPED: logins to PostgreSQL: openssl is not installed");
            return None;
        }
        assert!(made.status.success(), "{made:?}");
        login::open(server.address()).unwrap().run(USERS).unwrap();
        fs::write(Path::new(&folder).join("data/pg_hba.conf"), RULES).unwrap();
        Some(Self {
            server,
            folder,
            port: free_port(),
        })
    }

    /// Starts the server again with the certificate `name`.
    fn show(&mut self, name: &str) {
        let Self {
            server,
            folder,
            port,
        } = self;
        let owner = fs::metadata(&folder).unwrap().uid();
        chown(format!("{folder}/{name}.key"), Some(owner), None).unwrap();
        let settings = [
            "listen_addresses=127.0.0.1".to_owned(),
            "ssl=on".to_owned(),
            format!("ssl_cert_file={folder}/{name}.crt"),
            format!("ssl_key_file={folder}/{name}.key"),
            format!("ssl_ca_file={folder}/ca.crt"),
        ];
        server.restart_at(*port, &settings);
    }

    /// Logs in with `text`, in which `PORT` and `DIR` are replaced. The error in `expected` is a part of the message.
    fn check(&self, text: &str, variables: &[(&str, &str)], expected: Result<&str, &str>) {
        let port = self.port.to_string();
        let text = text.replace("PORT", &port).replace("DIR", &self.folder);
        let usual = [
            ("HOME", self.folder.as_str()),
            ("PGPORT", &port),
            ("PGDATABASE", "postgres"),
        ];
        let variables = [&usual, variables].concat();
        let address = address(&text, &variables);
        let who = login::open(&address).and_then(|mut wire| wire.run(WHO));
        match (who, expected) {
            (Ok(who), _) => assert_eq!(Ok(who.unwrap().as_str()), expected, "{text}"),
            (Err(failure), _) => {
                let error = connection_error(&address, &failure).to_string();
                assert!(
                    expected.is_err_and(|part| error.contains(part)),
                    "{text}: {error}"
                );
            }
        }
        let mut psql = Command::new(self.server.program("psql"));
        psql.env_clear()
            .envs(variables)
            .args(["-wXAtc", WHO, &text])
            .stderr(Stdio::null());
        if let Ok(output) = psql.output() {
            let who = String::from_utf8_lossy(&output.stdout);
            assert_eq!(who.trim(), expected.unwrap_or_default(), "psql {text}");
        }
    }
}

#[test]
fn the_addresses_of_psql_work() {
    let Some(mut server) = Listening::start() else {
        return;
    };
    server.show("own");
    for (text, expected) in [
        (
            "postgres://tls:p%40s%2F%20%3Ax@127.0.0.1:PORT/postgres",
            Ok("tls true"),
        ),
        (
            "host=localhost user=tls password='p@s/ :x' sslmode=allow",
            Ok("tls true"),
        ),
        (
            "host=localhost user=tls password='p@s/ :x' channel_binding=require",
            Ok("tls true"),
        ),
        (
            "host=localhost user=tls password='p@s/ :x' sslmode=disable",
            Err("pg_hba.conf"),
        ),
        (
            "postgres://tls:wrong@localhost",
            Err("check the user and the password"),
        ),
        (
            "postgres://tls:wrong@localhost?sslmode=allow",
            Err("check the user and the password"),
        ),
        ("postgres://tls@localhost", Err("PGPASSWORD")),
        (
            "postgres://plain:x@localhost?sslmode=prefer",
            Ok("plain false"),
        ),
        (
            "postgres://plain:x@localhost?sslmode=require",
            Err("pg_hba.conf"),
        ),
        ("postgres://old:x@localhost?sslmode=allow", Ok("old false")),
        (
            "postgres://old:x@localhost?channel_binding=require",
            Err("channel binding"),
        ),
        ("postgres://ann:ﬁx@localhost", Ok("ann true")),
        (
            "postgresql://?host=localhost&port=PORT&user=old&password=x&connect_timeout=60&application_name=a",
            Ok("old true"),
        ),
        (
            "host=db.invalid hostaddr=127.0.0.1 user=old password=x options='-c geqo=off' keepalives=1",
            Ok("old true"),
        ),
        (
            "host=DIR/absent,localhost user=old password=x target_session_attrs=read-write",
            Ok("old true"),
        ),
        (
            "postgres://old:x@localhost?target_session_attrs=standby",
            Err("is not standby"),
        ),
        ("postgres://old@/?host=DIR&sslmode=require", Ok("old false")),
        (
            "host=localhost user=card sslcert=DIR/card.crt sslkey=DIR/card.key",
            Ok("card true"),
        ),
    ] {
        server.check(text, &[], expected);
    }
}

#[test]
fn variables_and_files_fill_in_what_the_address_leaves_open() {
    let Some(mut server) = Listening::start() else {
        return;
    };
    server.show("own");
    let variables = [
        ("PGHOST", "localhost"),
        ("PGUSER", "old"),
        ("PGPASSWORD", "x"),
        ("PGSSLMODE", "disable"),
    ];
    server.check("postgres://", &variables, Ok("old false"));
    let home = Path::new(&server.folder);
    fs::write(
        home.join(".pg_service.conf"),
        "[a]\nuser=old\n[shop]\nhost=localhost\nuser=tls\n",
    )
    .unwrap();
    fs::write(
        home.join(".pgpass"),
        "*:*:*:old:x\nlocalhost:*:postgres:tls:p@s/ \\:x\n",
    )
    .unwrap();
    for (mode, expected) in [(0o644, Err("0600")), (0o600, Ok("tls true"))] {
        fs::set_permissions(home.join(".pgpass"), fs::Permissions::from_mode(mode)).unwrap();
        server.check("service=shop", &[], expected);
    }
}

#[test]
fn certificates_are_checked_as_psql_checks_them() {
    let Some(mut server) = Listening::start() else {
        return;
    };
    for (name, root) in [("own", "own"), ("bare", "ca"), ("named", "ca")] {
        server.show(name);
        for (host, mode, root, expected) in [
            ("localhost", "verify-full", root, Ok("ann true")),
            ("127.0.0.1", "verify-full", root, Err("use a host name")),
            ("127.0.0.1", "verify-ca", root, Ok("ann true")),
            ("localhost", "verify-ca", "other", Err("give the authority")),
            ("localhost", "verify-ca", "absent", Err("absent.crt")),
            ("localhost", "require", "other", Err("give the authority")),
            ("localhost", "require", "absent", Ok("ann true")),
        ] {
            let text =
                format!("postgres://ann:fix@{host}?sslmode={mode}&sslrootcert=DIR/{root}.crt");
            server.check(&text, &[], expected);
        }
    }
}
