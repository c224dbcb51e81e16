//! Replaces passwords in commands before the commands are shown in the slow log or by MONITOR.

use crate::command_info::Command;
use crate::config::directives;
use crate::resp::Arguments;
use crate::text::is;

/// The text that replaces a password.
const REDACTED: &[u8] = b"(redacted)";

/// A function that finds the arguments of a command that may be passwords, and appends their positions to the list.
type FindSecrets = fn(&Arguments<'_>, &mut Vec<usize>);

impl Command {
    /// The name and the arguments of a command, with passwords replaced.
    #[must_use]
    pub(crate) fn public_words<'a>(&self, arguments: &Arguments<'a>) -> Vec<&'a [u8]> {
        let mut words: Vec<&[u8]> = arguments.iter().collect();
        let find: FindSecrets = match self.full_name {
            "acl|setuser" => of_setuser,
            "auth" => of_auth,
            "config|set" => of_config_set,
            "hello" => of_hello,
            "migrate" => of_migrate,
            _ => return words,
        };
        let mut secrets = Vec::new();
        find(arguments, &mut secrets);
        for at in secrets {
            if let Some(word) = words.get_mut(at) {
                *word = REDACTED;
            }
        }
        words
    }
}

/// Finds the secrets among the arguments of AUTH, which are all of them.
fn of_auth(arguments: &Arguments<'_>, secrets: &mut Vec<usize>) {
    secrets.extend(1..arguments.len());
}

/// Finds the secrets among the arguments of HELLO: the two after the option AUTH. Every other option has one argument.
fn of_hello(arguments: &Arguments<'_>, secrets: &mut Vec<usize>) {
    let mut at = 2;
    while let Some(option) = arguments.get(at) {
        if is(option, "auth") {
            secrets.extend([at + 1, at + 2]);
            at += 1;
        }
        at += 2;
    }
}

/// Finds the secrets among the arguments of ACL SETUSER: all of them, since some of the rules contain passwords.
fn of_setuser(arguments: &Arguments<'_>, secrets: &mut Vec<usize>) {
    secrets.extend(2..arguments.len());
}

/// Finds the secrets among the arguments of MIGRATE: those of AUTH and AUTH2, which come before the keys.
fn of_migrate(arguments: &Arguments<'_>, secrets: &mut Vec<usize>) {
    let mut at = 6;
    while let Some(option) = arguments.get(at).filter(|word| !is(word, "keys")) {
        let words = match option {
            option if is(option, "auth") => 1,
            option if is(option, "auth2") => 2,
            _ => 0,
        };
        secrets.extend(at + 1..=at + words);
        at += 1 + words;
    }
}

/// Finds the secrets among the arguments of CONFIG SET: the values of directives that contain passwords.
fn of_config_set(arguments: &Arguments<'_>, secrets: &mut Vec<usize>) {
    let is_secret = |name: &[u8]| {
        let found = std::str::from_utf8(name).ok().and_then(directives::find);
        found.is_some_and(|(_, directive)| directive.is_secret())
    };
    let names = (2..arguments.len()).step_by(2);
    let values = names.filter(|at| arguments.get(*at).is_some_and(is_secret));
    secrets.extend(values.map(|at| at + 1));
}
