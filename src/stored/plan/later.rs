//! Lets the frozen plan carry the settings of [`Later`]. In a file they are ordinary fields. In memory they are one note, which means
//! nothing to a program, and which it passes on with the others.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::Later;
use super::notes::{json_note, setting};
use cachebench_support::json;

const KEY: &str = "further settings";

/// The fields of a stored plan that its `notes` hold in memory.
#[derive(Serialize, Deserialize, JsonSchema)]
pub(super) struct Fields {
    /// Warnings about settings of the workload file that have no effect, one sentence each. They also say whether the
    /// user has given `nominal_rate` or the permission `evict`. If `compare` varies the load or the target, this plan is that of the
    /// first variant, and the notes have what each other variant changes in it, and the server of each target.
    #[serde(default)]
    notes: Vec<String>,
    #[serde(flatten)]
    later: Later,
}

impl Later {
    pub(super) fn note(&self) -> Option<String> {
        (*self != Self::default()).then(|| json_note(KEY, self))
    }

    /// Takes its note out of `notes`. A damaged one stays there, and so becomes an unknown setting.
    pub(super) fn take(notes: &mut Vec<String>) -> Self {
        let of_note = |(place, note): (usize, &String)| {
            let (_, json) = setting(note).filter(|(key, _)| *key == KEY)?;
            Some((place, json::from_str(json).ok()?))
        };
        let Some((place, later)) = notes.iter().enumerate().find_map(of_note) else {
            return Self::default();
        };
        notes.remove(place);
        later
    }
}

pub(super) fn serialize<S: Serializer>(notes: &[String], serializer: S) -> Result<S::Ok, S::Error> {
    let mut notes = notes.to_vec();
    let later = Later::take(&mut notes);
    Fields { notes, later }.serialize(serializer)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<String>, D::Error> {
    let Fields { mut notes, later } = Fields::deserialize(deserializer)?;
    notes.extend(later.note());
    Ok(notes)
}
