//! What the simulator tells about a workload whose traffic has no formula.

/// The keys of one pattern in a simulated cache.
#[derive(Debug, Clone, Copy, Default)]
pub struct SimulatedPattern {
    pub keys: f64,
    pub bytes: f64,
    pub misses_per_s: f64,
    pub evicted_per_s: f64,
}

/// A cache in the second half of a long simulation.
#[derive(Debug, Clone, Default)]
pub struct SteadyCache {
    pub patterns: Vec<SimulatedPattern>,
    /// The change of its memory in that half, and the most that it has ever held.
    pub gained_bytes: f64,
    pub peak_bytes: f64,
    pub refuses_writes: bool,
}

impl SteadyCache {
    pub fn misses_per_s(&self) -> f64 {
        self.patterns
            .iter()
            .map(|pattern| pattern.misses_per_s)
            .sum()
    }

    pub fn bytes(&self) -> f64 {
        self.patterns.iter().map(|pattern| pattern.bytes).sum()
    }
}

/// Why a simulation has no steady state, as the end of a sentence, and how far it has come.
#[derive(Debug, Clone)]
pub struct Unsettled {
    pub reason: String,
    pub cache: Option<SteadyCache>,
}

pub trait Simulator: std::fmt::Debug {
    /// Returns caches of ascending sizes at `factor` times the workload's rates. The last one has no limit.
    ///
    /// # Errors
    ///
    /// When they cannot be simulated to their steady state.
    fn caches(&self, factor: f64, policy: &str) -> Result<Vec<SteadyCache>, Unsettled>;
}

#[derive(Debug, Clone)]
pub struct Simulation {
    pub simulator: std::rc::Rc<dyn Simulator>,
    /// Why the formulas do not hold, as the end of a sentence. Without it, they hold as long as the keys of all sequences fit.
    pub obstacle: Option<&'static str>,
}

/// Returns the steady misses per second of each pattern, under the policy with this name and with so many bytes for keys, expired ones included.
pub type Miniature = fn(&[crate::model::Pattern], &str, f64) -> Option<Vec<f64>>;
