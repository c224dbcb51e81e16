//! Returns the pages that a run has emptied to the global pool of a running memcached, from which any slab class can take them.
//! Otherwise they stay with their class, and the next variant has no room for values of another size.
//!
//! `slabs reassign` always moves the oldest page of a class, and never its last one. Items on that page are copied to free chunks of
//! the class. They are dropped if there are none, or if a client goes on reading them for about a second.

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use crate::admin_connection::{Control, Info};
use crate::{RunningTarget, TargetError, external};
use cachebench_loadgen::memcached::{SLABS, STATS};
use cachebench_loadgen::{Access, StopFlag};
use cachebench_model::plan::memcached_options::PAGE_BYTES;
use cachebench_model::plan::{Endpoint, Timeouts, Wire};

/// Pages stay where they are if the server has moved none for this time.
const PATIENCE: Duration = Duration::from_secs(5);
const RETRY: Duration = Duration::from_micros(500);
const CLASSES: std::ops::RangeInclusive<u64> = 1..=63;

/// How a memcached has divided its memory among its slab classes.
#[derive(Debug, Clone)]
pub struct Pages {
    /// By the id of the class.
    classes: BTreeMap<u64, Class>,
    limit: u64,
    uptime_s: u64,
    /// Whether the server has keys besides the leases of this process.
    has_keys: bool,
    is_moving: bool,
    /// Whether a reply is on its way to another client, which then holds an item.
    is_sending: bool,
}

#[derive(Debug, Clone, Copy, Default)]
struct Class {
    chunk_bytes: u64,
    chunks_per_page: u64,
    pages: u64,
    used_chunks: u64,
    free_chunks: u64,
    writes: u64,
}

impl Class {
    fn pages_for(self, chunks: u64) -> u64 {
        chunks.div_ceil(self.chunks_per_page.max(1))
    }

    /// The pages that the items of the class do not need. One item does not count, because it may be a lease.
    fn idle_pages(self) -> u64 {
        let needed = self.pages_for(self.used_chunks.saturating_sub(1));
        self.pages.saturating_sub(needed)
    }
}

impl Pages {
    /// The result is none if the server does not report its slabs.
    fn of(info: &Info) -> Option<Self> {
        let class = |id| {
            let told = |name: &str| info.count(&format!("{SLABS}{id}_{name}"));
            let class = Class {
                chunk_bytes: told("chunk_size"),
                chunks_per_page: told("chunks_per_page"),
                pages: told("total_pages"),
                used_chunks: told("used_chunks"),
                free_chunks: told("free_chunks"),
                writes: told("cmd_set"),
            };
            (class.pages > 0).then_some((id, class))
        };
        let has_slabs = info.has_field(&format!("{SLABS}total_malloced"));
        has_slabs.then(|| Self {
            classes: CLASSES.filter_map(class).collect(),
            limit: info.count("maxmemory") / PAGE_BYTES,
            uptime_s: info.count("uptime_in_seconds"),
            has_keys: info.keys() > 0,
            is_moving: info.count(&format!("{STATS}slab_reassign_running")) > 0,
            // The reply to `stats` counts too.
            is_sending: info.count(&format!("{STATS}response_obj_count")) != 1,
        })
    }

    fn read(control: &mut Control) -> Option<Self> {
        Self::of(&control.info().ok()?)
    }

    pub fn at(
        endpoint: &Endpoint,
        timeouts: &Timeouts,
        interrupt: &StopFlag,
    ) -> Result<Option<Self>, TargetError> {
        let (_, mut control, _) = external::reach(endpoint, timeouts, interrupt)?;
        Ok(Self::read(&mut control))
    }

    fn class(&self, id: u64) -> Class {
        self.classes.get(&id).copied().unwrap_or_default()
    }

    /// Returns, for each slab class, its chunk size and the number of pages that were assigned to it since `before` and are unused.
    pub fn left_since(&self, before: &Self) -> Vec<(u64, u64)> {
        let left = self.classes.iter().map(|(id, now)| {
            let taken = now.pages.saturating_sub(before.class(*id).pages);
            let idle = now.pages.saturating_sub(now.pages_for(now.used_chunks));
            (now.chunk_bytes, taken.min(idle))
        });
        left.filter(|(_, pages)| *pages > 0).collect()
    }

    /// Returns the number of pages that were idle at the `start` of a repetition, are idle still, and were not needed in between.
    fn idle_since(&self, start: &Self) -> u64 {
        // The renewal of a lease is two writes a second.
        let of_lease = (self.uptime_s.saturating_sub(start.uptime_s))
            .saturating_add(2)
            .saturating_mul(2);
        let idle = self.classes.iter().map(|(id, now)| {
            let start = start.class(*id);
            let still = match now.used_chunks > start.used_chunks {
                true => now.pages.saturating_sub(now.pages_for(now.used_chunks)),
                false => now.idle_pages(),
            };
            let writes = now
                .writes
                .saturating_sub(start.writes)
                .saturating_sub(of_lease);
            start
                .idle_pages()
                .saturating_sub(now.pages_for(writes))
                .min(still)
        });
        idle.sum()
    }

    /// Returns the classes that have a page too many, and can do without it. A class keeps the pages that it had `before`, apart from
    /// those that deletions have emptied. On a server without keys, it keeps only its last one.
    fn spare(&self, before: &Self) -> impl Iterator<Item = (u64, Class)> {
        let classes = self.classes.iter().map(|(id, class)| (*id, *class));
        classes.filter(move |(id, now)| {
            let before = before.class(*id);
            let emptied = now.pages_for(before.used_chunks.saturating_sub(now.used_chunks));
            let kept = match self.has_keys {
                true => before.pages.saturating_sub(emptied),
                false => 0,
            };
            // The free chunks of one page are enough for the move. The others are for what the owner writes meanwhile.
            let needed = now.chunks_per_page.saturating_add(now.chunks_per_page / 2);
            now.pages > kept.max(1) && now.free_chunks >= needed
        })
    }

    /// Whether a page of `class` can be moved now without the loss of a key.
    fn may_move(&self, class: Class) -> bool {
        let is_read = self.has_keys && class.used_chunks > 0 && self.is_sending;
        !self.is_moving && !is_read
    }
}

/// The pages that a repetition could not use, because they belong to slab classes that do not need them.
#[derive(Debug, Clone, Copy)]
pub struct IdlePages {
    pub idle: u64,
    /// All pages of the servers.
    pub limit: u64,
}

impl RunningTarget {
    /// Remembers the pages of a running memcached, for [`Self::return_pages`].
    pub(crate) fn note_pages(&mut self) {
        if self.access.wire().is_memcached() {
            self.pages = Pages::read(&mut self.control);
        }
    }

    /// Returns the pages that were emptied since they were noted, and notes the result. A failure is not reported here: the run
    /// tells in the end which pages have stayed.
    pub(crate) fn return_pages(&mut self) {
        if let Some(before) = self.pages.take() {
            move_spare_pages(&self.access, &mut self.control, &before);
            self.note_pages();
        }
    }
}

impl RunningTarget {
    /// Call this before the keys of a repetition are deleted. The result is none for other servers than a running memcached.
    pub fn idle_pages(&mut self) -> Option<IdlePages> {
        let Some(start) = &self.pages else {
            let servers = self.shards.servers.iter_mut();
            return servers
                .filter_map(Self::idle_pages)
                .reduce(|a, b| IdlePages {
                    idle: a.idle + b.idle,
                    limit: a.limit + b.limit,
                });
        };
        let now = Pages::read(&mut self.control)?;
        Some(IdlePages {
            idle: now.idle_since(start),
            limit: now.limit,
        })
    }
}

/// Moves one page after the other, each on fresh figures.
fn move_spare_pages(access: &Access, control: &mut Control, before: &Pages) -> Option<()> {
    let mut now = Pages::read(control)?;
    now.spare(before).next()?;
    // The binary protocol has no `slabs`, but a server usually speaks all protocols.
    let mut in_text = match access.wire() {
        Wire::MemcachedBinary => Control::open(&access.clone().with_wire(Wire::Memcached)).ok(),
        _ => None,
    };
    let control = in_text.as_mut().unwrap_or(control);
    let mut deadline = Instant::now() + PATIENCE;
    // The class whose page is on its way, and the number of pages that it had.
    let mut ordered: Option<(u64, u64)> = None;
    while now.spare(before).next().is_some() || ordered.is_some() {
        if ordered.is_some_and(|(id, pages)| now.class(id).pages < pages) {
            (ordered, deadline) = (None, Instant::now() + PATIENCE);
        }
        let next = now.spare(before).find(|(_, class)| now.may_move(*class));
        match next.filter(|_| ordered.is_none()) {
            _ if Instant::now() >= deadline => return None,
            None => thread::sleep(RETRY),
            Some((id, class)) => match control.ask::<()>(&["SLABS", "REASSIGN", &id.to_string()]) {
                Ok(()) => ordered = Some((id, class.pages)),
                Err(error) if error.code() == Some("BUSY") => thread::sleep(RETRY),
                Err(_) => return None,
            },
        }
        now = Pages::read(control)?;
    }
    Some(())
}
