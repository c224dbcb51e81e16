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
    /// The variables that are added to its environment.
    pub env: BTreeMap<String, String>,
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
        mask::remember_in_arguments(&self.args);
        for (name, value) in &self.env {
            mask::remember_in_directive(name, value);
        }
    }

    pub fn mask(&mut self) {
        self.args = mask::arguments(&self.args);
        for (name, value) in &mut self.env {
            *value = mask::directive(name, value);
        }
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
}
