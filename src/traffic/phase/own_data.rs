//! Key names and values that do not follow from the number of their key.

use std::ops::Range;
use std::sync::Arc;

use super::value_file;
use crate::Texts;
use cachebench_model::plan::NewEachWrite;
use cachebench_model::plan::{PhaseValues, Plan, RisingSizes, ValueFile};

#[derive(Debug, Default)]
pub struct OwnData {
    /// The names of the keys, if they were found on the server.
    pub names: Option<Texts>,
    pub new_each_write: NewEachWrite,
    pub rising: Option<RisingSizes>,
    /// The values from files, with the numbers of their keys.
    pub files: Vec<(Range<u64>, Texts)>,
    /// Whether the keys were written by others, so that nothing is known about their values.
    pub is_of_others: bool,
    /// Whether replies can hold data of other applications.
    pub has_private_replies: bool,
}

impl OwnData {
    /// Reads the files with values. The error is a message for the user.
    pub fn of(plan: &Plan) -> Result<Arc<Self>, String> {
        let read = |file: &ValueFile| Ok((file.keys.clone(), value_file::read(file)?));
        let names = plan.found_keys.as_deref();
        Ok(Arc::new(Self {
            names: names.map(|names| Texts::of(names.iter().map(Vec::as_slice))),
            new_each_write: plan.value_options.new_each_write,
            files: plan
                .value_options
                .files
                .iter()
                .map(read)
                .collect::<Result<_, String>>()?,
            rising: plan.value_options.rising.clone(),
            is_of_others: plan.reads_existing_keys(),
            has_private_replies: plan.may_read_others_data(),
        }))
    }

    /// The data of a phase with these `values`.
    pub fn with(self: &Arc<Self>, values: &PhaseValues) -> Arc<Self> {
        if values.own.is_none() {
            return Arc::clone(self);
        }
        Arc::new(Self {
            names: self.names.clone(),
            new_each_write: values.new_each_write,
            is_of_others: self.is_of_others,
            has_private_replies: self.has_private_replies,
            ..Self::default()
        })
    }

    /// Whether names and values are generated from the number of their key, as usual.
    pub fn is_empty(&self) -> bool {
        self.names.is_none()
            && self.new_each_write == NewEachWrite::Nothing
            && self.files.is_empty()
            && self.rising.is_none()
    }

    /// The file with the value of `key`, and the number of the key among the keys of that file.
    pub(crate) fn file_of(&self, key: u64) -> Option<(&Texts, u64)> {
        let (keys, values) = self.files.iter().find(|(keys, _)| keys.contains(&key))?;
        Some((values, key - keys.start))
    }
}
