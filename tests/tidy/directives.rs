//! Checks the table of directives of the embedded server: a directive is marked as having an effect if and only if the
//! code reads it.

use embedded_server::config::directives::DIRECTIVES;

use crate::report;
use crate::tree::modules_of;

/// Returns the source code that may read directives: the server, and the command that starts it.
fn readers() -> String {
    let server = modules_of("embedded-server/src");
    let server = server
        .into_iter()
        .filter(|module| module.path != "config::directives");
    let starter = modules_of("src")
        .into_iter()
        .filter(|module| module.path == "command_line::serve");
    let texts = server.chain(starter).map(|module| {
        let tests = module.text.find("#[cfg(test)]\nmod tests");
        module.text[..tests.unwrap_or(module.text.len())].to_owned()
    });
    texts.collect()
}

#[test]
fn directives_have_an_effect_if_the_server_reads_them() {
    let readers = readers();
    let listed = DIRECTIVES.iter().filter(|one| one.alias_of.is_none());
    report(listed.filter_map(|one| finding(one.name, one.has_effect, &readers)));
}

#[test]
fn a_wrong_entry_in_the_table_of_directives_is_found() {
    let reader = r#"config.get("hz")"#;
    assert_eq!(finding("hz", true, reader), None);
    assert!(finding("hz", false, reader).is_some());
    assert!(finding("io-threads", true, reader).is_some());
    assert_eq!(finding("io-threads", false, reader), None);
}

fn finding(name: &str, has_effect: bool, readers: &str) -> Option<String> {
    let is_read = readers.contains(&format!("\"{name}\""));
    match (is_read, has_effect) {
        (true, false) => Some(format!(
            "`{name}` is `inert` in the table of directives, but the server reads it: take `inert` away"
        )),
        (false, true) => Some(format!(
            "nothing reads the directive `{name}`: mark it `inert` in the table, so that nobody compares its values"
        )),
        _ => None,
    }
}
