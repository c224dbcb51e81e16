//! Reads plans in the recordings of older versions of cachebench.
//!
//! In the first version of cachebench, an operation was one of five names with a share. The field `on_miss` of that
//! version is ignored, because no report depends on it.

use serde::{Deserialize, Deserializer};

use cachebench_model::plan::{Argument, ArgumentPart, Effect, Operation};

/// An operation as any version of cachebench writes it to a recording.
#[derive(Deserialize)]
#[serde(untagged)]
enum AnyVersion {
    Current(Operation),
    First { operation: String, share: f64 },
}

/// Reads the operations of a phase from a recording of any version.
pub(super) fn operations<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<Operation>, D::Error> {
    let list = Vec::<AnyVersion>::deserialize(deserializer)?;
    list.into_iter().map(current).collect()
}

fn current<E: serde::de::Error>(operation: AnyVersion) -> Result<Operation, E> {
    match operation {
        AnyVersion::Current(operation) => Ok(operation),
        AnyVersion::First { operation, share } => match named(&operation) {
            Some(known) => Ok(Operation { share, ..known }),
            None => Err(E::custom(format_args!(
                "the recording contains the unknown operation `{operation}`; record the run again with this version of cachebench"
            ))),
        },
    }
}

fn named(name: &str) -> Option<Operation> {
    let incr = || {
        let mut words = Operation::get().words;
        words[0] = Argument::One(vec![ArgumentPart::Text("INCR".to_owned())]);
        Operation::new("incr", words, Effect::Write)
    };
    let all = [
        Operation::get(),
        Operation::set(false),
        Operation::del(),
        Operation::exists(),
        incr(),
    ];
    all.into_iter().find(|one| one.name == name)
}
