//! Writes the result of a gate as JUnit XML, which CI systems show as a list of tests.

use std::io;

use quick_xml::Writer;
use quick_xml::events::{BytesDecl, BytesText, Event};

use super::many::{Ending, TestResult, TestResults};
use super::{Check, GateFigures, Kind, Passage};
use cachebench_model::recording::records::Outcome;

type Out = Writer<Vec<u8>>;

/// The `name` attribute of the top-level XML element.
const NAME: &str = "cachebench gate";

/// Writes one test suite per kind of check, with one test case per check. An inconclusive check is a skipped test, or a
/// failed one if `is_strict`. A gate that did not finish has one more test, with an error.
///
/// # Errors
/// When the XML cannot be written, which would be a bug.
pub fn report(figures: &GateFigures, is_strict: bool) -> io::Result<String> {
    with_error(Some(figures), is_strict, None)
}

/// Like [`report`]. `error` says why the gate ends with an error, before or after its checks.
pub fn with_error(
    figures: Option<&GateFigures>,
    is_strict: bool,
    error: Option<&str>,
) -> io::Result<String> {
    let incomplete = figures.filter(|one| one.outcome != Outcome::Complete);
    let incomplete = incomplete.map(GateFigures::sentence);
    let error = error.or(incomplete.as_deref());
    let mut out = Writer::new_with_indent(Vec::new(), b' ', 4);
    out.write_event(Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
    let all: Vec<&Check> = figures.iter().flat_map(|one| &one.checks).collect();
    let errors = usize::from(error.is_some());
    let suites = out
        .create_element("testsuites")
        .with_attributes(counts(NAME, &all, is_strict, errors).iter().map(pair));
    suites.write_inner_content(|out| {
        error.map_or(Ok(()), |error| suite_of_error(out, error))?;
        let mut kinds = figures
            .iter()
            .flat_map(|one| Kind::ALL.map(|kind| (kind, one)));
        kinds.try_for_each(|(kind, figures)| suite(out, kind, figures, is_strict))
    })?;
    out.get_mut().push(b'\n');
    String::from_utf8(out.into_inner()).map_err(io::Error::other)
}

/// Writes one test case for each of several workloads.
pub fn of_tests(results: &TestResults) -> io::Result<String> {
    let tests = results.in_order();
    let element = |test: &TestResult| match test.ending {
        Ending::Passed => "system-out",
        Ending::Failed => "failure",
        Ending::CannotTell if results.is_strict => "failure",
        Ending::CannotTell | Ending::Skipped => "skipped",
        Ending::Error | Ending::NotRun => "error",
    };
    let count = |wanted| {
        tests
            .iter()
            .filter(|test| element(test) == wanted)
            .count()
            .to_string()
    };
    let counts = |name: &str| {
        [
            ("name", printable(name)),
            ("tests", tests.len().to_string()),
            ("failures", count("failure")),
            ("errors", count("error")),
        ]
    };
    let class = printable(&format!("cachebench.{}", results.name));
    let case = |out: &mut Out, test: &TestResult| {
        let (name, reason, time) = (
            printable(&test.name),
            printable(&test.reason),
            format!("{:.1}", test.elapsed_s),
        );
        let case = out.create_element("testcase").with_attributes([
            ("name", name.as_str()),
            ("classname", &class),
            ("time", &time),
        ]);
        case.write_inner_content(|out| {
            let mut inner = out.create_element(element(test));
            if test.ending != Ending::Passed {
                inner =
                    inner.with_attribute(("message", reason.lines().next().unwrap_or_default()));
            }
            let text = [std::slice::from_ref(&test.reason), &test.warnings]
                .concat()
                .join("\n");
            inner
                .write_text_content(BytesText::new(&printable(&text)))
                .map(drop)
        })
        .map(drop)
    };
    let mut out = Writer::new_with_indent(Vec::new(), b' ', 4);
    out.write_event(Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
    out.create_element("testsuites")
        .with_attributes(counts(NAME).iter().map(pair))
        .write_inner_content(|out| {
            let suite = out
                .create_element("testsuite")
                .with_attributes(counts(&results.name).iter().map(pair));
            suite
                .write_inner_content(|out| tests.iter().try_for_each(|test| case(out, test)))
                .map(drop)
        })?;
    out.get_mut().push(b'\n');
    String::from_utf8(out.into_inner()).map_err(io::Error::other)
}

fn suite_of_error(out: &mut Out, error: &str) -> io::Result<()> {
    let error = printable(&cachebench_support::mask::message(error));
    let suite = out
        .create_element("testsuite")
        .with_attributes(counts("Run of the gate", &[], false, 1).iter().map(pair));
    suite.write_inner_content(|out| {
        let case = out.create_element("testcase").with_attributes([
            ("name", "the gate ends without an error"),
            ("classname", "cachebench"),
        ]);
        case.write_inner_content(|out| {
            let element = out.create_element("error");
            element
                .with_attribute(("message", error.lines().next().unwrap_or_default()))
                .write_text_content(BytesText::new(&error))?;
            Ok(())
        })?;
        Ok(())
    })?;
    Ok(())
}

fn suite(out: &mut Out, kind: Kind, figures: &GateFigures, is_strict: bool) -> io::Result<()> {
    let checks: Vec<&Check> = figures.of_kind(kind).collect();
    if checks.is_empty() {
        return Ok(());
    }
    let suite = out
        .create_element("testsuite")
        .with_attributes(counts(kind.name(), &checks, is_strict, 0).iter().map(pair));
    suite.write_inner_content(|out| {
        let mut checks = checks.iter();
        checks.try_for_each(|check| case(out, check, &figures.workload, is_strict))?;
        // JUnit has no place for text outside a suite, and a note may explain a check of any kind.
        if !figures.notes.is_empty() {
            let notes = printable(&cachebench_support::mask::message(
                &figures.notes.join("\n"),
            ));
            out.create_element("system-out")
                .write_text_content(BytesText::new(&notes))?;
        }
        Ok(())
    })?;
    Ok(())
}

/// Returns the attributes of a test suite, or of the top-level element, such as the number of failed tests.
fn counts(
    name: &str,
    checks: &[&Check],
    is_strict: bool,
    errors: usize,
) -> [(&'static str, String); 4] {
    let failures = checks.iter().filter(|check| fails(check, is_strict));
    [
        ("name", name.to_owned()),
        ("tests", (checks.len() + errors).to_string()),
        ("failures", failures.count().to_string()),
        ("errors", errors.to_string()),
    ]
}

fn pair<'a>((name, value): &'a (&'static str, String)) -> (&'a str, &'a str) {
    (name, value)
}

fn fails(check: &Check, is_strict: bool) -> bool {
    match check.outcome {
        Passage::Passed => false,
        Passage::CannotTell => is_strict,
        Passage::Failed => true,
    }
}

fn case(out: &mut Out, check: &Check, workload: &str, is_strict: bool) -> io::Result<()> {
    let (name, detail) = (printable(&check.name), printable(&check.detail));
    let class = printable(&format!("cachebench.{workload}"));
    let case = out
        .create_element("testcase")
        .with_attributes([("name", name.as_str()), ("classname", class.as_str())]);
    case.write_inner_content(|out| {
        let what = match check.outcome {
            Passage::Passed => {
                let element = out.create_element("system-out");
                element.write_text_content(BytesText::new(&detail))?;
                return Ok(());
            }
            _ if fails(check, is_strict) => "failure",
            Passage::Failed | Passage::CannotTell => "skipped",
        };
        // GitLab shows only the text of the element, and other systems only the attribute.
        out.create_element(what)
            .with_attribute(("message", detail.as_str()))
            .write_text_content(BytesText::new(&detail))?;
        Ok(())
    })?;
    Ok(())
}

/// Removes control characters from a text, because XML does not allow them even when they are escaped.
fn printable(text: &str) -> String {
    let is_allowed = |letter: &char| !letter.is_control() || matches!(letter, '\n' | '\t');
    text.chars().filter(is_allowed).collect()
}
