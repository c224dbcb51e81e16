//! Notices the fields of a file that the model does not have, so that none is dropped in silence.

use std::collections::BTreeSet;

use serde::de::DeserializeOwned;
use serde_ignored::Path;

use cachebench_model::recording::warning::{Concern, Warning};
use cachebench_support::mask;

/// The fields that are read as the provenance of a recording.
const OF_PROVENANCE: [&str; 3] = ["behaviour", "commit", "branch"];
const NAMES_MAX: usize = 10;
const NAME_CHARACTERS_MAX: usize = 80;

/// The names of fields, such as `plan.phases.colour`.
#[derive(Default)]
pub(crate) struct UnknownFields(BTreeSet<String>);

impl UnknownFields {
    /// Parses `json`, which is the part of a file whose fields begin with `prefix`.
    pub(crate) fn parse<T: DeserializeOwned>(
        &mut self,
        json: &[u8],
        prefix: &str,
    ) -> serde_json::Result<T> {
        // With one type of callback, the code that reads a repetition is compiled only once.
        let note: &mut dyn FnMut(Path<'_>) = &mut |path| {
            let name = format!("{prefix}{}", without_indices(&path));
            // Each variant has a copy of the plan, and older files have only the one at the top.
            let name = name.replacen("plan.cells.plan.", "plan.", 1);
            if self.0.len() < NAMES_MAX && !OF_PROVENANCE.contains(&name.as_str()) {
                self.0
                    .insert(name.chars().take(NAME_CHARACTERS_MAX).collect());
            }
        };
        serde_ignored::deserialize(&mut serde_json::Deserializer::from_slice(json), note)
    }

    pub(crate) fn warning(&self) -> Option<Warning> {
        if self.0.is_empty() {
            return None;
        }
        let names: Vec<String> = self
            .0
            .iter()
            .map(|name| format!("`{}`", mask::one_line(name)))
            .collect();
        let mut warning = Warning::from(format!(
            "this version of cachebench has left out fields of the recording that it does not know: {}. To see them, use the version \
             that wrote it",
            names.join(", ")
        ));
        // The metrics that were read are as reliable as before.
        warning.concerns.push(Concern::everywhere(&[]));
        Some(warning)
    }
}

fn without_indices(path: &Path<'_>) -> String {
    let path = path.to_string();
    let is_name = |part: &&str| *part != "?" && part.parse::<usize>().is_err();
    path.split('.')
        .filter(is_name)
        .collect::<Vec<_>>()
        .join(".")
}
