//! Keeps the order of the commands of a log wherever a result depends on it, although they are sent on many connections.
//!
//! A command is sent only when all earlier commands that write its keys, or that read the keys which it writes, are finished or are
//! before it on the same connection.

use foldhash::HashMap;

/// The use of a key by a command in flight.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Lock {
    /// The hash of the key's name.
    pub(crate) key: u64,
    pub(crate) is_exclusive: bool,
}

/// Whether a command can be sent on a connection now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Turn {
    /// It depends on no command in flight.
    Free,
    /// It depends only on commands on this connection, to which nothing is added after their replies.
    Behind,
    Wait,
}

/// A command in flight.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Holder {
    pub(crate) connection: u64,
    /// Whether its reply can be followed by further commands for its keys.
    pub(crate) may_follow: bool,
    /// Whether all keys are exclusively its own.
    pub(crate) is_barrier: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Order {
    keys: HashMap<u64, Holders>,
    /// Every command holds this lock, and a barrier holds it exclusively.
    all: Holders,
}

#[derive(Debug, Default)]
struct Holders {
    count: usize,
    exclusive: usize,
    followed: usize,
    /// The connection of all of them; `None` if there have been several.
    connection: Option<u64>,
}

impl Holders {
    fn turn(&self, is_exclusive: bool, connection: u64) -> Turn {
        if self.count == 0 || !is_exclusive && self.exclusive == 0 {
            Turn::Free
        } else if self.connection == Some(connection) && self.followed == 0 {
            Turn::Behind
        } else {
            Turn::Wait
        }
    }

    fn add(&mut self, is_exclusive: bool, holder: Holder) {
        let is_alone = self.count == 0 || self.connection == Some(holder.connection);
        self.connection = is_alone.then_some(holder.connection);
        self.count += 1;
        self.exclusive += usize::from(is_exclusive);
        self.followed += usize::from(holder.may_follow);
    }

    fn remove(&mut self, is_exclusive: bool, holder: Holder) {
        self.count -= 1;
        self.exclusive -= usize::from(is_exclusive);
        self.followed -= usize::from(holder.may_follow);
    }
}

impl Order {
    pub(crate) fn turn(&self, locks: &[Lock], holder: Holder) -> Turn {
        let of_key = |lock: &Lock| {
            let holders = self.keys.get(&lock.key)?;
            Some(holders.turn(lock.is_exclusive, holder.connection))
        };
        let of_all = self.all.turn(holder.is_barrier, holder.connection);
        let turns = locks.iter().filter_map(of_key).chain([of_all]);
        turns.max_by_key(|turn| *turn as u8).unwrap_or(of_all)
    }

    pub(crate) fn acquire(&mut self, locks: &[Lock], holder: Holder) {
        self.all.add(holder.is_barrier, holder);
        for lock in locks {
            let holders = self.keys.entry(lock.key).or_default();
            holders.add(lock.is_exclusive, holder);
        }
    }

    pub(crate) fn release(&mut self, locks: &[Lock], holder: Holder) {
        self.all.remove(holder.is_barrier, holder);
        for lock in locks {
            if let Some(holders) = self.keys.get_mut(&lock.key) {
                holders.remove(lock.is_exclusive, holder);
                if holders.count == 0 {
                    self.keys.remove(&lock.key);
                }
            }
        }
    }
}
