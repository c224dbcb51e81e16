//! Writes the result of a gate as JUnit XML, which CI systems show as a list of tests.

use std::io;

use quick_xml::Writer;
use quick_xml::events::{BytesDecl, BytesText, Event};

use super::many::{Ending, TestResult, TestResults};
use super::{Check, Explained, Kind, Passage};
use cachebench_model::recording::records::Outcome;
use cachebench_support::mask;

type Out = Writer<Vec<u8>>;

/// The `name` attribute of the top-level XML element.
const NAME: &str = "cachebench gate";
/// A case that has passed has only its output.
const PASSED: &str = "system-out";

struct Suite {
    name: String,
    cases: Vec<Case>,
    /// JUnit has no place for text outside a suite, and a note may explain a check of any kind.
    notes: String,
}

struct Case {
    name: String,
    class: String,
    elapsed_s: Option<f64>,
    /// The element with its result, such as `failure`.
    element: &'static str,
    text: String,
}

/// Writes one test suite per kind of check, with one test case per check. An inconclusive check is a skipped test, or a
/// failed one if `is_strict`. A gate that did not finish has one more test, with an error.
///
/// # Errors
/// When the XML cannot be written, which would be a bug.
pub fn report(figures: &Explained, is_strict: bool) -> io::Result<String> {
    with_error(Some(figures), is_strict, None)
}

/// Like [`report`]. `error` says why the gate ends with an error, before or after its checks.
pub fn with_error(
    figures: Option<&Explained>,
    is_strict: bool,
    error: Option<&str>,
) -> io::Result<String> {
    let incomplete = figures.filter(|figures| figures.outcome != Outcome::Complete);
    let error = error
        .map(str::to_owned)
        .or(incomplete.map(Explained::sentence));
    let of_error = error.map(|error| Suite {
        name: "Run of the gate".to_owned(),
        cases: vec![Case {
            name: "the gate ends without an error".to_owned(),
            class: "cachebench".to_owned(),
            elapsed_s: None,
            element: "error",
            text: mask::message(&error).to_string(),
        }],
        notes: String::new(),
    });
    let of_kinds = figures
        .into_iter()
        .flat_map(|figures| Kind::ALL.map(|kind| of_kind(figures, kind, is_strict)));
    let suites = of_error
        .into_iter()
        .chain(of_kinds.filter(|suite| !suite.cases.is_empty()));
    write(&suites.collect::<Vec<_>>())
}

fn of_kind(figures: &Explained, kind: Kind, is_strict: bool) -> Suite {
    let case = |check: &Check| Case {
        name: check.name.clone(),
        class: format!("cachebench.{}", figures.workload),
        elapsed_s: None,
        element: match check.outcome {
            Passage::Passed => PASSED,
            Passage::CannotTell if !is_strict => "skipped",
            Passage::CannotTell | Passage::Failed => "failure",
        },
        text: check.detail.clone(),
    };
    Suite {
        name: kind.name().to_owned(),
        cases: figures.of_kind(kind).map(case).collect(),
        notes: mask::message(&figures.notes.join("\n")).to_string(),
    }
}

/// Writes one test case for each of several workloads.
pub fn of_tests(results: &TestResults) -> io::Result<String> {
    let case = |test: &&TestResult| Case {
        name: test.name.clone(),
        class: format!("cachebench.{}", results.name),
        elapsed_s: Some(test.elapsed_s),
        element: match test.ending {
            Ending::Passed => PASSED,
            Ending::Failed => "failure",
            Ending::CannotTell if results.is_strict => "failure",
            Ending::CannotTell | Ending::Skipped => "skipped",
            Ending::Error | Ending::NotRun => "error",
        },
        text: [std::slice::from_ref(&test.reason), &test.warnings]
            .concat()
            .join("\n"),
    };
    write(&[Suite {
        name: results.name.clone(),
        cases: results.in_order().iter().map(case).collect(),
        notes: String::new(),
    }])
}

fn write(suites: &[Suite]) -> io::Result<String> {
    let mut out = Writer::new_with_indent(Vec::new(), ' ', 4);
    out.write_event(Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
    write_counted(&mut out, ["testsuites", NAME], suites, &|out, suite| {
        write_counted(
            out,
            ["testsuite", &suite.name],
            std::slice::from_ref(suite),
            &|out, suite| {
                suite
                    .cases
                    .iter()
                    .try_for_each(|case| write_case(out, case))?;
                if !suite.notes.is_empty() {
                    out.create_element("system-out")
                        .write_text_content(BytesText::new(&printable(&suite.notes)))?;
                }
                Ok(())
            },
        )
    })?;
    out.get_mut().push(b'\n');
    String::from_utf8(out.into_inner()).map_err(io::Error::other)
}

/// Writes an element whose attributes count the cases of the `suites`, with the `content` of each.
fn write_counted(
    out: &mut Out,
    [element, name]: [&str; 2],
    suites: &[Suite],
    content: &dyn Fn(&mut Out, &Suite) -> io::Result<()>,
) -> io::Result<()> {
    let cases = || suites.iter().flat_map(|suite| &suite.cases);
    let count = |element| {
        cases()
            .filter(|case| case.element == element)
            .count()
            .to_string()
    };
    let element = out.create_element(element).with_attributes([
        ("name", printable(name).as_str()),
        ("tests", &cases().count().to_string()),
        ("failures", &count("failure")),
        ("errors", &count("error")),
    ]);
    element.write_inner_content(|out| suites.iter().try_for_each(|suite| content(out, suite)))?;
    Ok(())
}

fn write_case(out: &mut Out, case: &Case) -> io::Result<()> {
    let [name, class, text] = [&case.name, &case.class, &case.text].map(|text| printable(text));
    let time = case.elapsed_s.map(|elapsed_s| format!("{elapsed_s:.1}"));
    let element = out
        .create_element("testcase")
        .with_attributes([("name", name.as_str()), ("classname", &class)]);
    element
        .with_attributes(time.as_deref().map(|time| ("time", time)))
        .write_inner_content(|out| {
            // GitLab shows only the text of the element, and other systems only the attribute.
            let message = (case.element != PASSED)
                .then(|| ("message", text.lines().next().unwrap_or_default()));
            out.create_element(case.element)
                .with_attributes(message)
                .write_text_content(BytesText::new(&text))?;
            Ok(())
        })?;
    Ok(())
}

/// Removes control characters from a text, because XML does not allow them even when they are escaped.
fn printable(text: &str) -> String {
    let is_allowed = |letter: &char| !mask::controls(*letter) || matches!(letter, '\n' | '\t');
    text.chars().filter(is_allowed).collect()
}
