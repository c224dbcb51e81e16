//! The arguments and the environment of a spawned program, from its settings and from a text such as `spawn:./proxy --port {port}`.

use std::path::{Path, PathBuf};

use crate::context::Context;
use crate::problem::Span;
use crate::syntax::{Spawn, TargetMap};
use cachebench_model::plan::{Directive, SpawnCommand, Target};
use cachebench_support::{mask, words};

/// Takes the memory limit and the policy out of the arguments of a server, so that they count however they were written. A program that
/// is told its port may be a script or a proxy, whose arguments mean something else.
pub(super) fn take_directives(command: &mut SpawnCommand, target: &Target) -> Vec<Directive> {
    let is_memcached = target.name().contains("memcached");
    let (mut directives, mut place) = (Vec::new(), 0);
    if command.passes_port() {
        return directives;
    }
    while let Some([option, value]) = command.args.get(place..place + 2) {
        let (name, value) = match option.as_str() {
            "-m" | "--memory-limit" if is_memcached => ("memory-limit", format!("{value}mb")),
            "--maxmemory" | "--maxmemory-policy" | "--maxmemory-samples" if !is_memcached => {
                (&option[2..], value.clone())
            }
            _ => {
                place += 1;
                continue;
            }
        };
        directives.push(Directive {
            name: name.to_owned(),
            value,
        });
        command.args.drain(place..place + 2);
    }
    directives
}

/// Takes the arguments out of the program of `target`. They replace those of the settings in `map`.
pub(super) fn take(
    target: &mut Target,
    map: Option<&TargetMap>,
    span: Span,
    cx: &Context<'_>,
) -> SpawnCommand {
    let (Target::Spawn { program } | Target::SpawnCluster { program, .. }) = target else {
        return SpawnCommand::default();
    };
    let mut command = SpawnCommand::default();
    if let Some(TargetMap::Spawn(Spawn::Settings(settings))) = map {
        command.args = settings.args.value().0;
        let env = settings.env.value().0.into_iter();
        command.env = env
            .map(|(name, value)| (name.value(), value.value()))
            .collect();
    }
    if is_line(program) {
        match split(&program.to_string_lossy()) {
            Some((name, given)) => {
                *program = name;
                command.env.extend(given.env);
                if !given.args.is_empty() {
                    command.args = given.args;
                }
            }
            None => cx.report(span, "the command after `spawn:` has an open quote or no program; write it as in spawn:./server --port {port}"),
        }
    }
    if let Some(message) = problem(&command) {
        cx.report(span, message);
    }
    command
}

/// Returns the text after `spawn:` without its secrets and without the folder of its program; `None` if it has no secrets.
pub(crate) fn masked_line(line: &Path) -> Option<String> {
    if !is_line(line) {
        return None;
    }
    let (program, command) = split(&line.to_string_lossy())?;
    let name = program.file_name().unwrap_or_default();
    command
        .has_secrets()
        .then(|| command.line(&name.to_string_lossy()))
}

/// The path of a program can contain spaces too, so a command line needs an option, a placeholder or a variable.
fn is_line(program: &Path) -> bool {
    let text = program.to_string_lossy();
    let mut words = text.split_whitespace();
    let has_variable = words.next().and_then(mask::assignment).is_some();
    words.any(|word| has_variable || word.len() > 1 && word.starts_with('-') || word.contains('{'))
}

fn is_variable(name: &str) -> bool {
    !name.is_empty()
        && name
            .chars()
            .all(|letter| letter.is_ascii_alphanumeric() || letter == '_')
}

fn split(line: &str) -> Option<(PathBuf, SpawnCommand)> {
    let mut words = shlex::split(line)?.into_iter();
    let mut command = SpawnCommand::default();
    loop {
        let word = words.next()?;
        match mask::assignment(&word) {
            Some((name, value)) => command.env.insert(name.to_owned(), value.to_owned()),
            None => {
                command.args = words.collect();
                return Some((word.into(), command));
            }
        };
    }
}

fn problem(command: &SpawnCommand) -> Option<String> {
    if let Some(name) = command
        .env
        .keys()
        .find(|name| name.is_empty() || name.contains(['=', '\0']))
    {
        return Some(format!(
            "`{}` is no name of a variable; write `env` as in {{ MALLOC_CONF: 'narenas:1' }}",
            name.escape_debug()
        ));
    }
    // Other braces may belong to JSON or to a shell.
    let is_placeholder = |word: &&String| {
        let name = word
            .strip_prefix('{')
            .and_then(|rest| rest.strip_suffix('}'));
        name.is_some_and(is_variable)
    };
    let mut placeholders = command.texts().filter(is_placeholder);
    let unknown = placeholders.find(|word| !SpawnCommand::PLACEHOLDERS.contains(&word.as_str()))?;
    Some(words::unknown(
        "placeholder",
        unknown,
        &SpawnCommand::PLACEHOLDERS,
    ))
}

#[cfg(test)]
mod tests {
    fn line(target: &str) -> Result<String, String> {
        let text = format!("keys: 9\nphases: [ save ]\ntarget: {target}");
        let plan = crate::parse(&text).map_err(|problems| problems.to_string())?;
        Ok(plan.first().spawn_command.line(&plan.first().target.name()))
    }

    #[test]
    fn settings_and_a_line_give_the_same_command() {
        for target in [
            "{ spawn: { program: ./proxy, args: [-p, '{port}', 'a b', 4], env: { MODE: fast } } }",
            "{ spawn: { program: ./proxy, args: '-p {port} \"a b\" 4', env: { MODE: fast } } }",
            "spawn:MODE=fast ./proxy -p {port} 'a b' 4",
        ] {
            assert_eq!(
                line(target).unwrap(),
                "MODE=*** spawn:./proxy -p '{port}' 'a b' 4"
            );
        }
    }

    #[test]
    fn a_path_with_spaces_stays_whole() {
        assert_eq!(
            line("spawn:./old - copy/my server").unwrap(),
            "'spawn:./old - copy/my server'"
        );
    }

    #[test]
    fn mistakes_are_named() {
        for (target, message) in [
            (
                "{ spawn: { program: a, args: [-p, {port}] } }",
                "needs quotes",
            ),
            ("spawn:./a -p {prot}", "did you mean `{port}`"),
            ("spawn:./a -p 'b", "open quote"),
        ] {
            let error = line(target).unwrap_err();
            assert!(error.contains(message), "{error}");
        }
    }
}
