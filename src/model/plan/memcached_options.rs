//! The directives of a memcached that cachebench starts. Their names are those of its long options, such as `memory-limit`, and of
//! its extended options, such as `hot_lru_pct`.

use std::path::Path;

use super::deployment::Wire;
use super::target::Directive;

/// memcached divides its memory into pages of this size, which is also the unit of its limit.
pub(crate) const PAGE_BYTES: u64 = 1 << 20;
/// memcached needs room for two values of the largest size.
pub(crate) const PAGES_MIN: u64 = 2;

/// The directive that names the protocol of cachebench's connections. The server accepts all of them.
pub(crate) const PROTOCOL: &str = "protocol";

/// Whether the server program is memcached, according to its name.
pub(crate) fn is_program(program: &Path) -> bool {
    let name = program.file_name().unwrap_or_default();
    name.to_string_lossy().contains("memcached")
}

/// The protocol of memcached with this name.
pub(crate) fn wire_named(name: &str) -> Option<Wire> {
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
pub(crate) fn wire_of(directives: &[Directive]) -> Wire {
    let named = directives.iter().rfind(|one| one.name == PROTOCOL);
    named
        .and_then(|one| wire_named(&one.value))
        .unwrap_or(Wire::Memcached)
}

/// Whether `name` is that of an option behind `-o`.
pub(crate) fn is_extended(name: &str) -> bool {
    name.contains('_') || name == "hashpower" || name == "modern"
}

/// The number of pages that comes closest to `bytes`.
pub(crate) fn closest_pages(bytes: u64) -> u64 {
    (bytes.saturating_add(PAGE_BYTES / 2) / PAGE_BYTES).max(PAGES_MIN)
}
