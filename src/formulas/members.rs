//! A number for each of the fits that are made at the same time.

use std::ops::{Index, IndexMut};

/// Number of fits.
pub const MEMBERS: usize = 32;

/// Repeats a statement for each member. Most of the time of a fit is spent here, and without optimization a loop would take ten
/// times as long.
macro_rules! for_each_member {
    ($member:ident => $statement:stmt) => {
        for_each_member!($member => $statement; 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31)
    };
    ($member:ident => $statement:stmt; $($number:literal)*) => {
        $({
            const $member: usize = $number;
            $statement
        })*
    };
}

/// A number for each fit.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Members(pub [f64; MEMBERS]);

impl Members {
    /// Sums up the keys of all classes, each multiplied by the figure of its class.
    pub fn sum_over<C>(classes: &[C], keys: &[Self], figure: impl Fn(&C) -> f64) -> Self {
        let mut sum = Self::ZERO;
        for (class, keys) in classes.iter().zip(keys) {
            sum.add_scaled(figure(class), keys);
        }
        sum
    }

    pub const ZERO: Self = Self([0.0; MEMBERS]);

    pub fn all(value: f64) -> Self {
        Self([value; MEMBERS])
    }

    pub fn of(value: impl FnMut(usize) -> f64) -> Self {
        Self(std::array::from_fn(value))
    }

    #[inline]
    pub fn add_scaled(&mut self, factor: f64, other: &Self) {
        for_each_member!(M => self.0[M] += factor * other.0[M]);
    }

    #[inline]
    pub fn add_product(&mut self, first: &Self, second: &Self) {
        for_each_member!(M => self.0[M] += first.0[M] * second.0[M]);
    }

    /// Returns `self` divided by `other`, which may be 0.
    #[inline]
    pub fn over(mut self, other: &Self) -> Self {
        for_each_member!(M => self.0[M] /= other.0[M] + 1e-30);
        self
    }

    pub fn times(&self, factor: f64) -> Self {
        let mut product = Self::ZERO;
        product.add_scaled(factor, self);
        product
    }

    pub fn quantile(mut self, share: f64) -> f64 {
        self.0.sort_by(f64::total_cmp);
        quantile(&self.0, share)
    }

    pub fn mean(self) -> f64 {
        self.0.iter().sum::<f64>() / MEMBERS as f64
    }

    pub fn median(self) -> f64 {
        self.quantile(0.5)
    }
}

impl Index<usize> for Members {
    type Output = f64;

    fn index(&self, member: usize) -> &f64 {
        &self.0[member]
    }
}

impl IndexMut<usize> for Members {
    fn index_mut(&mut self, member: usize) -> &mut f64 {
        &mut self.0[member]
    }
}

/// Returns the value below which `share` of the `sorted` values lie, or 0 without values.
pub fn quantile(sorted: &[f64], share: f64) -> f64 {
    let place = share * sorted.len().saturating_sub(1) as f64;
    let at = |place: f64| sorted.get(place as usize).copied().unwrap_or(0.0);
    let (below, above) = (at(place.floor()), at(place.ceil()));
    below + (above - below) * place.fract()
}

/// A position between two successive rows of a table.
#[derive(Debug, Clone, Copy, Default)]
pub struct Between {
    below: usize,
    above: usize,
    part: f64,
}

impl Between {
    /// Finds for each member where the rising `table` reaches `target`. Positions outside of the table are moved to its ends.
    pub fn find(table: &[Members], target: f64) -> [Self; MEMBERS] {
        std::array::from_fn(|member| {
            let next = table.partition_point(|row| row[member] < target);
            let above = next.min(table.len().saturating_sub(1));
            let below = next.saturating_sub(1);
            let at = |row: usize| table.get(row).map_or(0.0, |row| row[member]);
            let part = (target - at(below)) / (at(above) - at(below));
            Self {
                below,
                above,
                part: if part.is_finite() { part } else { 0.0 },
            }
        })
    }

    /// Interpolates between the values that `row` returns for the two rows.
    pub fn value(self, row: impl Fn(usize) -> f64) -> f64 {
        row(self.below) * (1.0 - self.part) + row(self.above) * self.part
    }
}

pub fn sorted(values: impl IntoIterator<Item = f64>) -> Vec<f64> {
    let mut values = Vec::from_iter(values);
    values.sort_unstable_by(f64::total_cmp);
    values
}

/// Returns 0 if there are no values.
pub fn median(values: impl IntoIterator<Item = f64>) -> f64 {
    quantile(&sorted(values), 0.5)
}
