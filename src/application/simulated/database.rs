//! A database whose queries take a fixed time, and wait in order for a connection of their application server.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::ops::{Index, IndexMut};
use std::time::Duration;

use super::waiting::Ticket;
use crate::origin::WAITING_MAX;
use cachebench_loadgen::schedule::nanoseconds;
use cachebench_model::plan::{self, Origin};

/// The mean size of a page of the built-in shop, and the time in which a price changes.
pub(super) const SHOP_PAGE_BYTES: u64 = 2000;
const SHOP_UPDATE: Duration = Duration::from_micros(100);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// A page that only the request which has missed it waits for, if any.
    OwnPage,
    /// A page that all requests of one application server share.
    Flight,
    /// A page that all servers wait for.
    Locked,
    Update,
    /// The new page after an update.
    WriteThrough,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Query {
    pub(super) key: u32,
    pub(super) server: u32,
    pub(super) purpose: Purpose,
    pub(super) asked_ns: u64,
    /// The version of the row when the query got its connection.
    pub(super) version: u32,
    pub(super) waiters: Ticket,
}

pub(super) struct Database {
    pub(super) page_time: Duration,
    pub(super) page_bytes: u64,
    update_time: Duration,
    /// Queries are known by their place here. `unused` has the places that are free again.
    queries: Vec<Query>,
    unused: Vec<u32>,
    /// For each application server, the number of its free connections, and the queries that wait for one.
    pools: Vec<(u32, VecDeque<u32>)>,
    running: BinaryHeap<Reverse<(u64, u32)>>,
}

impl Database {
    /// The error is a message for the user.
    pub(super) fn new(origin: &Origin, servers: u32) -> Result<Self, String> {
        let (page_time, update_time, page_bytes) = match origin.database {
            plan::Database::Fixed {
                page_time,
                update_time,
                page_bytes,
            } => (page_time, update_time, page_bytes),
            plan::Database::Embedded { page_time } | plan::Database::Spawn { page_time, .. } => {
                (page_time, SHOP_UPDATE, SHOP_PAGE_BYTES)
            }
            plan::Database::Postgres { .. } => {
                return Err("a simulation cannot ask your database; write how long its queries take, as in origin: { fixed: { page_time: 20ms } }".to_owned());
            }
        };
        Ok(Self {
            page_time,
            page_bytes,
            update_time,
            queries: Vec::new(),
            unused: Vec::new(),
            pools: vec![(origin.connections, VecDeque::new()); servers as usize],
            running: BinaryHeap::new(),
        })
    }

    /// Returns the number of the query, or `None` if too many wait already.
    pub(super) fn ask(&mut self, query: Query) -> Option<u32> {
        let (_, queue) = &mut self.pools[query.server as usize];
        if queue.len() >= WAITING_MAX {
            return None;
        }
        let number = self.unused.pop().unwrap_or_else(|| {
            self.queries.push(query);
            self.queries.len() as u32 - 1
        });
        self.queries[number as usize] = query;
        queue.push_back(number);
        Some(number)
    }

    /// Starts the next query of `server`, if a connection is free. It starts even if nobody waits for it any more.
    pub(super) fn start_next(&mut self, server: u32, now_ns: u64) -> Option<u32> {
        let (free, queue) = &mut self.pools[server as usize];
        let number = queue.pop_front_if(|_| *free > 0)?;
        *free -= 1;
        let time = if self[number].purpose == Purpose::Update {
            self.update_time
        } else {
            self.page_time
        };
        self.running
            .push(Reverse((now_ns.saturating_add(nanoseconds(time)), number)));
        Some(number)
    }

    #[inline]
    pub(super) fn next_answer_ns(&self) -> u64 {
        self.running
            .peek()
            .map_or(u64::MAX, |Reverse((at_ns, _))| *at_ns)
    }

    /// Ends the query that is answered next, and frees its connection.
    pub(super) fn answer(&mut self) -> Option<u32> {
        let Reverse((_, number)) = self.running.pop()?;
        let server = self[number].server;
        self.pools[server as usize].0 += 1;
        Some(number)
    }

    pub(super) fn remove(&mut self, number: u32) -> Query {
        self.unused.push(number);
        self[number]
    }
}

impl Index<u32> for Database {
    type Output = Query;

    fn index(&self, number: u32) -> &Query {
        &self.queries[number as usize]
    }
}

impl IndexMut<u32> for Database {
    fn index_mut(&mut self, number: u32) -> &mut Query {
        &mut self.queries[number as usize]
    }
}
