//! Draws keys from several key spaces: first a space by its weight, then a key in that space.

use crate::{Alias, Keys, Stream};

/// Several key spaces with their weights.
#[derive(Debug, Clone)]
pub struct Spaces {
    picks: Alias,
    keys: Box<[Keys]>,
}

impl Spaces {
    /// Creates a distribution over several key spaces, each with its weight. At least one weight must be greater than
    /// 0.
    #[must_use]
    pub fn new(spaces: Vec<(f64, Keys)>) -> Self {
        let (weights, keys): (Vec<f64>, Vec<Keys>) = spaces.into_iter().unzip();
        Self {
            picks: Alias::new(&weights),
            keys: keys.into(),
        }
    }

    /// Draws the number of a key. This is not inlined, so that loads with a single key space have shorter code.
    #[inline(never)]
    pub fn draw(&mut self, stream: &mut Stream) -> u64 {
        let space = self.picks.draw(stream);
        self.keys.get_mut(space).map_or(0, |keys| keys.draw(stream))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::KeyDistribution;

    #[test]
    fn key_spaces_are_selected_by_weight() {
        let keys = |range: std::ops::Range<u64>| {
            Keys::new(
                &KeyDistribution::Zipfian { exponent: 1.0 },
                &range,
                range.end,
                0,
                1,
            )
        };
        let spaces = vec![
            (3.0, keys(0..10)),
            (0.0, keys(10..20)),
            (1.0, keys(20..120)),
        ];
        let mut spaces = Spaces::new(spaces);
        let mut stream = Stream::new(9, 0, 0, 0);
        let draws = 200_000;
        let mut counts = [0_u32; 120];
        for _ in 0..draws {
            counts[spaces.draw(&mut stream) as usize] += 1;
        }
        let share = |range: std::ops::Range<usize>| {
            f64::from(counts[range].iter().sum::<u32>()) / f64::from(draws)
        };
        assert!((share(0..10) - 0.75).abs() < 0.005, "{}", share(0..10));
        assert_eq!(share(10..20), 0.0);
        // According to Zipf's law, the first of ten keys gets the share 1 / H(10) of the requests, and the first of a
        // hundred keys gets 1 / H(100).
        assert!((share(0..1) / 0.75 - 0.3414).abs() < 0.005);
        assert!((share(20..21) / 0.25 - 0.1928).abs() < 0.005);
    }
}
