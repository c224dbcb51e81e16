//! Finds the command of a request and the roles of its words, and remembers them for the next request of the same form.

use std::cell::Cell;

use super::Words;
use cachebench_model::command_table::Command;
use cachebench_model::command_table::argument_roles::Role;

const SLOTS: usize = 256;
/// The roles of more words are not remembered, so that the slots stay small.
const REMEMBERED_WORDS_MAX: usize = 256;

#[derive(Debug, Clone, Default)]
pub(super) struct Layout {
    /// The line of the command table, if there is one.
    pub(super) command: Option<&'static Command>,
    pub(super) roles: Vec<Role>,
    /// The name as it was sent.
    name: Vec<u8>,
    /// Whether the layout is right for all requests with this name and this number of words.
    is_reusable: bool,
}

#[derive(Debug, Default)]
pub(super) struct Layouts(Vec<Layout>);

impl Layouts {
    #[inline]
    pub(super) fn of<'a>(&mut self, words: &impl Words<'a>) -> &Layout {
        if self.0.is_empty() {
            self.0.resize(SLOTS + 1, Layout::default());
        }
        let (name, count) = (words.get(0).unwrap_or_default(), words.count());
        let add = |hash: usize, byte: &u8| hash.wrapping_mul(33).wrapping_add(usize::from(*byte));
        let layout = &mut self.0[match count {
            ..=REMEMBERED_WORDS_MAX => name.iter().fold(count, add) % SLOTS,
            _ => SLOTS,
        }];
        if !(layout.is_reusable && layout.roles.len() == count && layout.name.iter().eq(name)) {
            layout.find(name, words);
        }
        layout
    }
}

impl Layout {
    #[inline(never)]
    fn find<'a>(&mut self, name: &[u8], words: &impl Words<'a>) {
        let depends_on_words = Cell::new(false);
        let word = |place| {
            depends_on_words.set(true);
            words.get(place).unwrap_or_default()
        };
        self.command = Command::named(name).map(|command| match command.has_subcommands {
            true => command.subcommand(word(1)).unwrap_or(command),
            false => command,
        });
        self.roles.clear();
        match self.command {
            Some(command) => command.roles(words.count(), word, &mut self.roles),
            None if is_module_command(name) => self.roles.resize(words.count(), Role::Value),
            // It can be a renamed AUTH, or a password that was typed in the wrong place.
            None => self.roles.resize(words.count(), Role::Secret),
        }
        name.clone_into(&mut self.name);
        self.is_reusable = !depends_on_words.get();
    }
}

/// Whether a name is like `JSON.GET`.
pub(super) fn is_module_command(name: &[u8]) -> bool {
    let is_word = |part: &[u8]| {
        let is_letter = |byte: &u8| byte.is_ascii_alphabetic() || *byte == b'_';
        (1..=20).contains(&part.len()) && part.iter().all(is_letter)
    };
    let mut parts = name.split(|byte| *byte == b'.');
    parts.clone().count() == 2 && parts.all(is_word)
}
