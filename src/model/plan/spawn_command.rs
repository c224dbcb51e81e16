//! The arguments and the environment of a server program that cachebench starts.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use cachebench_support::mask;

/// What a spawned program gets besides its configuration file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SpawnCommand {
    /// Its arguments, with placeholders such as `{port}`.
    pub args: Vec<String>,
    /// The variables that are added to its environment. Results have only their names.
    pub env: BTreeMap<String, String>,
    /// Checksums that show whether the values differ between runs. A variable that is named like a secret has none.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub env_checksums: BTreeMap<String, u16>,
}

impl SpawnCommand {
    pub const PORT: &str = "{port}";
    /// Another free port, as for the server behind a proxy.
    pub const SECOND_PORT: &str = "{port2}";
    pub const FOLDER: &str = "{folder}";
    pub const CONFIG: &str = "{config}";
    pub const PLACEHOLDERS: [&str; 4] = [Self::PORT, Self::SECOND_PORT, Self::FOLDER, Self::CONFIG];

    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub fn texts(&self) -> impl Iterator<Item = &String> {
        self.args.iter().chain(self.env.values())
    }

    pub fn has(&self, placeholder: &str) -> bool {
        self.texts().any(|text| text.contains(placeholder))
    }

    /// Whether the user has said how the program learns its port. Otherwise it gets its configuration as `redis-server` does.
    pub fn passes_port(&self) -> bool {
        self.has(Self::PORT) || self.has(Self::CONFIG)
    }

    pub fn remember_passwords(&self) {
        mask::remember_in_program_arguments(&self.args);
        for (name, value) in &self.env {
            mask::remember(value);
            mask::remember_in_directive(name, value);
        }
    }

    pub fn mask(&mut self) {
        self.args = mask::program_arguments(&self.args);
        for (name, value) in &mut self.env {
            // A checksum would help to guess a weak password.
            if !mask::is_secret_variable(name, value) {
                let checksum = xxhash_rust::xxh3::xxh3_64(value.as_bytes()) as u16;
                self.env_checksums.entry(name.clone()).or_insert(checksum);
            }
            mask::MASK.clone_into(value);
        }
    }

    /// Notes which variables differ from those of `other`, so that this is known of secrets too when both are masked.
    pub fn note_differences(&mut self, other: &mut Self) {
        for (name, value) in &self.env {
            self.env_checksums.insert(name.clone(), 0);
            other
                .env_checksums
                .insert(name.clone(), u16::from(other.env.get(name) != Some(value)));
        }
    }

    /// The variables that are known to have another value in `other`. Both commands must be masked.
    pub fn changed_variables<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a String> {
        let shared = self.env.keys().filter(|name| other.env.contains_key(*name));
        shared.filter(|name| self.env_checksums.get(*name) != other.env_checksums.get(*name))
    }

    /// Whether results show less than the whole command.
    pub fn has_secrets(&self) -> bool {
        !self.env.is_empty() || self.line("").contains(mask::MASK)
    }

    /// Returns the line with which a shell would start `program`, without passwords.
    pub fn line(&self, program: &str) -> String {
        let mut masked = self.clone();
        masked.mask();
        let env = masked
            .env
            .iter()
            .map(|(name, value)| format!("{name}={}", quoted(value)));
        let program = Some(program).filter(|program| !program.is_empty());
        let words = program
            .into_iter()
            .chain(masked.args.iter().map(String::as_str))
            .map(quoted);
        env.chain(words).collect::<Vec<_>>().join(" ")
    }
}

fn quoted(word: &str) -> String {
    if word == mask::MASK {
        return word.to_owned();
    }
    shlex::try_quote(word).map_or_else(|_| word.to_owned(), Into::into)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_has_quotes_and_no_passwords() {
        let command = SpawnCommand {
            args: ["--masterauth", "hunter2", "--save", ""]
                .map(str::to_owned)
                .into(),
            env: [("API_TOKEN".to_owned(), "hunter3".to_owned())].into(),
            ..SpawnCommand::default()
        };
        let line = command.line("./my server");
        assert!(
            line.starts_with("API_TOKEN=") && line.ends_with(" --save ''"),
            "{line}"
        );
        assert!(
            line.contains(" './my server' --masterauth ") && !line.contains("hunter"),
            "{line}"
        );
    }

    #[test]
    fn masked_variables_still_show_that_they_differ() {
        let command = |value: &str| SpawnCommand {
            env: [("ARENAS", value), ("LICENSE_KEY", value), ("SAME", "x")]
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .into(),
            ..SpawnCommand::default()
        };
        for (are_both_at_hand, expected) in [
            (false, vec!["ARENAS"]),
            (true, vec!["ARENAS", "LICENSE_KEY"]),
        ] {
            let mut before = command("1");
            let mut now = command("2");
            if are_both_at_hand {
                before.note_differences(&mut now);
            }
            before.mask();
            now.mask();
            now.mask();
            assert_eq!(now.line(""), "ARENAS=*** LICENSE_KEY=*** SAME=***");
            assert_eq!(Vec::from_iter(before.changed_variables(&now)), expected);
        }
    }
}
