//! Tests with a real PostgreSQL server. They print `SKIPPED: …` if it is not installed.

use std::time::Duration;

use super::*;
use crate::origin::{Calibration, Origin, Source};
use cachebench_loadgen::StopFlag;
use cachebench_model::plan::{self, Database, Template};
use cachebench_support::test_runtime::run;

/// Starts a server, or says that the test is skipped.
fn server() -> Option<Server> {
    match Server::start("postgres".as_ref(), &StopFlag::new()) {
        Err(OriginError::Setup(why)) if why.contains("install PostgreSQL") => {
            println!(
                "SKIPPED: the database behind the cache: PostgreSQL is not installed; scripts/peers.sh installs it"
            );
            None
        }
        server => Some(server.unwrap()),
    }
}

fn keys() -> KeySpace {
    KeySpace {
        name: Template::numbered("item:"),
        count: 50,
        spaces: Vec::new(),
    }
}

/// A user's database on `server` with the table `items`.
fn own(server: &Server, query: &str, update: &str) -> Result<Origin, OriginError> {
    let mut wire = login::open(server.address()).unwrap();
    wire.run(
        "CREATE TABLE IF NOT EXISTS items (id integer PRIMARY KEY, name text, weight numeric, data json, version integer);
         INSERT INTO items SELECT i, 'item:' || i, i / 4.0, '{\"a\": [1]}', 5 FROM generate_series(0, 49) i ON CONFLICT DO NOTHING",
    )
    .unwrap();
    let folder = &server.address().servers[0].host;
    let database = Database::Postgres {
        url: format!("postgres://postgres@/postgres?host={folder}"),
        password: String::new(),
        password_env: String::new(),
        query: query.to_owned(),
        update: update.to_owned(),
    };
    let plan = plan::Origin {
        database,
        connections: 2,
    };
    Origin::start(&plan, &keys(), 1, &StopFlag::new())
}

#[test]
fn the_shop_survives_a_restart_of_the_server() {
    let Some(mut server) = server() else { return };
    let database = Arc::new(Postgres::shop(&server, &keys()));
    let rows = shop::Rows::new(50, 1).unwrap();
    let mut session = database.connect().unwrap();
    let planned = Duration::from_millis(1);
    let calibration: Calibration =
        shop::build(&mut session, &rows, planned, &StopFlag::new()).unwrap();
    assert!(calibration.page_time > Duration::ZERO);
    assert!(session.name().unwrap().starts_with("PostgreSQL 1"));
    let pool = crate::origin::Pool::open(&Source::Postgres(database), 1).unwrap();
    run(async {
        let page = pool.page(7).await.result.unwrap();
        let body: serde_json::Value = serde_json::from_slice(&page.body).unwrap();
        assert_eq!((page.version, &body["product"]), (Some(1), &7.into()));
        assert!(body["rating"].is_f64() && body["rank"].is_u64(), "{body}");
        assert_eq!(pool.update(7).await.result.unwrap(), Some(2));
        server.restart_at(5432, &[]);
        let error = pool.page(7).await.result.unwrap_err();
        assert!(matches!(error, OriginError::Connection(_)), "{error}");
        assert_eq!(pool.page(7).await.result.unwrap().version, Some(2));
    });
}

#[test]
fn own_statements_get_the_number_or_the_name_of_the_key() {
    let Some(server) = server() else { return };
    let update = "UPDATE items SET version = version + 1 WHERE name = $1 RETURNING version";
    let origin = own(&server, "SELECT * FROM items WHERE id = $1", update).unwrap();
    let pool = origin.pool().unwrap();
    run(async {
        let page = pool.page(9).await.result.unwrap();
        let expected =
            r#"{"id":9,"name":"item:9","weight":2.2500000000000000,"data":{"a": [1]},"version":5}"#;
        assert_eq!(String::from_utf8_lossy(&page.body), expected);
        assert_eq!(pool.update(9).await.result.unwrap(), Some(6));
        assert_eq!(pool.page(9).await.result.unwrap().version, Some(6));
        assert_eq!(pool.update(50).await.result, Ok(None));
    });
    let read_only = own(&server, "SELECT id FROM items WHERE name = $1", "").unwrap();
    let pool = read_only.pool().unwrap();
    let page = run(pool.page(3)).result.unwrap();
    assert_eq!((page.version, &*page.body), (None, &b"{\"id\":3}"[..]));
    assert!(run(pool.update(3)).result.is_err());
}

#[test]
fn unusable_statements_are_explained() {
    let Some(server) = server() else { return };
    let error = |query| own(&server, query, "").unwrap_err().to_string();
    for (query, advice) in [
        (
            "SELECT * FROM absent WHERE id = $1",
            "create what is missing",
        ),
        (
            "SELECT * FROM items WHERE id = = $1",
            "correct the statement",
        ),
        ("SELECT * FROM items WHERE weight = $1", "numeric"),
        ("SELECT * FROM items", "`$1`"),
        (
            "DELETE FROM items WHERE id = $1 RETURNING id",
            "belongs in `update`",
        ),
    ] {
        let error = error(query);
        assert!(error.contains(advice), "{query}: {error}");
    }
}

#[test]
fn a_page_has_all_rows_of_the_query_or_none() {
    let Some(server) = server() else { return };
    let query = "SELECT id, id AS version FROM items WHERE id < $1 ORDER BY id DESC";
    let origin = own(&server, query, "").unwrap();
    assert_eq!(origin.warning(), None);
    let pool = origin.pool().unwrap();
    let page = run(pool.page(2)).result.unwrap();
    assert_eq!(
        *page.body,
        *br#"[{"id":1,"version":1},{"id":0,"version":0}]"#
    );
    assert_eq!(page.version, Some(1));
    assert_eq!(*run(pool.page(0)).result.unwrap().body, *b"[]");
    let empty = own(&server, "SELECT * FROM items WHERE id = $1 + 1000", "").unwrap();
    assert!(empty.warning().unwrap().contains("no row for key 0"));
}

/// A port on which nothing listens.
fn free_port() -> u16 {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.local_addr().unwrap().port()
}

fn wait_until(mut is_done: impl FnMut() -> bool) {
    let start = std::time::Instant::now();
    while !is_done() {
        assert!(start.elapsed() < Duration::from_secs(60), "time is up");
        std::thread::sleep(Duration::from_millis(20));
    }
}

fn address(text: &str, variables: &[(&str, &str)]) -> Address {
    let variables = variables
        .iter()
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    Address::parse(text, "", &Environment::of(variables)).unwrap()
}

/// A process that ends with this value.
struct Running(std::process::Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Starts PgBouncer with a single session on `server`, which it never cleans.
fn pooler(server: &Server, mode: &str, port: u16) -> Option<Running> {
    use std::os::unix::{fs::MetadataExt as _, process::CommandExt as _};
    let folder = std::path::Path::new(&server.address().servers[0].host);
    let settings = format!(
        "[databases]\npostgres = host={} user=postgres\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\n\
         unix_socket_dir =\nauth_type = any\npool_mode = {mode}\ndefault_pool_size = 1\nserver_reset_query =\n",
        folder.display()
    );
    std::fs::write(folder.join("pool.ini"), settings).unwrap();
    // It refuses to run as root, like the server that owns the folder.
    let owner = std::fs::metadata(folder).unwrap();
    let started = ["pgbouncer", "/usr/sbin/pgbouncer"]
        .into_iter()
        .find_map(|program| {
            let mut command = std::process::Command::new(program);
            command
                .arg("-q")
                .arg(folder.join("pool.ini"))
                .uid(owner.uid())
                .spawn()
                .ok()
        });
    if started.is_none() {
        println!("SKIPPED: connections through a pooler: pgbouncer is not installed");
    }
    started.map(Running)
}

#[test]
fn nothing_remains_in_the_session_of_a_pooler() {
    const STATE: &str =
        "SELECT concat_ws(' ', pg_backend_pid(), (SELECT count(*) FROM pg_prepared_statements),
        (SELECT string_agg(name || '=' || setting, ' ' ORDER BY name) FROM pg_settings))";
    let Some(server) = server() else { return };
    drop(own(&server, "SELECT * FROM items WHERE id = $1", "").unwrap());
    for mode in ["session", "transaction", "statement"] {
        let port = free_port();
        let Some(_pooler) = pooler(&server, mode, port) else {
            return;
        };
        let url = format!("postgres://postgres@127.0.0.1:{port}/postgres");
        let shop = address(&format!("{url}?application_name=shop"), &[]);
        wait_until(|| login::open(&shop).is_ok());
        let state = || login::open(&shop).unwrap().run(STATE).unwrap();
        let before = state();
        let page = |query| {
            let database = Arc::new(Postgres::own(&url, "", query, "", &keys()).unwrap());
            database.open().unwrap().page(3)
        };
        let limit =
            page("SELECT current_setting('statement_timeout') AS t FROM items WHERE id = $1");
        assert_eq!(*limit.unwrap().body, *br#"{"t":"30s"}"#, "{mode}");
        let error = page("DELETE FROM items WHERE id = $1").unwrap_err();
        assert!(
            error.to_string().contains("may only read"),
            "{mode}: {error}"
        );
        assert_eq!(state(), before, "{mode}");
    }
}

#[cfg(feature = "tls")]
mod logins;
