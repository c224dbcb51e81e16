//! Lets a single client send the commands of a log in batches, with the same hits as if it waited for each reply.
//!
//! The server executes a batch in its order and at its recorded times. So a batch must end only where the next command depends on a reply,
//! as a refill does. If no key can be evicted or expire, commands for different keys cannot affect each other. Then the batch goes on, and
//! only commands for the same key wait for the refill.

use super::Logged;
use super::order::Holder;

#[derive(Debug, Clone, Copy)]
pub struct Batching {
    /// Whether the server has a memory limit.
    pub may_evict: bool,
}

impl Batching {
    fn keeps_order(self, logged: &Logged) -> bool {
        self.may_evict || logged.may_expire
    }

    /// What a command waits for, and what it holds up. `usual` is that for a replay with several clients.
    pub(crate) fn holder(self, logged: &Logged, usual: Holder) -> Holder {
        let keeps_order = self.keeps_order(logged);
        Holder {
            connection: usual.connection,
            may_follow: logged.may_need_probe() || usual.may_follow && !keeps_order,
            is_barrier: usual.is_barrier || keeps_order,
        }
    }

    /// Whether later commands may be sent before `reaction`, such as a refill whose GET has no reply yet. That is safe only if this GET
    /// was sent `last` and has locked all keys of the reaction.
    pub(crate) fn may_pass(self, reaction: &Logged, last: &Logged) -> bool {
        let is_held = |key| {
            last.locks
                .iter()
                .any(|lock| lock.key == key && lock.is_exclusive)
        };
        !self.keeps_order(reaction)
            && last
                .cue
                .looks
                .iter()
                .any(|look| Some(look.number) == reaction.cue.lookup())
            && reaction.locks.iter().all(|lock| is_held(lock.key))
    }
}
