//! A stable sort that is compiled only once, for lists that are short or seldom sorted.
//!
//! The standard library compiles 7 KB of machine code for each closure that it sorts by, which added up to a twelfth of the build. Its
//! sort is a few times faster, so long lists on a hot path still use it.

use std::cmp::Ordering;

pub(crate) trait CompactSort<T> {
    /// Like [`slice::sort_by`].
    fn compact_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Like [`slice::sort_by_key`].
    fn compact_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.compact_sort_by(|a, b| key(a).cmp(&key(b)));
    }
}

impl<T> CompactSort<T> for [T] {
    fn compact_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let swaps = swaps(self.len(), &mut |a, b| compare(&self[a], &self[b]));
        for (place, other) in swaps.into_iter().enumerate() {
            self.swap(place, other);
        }
    }
}

/// Returns for each place in turn the place whose element it must be swapped with. `compare` takes the places of two elements.
fn swaps(length: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    let mut order = Vec::from_iter(0..length);
    // Where each element is after the swaps so far, and which element each place has.
    let (mut places, mut elements) = (order.clone(), order.clone());
    order.sort_by(|a, b| compare(*a, *b));
    for (place, next) in order.iter_mut().enumerate() {
        let (displaced, other) = (elements[place], places[*next]);
        (places[displaced], elements[other], *next) = (other, displaced, other);
    }
    order
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_order_is_that_of_the_standard_library_also_among_equal_keys(mut ours: Vec<(u8, u16)>) {
            let mut theirs = ours.clone();
            ours.compact_sort_by_key(|(key, _)| key % 8);
            theirs.sort_by_key(|(key, _)| key % 8);
            prop_assert_eq!(ours, theirs);
        }
    }
}
