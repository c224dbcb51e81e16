//! Solves the linear equations of a least-squares fit by Cholesky's method.

pub(super) fn dot(first: &[f64], second: &[f64]) -> f64 {
    first.iter().zip(second).map(|(a, b)| a * b).sum()
}

/// The lower triangle that gives a positive definite matrix if it is multiplied by its own transpose.
pub(super) struct Factored(Vec<Vec<f64>>);

impl Factored {
    /// `rows` are the lower triangle of the matrix.
    pub(super) fn new(rows: Vec<Vec<f64>>) -> Self {
        let mut factored = Self(Vec::new());
        for (place, row) in rows.into_iter().enumerate() {
            let mut new = factored.whitened(&row[..place]);
            new.push((row[place] - dot(&new, &new)).sqrt());
            factored.0.push(new);
        }
        factored
    }

    /// Turns values whose errors have the matrix as their covariances into values with independent errors of 1.
    pub(super) fn whitened(&self, values: &[f64]) -> Vec<f64> {
        // The counts of different patterns are independent, so most rows begin with many zeros.
        let first = values.iter().take_while(|value| **value == 0.0).count();
        let mut values = values.to_vec();
        for (place, row) in self.0.iter().enumerate().skip(first) {
            values[place] =
                (values[place] - dot(&row[first..], &values[first..place])) / row[place];
        }
        values
    }

    /// Returns what the matrix must be multiplied by to give `values`.
    pub(super) fn solved(&self, values: &[f64]) -> Vec<f64> {
        let mut values = self.whitened(values);
        for (place, row) in self.0.iter().enumerate().rev() {
            let found = values[place] / row[place];
            values
                .iter_mut()
                .zip(row)
                .for_each(|(value, factor)| *value -= factor * found);
            values[place] = found;
        }
        values
    }

    pub(super) fn log_determinant(&self) -> f64 {
        self.0
            .iter()
            .filter_map(|row| row.last())
            .map(|last| 2.0 * last.ln())
            .sum()
    }
}
