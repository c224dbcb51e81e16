//! Checks that the links in all Markdown files lead to a file and a heading, and that the manual's first page lists its pages.

use std::path::{Path, PathBuf};

use crate::report;
use crate::tree::{committed_files, read, root};

fn pages() -> impl Iterator<Item = PathBuf> {
    let files = committed_files().into_iter();
    files.filter(|file| file.extension().is_some_and(|ending| ending == "md"))
}

#[test]
fn links_have_existing_targets() {
    report(pages().flat_map(|page| {
        let text = read(&page);
        let dead = links(&text).filter(|link| !leads_somewhere(&page, link));
        dead.map(|link| format!("{}: {link} is not there", page.display()))
            .collect::<Vec<_>>()
    }));
}

#[test]
fn the_manual_lists_each_of_its_pages() {
    let contents = root().join("docs/README.md");
    let listed = read(&contents);
    let others = pages().filter(|page| page.parent() == contents.parent() && *page != contents);
    report(others.filter_map(|page| {
        let name = page.file_name()?.to_str()?;
        let is_listed = listed.contains(&format!("]({name}): "));
        (!is_listed).then(|| format!("docs/README.md does not list {name}"))
    }));
}

#[test]
fn links_to_files_are_found() {
    let text = "[a](A.md#part) ![b](c/d.svg) [web](https://example.org) [here](#there)";
    assert_eq!(
        links(text).collect::<Vec<_>>(),
        ["A.md#part", "c/d.svg", "#there"]
    );
}

#[test]
fn headings_have_the_anchors_of_github() {
    let text = "# A/B tests\n```sh\n# a comment\n```\n### Why is `on_miss` cache-aside?";
    assert_eq!(anchors(text), ["ab-tests", "why-is-on_miss-cache-aside"]);
}

/// Returns the targets of the links in a Markdown text that stay within the project.
fn links(text: &str) -> impl Iterator<Item = &str> {
    let starts = text.split("](").skip(1);
    let targets = starts.filter_map(|rest| rest.split(')').next());
    targets.filter(|target| !target.contains("://"))
}

/// Whether the file exists, and has exactly one heading with the link's anchor. With two, the link could lead to the wrong one.
fn leads_somewhere(page: &Path, link: &str) -> bool {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let file = match file {
        "" => page.to_owned(),
        _ => page.with_file_name(file),
    };
    let headings = || anchors(&read(&file)).into_iter();
    file.exists()
        && (anchor.is_empty() || headings().filter(|heading| heading == anchor).count() == 1)
}

fn anchors(text: &str) -> Vec<String> {
    let outside_of_code = text.split("```").step_by(2).flat_map(str::lines);
    let headings = outside_of_code.filter(|line| line.starts_with('#'));
    let anchors = headings.map(|line| {
        let title = line.trim_start_matches('#').trim().to_lowercase();
        let anchor = title.replace(' ', "-");
        anchor.replace(|c: char| !c.is_alphanumeric() && !"-_".contains(c), "")
    });
    anchors.collect()
}
