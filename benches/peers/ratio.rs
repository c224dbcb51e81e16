//! Statistics of measurements in several rounds: the median of each server, and the ratios of two servers within a
//! round.

/// Minimum, median and maximum of a measurement that was repeated in several rounds.
pub(crate) struct Spread {
    min: f64,
    median: f64,
    max: f64,
}

impl Spread {
    /// Computes the minimum, median and maximum of `figures`, which must not be empty.
    pub(crate) fn of(figures: impl IntoIterator<Item = f64>) -> Self {
        let mut sorted: Vec<f64> = figures.into_iter().collect();
        sorted.sort_by(f64::total_cmp);
        let middle = sorted.len() / 2;
        let below = middle - usize::from(sorted.len().is_multiple_of(2));
        Self {
            min: sorted[0],
            median: f64::midpoint(sorted[below], sorted[middle]),
            max: sorted[sorted.len() - 1],
        }
    }

    /// Computes the ratio `ours / theirs` for each round, and the minimum, median and maximum of these ratios.
    pub(crate) fn of_ratios(ours: &[f64], theirs: &[f64]) -> Self {
        Self::of(ours.iter().zip(theirs).map(|(ours, theirs)| ours / theirs))
    }

    pub(crate) fn median(&self) -> f64 {
        self.median
    }
}

impl std::fmt::Display for Spread {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        {
            let digits = f.precision().unwrap_or(2);
            write!(
                f,
                "{:.digits$} {:.digits$} {:.digits$}",
                self.min, self.median, self.max
            )
        }
    }
}

/// Measures cachebench (`true`) and a peer in turn, and returns the figures of each.
pub(crate) fn in_turn(rounds: usize, mut measure: impl FnMut(bool) -> f64) -> (Vec<f64>, Vec<f64>) {
    (0..rounds).map(|_| (measure(true), measure(false))).unzip()
}

/// Measures like [`in_turn`], and prints both medians and the ratios.
pub(crate) fn alternate(what: &str, rounds: usize, measure: impl FnMut(bool) -> f64) {
    let (ours, theirs) = in_turn(rounds, measure);
    let ratios = Spread::of_ratios(&ours, &theirs);
    let [ours, theirs] = [ours, theirs].map(|all| Spread::of(all).median());
    println!("{what:<32} {ours:8.3} {theirs:8.3}   {ratios}");
}
