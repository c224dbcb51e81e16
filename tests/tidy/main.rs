//! Checks rules of this project that the compiler and clippy do not cover, such as module comments, the length of
//! functions, and allowed dependencies between modules.
//!
//! Every rule is a function that takes a text and returns its findings, and is also tested with an invalid sample. If a
//! rule prevents better code, change the rule here and explain the reason.

#![allow(
    clippy::expect_used,
    clippy::panic,
    reason = "a test ends by panicking; clippy's exemption does not reach a test's helpers"
)]

mod arrows;
mod circles;
mod directives;
mod files;
mod functions;
mod limits;
mod links;
mod programs;
mod source;
mod tree;

/// Fails the test if there are findings, and prints each of them on its own line.
fn report(findings: impl IntoIterator<Item = String>) {
    let findings: Vec<_> = findings.into_iter().collect();
    assert!(findings.is_empty(), "\n{}\n", findings.join("\n"));
}
