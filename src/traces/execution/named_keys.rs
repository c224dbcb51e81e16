//! Finds the keys that a command can create, so that they can get their numbers before it is executed.

use super::{Arguments, Executable, Keys};
use crate::trace::replayed::number;

/// Finds the keys of commands. It keeps a buffer.
#[derive(Debug, Default)]
pub struct NamedKeys {
    positions: Vec<usize>,
}

impl NamedKeys {
    /// Calls `tell` with the database and the name of each key that a command names. For MOVE and COPY, this includes the key in the
    /// other database.
    #[inline]
    pub fn for_each<'a>(
        &mut self,
        (database, command, arguments): (u32, Executable, &Arguments<'a>),
        mut tell: impl FnMut(u32, &'a [u8]),
    ) {
        command.key_positions(arguments, &mut self.positions);
        let mut names = self.positions.iter().filter_map(|at| arguments.get(*at));
        names.clone().for_each(|name| tell(database, name));
        let other = match command.name() {
            "move" => arguments.get(2),
            "copy" => {
                let options = arguments.iter().skip(3);
                let mut from_db = options.skip_while(|word| !word.eq_ignore_ascii_case(b"db"));
                from_db.nth(1)
            }
            _ => None,
        };
        if let Some((other, name)) = other.and_then(number).zip(names.next_back()) {
            tell(other, name);
        }
    }

    /// Returns the keys that the known `keys` become if the command is SWAPDB.
    pub fn swapped(
        command: Executable,
        arguments: &Arguments<'_>,
        keys: &Keys,
    ) -> Vec<(u32, Vec<u8>)> {
        if command.name() != "swapdb" {
            return Vec::new();
        }
        let database = |at| arguments.get(at).and_then(number::<u32>);
        let (Some(first), Some(second)) = (database(1), database(2)) else {
            return Vec::new();
        };
        let swapped = (0..keys.len()).filter_map(|key| match keys.database(key) {
            database if database == first => Some((second, keys.name(key).to_vec())),
            database if database == second => Some((first, keys.name(key).to_vec())),
            _ => None,
        });
        swapped.collect()
    }
}
