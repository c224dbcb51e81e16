//! Subcommands, options, directives, workload keys and JSON fields change only on purpose.

use std::collections::BTreeSet;
use std::fs;

use serde_json::{Value, json};

use super::{fixture_text, output_of, schema};
use crate::common::{Kind, Server};
use crate::tool::{Ending, cachebench};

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

/// Each subcommand, and each option after its subcommand.
fn options() -> BTreeSet<String> {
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
    present
}

/// Each workload key and JSON field, after the name of its schema.
fn fields() -> BTreeSet<String> {
    let help = help("schema");
    let lines = help.lines().take_while(|line| *line != "Options:");
    let documents =
        lines.filter_map(|line| Some(line.trim().strip_prefix("- ")?.split_once(':')?.0));
    let mut fields = BTreeSet::new();
    for name in documents {
        let paths = names_in(&schema(name));
        fields.extend(paths.iter().map(|path| format!("{name} {path}")));
    }
    fields
}

/// The snapshot makes each change of the interface visible in its commit.
#[test]
fn the_options_and_fields_are_those_of_the_snapshot() {
    let snapshot = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/interface.txt");
    let present = &options() | &fields();
    if std::env::var_os("UPDATE_DOCS").is_some() {
        let lines: Vec<&str> = present.iter().map(String::as_str).collect();
        fs::write(snapshot, lines.join("\n") + "\n").unwrap();
    }
    let text = fs::read_to_string(snapshot).unwrap();
    let listed: BTreeSet<String> = text.lines().map(str::to_owned).collect();
    assert!(
        present == listed,
        "gone: {:#?}\nnew: {:#?}\nIf that is intended, run `UPDATE_DOCS=1 cargo test --test cli promises::interface`. \
         What is gone needs an upgrade step in CHANGELOG.md.",
        &listed - &present,
        &present - &listed
    );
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
