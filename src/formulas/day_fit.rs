//! Corrects the curve of the day by what a fit leaves unexplained.
//!
//! Few keys of some age may mean a night, or few keys that are used so rarely. A correction is therefore a least-squares step in
//! which the keys of all classes may change too: their effects count as correlated noise (C. E. Rasmussen and C. K. I. Williams,
//! "Gaussian processes for machine learning", 2006, section 2.7).

use super::day::{Day, WAVES};
use super::fit::{Fit, Limit, Observed, Quantity, Server};

use super::grid::Grid;
use super::least_squares::{Factored, dot};
use super::rows::{Row, trust};

/// Slopes are measured over this change, and a class that adds less than this share to every count has no part in them.
const SLIGHT: f64 = 0.01;

/// The counts that a fit was to explain.
#[derive(Default)]
struct Counts {
    unexplained: Vec<f64>,
    /// The lower triangle of their covariances.
    noise: Vec<Vec<f64>>,
}

/// The classes of a pattern that matter, with their keys.
struct Major {
    place: usize,
    grid: Grid,
    keys: Vec<f64>,
}

/// Returns a better curve than that of `server`, or nothing if even traffic is more likely. `sampled` returns for the place of a
/// pattern the rows of its sample, which are its last ones, in a cache that is so many times as old.
pub fn corrected(
    patterns: &[Observed],
    server: &Server,
    fit: &Fit,
    sampled: impl Fn(usize, &Grid, &Day, f64) -> Vec<Row>,
) -> Option<Day> {
    let (server, age) = (&server.with_count_of_keys(), server.mean_age(fit));
    let (mut counts, majors) = Counts::new(patterns, server, fit, age);
    let expected = |day: &Day, older: f64| {
        let (mut counts, mut figures) = (Vec::new(), vec![0.0; server.figures.len()]);
        for Major { place, grid, keys } in &majors {
            let rows = sampled(*place, grid, day, older);
            counts.resize(counts.len() + patterns[*place].rows.len() - rows.len(), 0.0);
            counts.extend(rows.iter().map(|row| dot(&row.per_key, keys)));
            for (sum, per_key) in
                figures
                    .iter_mut()
                    .zip(counted(server, *place, grid, day, age * older))
            {
                *sum += dot(&per_key, keys);
            }
        }
        [counts, figures].concat()
    };
    let present = expected(&server.day, 1.0);
    let slope = |changed: Vec<f64>| -> Vec<f64> {
        changed
            .iter()
            .zip(&present)
            .map(|(new, old)| (new - old) / SLIGHT)
            .collect()
    };
    if let Limit::Keys(_) = server.limit {
        counts.allow(
            slope(expected(&server.day, 1.0 + SLIGHT))
                .into_iter()
                .enumerate(),
        );
    }
    let slopes = std::array::from_fn(|wave| {
        let mut waves = server.day.waves;
        waves[wave] += SLIGHT;
        slope(expected(&Day::new(waves), 1.0))
    });
    counts.best_day(&server.day, &slopes)
}

/// Returns for each figure of the server what one key of each class adds to its count.
fn counted(server: &Server, place: usize, grid: &Grid, day: &Day, age: f64) -> Vec<Vec<f64>> {
    let effects = server.effects_at(grid, day, age);
    let figures = server.figures.iter().map(|figure| {
        let seconds = figure.seconds * f64::from(figure.pattern.is_none_or(|only| only == place));
        effects
            .iter()
            .map(|effect| seconds * figure.quantity.of(effect))
            .collect()
    });
    figures.collect()
}

impl Counts {
    /// The rows of the patterns come first, and then the figures of the server.
    fn new(patterns: &[Observed], server: &Server, fit: &Fit, age: f64) -> (Self, Vec<Major>) {
        let mut counts = Self::default();
        let patterns = patterns
            .iter()
            .enumerate()
            .filter(|(_, one)| one.is_counted);
        let first_figure: usize = patterns.clone().map(|(_, one)| one.rows.len()).sum();
        let (mut changes, mut majors) = (Vec::<Vec<_>>::new(), Vec::new());
        for (place, Observed { grid, rows, .. }) in patterns {
            let keys: Vec<f64> = fit.keys[place].iter().map(|keys| keys.mean()).collect();
            let first = counts.noise.len();
            for row in rows {
                let weight = trust(row.observed) / fit.misfits[place].max(1.0);
                counts.push(row.observed, dot(&row.per_key, &keys), weight);
            }
            let figures = counted(server, place, grid, &server.day, age);
            let mut major = Major {
                place,
                grid: grid.clone(),
                keys: Vec::new(),
            };
            major.grid.classes.clear();
            for (class, keys) in keys.into_iter().enumerate() {
                let own = (first..).zip(rows.iter().map(|row| &row.per_key));
                let all = own.chain((first_figure..).zip(&figures));
                if rows
                    .iter()
                    .any(|row| row.per_key[class] * keys > SLIGHT * (row.observed + 1.0).sqrt())
                {
                    changes.push(
                        all.map(|(count, per_key)| (count, per_key[class] * keys))
                            .collect(),
                    );
                    major.grid.classes.push(grid.classes[class]);
                    major.keys.push(keys);
                }
            }
            majors.push(major);
        }
        for figure in &server.figures {
            // Misses that belong to no class are an excuse that a better curve may not need.
            let has_other = figure.quantity == Quantity::Misses && figure.pattern.is_none();
            let other = f64::from(has_other) * fit.other_misses.mean() * figure.seconds;
            changes.push(vec![(counts.noise.len(), other)]);
            let expected = fit.expected(figure.quantity, figure.pattern).mean() * figure.seconds;
            let observed = figure.value * figure.seconds;
            counts.push(observed, expected - other, trust(observed));
        }
        changes.into_iter().for_each(|change| counts.allow(change));
        (counts, majors)
    }

    fn push(&mut self, observed: f64, expected: f64, weight: f64) {
        let mut row = vec![0.0; self.noise.len()];
        row.push(expected.midpoint(observed).max(1.0) / weight);
        self.noise.push(row);
        self.unexplained.push(observed - expected);
    }

    /// Lets the counts with these ascending places change together by about so much, whatever the curve is.
    fn allow(&mut self, change: impl IntoIterator<Item = (usize, f64)>) {
        let change: Vec<_> = change
            .into_iter()
            .filter(|(_, by)| by.abs() > SLIGHT)
            .collect();
        for (last, (row, by)) in change.iter().enumerate() {
            for (column, other) in &change[..=last] {
                self.noise[*row][*column] += by * other;
            }
        }
    }

    /// `slopes` are those of the counts by each wave of `present`.
    fn best_day(mut self, present: &Day, slopes: &[Vec<f64>; WAVES]) -> Option<Day> {
        for (slopes, wave) in slopes.iter().zip(present.waves) {
            for (count, slope) in self.unexplained.iter_mut().zip(slopes) {
                *count += wave * slope;
            }
        }
        let noise = Factored::new(self.noise);
        let unexplained = noise.whitened(&self.unexplained);
        let slopes = slopes.each_ref().map(|slopes| noise.whitened(slopes));
        let row = |row: usize| {
            (0..=row)
                .map(|other| dot(&slopes[row], &slopes[other]) + f64::from(row == other))
                .collect()
        };
        let certainty = Factored::new((0..WAVES).map(row).collect());
        let pulls = slopes.each_ref().map(|slopes| dot(slopes, &unexplained));
        let waves = certainty.solved(&pulls);
        // The slopes hold only nearby, so a step changes no wave by more than its usual height.
        let steps = waves
            .iter()
            .zip(present.waves)
            .map(|(new, old)| (new - old).abs());
        let part = 1.0 / steps.fold(1.0, f64::max);
        let wave = |wave: usize| present.waves[wave] * (1.0 - part) + waves[wave] * part;
        // Waves must explain more than they could by chance.
        (dot(&waves, &pulls) > certainty.log_determinant())
            .then(|| Day::new(std::array::from_fn(wave)))
    }
}
