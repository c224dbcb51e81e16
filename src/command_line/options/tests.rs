//! The table of options, as clap reads it.

use std::collections::BTreeSet;

use clap::{CommandFactory as _, FromArgMatches as _};

use super::*;
use crate::command_line::Arguments;

fn given(line: &str) -> Options {
    let matches = Arguments::command()
        .try_get_matches_from(["cachebench"].into_iter().chain(line.split(' ')))
        .unwrap();
    Options::from_arg_matches(matches.subcommand().unwrap().1).unwrap()
}

#[test]
fn each_subcommand_that_a_row_names_has_the_option() {
    let program = Arguments::command();
    for row in ROWS {
        for taker in row.helps.iter().flat_map(|(takers, _)| takers.split(' ')) {
            let mut options = program.find_subcommand(taker).unwrap().get_arguments();
            assert!(
                options.any(|option| option.get_id() == row.names[0]),
                "{taker} {}",
                row.names[0]
            );
        }
    }
    let settings: BTreeSet<Setting> = ROWS.iter().map(|row| row.setting).collect();
    assert_eq!(settings.len(), ROWS.len());
}

#[test]
fn a_comma_divides_a_list_unless_it_belongs_to_a_value() {
    for (line, setting, expected) in [
        (
            "run w --capacity 16,128 --capacity 512",
            Setting::Capacity,
            &["16", "128", "512"][..],
        ),
        ("run w --clients 1,100", Setting::Clients, &["1", "100"]),
        ("run w --keys 1M,10M", Setting::Keys, &["1M", "10M"]),
        (
            "run w --rate 2k,closed",
            Setting::Rate,
            &["2000/s", "closed"],
        ),
        ("run w --rate 2k", Setting::Rate, &["2000/s"]),
        ("plan --ttl {a,b}:*=1h", Setting::Ttl, &["{a,b}:*=1h"]),
        ("bench --zipf 0.5 --zipf 0.90", Setting::Zipf, &["0.9"]),
    ] {
        assert_eq!(given(line).values(setting), expected, "{line}");
    }
}
