//! Notices when a server would free evicted values in another thread, which is not simulated.

use cachebench_model::plan::Directive;
use cachebench_model::server_memory::ServerMemory;
use cachebench_traces::execution::KeyState;

/// Whether Valkey would have left an evicted value to another thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LazyFreeing {
    Off,
    Unused,
    Used,
}

impl LazyFreeing {
    pub(super) fn of(server: Option<ServerMemory>, directives: &[Directive]) -> Self {
        let own = directives
            .iter()
            .rfind(|one| one.name == "lazyfree-lazy-eviction");
        if server == Some(ServerMemory::Valkey91) && own.is_none_or(|one| one.value != "no") {
            Self::Unused
        } else {
            Self::Off
        }
    }

    #[inline]
    pub(super) fn note_eviction(&mut self, state: impl FnOnce() -> Option<KeyState>) {
        // The state does not tell the encoding, so this is the most allocations that a value can have.
        let allocations = |state: KeyState| match state.type_name {
            "string" => 1,
            "list" | "stream" => state.bytes >> 12,
            _ => state.length,
        };
        if *self == Self::Unused && state().map(allocations) > Some(64) {
            *self = Self::Used;
        }
    }

    pub(super) fn warning(self) -> Option<&'static str> {
        (self == Self::Used).then_some(
            "lazy freeing is not simulated, and large collections were evicted. Valkey can free those in another thread and evict further \
             keys meanwhile. These results are those of `lazyfree-lazy-eviction: no`",
        )
    }
}
