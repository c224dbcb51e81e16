//! Connects the miniature with the variants of a plan and with a recording.

use super::caches::bytes_for_commands;
use super::miniature::Miniature;
use super::setting::{CacheSetting, CacheSize};
use super::variants::expire_cycle;
use super::{empty_bytes, room_for_keys, to_recording};
use cachebench_formulas::Pattern;
use cachebench_model::plan::Experiment;
use cachebench_model::plan::{Capacity, Plan};
use cachebench_model::recording::records::{Recording, Repetition};
use cachebench_model::server_memory::ServerMemory;

/// The miniature of the cache of `plan`, whose keys take as much memory as on `server`.
pub fn miniature<'a>(
    plan: &Plan,
    setting: CacheSetting,
    server: Option<ServerMemory>,
    patterns: &'a [Pattern],
) -> Miniature<'a> {
    // Expired keys count in the memory even where they take no other key's room.
    let limited = CacheSetting {
        size: if setting.size == CacheSize::Unlimited {
            CacheSize::Keys(1)
        } else {
            setting.size
        },
        ..setting
    };
    let mut room = room_for_keys(plan, setting);
    let mut reserved = 0;
    if let CacheSize::Bytes { bytes, server } = &mut room.size {
        reserved = plan.masters() * bytes_for_commands(plan, *server).last().unwrap_or(0);
        *bytes = bytes.saturating_sub(reserved);
    }
    Miniature {
        patterns,
        setting: room,
        server,
        empty_bytes: server.map_or(0, |server| empty_bytes(plan, server) + reserved) as f64,
        cycle: expire_cycle(plan, limited, plan.masters() as f64),
        follows_ages: plan.asks_for_fates(),
    }
}

/// Returns the recording of a simulation without requests, in which `complete` has given each variant its results.
pub fn recording(
    experiment: &Experiment,
    settings: &[CacheSetting],
    complete: &dyn Fn(usize, &mut Repetition),
) -> Recording {
    let nothing = vec![Vec::new(); experiment.first().phases.len()];
    let repetitions = settings.iter().enumerate().map(|(index, setting)| {
        let mut repetition = to_recording::repetition(
            experiment.plan(index),
            &Default::default(),
            index,
            *setting,
            1.0,
            &nothing,
            &mut [],
        );
        complete(index, &mut repetition);
        vec![repetition]
    });
    to_recording::of_repetitions(
        experiment.clone(),
        settings,
        1.0,
        repetitions.collect(),
        None,
    )
}

/// Returns a size of the same server as `size`, or `None` if that is unlimited.
pub fn resized(size: CacheSize, capacity: Capacity) -> Option<CacheSize> {
    (size.reported() != CacheSize::Unlimited)
        .then(|| super::variants::size(capacity, size.server()))
}
