//! An alias table, which draws from a list of weighted items with one random number and one table lookup.

use std::hint::select_unpredictable;

use crate::rng::{Stream, below};

/// Walker's alias table (1977), built in linear time with Vose's method (1991).
#[derive(Debug, Clone, PartialEq)]
pub struct Alias {
    columns: Box<[Column]>,
}

/// A column of an alias table. A draw from this column returns its own index if the random number is below `threshold`,
/// else the index `other`.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Column {
    threshold: u64,
    other: u32,
}

impl Alias {
    /// Creates a table in which the probability of column `i` is proportional to `weights[i]`. Weights that are not
    /// positive and finite count as 0. If all are 0, every column is equally likely. Without any weights, there is one
    /// column.
    pub fn new(weights: &[f64]) -> Self {
        let mut heights = normalise(weights);
        let mut columns: Vec<Column> = (0..heights.len() as u32)
            .map(|own| Column {
                threshold: u64::MAX,
                other: own,
            })
            .collect();
        let (mut low, mut high): (Vec<usize>, Vec<usize>) =
            (0..heights.len()).partition(|column| heights[*column] < 1.0);
        while let (Some(short), Some(tall)) = (low.pop(), high.pop()) {
            columns[short] = Column {
                threshold: (heights[short] * 2f64.powi(64)) as u64,
                other: tall as u32,
            };
            heights[tall] -= 1.0 - heights[short];
            if heights[tall] < 1.0 {
                low.push(tall)
            } else {
                high.push(tall)
            }
        }
        Self {
            columns: columns.into_boxed_slice(),
        }
    }

    /// Draws the index of a column, according to the weights with which the table was created.
    #[inline]
    pub fn draw(&self, stream: &mut Stream) -> usize {
        self.column(stream.word())
    }

    /// Returns the index of the column for the random number `word`.
    #[inline]
    pub fn column(&self, word: u64) -> usize {
        let (column, chance) = below(word, self.columns.len() as u64);
        let Column { threshold, other } = self.columns[column as usize];
        // The result of the comparison is random, so a branch would often be mispredicted.
        select_unpredictable(chance < threshold, column as usize, other as usize)
    }

    /// Returns the exact probability of each column.
    pub fn probabilities(&self) -> Vec<f64> {
        let mut sums = vec![0.0; self.columns.len()];
        for (own, column) in self.columns.iter().enumerate() {
            let kept = column.threshold as f64 / 2f64.powi(64);
            sums[own] += kept;
            sums[column.other as usize] += 1.0 - kept;
        }
        sums.iter()
            .map(|sum| sum / self.columns.len() as f64)
            .collect()
    }
}

/// Scales weights so that their mean is 1.
fn normalise(weights: &[f64]) -> Vec<f64> {
    let mut heights: Vec<f64> = weights
        .iter()
        .map(|weight| {
            if weight.is_finite() {
                weight.max(0.0)
            } else {
                0.0
            }
        })
        .collect();
    let sum: f64 = heights.iter().sum();
    if sum <= 0.0 {
        return vec![1.0; heights.len().max(1)];
    }
    let scale = heights.len() as f64 / sum;
    heights.iter_mut().for_each(|height| *height *= scale);
    heights
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn table_probabilities_equal_the_weights(weights in prop::collection::vec(0.0..1e6f64, 1..200)) {
            prop_assume!(weights.iter().sum::<f64>() > 0.0);
            let sum: f64 = weights.iter().sum();
            for (weight, given) in weights.iter().zip(Alias::new(&weights).probabilities()) {
                prop_assert!((weight / sum - given).abs() < 1e-12);
            }
        }
    }

    #[test]
    fn invalid_weights_still_give_a_valid_table() {
        assert_eq!(Alias::new(&[]).probabilities(), [1.0]);
        assert_eq!(Alias::new(&[0.0, 0.0]).probabilities(), [0.5, 0.5]);
        assert_eq!(
            Alias::new(&[f64::NAN, 3.0, -1.0, f64::INFINITY]).probabilities(),
            [0.0, 1.0, 0.0, 0.0]
        );
    }
}
