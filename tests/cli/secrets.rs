//! Tests that passwords, control characters and formulas from files, arguments and servers do not leave the program.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpListener;

use serde_json::Value;

use crate::common::{Kind, Server, free_port};
use crate::tool::{Ending, Place, cachebench};

const PHASES: &str = "keys: { count: 10 }\nphases: [ save ]\n";

/// Runs a command line in the folder of `place`, and returns all that it prints.
fn printed(place: &Place, line: &str, code: i32) -> String {
    let mut command = cachebench();
    command.current_dir(place.folder()).args(line.split(' '));
    let ending = Ending::of(
        command
            .env("GITHUB_ACTIONS", "true")
            .env_remove("GITHUB_STEP_SUMMARY"),
    );
    let text = ending.stdout + &ending.stderr;
    assert_eq!(ending.code, Some(code), "{line}: {text}");
    text
}

#[test]
fn errors_about_arguments_show_no_password() {
    let place = Place::with(PHASES);
    for url in [
        "redis://:Hush@127.0.0.1:0",
        "redis://ann:Hush@Hush#Hush?Hush@127.0.0.1:0",
        "rediss://ann:1/?Hush@127.0.0.1:0",
        "redis://127.0.0.1:0/0?password=Hush&Hush",
        "redis://127.0.0.1:0/0?auth=Hush",
        "unix://ann:Hush/Hush@/absent",
        "redis://:Hush=Hush,Hush@127.0.0.1:0",
        "redis:/ann:Hush@127.0.0.1:0",
        "127.0.0.1:1,password=Hush/Hush=,ssl=True",
    ] {
        for line in [
            "check workload.yaml --target URL",
            "check workload.yaml --set target=URL",
            "check workload.yaml --set URL",
            "check workload.yaml --seed URL",
            "check workload.yaml --allow URL",
            "check URL --output-format json",
            "run workload.yaml URL",
            "capture URL",
            "plan URL",
            "report URL",
            "URL",
        ] {
            let text = printed(&place, &line.replace("URL", url), 2);
            assert!(!text.contains("Hush"), "{line}: {text}");
        }
    }
}

#[test]
fn a_password_in_the_wrong_place_is_not_repeated() {
    let place = Place::with(PHASES);
    let target = format!("127.0.0.1:{}", free_port());
    for password in ["hush", "HUSH", "Hush4711", "4711Hush!"] {
        let endpoint =
            format!("target: {{ endpoint: {{ url: {target}, password_env: {password} }} }}");
        fs::write(
            place.folder().join("named.yaml"),
            format!("{PHASES}{endpoint}\n"),
        )
        .unwrap();
        for line in [
            "run named.yaml",
            "run workload.yaml --target HOST --password-env SECRET",
            "run workload.yaml --target HOST --password-env=SECRET",
            "run workload.yaml --target HOST --password-env first SECRET",
            "run workload.yaml --target HOST --password-command SECRET",
            "run workload.yaml --quiet=SECRET",
            "bench HOST --password-env SECRET",
            "capture HOST --password-env SECRET",
            "capture HOST SECRET",
            "record --hash-key-env SECRET -- true",
            "redis-cli -p SECRET PING",
            "bench -p SECRET",
        ] {
            let line = line.replace("HOST", &target).replace("SECRET", password);
            let text = printed(&place, &line, 2);
            assert!(!text.contains(password), "{line}: {text}");
        }
    }
    for line in ["run workload.yaml --seed Hush4711", "Hush4711"] {
        let text = printed(&place, line, 2);
        assert!(
            text.contains("is shown as ***") && !text.contains("Hush"),
            "{text}"
        );
    }
    assert!(printed(&place, "run workload.yaml --seed many", 2).contains("'many'"));
}

/// Runs a command line with the password `Hush` in the environment variable `variable`.
fn with_password(place: &Place, line: &str, variable: &str) -> Ending {
    let mut command = cachebench();
    command.current_dir(place.folder()).args(line.split(' '));
    let ending = Ending::of(
        command
            .env_remove("REDISCLI_AUTH")
            .env_remove("VALKEYCLI_AUTH")
            .env(variable, "Hush"),
    );
    assert!(
        !(ending.stdout.clone() + &ending.stderr).contains("Hush"),
        "{line}"
    );
    ending
}

#[test]
fn every_way_to_give_a_password_logs_in() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    let mut prepare = redis::pipe();
    prepare
        .set("key", "value")
        .cmd("CONFIG")
        .arg(&["SET", "requirepass", "Hush"]);
    prepare.exec(&mut server.connect()).expect("a password");
    let place = Place::with(PHASES);
    let ending = |line: &str, variable: &str| {
        let line = line.replace("HOST", "127.0.0.1:PORT");
        with_password(
            &place,
            &line.replace("PORT", &server.port.to_string()),
            variable,
        )
    };
    for (index, (target, variable)) in [
        ("valkey://Hush@HOST", "OTHER"),
        ("HOST?password=Hush&protocol=3&db=2", "OTHER"),
        ("HOST", "REDISCLI_AUTH"),
        ("HOST", "VALKEYCLI_AUTH"),
        ("redis://default@HOST", "REDISCLI_AUTH"),
        ("redis://:wrong@HOST --password-env MINE", "MINE"),
    ]
    .into_iter()
    .enumerate()
    {
        let line = format!("run workload.yaml --out out{index} --target {target}");
        ending(&line, variable).must_be(0, &[]);
        let recording = place.folder().join(format!("out{index}/recording.json"));
        assert!(
            !fs::read_to_string(recording)
                .expect("a recording")
                .contains("Hush")
        );
    }
    ending(
        "gate workload.yaml --target HOST --password-env MINE --objective p99<60s",
        "MINE",
    )
    .must_be(0, &[]);
    let ping = ending("redis-cli -p PORT --password-env MINE PING", "MINE");
    assert_eq!(ping.stdout, "PONG\n");
    let mut both = place.command(&format!("redis-cli -p {} PING", server.port));
    both.envs([("VALKEYCLI_AUTH", "Hush"), ("REDISCLI_AUTH", "wrong")]);
    assert_eq!(Ending::of(&mut both).stdout, "PONG\n");
    ending("capture HOST --for 1s", "REDISCLI_AUTH").must_be(0, &[]);
    ending("run workload.yaml --target HOST", "OTHER").must_be(1, &["--password-env"]);
    ending(
        "run workload.yaml --target HOST --password-env Hush!",
        "OTHER",
    )
    .must_be(2, &["without `$`"]);
    ending("run workload.yaml --password-env MINE", "MINE").must_be(2, &["--target"]);
}

#[test]
fn servers_and_users_without_a_password_need_none() {
    let user = ["--user", "ann", "on", "nopass", "~*", "+@all"];
    let Some(server) = Server::start(Kind::Redis, &user) else {
        return;
    };
    let place = Place::with(PHASES);
    let run = |login: &str, variable: &str| {
        let line = format!(
            "run workload.yaml --out {variable} --target redis://{login}127.0.0.1:{}",
            server.port
        );
        with_password(&place, &line, variable).must_be(0, &[]);
    };
    run("", "REDISCLI_AUTH");
    let without_keys = redis::cmd("ACL")
        .arg(&["SETUSER", "default", "resetkeys"])
        .exec(&mut server.connect());
    without_keys.expect("ACL SETUSER");
    run("ann@", "OTHER");
}

#[test]
fn errors_about_a_workload_show_no_password() {
    for line in [
        "target: { endpoint: { url: redis://:Hush,Hush@host } }",
        "target: { embedded: { masterauth: Hush, hz: many } }",
        "target: { embedded: { requirepass: \"Hush Hush\" } }",
        "target: { embedded: { masterauht: Hush } }",
        "target: { endpoint: { url: redis://host, password_env: Hush! } }",
        "target: \"redis://:Hush@host",
        "compare: { masterauth: [Hush, Hush] }",
        "origin: { postgres: { url: host=db password=Hush sslmode=maybe, query: x } }",
        "origin: { postgres: { url: postgres://ann:Hush/Hush@db, query: x } }",
    ] {
        let place = Place::with(&format!("{PHASES}{line}\n"));
        for format in ["text", "json"] {
            let text = printed(
                &place,
                &format!("check workload.yaml --output-format {format}"),
                2,
            );
            assert!(text.contains("***") && !text.contains("Hush"), "{text}");
        }
    }
}

#[test]
fn results_contain_no_password_and_no_formula() {
    let place = Place::with(
        "target: { embedded: { masterauth: Hush1 } }\nkeys: { name: '={i}+0', count: 10 }\nphases: [ save ]\n\
         survival: { groups: { all: all } }\ncompare: { masterauth: [Hush2, Hush3] }\n",
    );
    let mut texts = Vec::from(
        [
            "check workload.yaml",
            "check workload.yaml --output-format json",
            "run workload.yaml --out out --set target.embedded.primaryauth=Hush4",
            "gate workload.yaml --baseline out --out gate --junit gate/a.xml --markdown gate/a.md",
        ]
        .map(|line| printed(&place, line, 0)),
    );
    texts.push(printed(
        &place,
        "check workload.yaml --set target.embedded.masterauth=Hush5",
        0,
    ));
    let files = glob::glob(&format!("{}/*/**/*.*", place.folder().display())).unwrap();
    let contents = files.map(|file| fs::read(file.unwrap()).unwrap());
    texts.extend(contents.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()));
    assert!(texts.len() > 13, "{}", texts.len());
    assert_eq!(texts.iter().find(|text| text.contains("Hush")), None);
    let table = fs::read_to_string(place.out().join("survival.csv")).unwrap();
    assert!(table.contains("\nmasterauth #2,1,1,'=1+0,"), "{table}");
}

#[test]
fn a_password_of_several_words_is_not_shown() {
    for line in [
        "serve --requirepass Hush Hush2",
        "serve --primaryauth=Hush Hush2",
    ] {
        let text = printed(&Place::with(PHASES), line, 2);
        assert!(
            text.contains("wrong number") && !text.contains("Hush"),
            "{text}"
        );
    }
}

#[test]
fn the_key_with_the_original_directives_gets_no_password() {
    let Some(server) = Server::start(Kind::Redis, &["--masterauth", "Hush1"]) else {
        return;
    };
    let mut monitor = server.connect();
    redis::cmd("MONITOR").exec(&mut monitor).unwrap();
    let place = Place::with(&format!(
        "{PHASES}compare: {{ masterauth: [Hush2], maxmemory-samples: [7] }}\n"
    ));
    let line = format!(
        "run workload.yaml --out out --allow config --target {}",
        server.url()
    );
    printed(&place, &line, 0);
    redis::cmd("ECHO")
        .arg("the end")
        .exec(&mut server.connect())
        .unwrap();
    let commands = std::iter::repeat_with(|| format!("{:?}", monitor.recv_response().unwrap()));
    let writes: String = commands
        .take_while(|command| !command.contains("the end"))
        .filter(|command| command.contains("cachebench:settings"))
        .collect();
    assert!(
        writes.contains("maxmemory-samples") && !writes.contains("Hush"),
        "{writes}"
    );
}

/// What a text must not do to a terminal or to the log of a CI job.
const MISCHIEF: &str = "\x1b[2J\x1b]0;title\x07\r\n::error::forged ##[error]forged";

fn assert_harmless(text: &str) {
    let is_command =
        |line: &str| line.trim_start().starts_with("::error::") || line.contains("##[");
    assert!(text.contains("forged"), "{text}");
    assert!(
        !text.contains(['\x1b', '\x07', '\r']) && !text.lines().any(is_command),
        "{text}"
    );
}

#[test]
fn the_error_of_a_server_is_only_text() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let error = MISCHIEF.replace("\r\n", "\r");
            while stream.read(&mut [0; 1024]).is_ok_and(|count| count > 0) {
                let _ = write!(
                    stream,
                    "-ERR unknown command 'AUTH', with args beginning with: 'hush' {error}\r\n"
                );
            }
        }
    });
    let line = format!("run workload.yaml --target redis://:hush@127.0.0.1:{port}");
    let text = printed(&Place::with(PHASES), &line, 1);
    assert_harmless(&text);
    assert!(text.contains("beginning with: '***'"), "{text}");
}

#[test]
fn the_texts_of_files_are_only_text() {
    let place = Place::with(PHASES);
    printed(&place, "run workload.yaml --out out", 0);
    let file = place.out().join("recording.json");
    let mut recording: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    recording["warnings"] = serde_json::json!([{ "text": MISCHIEF }]);
    for text in [
        "/server/name",
        "/plan/cells/0/plan/question",
        "/cells/0/label",
        "/machine/processor",
    ] {
        *recording.pointer_mut(text).unwrap() = MISCHIEF.into();
    }
    fs::write(file, recording.to_string()).unwrap();
    assert_harmless(&printed(&place, "report out", 0));
    let page = place.text("out/report.html");
    assert!(page.contains("forged") && !page.contains(['\x1b', '\x07', '\r']));
    fs::write(
        place.workload(),
        format!("{PHASES}{}: 1\n", Value::from(MISCHIEF)),
    )
    .unwrap();
    assert_harmless(&printed(&place, "check workload.yaml", 2));
}

/// All that a command prints, and writes into `out`.
fn published(place: &Place, line: &str, code: i32) -> String {
    let mut text = printed(place, line, code);
    for file in fs::read_dir(place.out()).into_iter().flatten() {
        text += &fs::read_to_string(file.unwrap().path()).unwrap_or_default();
    }
    text
}

#[test]
fn a_check_stores_counts_and_no_values() {
    let server = Server::start(Kind::Cachebench, &[]).unwrap();
    server.ask::<()>("SET session:0 rosebud");
    let place = Place::with(
        "keys: { existing: true, name: 'session:{i}', count: 3 }\nphases: [read: { operations: { get: { check: '!= nil' } } }]",
    );
    let text = published(
        &place,
        &format!("run workload.yaml --out out --target {}", server.url()),
        0,
    );
    assert!(text.contains("1 expected and 2 other replies") && !text.contains("rosebud"));
}

#[test]
fn results_have_no_value_and_no_name_of_another_application() {
    let server = Server::start(Kind::Cachebench, &[]).unwrap();
    server.ask::<()>("MSET session:rosebud rosebud other rosebud-1");
    let found = "{ existing: { match: 'session:*' }, count: 1 }";
    for (keys, command, expected) in [
        (found, "GET {key}", "“(7 B)” once"),
        (found, "STRLEN {key}", "“7” once"),
        (found, "GETRANGE {key} a b", "not an integer"),
        ("1", "KEYS session:*", "“(15 B)” once"),
        (
            "1",
            "EVAL_RO return{{ok=redis.call(ARGV[1],ARGV[2])}} 0 GET other",
            "“(9 B)” once",
        ),
        (
            "1",
            "EVAL_RO return{{err=redis.call(ARGV[1],ARGV[2])..ARGV[3]}} 0 GET other ' x'",
            "(error)",
        ),
        (
            "1",
            "EVAL_RO error(redis.call(ARGV[1],ARGV[2])) 0 GET other",
            "a script can quote",
        ),
    ] {
        let place = Place::with(&format!(
            "keys: {keys}\nphases: [mix: {{ count: 1, operations: {{ look: {{ send: \"{command}\", count_replies: true }} }} }}]"
        ));
        let line = format!(
            "run workload.yaml --out out --allow scripts --target {}",
            server.url()
        );
        let text = published(&place, &line, 0);
        assert!(
            text.contains(expected) && !text.contains("rosebud"),
            "{command}: {text}"
        );
    }
}

#[test]
fn a_printed_workload_runs_with_the_variables_that_it_names() {
    // The second password is a word of the workload, and the port of its own address.
    let servers = [0, 1].map(|_| Server::start(Kind::Cachebench, &[]).unwrap());
    let passwords = ["Hush'},#1".to_owned(), servers[1].port.to_string()];
    let mut urls = Vec::new();
    for (server, password) in servers.iter().zip(&passwords) {
        let mut protect = redis::cmd("CONFIG");
        protect.arg(&["SET", "requirepass", password]);
        protect.exec(&mut server.connect()).unwrap();
        urls.push(format!("redis://:{password}@127.0.0.1:{}", server.port));
    }
    let [first, second] = [&urls[0], &urls[1]];
    let place = Place::with(PHASES);
    for line in [
        format!("bench {first} {second} -t set -n 1 -c 1"),
        format!("run workload.yaml --target {first} --target {second}"),
    ] {
        let workload = place
            .must_end(0, &format!("{line} --print-workload"))
            .stdout;
        assert!(
            !workload.contains("Hush") && !workload.contains("***"),
            "{workload}"
        );
        fs::write(place.folder().join("printed.yaml"), &workload).unwrap();
        let mut run = cachebench();
        run.current_dir(place.folder());
        run.args("run printed.yaml --repeat 1 --quiet --out out".split(' '));
        for (server, password) in servers.iter().zip(&passwords) {
            let ending = format!(
                " must have the password of redis://127.0.0.1:{}.",
                server.port
            );
            let note = workload.lines().find_map(|line| line.strip_suffix(&ending));
            run.env(note.unwrap().rsplit(' ').next().unwrap(), password);
        }
        Ending::of(&mut run).must_be(0, &[]);
    }
}

#[test]
fn the_text_of_an_outside_file_is_shown_only_with_permission() {
    let outside = Place::with("key=1,rosebud'");
    for (workload, code) in [
        (
            "phases: [read: { operations: 'EVAL return{{err=ARGV[1]}} 0 {script:link}' }]",
            0,
        ),
        ("phases: [read: { operations: 'EVAL {script:link} 0' }]", 0),
        (
            "values: { file: link }\nphases: [save, read: { operations: { get: { count_replies: true } } }]",
            0,
        ),
        ("values: { histogram: { file: link } }\nphases: [save]", 2),
        (
            "phases: [replay: { file: link, format: csv, columns: { key: id } }]",
            2,
        ),
    ] {
        let place = Place::with(&format!("keys: 2\n{workload}"));
        std::os::unix::fs::symlink(outside.workload(), place.folder().join("link")).unwrap();
        let text = published(&place, "run workload.yaml --out out", code);
        assert!(
            !text.contains("rosebud") && text.contains("--allow files"),
            "{workload}"
        );
        assert!(
            published(&place, "run workload.yaml --out out --allow files", code)
                .contains("rosebud"),
            "{workload}"
        );
    }
}
