//! Takes the secrets out of a workload's tree before it becomes text, so that no mask can damage that text or miss a secret in it.
//!
//! The password of a server or a database gives way to an environment variable. Directives, commands and the arguments of a program
//! cannot name one, so they get `***`.

mod logins;
#[cfg(test)]
mod tests;

pub use logins::{Logins, OtherPassword, PublicAddress, USUAL_VARIABLE};

use crate::from_yaml::FromText as _;
use crate::paths::{child, field, put};
use crate::target_url::PASSWORD_ENV;
use crate::yaml::{Content, Node};
use cachebench_model::plan::Dimension;
use cachebench_model::plan::{Endpoint, may_have_passwords};
use cachebench_support::mask::{self, MASK};
use cachebench_support::url::libpq;

/// Returns `tree` without secrets. `has_target_option` says that `--target` replaces its server.
pub(crate) fn without_secrets(tree: &Node, has_target_option: bool, logins: &mut Logins) -> Node {
    let mut public = tree.clone();
    reserve_variables(tree, logins);
    let compared = field(tree, "compare").map_or(&[][..], Node::entries);
    let compares_targets = compared.iter().any(|(key, _)| is_compared_target(key));
    if compares_targets {
        logins.expect_several_servers();
    }
    if let Some(target) = child(&mut public, "target") {
        open_endpoint(target);
        if has_target_option || compares_targets {
            drop_unused_password(target);
        }
        clean_target(target, "target", logins);
    }
    let compared = child(&mut public, "compare").map_or(&mut [][..], entries_mut);
    for (key, values) in compared {
        let name = key.text().unwrap_or_default();
        if is_compared_target(key) {
            clean_target(values, "target", logins);
        } else if is_directive(name, tree) {
            clean_directive(name, values);
        }
    }
    if let Some(database) = child(&mut public, "origin").and_then(|one| child(one, "postgres")) {
        clean_database(database, logins);
    }
    if let Some(phases) = child(&mut public, "phases") {
        change_texts(phases, &without_login_arguments);
    }
    if let Some(expectations) = child(&mut public, "expect") {
        clean_variant_names(expectations);
    }
    change_texts(&mut public, &mask::urls);
    if count_masks(&public) > count_masks(tree) {
        logins.note("`***` stands for a secret that cannot come from an environment variable; write it there again");
    }
    public
}

fn is_compared_target(key: &Node) -> bool {
    key.text()
        .is_some_and(|name| name.eq_ignore_ascii_case(Dimension::TARGET))
}

/// Whether the entry `name` of `compare` is neither a setting of the load nor one of a key space.
fn is_directive(name: &str, tree: &Node) -> bool {
    let first_step = name.split('.').next().unwrap_or(name);
    let key_space = field(tree, "keys").and_then(|keys| field(keys, first_step));
    key_space.is_none() && first_step != "keys" && !Dimension::OF_THE_LOAD.contains(&name)
}

fn entries_mut(node: &mut Node) -> &mut [(Node, Node)] {
    match &mut node.content {
        Content::Map(entries) => entries,
        _ => &mut [],
    }
}

/// The keys and values of a tree.
fn texts(node: &Node) -> Vec<&str> {
    match &node.content {
        Content::Nothing => Vec::new(),
        Content::Scalar(text) => vec![text],
        Content::List(items) => items.iter().flat_map(texts).collect(),
        Content::Map(entries) => entries
            .iter()
            .flat_map(|(key, value)| [key, value])
            .flat_map(texts)
            .collect(),
    }
}

fn change_texts(node: &mut Node, change: &dyn Fn(&str) -> String) {
    match &mut node.content {
        Content::Nothing => {}
        Content::Scalar(text) => *text = change(text),
        Content::List(items) => items.iter_mut().for_each(|item| change_texts(item, change)),
        Content::Map(entries) => {
            for (key, value) in entries {
                change_texts(key, change);
                change_texts(value, change);
            }
        }
    }
}

fn count_masks(tree: &Node) -> usize {
    texts(tree)
        .iter()
        .filter(|text| text.contains(MASK))
        .count()
}

/// Keeps new variables apart from those that the workload names, as a value or in an address.
fn reserve_variables(tree: &Node, logins: &mut Logins) {
    let words = texts(tree)
        .into_iter()
        .flat_map(|text| text.split(['=', '&']));
    for word in words.filter(|word| word.contains("_PASSWORD") || word.starts_with(USUAL_VARIABLE))
    {
        logins.reserve(word);
    }
}

/// Whether `text` is the address of a server that may have a password.
fn has_login(text: &str) -> bool {
    (text.contains('@') || text.contains("password=")) && Endpoint::from_text(text).is_ok()
}

/// Turns an address with a login into the map that has a place for `password_env`.
fn open_endpoint(target: &mut Node) {
    if target.text().is_some_and(has_login) {
        let span = target.span;
        let map =
            |key, value| Node::new(span, Content::Map(vec![(Node::scalar(span, key), value)]));
        *target = map("endpoint", map("url", target.clone()));
    }
}

/// The servers that replace `target` would inherit a variable from it, although they never got its password.
fn drop_unused_password(target: &mut Node) {
    let Some(url) = child(target, "endpoint").and_then(|endpoint| child(endpoint, "url")) else {
        return;
    };
    let Some(text) = url.text().filter(|text| has_login(text)) else {
        return;
    };
    if Endpoint::from_text(text).is_ok_and(|endpoint| !endpoint.password.is_empty()) {
        let public = Logins::default().take_out(text, &OtherPassword::None);
        *url = Node::scalar(url.span, public.url);
    }
}

/// Cleans a target, a list or a map of targets, or a part of one. `key` is the key under which `node` stands.
fn clean_target(node: &mut Node, key: &str, logins: &mut Logins) {
    if key == "endpoint" {
        clean_endpoint(node, logins);
    }
    let has_directives = ["embedded", "embedded-cluster", "spawn", "directives"].contains(&key);
    match &mut node.content {
        Content::Nothing => {}
        Content::Scalar(text) => {
            if let Some(line) = text.strip_prefix("spawn:") {
                *text = format!("spawn:{}", mask::program_line(line));
            } else if key == "spawn" {
                *text = mask::program_line(text);
            } else if key != "url" && has_login(text) {
                // A map would not keep the directives and permissions that a compared address gets.
                *text = logins.take_out(text, &OtherPassword::None).text();
            }
        }
        Content::List(items) => {
            for item in items {
                clean_target(item, key, logins);
            }
        }
        Content::Map(entries) => {
            for (name, value) in entries {
                let name = name.text().unwrap_or_default();
                match name {
                    "program" | "args" if key == "spawn" => clean_arguments(value),
                    "env" if key == "spawn" => clean_environment(value),
                    _ if has_directives => clean_directive(name, value),
                    _ => clean_target(value, name, logins),
                }
            }
        }
    }
}

fn clean_endpoint(endpoint: &mut Node, logins: &mut Logins) {
    let url = field(endpoint, "url").and_then(Node::text);
    let Some(url) = url.filter(|url| has_login(url)) else {
        return;
    };
    let other = match field(endpoint, PASSWORD_ENV) {
        Some(_) => OtherPassword::InWorkload,
        None => OtherPassword::None,
    };
    let public = logins.take_out(url, &other);
    put_login(endpoint, public.url, public.variable);
}

fn clean_database(database: &mut Node, logins: &mut Logins) {
    let url = field(database, "url").and_then(Node::text);
    if let Some(Ok((url, password))) = url.map(libpq::without_password)
        && !password.is_empty()
    {
        let variable = logins.variable("DATABASE_PASSWORD", &format!("the database {url}"));
        put_login(database, url, Some(variable));
    }
}

fn put_login(map: &mut Node, url: String, variable: Option<String>) {
    let span = map.span;
    put(map, "url", Node::scalar(span, url));
    if let Some(name) = variable {
        put(map, PASSWORD_ENV, Node::scalar(span, name));
    }
}

fn clean_directive(name: &str, values: &mut Node) {
    let name = name.to_ascii_lowercase();
    let Content::List(items) = &mut values.content else {
        return change_texts(values, &|value| mask::directive(&name, value));
    };
    // Compared values must differ from each other.
    for (number, item) in (1..).zip(items) {
        change_texts(item, &|value| {
            mask::directive(&name, value).replace(MASK, &format!("{MASK}{number}"))
        });
    }
}

fn clean_arguments(arguments: &mut Node) {
    let words = Vec::from_iter(texts(arguments).into_iter().map(str::to_owned));
    let Content::List(items) = &mut arguments.content else {
        return change_texts(arguments, &mask::program_line);
    };
    let scalars = items.iter_mut().filter(|item| item.text().is_some());
    for (item, word) in scalars.zip(mask::program_words(&words)) {
        item.content = Content::Scalar(word);
    }
}

fn clean_environment(variables: &mut Node) {
    for (name, value) in entries_mut(variables) {
        let name = name.text().unwrap_or_default();
        if mask::is_secret_variable(name, value.text().unwrap_or_default()) {
            value.content = Content::Scalar(MASK.to_owned());
        }
    }
}

/// An expectation can name a variant by the command of its program.
fn clean_variant_names(expectations: &mut Node) {
    if let Content::List(items) = &mut expectations.content {
        items.iter_mut().for_each(clean_variant_names);
    }
    for (variant, _) in entries_mut(expectations) {
        change_texts(variant, &mask::program_line);
    }
}

fn without_login_arguments(command: &str) -> String {
    if command
        .split_whitespace()
        .next()
        .is_some_and(may_have_passwords)
    {
        mask::command_line(command)
    } else {
        command.to_owned()
    }
}
