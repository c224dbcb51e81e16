//! Tests what each renderer makes of the same description.

use super::*;

fn of(sections: Vec<Section>) -> Document {
    Document {
        title: "Title".into(),
        sections,
        ..Document::default()
    }
}

fn plain(document: &Document) -> String {
    anstream::adapter::strip_str(&terminal::render(document, 80)).to_string()
}

#[test]
fn one_table_is_rendered_in_three_formats() {
    let table = TableOf::new([("lru", "save", 1), ("lru", "read", 22), ("lfu", "read", 3)])
        .by_variant(|row| row.0)
        .column(Column::words("phase"), |row| row.1)
        .column(either("requests", "req"), |row| {
            Cell::from(row.2.to_string()).note((row.2 == 22).then_some("20 – 24"))
        })
        .column(Column::figures("max").detail(), |_| "9");
    let document = of(vec![Section::new("Load").caption("Means.").with(table)]);
    assert_eq!(
        plain(&document),
        "Title\n\nphase      req\nlru: save    1\nlru: read   22\nlfu: read    3"
    );
    let text = markdown::render(&document);
    let expected = "### Title\n\n#### Load\n\nMeans.\n\n\
        | variant | phase | requests | max |\n| --- | --- | ---: | ---: |\n| lru | save | 1 | 9 |\n\
        |  | read | 22<br><sub>20 – 24</sub> | 9 |\n| lfu | read | 3 | 9 |\n";
    assert!(text.starts_with(expected), "{text}");
    let page = html::render(&document);
    for part in [
        "<section id=\"load\"><h2>Load</h2><div class=\"card\">",
        "</table></div><p class=\"caption\">Means.</p>",
        "<th scope=\"rowgroup\" rowspan=\"2\">lru</th><td class=\"word\">save</td>",
        "<td>22<small>20 – 24</small></td><td>9</td>",
    ] {
        assert!(page.contains(part), "no {part}");
    }
}

#[test]
fn pages_leave_out_a_column_without_figures() {
    let table = TableOf::new(["save"])
        .column("phase", |name| *name)
        .column("hit ratio", |_| Cell::or_missing(None))
        .column("errors", |_| "0");
    let document = of(vec![Section::default().with(table)]);
    assert!(markdown::render(&document).contains("| phase | errors |"));
    assert!(plain(&document).contains("hit ratio"));
}

#[test]
fn markdown_folds_details_and_drops_them_to_fit_a_ticket() {
    let with_details = |rows: usize| {
        let table = TableOf::new(0..rows).column("row", ToString::to_string);
        let results = Section::new("Results").with(Text::from("Fine."));
        markdown::render(&of(vec![
            Section::new("Rows").with(table).folded_if(true),
            results,
        ]))
    };
    assert!(with_details(2).contains("Fine.\n\n<details><summary>Rows</summary>\n\n| row |"));
    let long = with_details(5000);
    assert!(
        long.len() < 200 && long.contains("Fine.") && long.contains("more details"),
        "{long}"
    );
}

#[test]
fn a_section_without_rows_is_left_out() {
    let table = TableOf::new([""; 0]).column("name", |name| *name);
    let document = of(vec![
        Section::headed("Nothing").caption("Nothing").with(table),
    ]);
    for shown in [
        plain(&document),
        markdown::render(&document),
        html::render(&document),
    ] {
        assert!(!shown.contains("Nothing"), "{shown}");
    }
}

#[test]
fn warnings_begin_a_page_and_end_the_terminal() {
    let document = of(vec![
        Section::notices([Notice::warning("raise `rate`, not `")]),
        Section::default().with(prose("result")),
        Section::background("Machine").with(prose("two cores")),
    ]);
    assert_eq!(
        plain(&document),
        "Title\n\ntwo cores\n\nresult\n\nwarning: raise `rate`, not `"
    );
    let text = markdown::render(&document);
    let expected = "> **Warning:** raise `rate`, not \\`\n\nresult\n\n<details><summary>Machine</summary>\n\ntwo cores";
    assert!(text.contains(expected), "{text}");
}

#[test]
fn markdown_in_names_stays_text() {
    for (name, expected) in [
        (
            Text::from("a|b *c* [d](e) <i> $f$"),
            r"a\|b \*c\* \[d\](e) &lt;i&gt; \$f\$",
        ),
        (
            Text::from("https://a.example www.b.example"),
            r"https\://a.example www\.b.example",
        ),
        (Text::from("a\n# b"), r"a \# b"),
        (Text::from("    - a"), r"\- a"),
        (Text::from("12. a"), r"12\. a"),
        (Text::from("12.5 ms"), "12.5 ms"),
        (literal("p99 < 2ms"), "`p99 < 2ms`"),
        (literal("a`|<b>"), r"<code>a\`\|&lt;b&gt;</code>"),
        (prose("`a``*b*`"), r"`a`<code>\*b\*</code>"),
    ] {
        let text = markdown::render(&of(vec![Section::default().with(name)]));
        assert_eq!(text.lines().nth(2), Some(expected));
    }
    let listing = Section::default().with(Block::Listing("```\n# a".to_owned()));
    let text = markdown::render(&of(vec![listing]));
    assert!(text.contains("\n````\n```\n# a\n````\n"), "{text}");
}

#[test]
fn names_are_escaped_in_every_place() {
    const NAME: &str = "<i>\u{7}";
    let text = || Text::from(NAME) + literal(NAME) + strong(NAME) + quoted(NAME);
    let table = || {
        TableOf::new([NAME, "other"])
            .by_variant(|name| name)
            .column(text(), |_| text())
            .column(Column::figures(text()).notes("note"), |_| {
                Cell::from(text()).note(Some(text())).remarks([text()])
            })
    };
    let check = Check {
        mark: Mark::Failed,
        name: text(),
        observed: Some(NAME.to_owned()),
    };
    let tile = Tile {
        name: NAME.to_owned(),
        is_bad: true,
        value: NAME.to_owned(),
        note: NAME.to_owned(),
    };
    let section = Section::headed(text())
        .caption(text())
        .with(table())
        .with(table().sentences(|_| Some(NAME.to_owned())))
        .folded(NAME, table().turned())
        .with_all([
            text().into(),
            Block::list(Tone::Quiet, [NAME]),
            Block::Steps(vec![text()]),
            Block::Checks(vec![check]),
            Block::Facts(vec![(NAME, text())]),
            Block::Tiles(vec![tile]),
        ]);
    let document = Document {
        name: NAME.to_owned(),
        title: text(),
        verdict: Some((Mark::Failed, NAME.to_owned())),
        subject: text(),
        answer: text(),
        risk: None,
        caveat: Some(Notice::warning(NAME)),
        sections: vec![section],
        version: Some(NAME.to_owned()),
    };
    assert!(!terminal::render(&document, 80).contains('\u{7}'));
    assert!(!html::render(&document).contains("<i>"));
    let text = markdown::render(&document);
    assert!(!text.contains("<i>") && !text.contains('\u{7}'), "{text}");
}

#[test]
fn markdown_has_the_answer_and_one_table_and_counts_what_it_folds() {
    let table = |name: &str, mark| {
        let cell = |row: &&str| Cell::from(*row).mark(mark);
        Section::default().with(TableOf::new(["1"]).column(name, cell))
    };
    let mut document = of(vec![
        Section::notices([Notice::warning("busy")]),
        table("first", None),
        table("second", Some(Mark::Failed)),
    ]);
    document.answer = "Yes.".into();
    let head = "### Title\n\nYes.\n\n| first |\n| --- |\n| 1 |\n\n";
    let counts = "1 unmet expectation and 1 warning";
    assert_eq!(
        markdown::summary(&document),
        format!("{head}The full report has {counts}.\n")
    );
    let text = markdown::render(&document);
    let rest = text
        .strip_prefix(&format!("{head}<details><summary>Details, with {counts}<"))
        .unwrap();
    assert!(
        rest.contains("| second |") && !rest.contains("first") && rest.ends_with("</details>\n")
    );
    document.verdict = Some((Mark::Failed, "gate".to_owned()));
    assert!(markdown::summary(&document).contains("Yes.\n\n| second |"));
}

#[test]
fn the_most_important_rows_stay_on_the_screen() {
    for (rows, copies) in [(5, 1), (60, 2)] {
        let table = TableOf::new(0..rows)
            .column("metric", |row| format!("<{row}>"))
            .stays_on_screen(|row| u8::from(*row != rows / 2));
        let notes = Block::list(Tone::Plain, ["note"; 30]);
        let document = of(vec![
            Section::default().with(table),
            Section::default().with(notes),
        ]);
        let text = terminal::render_for_screen(&document, "Written", 80);
        let screen: String = text.lines().rev().take(23).collect();
        let important = format!("<{}>", rows / 2);
        assert!(
            ["metric", &important, "Title"]
                .iter()
                .all(|word| screen.contains(word)),
            "{text}"
        );
        assert_eq!(text.matches(&important).count(), copies);
    }
}
