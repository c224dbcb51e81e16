//! Selectors: sets of ACL rules. A command is allowed if at least one selector of the user allows the command and all of its
//! keys and channels.

use super::rule::{RuleError, command, has_spaces};
use crate::command_info::{Command, CommandId, Group, key_use, table};
use crate::resp::Arguments;
use crate::text::glob;

/// What a selector does not allow. If several selectors deny a command, the greatest value is reported, since that selector
/// came closest to allowing it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Denial {
    /// The selector does not allow the user to execute the command.
    Command,
    /// The selector does not allow the command to use the key at this argument position.
    Key(usize),
    /// The selector does not allow the command to use the pub/sub channel at this argument position.
    Channel(usize),
}

/// A set of commands and subcommands, with one bit for each [`CommandId`].
#[derive(Debug, Clone, PartialEq, Eq)]
struct CommandSet(Box<[u64]>);

impl CommandSet {
    fn new(is_full: bool) -> Self {
        let words = table().all().len().div_ceil(64);
        Self(vec![if is_full { u64::MAX } else { 0 }; words].into())
    }

    /// Whether the set contains all commands. The result may be false if all commands were added one by one.
    fn is_full(&self) -> bool {
        self.0.iter().all(|word| *word == u64::MAX)
    }

    #[inline]
    fn has(&self, id: CommandId) -> bool {
        let word = self.0.get(id / 64);
        word.is_some_and(|word| word >> (id % 64) & 1 != 0)
    }

    fn set(&mut self, id: CommandId, is_in: bool) {
        if let Some(word) = self.0.get_mut(id / 64) {
            let bit = 1 << (id % 64);
            *word = if is_in { *word | bit } else { *word & !bit };
        }
    }
}

/// An ACL rule about commands as it was written, such as `+config|get` or `-@admin`.
#[derive(Debug, Clone, PartialEq, Eq)]
struct CommandRule {
    allows: bool,
    /// The command or category of the rule in lower case, such as `@admin` for `-@admin`.
    name: Vec<u8>,
}

/// A pattern of keys, and whether matching keys may be read, written or both.
#[derive(Debug, Clone, PartialEq, Eq)]
struct KeyPattern {
    glob: Vec<u8>,
    reads: bool,
    writes: bool,
}

impl KeyPattern {
    fn describe(&self) -> Vec<u8> {
        let mark: &[u8] = match (self.reads, self.writes) {
            (true, false) => b"%R~",
            (false, true) => b"%W~",
            _ => b"~",
        };
        [mark, &self.glob].concat()
    }
}

/// A selector: a set of ACL rules about commands, keys and channels.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Selector {
    commands: CommandSet,
    /// Whether the rules about commands begin with `+@all`, as opposed to `-@all`.
    begins_with_all: bool,
    rules: Vec<CommandRule>,
    /// Commands that are allowed only with a certain first argument: `+select|0` allows SELECT 0.
    first_arguments: Vec<(CommandId, Vec<u8>)>,
    all_keys: bool,
    keys: Vec<KeyPattern>,
    all_channels: bool,
    channels: Vec<Vec<u8>>,
}

/// Methods that create a selector and add rules to it.
impl Selector {
    /// Creates a selector that allows nothing, or only all channels, depending on `acl-pubsub-default`.
    #[must_use]
    pub fn new(all_channels: bool) -> Self {
        Self {
            commands: CommandSet::new(false),
            begins_with_all: false,
            rules: Vec::new(),
            first_arguments: Vec::new(),
            all_keys: false,
            keys: Vec::new(),
            all_channels,
            channels: Vec::new(),
        }
    }

    /// Adds a rule to the selector, such as `+get`, `~key*` or `&channel`.
    ///
    /// # Errors
    /// [`RuleError`] if the rule is invalid or would have no effect.
    pub fn apply(&mut self, rule: &[u8]) -> Result<(), RuleError> {
        match rule.to_ascii_lowercase().as_slice() {
            b"allkeys" | b"~*" => self.reset_keys(true),
            b"resetkeys" => self.reset_keys(false),
            b"allchannels" | b"&*" => self.reset_channels(true),
            b"resetchannels" => self.reset_channels(false),
            b"allcommands" | b"+@all" => self.reset_commands(true),
            b"nocommands" | b"-@all" => self.reset_commands(false),
            [b'~' | b'%', ..] => return self.add_keys(rule),
            [b'&', ..] => return self.add_channels(rule.get(1..).unwrap_or_default()),
            [sign @ (b'+' | b'-'), b'@', category @ ..] => {
                return self.set_category(category, *sign == b'+');
            }
            [b'+', name @ ..] if name.contains(&b'|') => return self.allow_part(name),
            [sign @ (b'+' | b'-'), name @ ..] => {
                let command = command(name).ok_or(RuleError::Unknown)?;
                self.set_command(command, *sign == b'+');
                self.note(command.full_name.as_bytes(), *sign == b'+');
            }
            _ => return Err(RuleError::Syntax),
        }
        Ok(())
    }

    fn reset_keys(&mut self, all: bool) {
        self.all_keys = all;
        self.keys.clear();
    }

    fn reset_channels(&mut self, all: bool) {
        self.all_channels = all;
        self.channels.clear();
    }

    fn reset_commands(&mut self, all: bool) {
        self.commands = CommandSet::new(all);
        self.begins_with_all = all;
        self.rules.clear();
        self.first_arguments.clear();
    }

    /// Adds a key pattern: `~glob`, `%R~glob`, `%W~glob` or `%RW~glob`.
    fn add_keys(&mut self, rule: &[u8]) -> Result<(), RuleError> {
        if self.all_keys {
            return Err(RuleError::AfterAllKeys);
        }
        let tilde = rule.iter().position(|byte| *byte == b'~');
        let (marks, glob) = rule.split_at(tilde.unwrap_or(rule.len()));
        let glob = glob.get(1..).unwrap_or_default();
        let (mut reads, mut writes) = (marks.is_empty(), marks.is_empty());
        for mark in marks.iter().skip(1) {
            let permission = match mark {
                b'R' | b'r' => &mut reads,
                b'W' | b'w' => &mut writes,
                _ => return Err(RuleError::Syntax),
            };
            if std::mem::replace(permission, true) {
                return Err(RuleError::Syntax);
            }
        }
        if !(reads || writes) || has_spaces(glob) {
            return Err(RuleError::Syntax);
        }
        match self.keys.iter_mut().find(|known| known.glob == glob) {
            Some(known) => {
                known.reads |= reads;
                known.writes |= writes;
            }
            None => self.keys.push(KeyPattern {
                glob: glob.to_vec(),
                reads,
                writes,
            }),
        }
        Ok(())
    }

    fn add_channels(&mut self, glob: &[u8]) -> Result<(), RuleError> {
        if self.all_channels {
            return Err(RuleError::AfterAllChannels);
        }
        if has_spaces(glob) {
            return Err(RuleError::Syntax);
        }
        if !self.channels.iter().any(|known| known == glob) {
            self.channels.push(glob.to_vec());
        }
        Ok(())
    }

    fn set_category(&mut self, category: &[u8], allows: bool) -> Result<(), RuleError> {
        let is_named = |name: &&str| category == name.as_bytes();
        let members = table()
            .all()
            .iter()
            .filter(|command| command.categories().iter().any(is_named));
        let members: Vec<_> = members.collect();
        if members.is_empty() {
            return Err(RuleError::Unknown);
        }
        for command in members {
            self.set_command(command, allows);
        }
        self.note(&[b"@", category].concat(), allows);
        Ok(())
    }

    /// Allows a subcommand, as `+config|get` does, or a command with a certain first argument, as `+select|0` does.
    fn allow_part(&mut self, name: &[u8]) -> Result<(), RuleError> {
        let at = name.iter().rposition(|byte| *byte == b'|');
        let (container, part) = name.split_at(at.unwrap_or(name.len()));
        let part = part.get(1..).unwrap_or_default();
        let container = command(container).ok_or(RuleError::Unknown)?;
        if container.container.is_some() {
            return Err(RuleError::ArgumentOfSubcommand);
        }
        if part.is_empty() {
            return Err(RuleError::Syntax);
        }
        if container.subcommands.is_empty() {
            let argument = (container.id, part.to_vec());
            self.first_arguments.retain(|known| *known != argument);
            self.first_arguments.push(argument);
        } else {
            let subcommand = command(name).ok_or(RuleError::Unknown)?;
            self.set_command(subcommand, true);
        }
        self.note(name, true);
        Ok(())
    }

    /// Allows or denies a command and its subcommands.
    fn set_command(&mut self, command: &Command, allows: bool) {
        for id in std::iter::once(command.id).chain(command.subcommands.clone()) {
            self.commands.set(id, allows);
            self.first_arguments.retain(|(of, _)| *of != id);
        }
    }

    /// Stores a rule about commands for ACL LIST, and removes the earlier rules that it overrides: those for the same
    /// command or its parts.
    fn note(&mut self, name: &[u8], allows: bool) {
        self.rules.retain(|rule| {
            let rest = rule.name.strip_prefix(name);
            !rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(b"|"))
        });
        let name = name.to_vec();
        self.rules.push(CommandRule { allows, name });
    }
}

/// Methods that check commands against the rules of a selector.
impl Selector {
    /// Whether the selector allows all commands, keys and channels.
    #[must_use]
    pub(crate) fn allows_everything(&self) -> bool {
        self.commands.is_full() && self.all_keys && self.all_channels
    }

    /// Whether the selector allows a command with all its keys and channels.
    ///
    /// # Errors
    /// [`Denial`] if the selector does not allow the command, a key or a channel.
    pub fn check(&self, command: &Command, arguments: &Arguments<'_>) -> Result<(), Denial> {
        if !self.commands.has(command.id) && !self.allows_argument(command, arguments) {
            return Err(Denial::Command);
        }
        if command.group == Group::PubSub {
            return self.check_channels(command, arguments);
        }
        if self.all_keys {
            return Ok(());
        }
        let check = |position| self.check_key(command, arguments, position);
        match command.find_keys {
            None => command.keys.positions(arguments.len()).try_for_each(check),
            Some(find) => {
                let mut positions = Vec::new();
                find(arguments, &mut positions);
                positions.into_iter().try_for_each(check)
            }
        }
    }

    fn allows_argument(&self, command: &Command, arguments: &Arguments<'_>) -> bool {
        let Some(first) = arguments.get(1) else {
            return false;
        };
        let mut allowed = self.first_arguments.iter();
        allowed.any(|(of, argument)| *of == command.id && first.eq_ignore_ascii_case(argument))
    }

    fn check_key(
        &self,
        command: &Command,
        arguments: &Arguments<'_>,
        position: usize,
    ) -> Result<(), Denial> {
        let key = arguments.get(position).unwrap_or_default();
        let mut patterns = self.keys.iter();
        let is_allowed = patterns.any(|pattern| {
            if !glob::matches(&pattern.glob, key) {
                return false;
            }
            if pattern.reads && pattern.writes {
                return true;
            }
            let needed = key_use(command, arguments, position);
            (pattern.reads || !needed.reads) && (pattern.writes || !needed.writes)
        });
        if is_allowed {
            Ok(())
        } else {
            Err(Denial::Key(position))
        }
    }

    /// Checks the channels of PUBLISH and SUBSCRIBE. A pattern must be allowed literally. Unsubscribing is always allowed.
    fn check_channels(&self, command: &Command, arguments: &Arguments<'_>) -> Result<(), Denial> {
        if self.all_channels || command.container.is_some() {
            return Ok(());
        }
        let (past, are_patterns) = match command.name {
            "publish" | "spublish" => (2, false),
            "subscribe" | "ssubscribe" => (arguments.len(), false),
            "psubscribe" => (arguments.len(), true),
            _ => return Ok(()),
        };
        let denied = (1..past).find(|at| {
            let name = arguments.get(*at).unwrap_or_default();
            !self.allows_channel(name, are_patterns)
        });
        denied.map_or(Ok(()), |position| Err(Denial::Channel(position)))
    }

    /// Whether the selector allows a channel or a pattern of channels.
    #[must_use]
    pub(crate) fn allows_channel(&self, name: &[u8], is_pattern: bool) -> bool {
        let mut allowed = self.channels.iter();
        self.all_channels
            || allowed.any(|known| {
                if is_pattern {
                    known == name
                } else {
                    glob::matches(known, name)
                }
            })
    }

    /// Whether the selector allows the user to read every key, which SORT needs for keys whose names it computes.
    #[must_use]
    pub(crate) fn may_read_all_keys(&self) -> bool {
        let mut patterns = self.keys.iter();
        self.all_keys || patterns.any(|pattern| pattern.reads && pattern.glob == b"*")
    }
}

/// Methods that format the rules of a selector, so that they create the same selector again.
impl Selector {
    /// Formats the rules about commands, as in `-@all +get`.
    #[must_use]
    pub(crate) fn command_rules(&self) -> Vec<u8> {
        let mut text = if self.begins_with_all {
            b"+@all".to_vec()
        } else {
            b"-@all".to_vec()
        };
        for rule in &self.rules {
            text.extend_from_slice(if rule.allows { b" +" } else { b" -" });
            text.extend_from_slice(&rule.name);
        }
        text
    }

    /// Formats the rules about keys, as in `~a* %R~b*`.
    #[must_use]
    pub(crate) fn key_rules(&self) -> Vec<u8> {
        if self.all_keys {
            return b"~*".to_vec();
        }
        let patterns: Vec<_> = self.keys.iter().map(KeyPattern::describe).collect();
        patterns.join(&b' ')
    }

    /// Formats the rules about channels, as in `&news.*`.
    #[must_use]
    pub(crate) fn channel_rules(&self) -> Vec<u8> {
        if self.all_channels {
            return b"&*".to_vec();
        }
        let channels = self.channels.iter();
        let patterns: Vec<_> = channels.map(|glob| [b"&", &glob[..]].concat()).collect();
        patterns.join(&b' ')
    }

    /// Formats all rules, as ACL LIST does.
    #[must_use]
    pub fn describe(&self) -> Vec<u8> {
        let reset: &[u8] = if self.all_channels {
            b""
        } else {
            b"resetchannels"
        };
        let parts = [
            self.key_rules(),
            reset.to_vec(),
            self.channel_rules(),
            self.command_rules(),
        ];
        let told: Vec<_> = parts.into_iter().filter(|part| !part.is_empty()).collect();
        told.join(&b' ')
    }
}
