//! The requests that wait for the database. All have the same timeout, so the oldest one always times out first.

use std::collections::VecDeque;

use crate::users::Request;

/// The number of a waiting request. Those that wait for one query form a list, from the newest to the oldest.
pub(super) type Ticket = Option<std::num::NonZeroU64>;

#[derive(Debug, Clone, Copy)]
pub(super) struct Waiter {
    pub(super) request: Request,
    /// The version of the row when the request arrived. An older page is stale.
    pub(super) version: u32,
    earlier: Ticket,
    is_answered: bool,
}

#[derive(Debug, Default)]
pub(super) struct Waiting {
    /// The first one is never answered yet.
    all: VecDeque<Waiter>,
    removed: u64,
}

impl Waiting {
    pub(super) fn add(&mut self, request: Request, version: u32) -> Ticket {
        self.all.push_back(Waiter {
            request,
            version,
            earlier: None,
            is_answered: false,
        });
        (self.removed + self.all.len() as u64).try_into().ok()
    }

    /// Returns `None` if the request has timed out.
    pub(super) fn get(&mut self, ticket: Ticket) -> Option<&mut Waiter> {
        let place = ticket?.get().checked_sub(self.removed + 1)?;
        self.all.get_mut(place as usize)
    }

    /// Makes `ticket` the newest of a `list`.
    pub(super) fn join(&mut self, list: &mut Ticket, ticket: Ticket) {
        if let Some(waiter) = self.get(ticket) {
            waiter.earlier = std::mem::replace(list, ticket);
        }
    }

    /// The requests of a `list` that still wait, the oldest first.
    pub(super) fn of_list(&mut self, mut list: Ticket) -> Vec<Ticket> {
        let mut tickets = Vec::new();
        while let Some(waiter) = self.get(list) {
            tickets.push(std::mem::replace(&mut list, waiter.earlier));
        }
        tickets.reverse();
        tickets
    }

    pub(super) fn take(&mut self, ticket: Ticket) -> Option<Waiter> {
        let waiter = self.get(ticket)?;
        waiter.is_answered = true;
        let waiter = *waiter;
        while self.all.pop_front_if(|first| first.is_answered).is_some() {
            self.removed += 1;
        }
        Some(waiter)
    }

    /// The oldest request, and when it was sent.
    #[inline]
    pub(super) fn oldest(&self) -> Option<(Ticket, u64)> {
        Some((
            (self.removed + 1).try_into().ok(),
            self.all.front()?.request.sent_ns,
        ))
    }

    /// Removes all requests at the end of their phase.
    pub(super) fn give_up(&mut self) -> impl Iterator<Item = Request> {
        self.removed += self.all.len() as u64;
        self.all
            .drain(..)
            .filter(|waiter| !waiter.is_answered)
            .map(|waiter| waiter.request)
    }
}
