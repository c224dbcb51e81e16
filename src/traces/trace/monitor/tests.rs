//! Tests the logs of other servers, long commands, and logs that contain a capture.

use std::io::Cursor;

use super::*;
use crate::trace::survey::Survey;
use crate::trace::{Format, Trace};

fn open(log: &str) -> Trace {
    Trace::new("t", Cursor::new(log.to_owned()), &Format::Monitor).unwrap()
}

fn read<T>(trace: &mut Trace, describe: impl Fn(&Request<'_>, &[Vec<u8>]) -> T) -> Vec<T> {
    let next = || {
        let request = trace.next().unwrap()?;
        let Action::Command(words) = request.action else {
            panic!("no command")
        };
        Some(describe(&request, words))
    };
    std::iter::from_fn(next).collect()
}

fn joined(words: &[Vec<u8>]) -> String {
    String::from_utf8(words.join(&b' ')).unwrap()
}

fn line(port: u16, command: &str) -> String {
    format!(
        "1700000000.000001 [0 10.0.0.1:{port}] \"{}\"\n",
        command.replace(' ', "\" \"")
    )
}

fn lines_of(port: u16, commands: &str) -> String {
    commands
        .split(',')
        .map(|command| line(port, command))
        .collect()
}

fn traffic(log: &str) -> String {
    read(&mut open(log), |_, words| joined(words)).join(",")
}

const GROUP: &str =
    "RANDOMKEY,INFO stats,OBJECT IDLETIME k,OBJECT REFCOUNT k,MEMORY USAGE k,PTTL k,INFO stats";
const APPLICATION: &str = "PTTL k,TYPE k,STRLEN k,GET k";

#[test]
fn sampling_is_removed_wherever_the_log_begins() {
    for group in [
        GROUP,
        "INFO stats,READONLY,OBJECT IDLETIME j,OBJECT IDLETIME k,INFO stats",
        "RANDOMKEY,SELECT 0,INFO stats,MEMORY USAGE k,PTTL k,INFO stats",
        "RANDOMKEY,INFO stats,MEMORY USAGE k SAMPLES 100,PTTL k,INFO stats",
        "SCAN 0 COUNT 2,INFO stats,PTTL j,PTTL k,INFO stats",
    ] {
        let commands: Vec<_> = group.split(',').collect();
        for first in (0..commands.len())
            .filter(|first| !["SELECT 0", "READONLY"].contains(&commands[*first]))
        {
            let log = [
                lines_of(1, &commands[first..].join(",")),
                line(3, "INFO"),
                lines_of(2, APPLICATION),
                lines_of(1, group),
                line(3, "INFO"),
                line(4, "PTTL lock"),
                lines_of(1, "INFO memory,TYPE k"),
            ];
            assert_eq!(
                traffic(&log.concat()),
                format!("{APPLICATION},PTTL lock"),
                "{group} from {first}"
            );
        }
    }
}

#[test]
fn an_application_with_the_address_of_the_sampler_keeps_its_commands() {
    let log = format!("RANDOMKEY,GET a,{GROUP},{APPLICATION},TYPE k,OBJECT ENCODING k");
    assert_eq!(traffic(&lines_of(1, &log)), format!("GET a,{APPLICATION}"));
}

#[test]
fn an_application_that_inspects_keys_is_no_sampler() {
    let log = "RANDOMKEY,TYPE k,OBJECT ENCODING k,MEMORY USAGE k,PTTL k,INFO";
    assert_eq!(traffic(&lines_of(1, log)), log);
}

#[test]
fn held_commands_come_before_the_error_of_a_later_line() {
    let mut trace = open(&(line(1, "PTTL k") + "damaged\n" + &line(1, "GET k")));
    assert!(trace.next().unwrap().is_some());
    assert!(trace.next().unwrap_err().to_string().contains("record 2"));
}

#[test]
fn the_times_of_each_server_are_read_exactly() {
    let forms: [fn(u64) -> String; 3] = [
        |micros| format!("{micros:06} [0"),
        |micros| format!("{micros} [__namespace"),
        |micros| format!("{micros}6 [0"),
    ];
    // All end with 6, and the first 2,000 have six decimals on Dragonfly too.
    let later = [999_996, 1_000_006, 1_000_916, 1_020_006, 1_500_006];
    let times: Vec<u64> = (12_346..).step_by(10).take(2000).chain(later).collect();
    let expected: Vec<_> = times.iter().map(|time| (time - times[0]) * 1000).collect();
    for form in forms {
        let line = |time: &u64| {
            format!(
                "170000000{}.{} 10.0.0.1:5] \"GET\" \"a\"\n",
                time / 1_000_000,
                form(time % 1_000_000)
            )
        };
        let log: String = times.iter().map(line).collect();
        assert_eq!(read(&mut open(&log), |request, _| request.at_ns), expected);
        let survey = Survey::of(
            "t",
            &|| Ok(Box::new(Cursor::new(log.clone()))),
            &Format::Monitor,
        )
        .unwrap();
        assert_eq!((survey.parts.len(), survey.sorted), (1, None));
    }
}

#[test]
fn kvrocks_has_namespaces_and_two_more_escapes() {
    let log = ["shop", "blog", "shop"]
        .map(|name| format!("1700000000.5 [{name} 10.0.0.1:5] \"get\" \"\\v\\f\"\n"));
    let keys = read(&mut open(&log.concat()), |request, words| {
        (request.database, words[1].clone())
    });
    assert_eq!(keys, [0, 1, 0].map(|database| (database, vec![0x0b, 0x0c])));
}

#[test]
fn a_long_command_is_divided_or_left_out() {
    let pairs = " \"f\" \"v\"".repeat(WORDS_MAX / 2);
    let log = ["HSET h", "MSET", "XADD s *"]
        .map(|start| format!("{}{pairs}\n", line(1, start).trim_end()));
    let mut trace = open(&(log.concat() + &line(1, "SET a 1")));
    let expected = [
        ("HSET h f", WORDS_MAX),
        ("HSET h f", 4),
        ("MSET f v", WORDS_MAX - 1),
        ("MSET f v", 3),
        ("SET a 1", 3),
    ];
    assert_eq!(
        read(&mut trace, |_, words| (joined(&words[..3]), words.len())),
        expected.map(|(start, words)| (start.to_owned(), words))
    );
    assert!(trace.gaps().unwrap().contains("lack 1 command "));
}

#[test]
fn any_text_may_follow_a_log_but_not_interrupt_it() {
    let get = line(1, "GET a");
    let ended = format!("OK\n{get}command terminated with exit code 124\nConnection closed.\n");
    let mut trace = open(&ended.repeat(2));
    assert_eq!(read(&mut trace, |_, words| joined(words)), ["GET a"; 2]);
    assert_eq!(trace.skipped_lines(), 4);
    let mut trace = open(&(ended + &get));
    assert!(trace.next().unwrap().is_some());
    let error = trace.next().err().unwrap().to_string();
    assert!(error.contains("does not start with a time"), "{error}");
}
