//! The address of a command line as a workload may show it: without passwords.

use cachebench_support::url::{Url, decoded_or_literal};

const SENTINEL_PASSWORD: &str = "sentinel_password";

/// The option that replaces all other passwords of the server.
#[derive(Debug, Clone, Copy)]
pub(super) enum Source<'a> {
    None,
    /// `--password-env`
    Variable(&'a str),
    /// `--password-command`
    Command,
}

#[derive(Debug)]
pub(super) struct Shown {
    pub(super) url: String,
    /// Whether the address or `-a` has a password for the server.
    pub(super) has_password: bool,
    /// Advice for each part of the login that the workload lacks.
    pub(super) missing: Vec<&'static str>,
}

impl Shown {
    /// `url` must be valid, and `password` is that of `-a`.
    pub(super) fn of(url: &str, password: Option<&str>, source: Source<'_>) -> Self {
        let parts = Url::split(url).unwrap_or_default();
        let in_query = parts
            .settings()
            .filter(|(name, value)| *name == "password" && !value.is_empty());
        let mut others: Vec<String> = in_query
            .map(|(_, value)| decoded_or_literal(value))
            .collect();
        others.extend(password.map(str::to_owned));
        let has_word = parts.password.is_empty() && !parts.user.is_empty();
        let has_password = has_word || !parts.password.is_empty() || !others.is_empty();
        // An empty text stands for a password that is not known yet.
        match source {
            Source::None => {}
            Source::Variable(name) => others.push(std::env::var(name).unwrap_or_default()),
            Source::Command => others.push(String::new()),
        }
        let word = decoded_or_literal(parts.user);
        let may_be_word = |other: &String| other.is_empty() || *other == word;
        let is_word_hidden = has_word && (others.is_empty() || others.iter().any(may_be_word));
        let settings = parts
            .settings()
            .filter(|(name, _)| !["password", SENTINEL_PASSWORD].contains(name));
        let mut settings: Vec<String> = settings
            .map(|(name, value)| format!("{name}={value}"))
            .collect();
        // Before the host, a user without a password would be masked like one.
        if !parts.user.is_empty() && !is_word_hidden {
            settings.push(format!("username={}", parts.user));
        }
        let missing = [
            is_word_hidden.then_some(
                "the word before the host is left out, because it may be a password; if it is a user, add ?username=USER to `url`",
            ),
            matches!(source, Source::Command).then_some(
                "a workload cannot name a password command; give `cachebench run` its `url` with --target, the --password-command, and any --allow",
            ),
            (parts.settings().any(|(name, _)| name == SENTINEL_PASSWORD)).then_some(
                "the password of the Sentinels is left out; give `cachebench run` its `url` and `sentinel_password` with --target, and any --allow",
            ),
        ];
        let shown = Url {
            user: "",
            password: "",
            query: &settings.join("&"),
            ..parts
        };
        Self {
            url: shown.to_string(),
            has_password,
            missing: missing.into_iter().flatten().collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_part_of_a_password_is_shown() {
        for (written, shown) in [
            ("redis://u:p@w tail@h:1", "redis://h:1?username=u"),
            (
                "redis://:p@h/2?password=q&protocol=3",
                "redis://h/2?protocol=3",
            ),
            (
                "redis+sentinel://h/m?sentinel_password=p%20q",
                "redis+sentinel://h/m",
            ),
            ("redis://p@h?password=p", "redis://h"),
            ("unix://:p@/a.sock", "unix:///a.sock"),
        ] {
            assert_eq!(Shown::of(written, None, Source::None).url, shown);
        }
    }

    #[test]
    fn a_single_word_is_shown_only_beside_a_different_password() {
        let shown = |password, source| Shown::of("redis://ann@h", password, source);
        assert_eq!(shown(Some("p"), Source::None).url, "redis://h?username=ann");
        assert_eq!(
            shown(None, Source::Variable("PATH")).url,
            "redis://h?username=ann"
        );
        for (password, source) in [
            (None, Source::None),
            (Some("ann"), Source::None),
            (None, Source::Variable("NOT_SET_ANYWHERE")),
            (None, Source::Command),
        ] {
            let Shown { url, missing, .. } = shown(password, source);
            assert_eq!(url, "redis://h");
            assert!(missing[0].contains("?username=USER"));
        }
    }
}
