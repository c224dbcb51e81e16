//! Takes the passwords out of addresses, and gives each an environment variable.

use crate::target_url::{self, PASSWORD_ENV, SENTINEL_PASSWORD_ENV};
use cachebench_support::url::{Url, decoded_or_literal};

/// The variable for the password of a single server. redis-cli reads it too.
pub const USUAL_VARIABLE: &str = "REDISCLI_AUTH";

const SENTINEL_PASSWORD: &str = "sentinel_password";

/// A password that replaces the one in an address.
#[derive(Debug, Clone)]
pub enum OtherPassword {
    None,
    /// The value of an option such as `-a`.
    Typed(String),
    /// That of `--password-env`. The value is empty if the variable is not set.
    Variable {
        name: String,
        value: String,
    },
    /// The password comes from `--password-command`.
    Command,
    /// The password comes from the workload's `password_env`, so `name` in `redis://name@host` is a user name, not a password.
    InWorkload,
}

/// An address without passwords.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublicAddress {
    pub url: String,
    /// The variable with the password of the server.
    pub variable: Option<String>,
}

impl PublicAddress {
    /// The address as one text, in which the query names the variable.
    pub fn text(&self) -> String {
        let Some(name) = &self.variable else {
            return self.url.clone();
        };
        let separator = if self.url.contains('?') { '&' } else { '?' };
        format!("{}{separator}{PASSWORD_ENV}={name}", self.url)
    }
}

/// The variables that a printed workload names in place of passwords, and what its user has to know about them.
#[derive(Debug, Default)]
pub struct Logins {
    has_several_servers: bool,
    /// The names that the workload or the command line already uses.
    taken_names: Vec<String>,
    /// The addresses that were seen, so that one that occurs twice keeps its variables.
    seen: Vec<(String, PublicAddress)>,
    notes: Vec<String>,
}

impl Logins {
    /// Each of several servers gets a variable with a number, so that none is sent the password of another.
    pub fn expect_several_servers(&mut self) {
        self.has_several_servers = true;
    }

    pub(super) fn reserve(&mut self, name: &str) {
        self.taken_names.push(name.to_owned());
    }

    /// One sentence for each variable that has to be set, and for each part of a login that the workload lacks.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    pub fn note(&mut self, text: &str) {
        if !self.notes.iter().any(|known| known == text) {
            self.notes.push(text.to_owned());
        }
    }

    /// Returns `address` without passwords. It must be valid, because only then is it certain where a password ends.
    pub fn take_out(&mut self, address: &str, other: &OtherPassword) -> PublicAddress {
        if let Some((_, public)) = self.seen.iter().find(|(seen, _)| seen == address) {
            return public.clone();
        }
        let url = target_url::split(address).unwrap_or_default();
        let own_variable = setting(&url, PASSWORD_ENV);
        let may_be_password = own_variable.is_none() && word_may_be_password(&url, other);
        if may_be_password {
            self.note("the word before the host is left out, because it may be a password; if it is a user, add ?username=USER to `url`");
        }
        let mut settings = public_settings(&url);
        // Before the host, a user without a password would look like one.
        if !url.user.is_empty() && !may_be_password {
            settings.push(format!("username={}", url.user));
        }
        let server = without_login(&url, &settings);
        let has_password = may_be_password
            || !url.password.is_empty()
            || setting(&url, "password").is_some()
            || matches!(other, OtherPassword::Typed(_));
        let variable = match other {
            OtherPassword::Variable { name, .. } => Some(name.clone()),
            OtherPassword::Command => {
                self.note("a workload cannot name a password command; give `cachebench run` its `url` with --target, the --password-command, and any --allow");
                None
            }
            _ if has_password => Some(self.server_variable(&server)),
            _ => own_variable.map(str::to_owned),
        };
        if setting(&url, SENTINEL_PASSWORD).is_some() {
            let name = self.variable("SENTINEL_PASSWORD", &format!("the Sentinels of {server}"));
            settings.push(format!("{SENTINEL_PASSWORD_ENV}={name}"));
        }
        let public = PublicAddress {
            url: without_login(&url, &settings),
            variable,
        };
        self.seen.push((address.to_owned(), public.clone()));
        public
    }

    fn server_variable(&mut self, server: &str) -> String {
        let stem = if self.has_several_servers {
            "CACHE_PASSWORD"
        } else {
            USUAL_VARIABLE
        };
        self.variable(stem, server)
    }

    /// Returns an unused name that begins with `stem`, and notes that it is for the password of `owner`.
    pub(super) fn variable(&mut self, stem: &str, owner: &str) -> String {
        let mut name = stem.to_owned();
        let mut number = 0;
        while self.taken_names.contains(&name) || self.has_several_servers && number == 0 {
            number += 1;
            name = format!("{stem}_{number}");
        }
        self.reserve(&name);
        self.note(&format!(
            "the environment variable {name} must have the password of {owner}"
        ));
        name
    }
}

fn setting<'a>(url: &Url<'a>, wanted: &str) -> Option<&'a str> {
    url.settings()
        .find(|(name, value)| *name == wanted && !value.is_empty())
        .map(|(_, value)| value)
}

/// In `redis://WORD@host`, the word is certain to be a user only beside a password that is known to differ from it.
fn word_may_be_password(url: &Url<'_>, other: &OtherPassword) -> bool {
    if url.user.is_empty() || !url.password.is_empty() {
        return false;
    }
    let word = decoded_or_literal(url.user);
    match other {
        OtherPassword::InWorkload => false,
        OtherPassword::Command => true,
        OtherPassword::Typed(value) | OtherPassword::Variable { value, .. } => {
            value.is_empty() || *value == word
        }
        OtherPassword::None => {
            setting(url, "password").is_none_or(|value| decoded_or_literal(value) == word)
        }
    }
}

fn public_settings(url: &Url<'_>) -> Vec<String> {
    url.settings()
        .filter(|(name, _)| !["password", PASSWORD_ENV, SENTINEL_PASSWORD].contains(name))
        .map(|(name, value)| format!("{name}={value}"))
        .collect()
}

fn without_login(url: &Url<'_>, settings: &[String]) -> String {
    let public = Url {
        user: "",
        password: "",
        query: &settings.join("&"),
        ..*url
    };
    public.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_part_of_a_password_is_shown() {
        for (written, shown) in [
            (
                "redis://u:p@w tail@h:1",
                "redis://h:1?username=u&password_env=REDISCLI_AUTH",
            ),
            (
                "redis://:p@h/2?password=q&protocol=3",
                "redis://h/2?protocol=3&password_env=REDISCLI_AUTH",
            ),
            (
                "redis+sentinel://h/m?sentinel_password=p%20q",
                "redis+sentinel://h/m?sentinel_password_env=SENTINEL_PASSWORD",
            ),
            (
                "redis://p@h?password=p",
                "redis://h?password_env=REDISCLI_AUTH",
            ),
            ("h:1?password=p", "redis://h:1?password_env=REDISCLI_AUTH"),
            (
                "unix://:p@/a.sock",
                "unix:///a.sock?password_env=REDISCLI_AUTH",
            ),
            (
                "redis://u@h?password_env=MINE",
                "redis://h?username=u&password_env=MINE",
            ),
        ] {
            let public = Logins::default().take_out(written, &OtherPassword::None);
            assert_eq!(public.text(), shown);
        }
    }

    #[test]
    fn a_single_word_is_shown_only_beside_a_different_password() {
        let variable = |value: &str| OtherPassword::Variable {
            name: "MINE".to_owned(),
            value: value.to_owned(),
        };
        for other in [OtherPassword::Typed("p".to_owned()), variable("p")] {
            let public = Logins::default().take_out("redis://ann@h", &other);
            assert_eq!(public.url, "redis://h?username=ann");
        }
        for other in [
            OtherPassword::None,
            OtherPassword::Typed("ann".to_owned()),
            variable(""),
            OtherPassword::Command,
        ] {
            let mut logins = Logins::default();
            assert_eq!(logins.take_out("redis://ann@h", &other).url, "redis://h");
            assert!(logins.notes()[0].contains("?username=USER"));
        }
    }
}
