//! Replaces a series of noisy values by the closest one that never rises.

/// Returns the falling values that are closest to the given ones, which have weights: neighbours that rise are replaced by their
/// mean (pool adjacent violators: M. Ayer et al., "An empirical distribution function for sampling with incomplete information",
/// The Annals of Mathematical Statistics 26:4, 1955).
pub(super) fn falling_fit(values: impl Iterator<Item = Weighted>) -> Vec<f64> {
    let mut pools: Vec<(Weighted, usize)> = Vec::new();
    for value in values {
        let mut pool = (value, 1);
        while let Some((previous, values)) =
            pools.pop_if(|(previous, _)| previous.value <= pool.0.value)
        {
            pool = (previous.mean(pool.0), values + pool.1);
        }
        pools.push(pool);
    }
    let values = pools
        .iter()
        .flat_map(|(pool, values)| std::iter::repeat_n(pool.value, *values));
    values.collect()
}

/// A value with its weight, which is above 0.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Weighted {
    pub(super) value: f64,
    pub(super) weight: f64,
}

impl Weighted {
    fn mean(self, other: Self) -> Self {
        let weight = self.weight + other.weight;
        Self {
            value: (self.value * self.weight + other.value * other.weight) / weight,
            weight,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rising_neighbours_get_their_weighted_mean() {
        let values = [
            (9.0, 1.0),
            (2.0, 1.0),
            (4.0, 3.0),
            (3.0, 1.0),
            (3.5, 1.0),
            (1.0, 1.0),
        ];
        let fitted = falling_fit(
            values
                .into_iter()
                .map(|(value, weight)| Weighted { value, weight }),
        );
        assert_eq!(fitted, [9.0, 3.5, 3.5, 3.25, 3.25, 1.0]);
    }
}
