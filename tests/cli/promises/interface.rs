//! Subcommands, options, directives, workload keys and JSON fields of the releases.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{fixture_json, fixture_text, output_of, schema, text_of_release};
use crate::common::{Kind, Server};
use crate::tool::{Ending, cachebench};

/// The arguments before `--help` are parsed, but nothing is started. This also finds options that the help no longer shows.
#[test]
fn every_subcommand_and_option_is_accepted() {
    let ending = |line: &str| Ending::of(cachebench().args(line.split(' ')));
    for line in fixture_text("command_lines.txt").lines() {
        let Ending { code, stderr, .. } = ending(line);
        assert_eq!(code, Some(0), "cachebench {line}\n{stderr}");
    }
    ending("run --gone --help").must_be(2, &["--gone"]);
    ending("schema gone --help").must_be(2, &["gone"]);
}

#[test]
fn the_server_has_every_directive() {
    let server = Server::start(Kind::Cachebench, &[]).unwrap();
    let mut connection = server.connect();
    for name in fixture_text("server/directives.txt").lines() {
        let mut get = redis::cmd("CONFIG");
        let reply: Vec<String> = get.arg("GET").arg(name).query(&mut connection).unwrap();
        assert_eq!(reply.first().map(String::as_str), Some(name));
    }
}

#[test]
fn every_workload_key_and_json_field_is_still_in_its_schema() {
    for (name, old) in fixture_json("schemas.json").as_object().unwrap() {
        let (old, new) = (names_in(old), names_in(&schema(name)));
        assert!(old.len() > 1, "{name}");
        let gone: Vec<_> = old.difference(&new).collect();
        assert!(gone.is_empty(), "`schema {name}` has lost {gone:#?}");
    }
}

fn help(subcommand: &str) -> String {
    let ending = Ending::of(cachebench().arg("help").args(subcommand.split_whitespace()));
    ending.must_be(0, &[]);
    ending.stdout
}

#[test]
fn each_short_help_fits_on_two_screens_and_names_only_options_that_exist() {
    let options = |text: &str| -> BTreeSet<String> {
        let lines = text.lines().filter(|line| !line.starts_with("       "));
        let words = lines.flat_map(|line| {
            line.split_whitespace()
                .take_while(|word| word.starts_with('-'))
        });
        words
            .map(|word| word.split([',', '[', '=']).next().unwrap().to_owned())
            .collect()
    };
    let all = help("");
    let listed = all
        .lines()
        .skip_while(|line| !line.starts_with("Usage:"))
        .take_while(|line| *line != "Options:");
    let names = listed.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    for name in names.filter(|name| !["", "help", "serve"].contains(name)) {
        let short = Ending::of(cachebench().env("COLUMNS", "80").args([name, "-h"]));
        short.must_be(0, &[]);
        let rows: usize = short
            .stdout
            .lines()
            .map(|line| line.chars().count().div_ceil(80).max(1))
            .sum();
        assert!(rows <= 48, "{name}: {rows}");
        let (named, known) = (options(&short.stdout), options(&help(name)));
        assert!(named.is_subset(&known), "{name}: {:?}", &named - &known);
    }
}

fn must_be_listed(present: &BTreeSet<String>, listed: &BTreeSet<String>, list: &str) {
    let gone: Vec<_> = listed.difference(present).collect();
    let new: Vec<_> = present.difference(listed).collect();
    assert!(
        gone.is_empty() && new.is_empty(),
        "gone: {gone:#?}\nto be listed in tests/fixtures/unreleased/{list}: {new:#?}"
    );
}

#[test]
fn the_options_are_those_that_are_listed() {
    let mut present = BTreeSet::new();
    let all = help("");
    let lines = all
        .lines()
        .skip_while(|line| !line.starts_with("Usage:"))
        .skip(1);
    let lines = lines
        .take_while(|line| *line != "Options:")
        .filter(|line| line.starts_with("  ") && !line.starts_with("   "));
    for subcommand in lines.filter_map(|line| line.split_whitespace().next()) {
        present.insert(subcommand.to_owned());
        // The lines of a description are indented further.
        for line in help(subcommand)
            .lines()
            .filter(|line| line.starts_with("  ") && !line.starts_with("       "))
        {
            for word in line
                .split_whitespace()
                .take_while(|word| word.starts_with('-'))
            {
                let option = word
                    .split(|letter: char| !letter.is_alphanumeric() && !"-_".contains(letter))
                    .next();
                present.insert(format!("{subcommand} {}", option.unwrap()));
            }
        }
    }
    // The help shows only the newer name of these.
    for old in [
        "fit --server",
        "plan --server",
        "simulate --server",
        "gate --cell",
        "trend --cell",
        "capture --rate",
        "compare --allow",
        "cluster --set",
        "export --to",
    ] {
        let ending = Ending::of(cachebench().args(old.split(' ')));
        ending.must_be(2, &["a value is required"]);
        assert!(present.insert(old.to_owned()), "{old}");
    }
    let listed = [
        "5480c5a",
        "be9712d",
        "297e3729",
        "909446b0",
        "fda3925a",
        "a6fdd486",
        "unreleased",
    ]
    .map(|release| text_of_release(release, "options.txt"));
    must_be_listed(
        &present,
        &listed.concat().lines().map(str::to_owned).collect(),
        "options.txt",
    );
}

#[test]
fn the_workload_keys_and_json_fields_are_those_that_are_listed() {
    let fields = |name: &str, schema: &Value| -> Vec<String> {
        names_in(schema)
            .iter()
            .map(|path| format!("{name} {path}"))
            .collect()
    };
    let released: Value =
        serde_json::from_str(&text_of_release("5480c5a", "schemas.json")).unwrap();
    let released = released.as_object().unwrap().iter();
    let mut listed: BTreeSet<_> = released
        .flat_map(|(name, schema)| fields(name, schema))
        .collect();
    let later = [
        "be9712d",
        "297e3729",
        "909446b0",
        "fda3925a",
        "a6fdd486",
        "unreleased",
    ]
    .map(|release| text_of_release(release, "fields.txt"));
    listed.extend(later.concat().lines().map(str::to_owned));
    let help = help("schema");
    let documents = help.lines().take_while(|line| *line != "Options:");
    let documents =
        documents.filter_map(|line| Some(line.trim().strip_prefix("- ")?.split_once(':')?.0));
    let present = documents
        .flat_map(|name| fields(name, &schema(name)))
        .collect();
    must_be_listed(&present, &listed, "fields.txt");
}

#[test]
fn the_json_of_simulate_and_plan_has_a_version_and_a_schema() {
    for (name, line) in [
        ("simulation", "simulate flood.yaml"),
        ("plan", "plan keys.json --traffic 2x"),
    ] {
        let (output, schema) = (output_of(line), schema(name));
        assert_eq!(output["schema"], format!("cachebench.{name}/1"));
        jsonschema::validate(&schema, &output).unwrap();
        for field in output.as_object().unwrap().keys() {
            assert!(schema["properties"].get(field).is_some(), "{name}.{field}");
        }
    }
}

#[test]
fn the_names_of_a_schema_are_found_behind_references() {
    let schema = json!({
        "properties": { "phases": { "items": { "$ref": "#/definitions/Phase" } } },
        "definitions": { "Phase": { "anyOf": [
            { "const": "pause" },
            { "properties": { "parallel": { "$ref": "#/definitions/Phase" } } },
        ] } },
    });
    let expected = [".phases", ".phases[].parallel", ".phases[]=\"pause\""];
    assert_eq!(names_in(&schema), expected.map(str::to_owned).into());
}

/// The path of each field and of each listed value that a JSON Schema describes.
fn names_in(schema: &Value) -> BTreeSet<String> {
    let mut walk = Walk {
        root: schema,
        entered: Vec::new(),
        names: BTreeSet::new(),
    };
    walk.visit(schema, "");
    walk.names
}

struct Walk<'a> {
    root: &'a Value,
    /// The references that lead to the present place. A type may contain itself.
    entered: Vec<&'a str>,
    names: BTreeSet<String>,
}

impl<'a> Walk<'a> {
    fn visit(&mut self, schema: &'a Value, path: &str) {
        for (keyword, value) in schema.as_object().into_iter().flatten() {
            let list = value.as_array();
            let each = list.map_or(std::slice::from_ref(value), Vec::as_slice);
            match keyword.as_str() {
                "$ref" => self.follow(value.as_str().expect("a reference"), path),
                "properties" => {
                    for (name, field) in value.as_object().expect("fields") {
                        self.names.insert(format!("{path}.{name}"));
                        self.visit(field, &format!("{path}.{name}"));
                    }
                }
                "const" | "enum" => {
                    let values = each.iter().map(|one| format!("{path}={one}"));
                    self.names.extend(values);
                }
                "additionalProperties" => self.visit(value, &format!("{path}.*")),
                "items" => each
                    .iter()
                    .for_each(|one| self.visit(one, &format!("{path}[]"))),
                "anyOf" | "oneOf" | "allOf" => each.iter().for_each(|one| self.visit(one, path)),
                _ => {}
            }
        }
    }

    fn follow(&mut self, reference: &'a str, path: &str) {
        if !self.entered.contains(&reference) {
            self.entered.push(reference);
            let target = self.root.pointer(reference.trim_start_matches('#'));
            self.visit(target.expect("a definition"), path);
            self.entered.pop();
        }
    }
}
