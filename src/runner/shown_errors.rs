//! What a recording keeps of error replies, which can quote the arguments of their command.

use std::collections::BTreeMap;

use cachebench_model::command_table::Command;
use cachebench_model::plan::Plan;
use cachebench_model::plan::outside_files::{HOW_TO_SHOW, OutsideFile, Role, WHY_HIDDEN};
use cachebench_model::recording::records::Recording;
use cachebench_support::mask;

/// How the errors begin that quote only the script itself or the name of a command.
const BEFORE_ANY_SCRIPT_RUNS: [&str; 2] = ["ERR Error compiling script", "ERR unknown command"];
const QUOTES: [char; 3] = ['\'', '"', '`'];

pub(crate) fn text(text: &str, plan: &Plan) -> String {
    if let Some(file) = plan.outside_files.first() {
        return format!(
            "ERR (not shown, because it could quote {}, which {WHY_HIDDEN}; {HOW_TO_SHOW})",
            file.path.display()
        );
    }
    // The errors of an application are those of its database, which reduces them itself.
    if !plan.may_read_others_data() || plan.application.is_some() {
        return mask::ids_in(text);
    }
    let may_be_of_script =
        plan.has_scripts() || text.contains("user_script") || text.contains("user_function");
    if may_be_of_script
        && !BEFORE_ANY_SCRIPT_RUNS
            .iter()
            .any(|start| text.starts_with(start))
    {
        return "ERR (not shown, because a script can quote the data of other applications; to see it, run the script on a server that \
                cachebench starts)"
            .to_owned();
    }
    mask::ids_in(&without_arguments(text))
}

/// Cuts an error where it begins to quote anything but a command. An argument can contain quotes, so its end is unknown.
fn without_arguments(error: &str) -> String {
    let mut start = 0;
    while let Some(found) = error[start..].find(QUOTES) {
        let before = &error[..start + found];
        start += found + 1;
        // An apostrophe, as in `can't`, begins no quotation.
        if before.ends_with(char::is_alphabetic) {
            continue;
        }
        let quoted = error[start..].split(QUOTES).next().unwrap_or_default();
        let name = quoted.split('|').next().unwrap_or_default();
        if Command::named(name).is_none() && !before.ends_with("unknown command ") {
            return format!("{before}…");
        }
        start = error.len().min(start + quoted.len() + 1);
    }
    error.to_owned()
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
            recording.experiment.first(),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::Experiment;

    fn plan(existing: bool, command: &str) -> Experiment {
        let keys = format!("keys: {{ count: 5, existing: {existing} }}");
        cachebench_workload::parse(&format!(
            "{keys}\nphases: [read: {{ operations: '{command}' }}]"
        ))
        .unwrap()
    }

    #[test]
    fn an_error_loses_the_names_and_values_of_others() {
        let reading = plan(true, "GET {key}");
        for (error, shown) in [
            (
                "ERR unknown command 'JSON.GET', with args beginning with: 'user:o'hara' ",
                "ERR unknown command 'JSON.GET', with args beginning with: …",
            ),
            ("ERR no such key \"ann\"", "ERR no such key …"),
            (
                "ERR Can't execute 'get': wrong number of arguments for 'object|freq' command",
                "ERR Can't execute 'get': wrong number of arguments for 'object|freq' command",
            ),
        ] {
            assert_eq!(text(error, reading.first()), shown);
        }
        let script = "EVAL_RO return(1) 1 {key}";
        assert!(!text("ERR ann", plan(true, script).first()).contains("ann"));
        assert_eq!(text("ERR 'ann'", plan(false, script).first()), "ERR 'ann'");
    }
}
