//! ACL users, with their passwords and selectors.

use super::password::PasswordHash;
use super::rule::{RefusedRule, RuleError, has_spaces, merged_selectors};
use super::selector::{Denial, Selector};
use crate::command_info::{Command, Flags};
use crate::resp::Arguments;

/// The name of the user that new clients belong to.
pub(crate) const DEFAULT_USER: &[u8] = b"default";

/// Whether `name` is valid as the name of an ACL user.
#[must_use]
pub fn is_name(name: &[u8]) -> bool {
    !has_spaces(name)
}

/// An ACL user, with passwords and the rules about commands, keys and channels.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct User {
    /// The name of the ACL user.
    pub name: Vec<u8>,
    /// `on`: whether clients can log in as this user.
    pub is_enabled: bool,
    /// `nopass`: whether every password is accepted for this user.
    pub needs_no_password: bool,
    /// Whether `sanitize-payload` or `skip-sanitize-payload` was given. Neither has an effect, since RESTORE always checks
    /// payloads.
    sanitizes: Option<bool>,
    passwords: Vec<PasswordHash>,
    /// The ACL rules outside of parentheses, which form the root selector.
    root: Selector,
    /// The selectors of the user, which are ACL rules in parentheses, as in `(+get ~a*)`.
    selectors: Vec<Selector>,
}

impl User {
    /// Creates a disabled user without permissions, except for channels if `acl-pubsub-default` allows them.
    #[must_use]
    pub fn new(name: &[u8], all_channels: bool) -> Self {
        Self {
            name: name.to_vec(),
            is_enabled: false,
            needs_no_password: false,
            sanitizes: None,
            passwords: Vec::new(),
            root: Selector::new(all_channels),
            selectors: Vec::new(),
        }
    }

    /// Creates a user without a password and with all permissions.
    #[must_use]
    pub(crate) fn unrestricted(name: &[u8]) -> Self {
        let mut user = Self::new(name, false);
        for rule in ["on", "nopass", "allkeys", "allchannels", "allcommands"] {
            // These rules are valid, so applying them cannot fail.
            let _ = user.apply(rule.as_bytes(), false);
        }
        user
    }

    /// Adds ACL rules to the user. A rule in parentheses may be split into several words.
    ///
    /// # Errors
    /// [`RefusedRule`] with the first rule that is invalid or would have no effect.
    pub(crate) fn with_rules(
        mut self,
        words: &[&[u8]],
        all_channels: bool,
    ) -> Result<Self, RefusedRule> {
        for rule in merged_selectors(words)? {
            self.apply(&rule, all_channels)
                .map_err(|reason| RefusedRule::new(&rule, reason))?;
        }
        Ok(self)
    }

    /// Adds an ACL rule to the user. `all_channels` says whether a new selector allows all channels, according to
    /// `acl-pubsub-default`.
    ///
    /// # Errors
    /// [`RuleError`] if the rule is invalid or would have no effect.
    pub fn apply(&mut self, rule: &[u8], all_channels: bool) -> Result<(), RuleError> {
        match rule.to_ascii_lowercase().as_slice() {
            b"" => {}
            b"on" => self.is_enabled = true,
            b"off" => self.is_enabled = false,
            b"sanitize-payload" => self.sanitizes = Some(true),
            b"skip-sanitize-payload" => self.sanitizes = Some(false),
            b"nopass" => self.reset_passwords(true),
            b"resetpass" => self.reset_passwords(false),
            b"clearselectors" => self.selectors.clear(),
            b"reset" => {
                *self = Self::new(&self.name, all_channels);
                self.sanitizes = Some(true);
            }
            [b'>' | b'#' | b'<' | b'!', ..] => return self.apply_password(rule),
            [b'(', .., b')'] => {
                let rules = rule.get(1..rule.len() - 1).unwrap_or_default();
                let mut selector = Selector::new(all_channels);
                let rules = rules.split(u8::is_ascii_whitespace);
                for rule in rules.filter(|rule| !rule.is_empty()) {
                    // ACL files cannot represent a rule that ends with a parenthesis, since this parenthesis would
                    // end the selector.
                    if rule.ends_with(b")") {
                        return Err(RuleError::Syntax);
                    }
                    selector.apply(rule)?;
                }
                self.selectors.push(selector);
            }
            _ => return self.root.apply(rule),
        }
        Ok(())
    }

    fn reset_passwords(&mut self, needs_none: bool) {
        self.needs_no_password = needs_none;
        self.passwords.clear();
    }

    /// Adds or removes a password. The rule contains the password as plain text or as a hash.
    fn apply_password(&mut self, rule: &[u8]) -> Result<(), RuleError> {
        let (mark, text) = rule.split_at(1);
        let hash = match mark {
            b">" | b"<" => PasswordHash::of(text),
            _ => PasswordHash::parse(text).ok_or(RuleError::NotAHash)?,
        };
        let known = self.passwords.iter().position(|known| *known == hash);
        match (mark, known) {
            (b">" | b"#", known) => {
                if known.is_none() {
                    self.passwords.push(hash);
                }
                self.needs_no_password = false;
            }
            (_, Some(at)) => drop(self.passwords.remove(at)),
            (_, None) => return Err(RuleError::NoSuchPassword),
        }
        Ok(())
    }

    /// Replaces all passwords by `password`, as `requirepass` does. An empty password means that none is needed.
    pub(crate) fn set_password(&mut self, password: &[u8]) {
        self.reset_passwords(password.is_empty());
        if !password.is_empty() {
            self.passwords.push(PasswordHash::of(password));
        }
    }

    /// Whether a client can log in as this user with `password`.
    #[must_use]
    pub fn admits(&self, password: &[u8]) -> bool {
        let given = PasswordHash::of(password);
        // All passwords are compared, so that the time does not reveal which one matches.
        let fits = |fits, known: &PasswordHash| fits | known.matches(&given);
        let fits = self.passwords.iter().fold(false, fits);
        self.is_enabled && (self.needs_no_password || fits)
    }

    /// Whether clients of the default user are authenticated as soon as they connect, since this user is enabled and
    /// needs no password.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.is_enabled && self.needs_no_password
    }

    fn all_selectors(&self) -> impl Iterator<Item = &Selector> {
        std::iter::once(&self.root).chain(&self.selectors)
    }

    /// Whether the user has all permissions.
    #[must_use]
    pub(crate) fn may_do_everything(&self) -> bool {
        self.all_selectors().any(Selector::allows_everything)
    }

    /// Checks whether the user may execute a command with these arguments.
    ///
    /// # Errors
    /// [`Denial`] if the user may not execute the command.
    pub fn check(&self, command: &Command, arguments: &Arguments<'_>) -> Result<(), Denial> {
        let mut denial = Denial::Command;
        for selector in self.all_selectors() {
            match selector.check(command, arguments) {
                Ok(()) => return Ok(()),
                Err(further) => denial = denial.max(further),
            }
        }
        // Commands that clients can call before AUTH, such as AUTH itself, are always allowed.
        if denial == Denial::Command && command.flags.has(Flags::NO_AUTH) {
            return Ok(());
        }
        Err(denial)
    }

    /// Whether a command may also read keys whose names it computes, as SORT does with BY and GET.
    #[must_use]
    pub(crate) fn may_read_all_keys(&self, command: &Command, arguments: &Arguments<'_>) -> bool {
        self.all_selectors().any(|selector| {
            selector.may_read_all_keys() && selector.check(command, arguments).is_ok()
        })
    }

    /// Whether one of the selectors allows a channel or a pattern of channels.
    #[must_use]
    pub(crate) fn allows_channel(&self, name: &[u8], is_pattern: bool) -> bool {
        self.all_selectors()
            .any(|selector| selector.allows_channel(name, is_pattern))
    }

    /// The flags that ACL GETUSER shows, such as `on` and `nopass`.
    pub fn flags(&self) -> impl Iterator<Item = &'static str> {
        let sanitizing = self.sanitizes.map(|sanitizes| match sanitizes {
            true => "sanitize-payload",
            false => "skip-sanitize-payload",
        });
        let flags = [
            Some(if self.is_enabled { "on" } else { "off" }),
            self.needs_no_password.then_some("nopass"),
            sanitizing,
        ];
        flags.into_iter().flatten()
    }

    /// The SHA-256 hashes of the user's passwords as hexadecimal digits.
    pub fn passwords(&self) -> impl ExactSizeIterator<Item = String> {
        self.passwords.iter().map(PasswordHash::to_string)
    }

    /// The ACL rules outside of parentheses, which form the root selector.
    #[must_use]
    pub fn root(&self) -> &Selector {
        &self.root
    }

    /// The selectors of the user, which are ACL rules in parentheses.
    #[must_use]
    pub(crate) fn selectors(&self) -> &[Selector] {
        &self.selectors
    }

    /// Formats the user as a line of an ACL file: `user NAME RULE...`.
    #[must_use]
    pub fn describe(&self) -> Vec<u8> {
        let mut words = vec![b"user".to_vec(), self.name.clone()];
        words.extend(self.flags().map(|flag| flag.as_bytes().to_vec()));
        words.extend(self.passwords().map(|hash| format!("#{hash}").into_bytes()));
        words.push(self.root.describe());
        let selectors = self.selectors.iter();
        words.extend(selectors.map(|selector| [b"(", &selector.describe()[..], b")"].concat()));
        words.join(&b' ')
    }
}
