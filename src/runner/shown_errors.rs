//! What a recording keeps of error replies, which can quote the arguments of their command.

use std::collections::BTreeMap;

use cachebench_model::plan::Plan;
use cachebench_model::plan::outside_files::{HOW_TO_SHOW, OutsideFile, Role, WHY_HIDDEN};
use cachebench_model::recording::records::Recording;

pub(crate) fn text(text: &str, plan: &Plan) -> String {
    match plan.outside_files.first() {
        Some(file) => format!(
            "ERR (not shown, because it could quote {}, which {WHY_HIDDEN}; {HOW_TO_SHOW})",
            file.path.display()
        ),
        None => cachebench_support::mask::ids_in(text),
    }
}

/// The code is the first word of an error, for which a script can return any text.
pub(crate) fn codes(counts: BTreeMap<String, u64>, plan: &Plan) -> BTreeMap<String, u64> {
    let mut shown = BTreeMap::new();
    for (code, count) in counts {
        let is_word = code
            .chars()
            .all(|letter| letter.is_ascii_alphabetic() || letter == '_');
        let may_quote = |file: &OutsideFile| {
            !is_word || matches!(&file.role, Role::Script(text) if text.starts_with(&code))
        };
        let code = if plan.outside_files.iter().any(may_quote) {
            "hidden".to_owned()
        } else {
            code
        };
        *shown.entry(code).or_default() += count;
    }
    shown
}

pub(crate) fn hide_in_timelines(recording: &mut Recording) {
    let repetitions = recording
        .variants
        .iter_mut()
        .flat_map(|variant| &mut variant.repetitions);
    for interval in repetitions.flat_map(|repetition| &mut repetition.timeline) {
        interval.errors_by_kind = codes(
            std::mem::take(&mut interval.errors_by_kind),
            &recording.plan,
        );
    }
}
