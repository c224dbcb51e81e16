//! The slab classes of a memcached: the sentences about a starved one, and the table of all.

use super::memory_account::bytes;
use cachebench_model::stats::format;
use cachebench_sizing::sample::slabs::{Slabs, Starved};
use cachebench_support::words::counted;

use super::document::{Section, TableOf};

fn period(slabs: &Slabs) -> String {
    slabs
        .seconds
        .map_or("since the start".to_owned(), |seconds| {
            format!("in {}", format::long_seconds(seconds))
        })
}

pub(super) fn lead(slabs: &Slabs) -> Option<String> {
    let Starved {
        class,
        free_bytes,
        idle_bytes,
    } = slabs.starved()?;
    let loss = match class.evicted {
        Some(items @ 1..) => format!("evicted {}", counted(items, "item")),
        _ => format!("refused {}", counted(class.refused, "write")),
    };
    let room = [
        (free_bytes, "free chunks"),
        (idle_bytes, "items that have been idle far longer"),
    ];
    let room = Vec::from_iter(
        room.iter()
            .filter(|part| part.0 > 0)
            .map(|(size, what)| format!("{} of {what}", bytes(*size))),
    );
    let advice = match slabs.moves_pages {
        Some(true) => format!(
            "`slab_automove` is on, but slow; `slabs reassign -1 {}` moves a page at once",
            class.id
        ),
        None => format!("`slabs reassign -1 {}` moves a page to it", class.id),
        Some(false) => "`slabs automove 1` lets memcached move pages".to_owned(),
    };
    Some(format!(
        "Slab class {} (items of up to {}) is starved: it has {} and {loss} {}, while other classes could spare {}. {advice}, which can evict items of those classes.",
        class.id,
        bytes(class.chunk_bytes),
        bytes(class.bytes),
        period(slabs),
        room.join(" and ")
    ))
}

pub(super) fn section(slabs: Option<&Slabs>) -> Section {
    let section = Section::new("Slab classes");
    let Some(slabs) = slabs else { return section };
    let table = TableOf::new(&slabs.classes)
        .column("class", |class| class.id.to_string())
        .column("chunk", |class| bytes(class.chunk_bytes))
        .column("memory", |class| bytes(class.bytes))
        .column("free", |class| bytes(class.free_bytes))
        .column("evicted", |class| class.evicted.map(format::count))
        .column("longest idle", |class| {
            class
                .evicted
                .map(|_| format::long_seconds(class.age_s as f64))
        });
    let evicting = Vec::from_iter(
        slabs
            .classes
            .iter()
            .filter(|class| class.evicted > Some(0))
            .map(|class| class.id.to_string()),
    );
    let gist = (!evicting.is_empty()).then(|| {
        format!(
            "Slab classes that evicted {}: {}.",
            period(slabs),
            format::list(&evicting, 6)
        )
    });
    section.caption(format!("Evictions are those {}. memcached does not note the time of every read, so idle times can be too long.", period(slabs))).with(table).gists(gist)
}
