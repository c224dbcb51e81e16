//! Generates `docs/what-works-where.md` from the table, and tests that the page is current.

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;

    use crate::plan::modes::{Decision, Mode, Setting, uses};
    use crate::plan::{Action, Load, Operation, Phase, RecordedTrace, Speed, TraceFormat};
    use crate::recording::fixture;

    const UPDATE: &str = "UPDATE_DOCS=1 cargo test --workspace --lib what_works_where";

    const MODES: [(Mode, &str); 7] = [
        (Mode::AbTest, "A/B test"),
        (Mode::Simulate, "`simulate`"),
        (Mode::Plan, "`plan`"),
        (Mode::Parts, "Parts"),
        (Mode::Search, "Search"),
        (Mode::Application, "Application"),
        (Mode::Memcached, "memcached"),
    ];

    fn settings() -> Vec<&'static Setting> {
        let (mut plan, generated) = (
            fixture::zipf_read().first_plan().clone(),
            Load::of(vec![Operation::get()], 0..1),
        );
        let mut replayed = generated.clone();
        replayed.recorded = Some(Box::new(RecordedTrace {
            files: Vec::new(),
            format: TraceFormat::Lcs,
            speed: Speed::Unpaced,
            prefix: String::new(),
            content: None,
            learns: false,
            may_learn: false,
            ttls: Vec::new(),
        }));
        let phase = |load| Phase::new(String::new(), false, Action::Load(load));
        plan.phases = vec![phase(generated), phase(replayed)];
        let mut all: Vec<&Setting> = Vec::new();
        for one in uses::of(&plan) {
            if all.iter().all(|known| known.name != one.setting.name) {
                all.push(one.setting);
            }
        }
        let rows = include_str!("table.rs").matches("= row(").count();
        assert_eq!(all.len(), rows, "the workload must reach every row");
        all
    }

    fn word(decision: Decision) -> &'static str {
        match decision {
            Decision::Yes => "yes",
            Decision::As(_) | Decision::AtNominalRate(_) => "yes*",
            Decision::Same(_) => "no effect",
            Decision::No(_) | Decision::Above => "refused",
        }
    }

    /// The rows of a table in which the settings with the same reason stand together.
    fn reasons(mode: Mode) -> String {
        let mut groups: Vec<(&str, Vec<&str>)> = Vec::new();
        for setting in settings() {
            let text = match setting.decisions[mode as usize] {
                Decision::As(text) => text,
                Decision::AtNominalRate(_) => {
                    "the requests come at the `nominal_rate`; if you give none, the result names the assumed one"
                }
                // Refusals give their reasons themselves.
                _ => continue,
            };
            match groups.iter_mut().find(|(known, _)| *known == text) {
                Some((_, names)) => names.push(setting.name),
                None => groups.push((text, vec![setting.name])),
            }
        }
        let row =
            |(text, names): &(&str, Vec<&str>)| format!("| {} | {text} |\n", names.join("; "));
        groups.iter().map(row).collect()
    }

    fn tables() -> String {
        let headings = MODES.map(|(_, heading)| heading).join(" | ");
        let rule = " --- |".repeat(MODES.len() + 1);
        let mut text = format!("\n| setting | {headings} |\n|{rule}\n");
        for setting in settings() {
            let cells = setting.decisions.map(word).join(" | ");
            writeln!(text, "| {} | {cells} |", setting.name).unwrap();
        }
        for (mode, heading) in MODES {
            let head = "| setting | note |\n| --- | --- |";
            write!(text, "\n## {heading}\n\n{head}\n{}", reasons(mode)).unwrap();
        }
        text
    }

    #[test]
    fn what_works_where_is_current() {
        let path = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../docs/what-works-where.md"
        );
        let page = std::fs::read_to_string(path).unwrap();
        let mark = "<!-- The rest is generated from src/model/plan/modes/table.rs: ";
        let (introduction, _) = page.split_once(mark).unwrap();
        let current = format!("{introduction}{mark}{UPDATE} -->\n{}", tables());
        if std::env::var_os("UPDATE_DOCS").is_some() {
            std::fs::write(path, &current).unwrap();
        }
        let page = std::fs::read_to_string(path).unwrap();
        assert!(page == current, "{path} is out of date; run: {UPDATE}");
    }
}
