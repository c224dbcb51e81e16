//! The directives of a memcached that cachebench starts. Their names are those of its long options, such as `memory-limit`, and of
//! its extended options, such as `hot_lru_pct`.

use std::path::Path;

use super::deployment::Wire;
use super::target::Directive;

/// memcached divides its memory into pages of this size, which is also the unit of its limit.
pub const PAGE_BYTES: u64 = 1 << 20;
/// memcached needs room for two values of the largest size.
pub const PAGES_MIN: u64 = 2;

/// The size of an item's header on 64-bit machines.
const HEADER_BYTES: u64 = 48;
/// A zero after the key, and a line break after the value.
const ENDS_BYTES: u64 = 1 + 2;
const CAS_BYTES: u64 = 8;
/// Chunks are aligned to this size.
const ALIGNMENT: u64 = 8;
const CLASSES_MAX: usize = 63;
/// The directive that names the protocol of cachebench's connections. The server accepts all of them.
pub const PROTOCOL: &str = "protocol";

/// Whether the server program is memcached, according to its name.
pub fn is_program(program: &Path) -> bool {
    let name = program.file_name().unwrap_or_default();
    name.to_string_lossy().contains("memcached")
}

/// The protocol of memcached with this name.
pub fn wire_named(name: &str) -> Option<Wire> {
    match name {
        "auto" => Some(Wire::Memcached),
        "meta" => Some(Wire::MemcachedMeta),
        "text" | "ascii" => Some(Wire::MemcachedText),
        "binary" => Some(Wire::MemcachedBinary),
        _ => None,
    }
}

/// The name of a protocol of memcached, unless the connection chooses it.
pub(super) fn name_of(wire: Wire) -> Option<&'static str> {
    let mut names = ["meta", "text", "binary"].into_iter();
    names.find(|name| wire_named(name) == Some(wire))
}

/// The protocol that `directives` choose.
pub fn wire_of(directives: &[Directive]) -> Wire {
    let named = directives.iter().rfind(|one| one.name == PROTOCOL);
    named
        .and_then(|one| wire_named(&one.value))
        .unwrap_or(Wire::Memcached)
}

/// Whether `name` is that of an option behind `-o`.
pub fn is_extended(name: &str) -> bool {
    name.contains('_') || name == "hashpower" || name == "modern"
}

/// What an item has besides its key and its value.
pub fn item_overhead_bytes(has_cas: bool) -> u64 {
    HEADER_BYTES + ENDS_BYTES + CAS_BYTES * u64::from(has_cas)
}

/// The chunk size of each slab class, from the options `slab-min-size`, `slab-growth-factor` and `slab_chunk_max`.
pub fn chunk_sizes(least: u32, factor: f64, largest: u64) -> Vec<u64> {
    let (mut size, mut sizes) = (HEADER_BYTES + u64::from(least), Vec::new());
    while sizes.len() + 1 < CLASSES_MAX && (size as f64) < largest as f64 / factor.max(1.0) {
        size = size.next_multiple_of(ALIGNMENT);
        sizes.push(size);
        size = (size as f64 * factor.clamp(1.0, 1e6)) as u64;
    }
    sizes.push(largest);
    sizes
}

/// The number of pages that comes closest to `bytes`.
pub fn closest_pages(bytes: u64) -> u64 {
    (bytes.saturating_add(PAGE_BYTES / 2) / PAGE_BYTES).max(PAGES_MIN)
}
