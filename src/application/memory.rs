//! Computes how much memory the caches of an application use, and how much of it holds the same page twice.

use std::collections::HashMap;
use std::sync::Arc;

use cachebench_model::plan::CachePlace;
use cachebench_model::recording::application::{ApplicationRecord, CacheMemory};

/// The pages in the cache of one application server: the name of each, and the size of name and page in bytes.
pub(super) type LocalPages = Vec<(Arc<[u8]>, u64)>;

/// The caches that hold a page.
#[derive(Debug, Clone, Copy)]
struct Holders {
    count: usize,
    first: Server,
}

/// A server that holds pages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Server {
    Application(usize),
    Cache(usize),
}

/// Adds the contents of all caches to `record`. See [`of_caches`] for the arguments.
pub(super) fn add_to(
    record: &mut ApplicationRecord,
    place: CachePlace,
    local: &[LocalPages],
    shared: &[(Arc<[u8]>, usize)],
    shared_bytes: u64,
) {
    for (server, pages) in record.servers.iter_mut().zip(local) {
        server.cached_pages = pages.len() as u64;
        server.cached_bytes = pages.iter().map(|(_, bytes)| bytes).sum();
    }
    record.memory = of_caches(local, shared, shared_bytes);
    if place == CachePlace::Near && record.memory.distinct_pages > 0 {
        // Nobody reports changes any more if the cache server stops, so the local caches drop all pages.
        record.memory.largest_loss = 1.0;
    }
}

/// Returns the memory of all caches. `shared` contains the name of each page in the cache servers, with the number of
/// the server that holds it, and `shared_bytes` is their memory.
fn of_caches(
    local: &[LocalPages],
    shared: &[(Arc<[u8]>, usize)],
    shared_bytes: u64,
) -> CacheMemory {
    let in_local = local.iter().enumerate();
    let in_local = in_local.flat_map(|(number, pages)| {
        let of = move |(name, _)| (name, Server::Application(number));
        pages.iter().map(|(name, bytes)| (name, bytes)).map(of)
    });
    let in_shared = shared
        .iter()
        .map(|(name, number)| (name, Server::Cache(*number)));
    let mut holders: HashMap<&[u8], Holders> = HashMap::new();
    for (name, server) in in_local.chain(in_shared) {
        let holder = holders.entry(name).or_insert(Holders {
            count: 0,
            first: server,
        });
        holder.count += 1;
    }
    let mut alone: HashMap<Server, u64> = HashMap::new();
    for holder in holders.values().filter(|holder| holder.count == 1) {
        *alone.entry(holder.first).or_default() += 1;
    }
    let pages = local.iter().flatten();
    let is_repeated = |name: &[u8]| holders.get(name).is_some_and(|holder| holder.count > 1);
    let repeated = pages.clone().filter(|(name, _)| is_repeated(name));
    CacheMemory {
        local_bytes: pages.map(|(_, bytes)| bytes).sum(),
        shared_bytes,
        repeated_bytes: repeated.map(|(_, bytes)| bytes).sum(),
        distinct_pages: holders.len() as u64,
        largest_loss: match holders.len() {
            0 => 0.0,
            distinct => alone.values().copied().max().unwrap_or(0) as f64 / distinct as f64,
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(name: &str) -> Arc<[u8]> {
        name.as_bytes().into()
    }

    fn pages(names: &[&str]) -> LocalPages {
        names.iter().map(|one| (name(one), 100)).collect()
    }

    #[test]
    fn pages_in_several_caches_are_repeated() {
        let local = [pages(&["a", "b"]), pages(&["a", "c"]), pages(&["a"])];
        let expected = CacheMemory {
            local_bytes: 500,
            shared_bytes: 0,
            repeated_bytes: 300,
            distinct_pages: 3,
            largest_loss: 1.0 / 3.0,
        };
        assert_eq!(of_caches(&local, &[], 0), expected);
        assert_eq!(of_caches(&[], &[], 0), CacheMemory::default());
    }

    #[test]
    fn a_cluster_loses_less_with_a_server_than_a_single_cache() {
        let on = |servers: [usize; 4]| {
            let names = ["a", "b", "c", "d"].map(name);
            let shared: Vec<_> = names.into_iter().zip(servers).collect();
            of_caches(&[pages(&["a"])], &shared, 900)
        };
        let (one, several) = (on([0; 4]), on([0, 1, 2, 1]));
        assert_eq!((one.largest_loss, several.largest_loss), (0.75, 0.5));
        assert_eq!((one.repeated_bytes, one.distinct_pages), (100, 4));
        assert_eq!(one.shared_bytes, 900);
    }
}
