//! Finds the first of some ordered candidates, such as sizes or TTLs, that meets a goal. Several caches are searched together.

use std::ops::Range;

/// A rough search finds a candidate to within about so many places.
const FIRST_STEP: usize = 4;

/// How a candidate stands to the goal. One part of a goal can need a late candidate, as a hit ratio does, and another an early one, as a
/// limit for the memory does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fit {
    TooEarly,
    Met,
    /// No later candidate is the answer, and neither is this one.
    TooLate,
}

/// The candidates of one cache that are still in question.
#[derive(Debug, Clone)]
pub struct Bracket {
    candidates: usize,
    /// Their places among all candidates. The one after them is not too early.
    open: Range<usize>,
    /// The first place so far that meets the goal.
    pub found: Option<usize>,
    /// The next place to try if the answer is expected near it, and how far the one after it is.
    near: Option<(usize, usize)>,
}

impl Bracket {
    pub fn new(candidates: usize, near: Option<usize>) -> Self {
        Self {
            candidates,
            open: 0..candidates,
            found: None,
            near: near.map(|place| (place, FIRST_STEP)),
        }
    }

    /// The place at which the answer is expected, as far as that is known. It is the last one if nothing is.
    pub fn guess(&self) -> usize {
        let place = match self.near {
            Some((place, _)) if self.open.contains(&place) => place,
            _ => self.open.end,
        };
        place.min(self.candidates - 1)
    }

    /// The first place that is not too early, which is the number of candidates if all are.
    pub fn border(&self) -> usize {
        self.open.end
    }

    /// The places that divide the open ones into so many `parts`, the latest first.
    fn next(&self, parts: usize) -> Vec<usize> {
        match self.near {
            _ if self.open.is_empty() => Vec::new(),
            Some((place, _)) if self.open.contains(&place) => vec![place],
            _ => (1..parts)
                .rev()
                .map(|part| self.open.start + self.open.len() * part / parts)
                .collect(),
        }
    }

    pub fn narrow(&mut self, place: usize, fit: Fit) {
        if !self.open.contains(&place) {
            return;
        }
        if fit == Fit::TooEarly {
            self.open.start = place + 1;
        } else {
            self.open.end = place;
            self.found = (fit == Fit::Met).then_some(place);
        }
        self.near = match self.near {
            Some((near, step)) if near == place && fit == Fit::TooEarly => {
                Some((place + step, 2 * step))
            }
            Some((near, step)) if near == place => Some((place.saturating_sub(step), 2 * step)),
            _ => None,
        };
    }
}

/// Narrows all `brackets` until nothing is in question. Each round divides what is left of them into so many `parts`. `try_out` gets
/// pairs of a bracket's index and a place, and returns the fit of each.
///
/// # Errors
///
/// The first error of `try_out`.
pub fn narrow<E>(
    brackets: &mut [Bracket],
    parts: usize,
    mut try_out: impl FnMut(&[(usize, usize)]) -> Result<Vec<Fit>, E>,
) -> Result<(), E> {
    loop {
        let places = brackets.iter().enumerate().flat_map(|(index, bracket)| {
            bracket
                .next(parts)
                .into_iter()
                .map(move |place| (index, place))
        });
        let mut tried: Vec<_> = places.collect();
        tried.dedup();
        if tried.is_empty() {
            return Ok(());
        }
        let fits = try_out(&tried)?;
        for ((index, place), fit) in tried.into_iter().zip(fits) {
            brackets[index].narrow(place, fit);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the first of 1,000 places that is within `met`, and the number of trials.
    fn search(near: Option<usize>, met: Range<usize>) -> (Option<usize>, usize) {
        let mut brackets = [Bracket::new(1000, near)];
        let mut trials = 0;
        let fit = |place: usize| match place {
            _ if place < met.start => Fit::TooEarly,
            _ if place < met.end => Fit::Met,
            _ => Fit::TooLate,
        };
        narrow(&mut brackets, 2, |tried| {
            trials += tried.len();
            Ok::<_, ()>(tried.iter().map(|(_, place)| fit(*place)).collect())
        })
        .unwrap();
        (brackets[0].found, trials)
    }

    #[test]
    fn a_rough_guess_saves_trials_but_never_decides() {
        assert_eq!(search(Some(500), 502..1000), (Some(502), 4));
        assert_eq!(search(Some(500), 900..1000).0, Some(900));
        assert_eq!(search(Some(999), 3..1000).0, Some(3));
        assert_eq!(search(Some(999), 1000..1000), (None, 1));
        assert_eq!(search(None, 0..1000).0, Some(0));
    }

    #[test]
    fn a_narrow_range_is_found_between_both_limits() {
        assert_eq!(search(None, 70..72).0, Some(70));
        assert_eq!(search(None, 70..70).0, None);
    }
}
