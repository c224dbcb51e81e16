//! Does what `docs/tutorial.md` says, in an empty folder.

use crate::tool::{Ending, Place, cachebench};

const PAGE: &str = include_str!("../../docs/tutorial.md");

fn words(line: &str) -> impl Iterator<Item = &str> {
    let parts = line.split('"').enumerate();
    parts
        .flat_map(|(place, part)| part.split(move |one| one == ' ' && place % 2 == 0))
        .filter(|word| !word.is_empty())
}

#[test]
fn the_commands_of_the_tutorial_end_as_it_says() {
    let place = Place::with("");
    for part in PAGE.split("Save this as `").skip(1) {
        let (name, rest) = part.split_once('`').unwrap();
        let examples = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("workloads");
        assert!(!examples.join(name).exists(), "{name} is also an example");
        let text = rest
            .split("```")
            .nth(1)
            .unwrap()
            .strip_prefix("yaml")
            .unwrap();
        std::fs::write(place.folder().join(name), text).unwrap();
    }
    let lines = PAGE
        .lines()
        .filter_map(|line| line.strip_prefix("    cachebench "));
    let printed = Vec::from_iter(lines.map(|line| {
        let (line, code) = line.split_once("# exit code ").unwrap_or((line, "0"));
        let ending = Ending::of(cachebench().current_dir(place.folder()).args(words(line)));
        ending.must_be(code.parse().unwrap(), &[]);
        ending.stdout.replace('\n', " ")
    }));
    assert_eq!(printed.len(), 16);
    for (step, words) in [
        (0, "70.3%"),
        (2, "allkeys-lfu"),
        (3, "For 80% hits you need"),
        (5, "PASSED"),
        (6, "FAILED"),
        (7, "allkeys-lfu had the highest hit ratio"),
        (8, "kept the most"),
        (9, "long before its TTL of 1 d"),
        (10, "The peak memory"),
        (11, "The peak memory"),
        (12, "ttl 15m"),
        (13, "single_flight true"),
        (14, "kill master 1"),
        (15, "p99"),
    ] {
        assert!(printed[step].contains(words), "{}", printed[step]);
    }
}
