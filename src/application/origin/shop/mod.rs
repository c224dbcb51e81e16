//! A small shop: products, prices, stock and reviews. Querying a product page costs real work, because the page shows
//! the rank of the product among all products of its category.

mod rows;

use std::time::{Duration, Instant};

pub(super) use rows::Rows;

use super::{OriginError, Session};
use cachebench_loadgen::StopFlag;

/// The query for the page of a product. SQLite and PostgreSQL use the same text.
pub(super) const PAGE: &str = "
    SELECT products.id AS product, name, description, cents AS price, version, pieces AS stock, rating, rank
    FROM products
    JOIN prices ON prices.product = products.id
    JOIN stock ON stock.product = products.id
    JOIN (
        SELECT reviews.product AS reviewed, round(avg(stars), 2) AS rating, rank() OVER (ORDER BY avg(stars) DESC) AS rank
        FROM products AS peers
        JOIN reviews ON reviews.product = peers.id
        WHERE peers.category = (SELECT category FROM products WHERE id = $1)
        GROUP BY reviews.product
    ) AS ratings ON reviewed = products.id
    WHERE products.id = $1";

/// The statement that changes the price of a product. Versions are counted instead of taken from a clock, because two
/// updates can have the same time, and a later commit can have an earlier one.
pub(super) const UPDATE: &str = "
    UPDATE prices SET cents = 100 + (cents * 7 + 31) % 99900, version = version + 1 WHERE product = $1 RETURNING version";

/// The number of reviews in a category that make a query about a millisecond longer. It is only a first guess.
const REVIEWS_PER_MS: f64 = 5000.0;
/// The maximum number of reviews in the shop, which bounds the time and the memory that the shop takes.
const REVIEWS_MAX: f64 = 4e6;
/// The maximum number of times that the reviews are created.
const ATTEMPTS: usize = 4;
/// How much the measured time may differ from the planned time before the number of reviews is corrected.
const GOOD: f64 = 1.2;
/// How much the measured time may differ from the planned time before the user is warned.
const ACCEPTABLE: f64 = 1.5;
/// How long queries are measured. Their median is the time of a query.
const MEASURING: Duration = Duration::from_millis(150);
/// The number of queries that are measured even if they take longer.
const QUERIES_MIN: usize = 15;
/// How long queries are measured if they take very long.
const MEASURING_MAX: Duration = Duration::from_secs(3);

/// A database that can store the shop.
pub(super) trait Shop: Session {
    /// Creates all tables, and inserts everything except reviews.
    fn create(&mut self, rows: &Rows, stop: &StopFlag) -> Result<(), OriginError>;

    /// Replaces all reviews. The products get `mean` reviews on average.
    fn review(&mut self, rows: &Rows, mean: u64, stop: &StopFlag) -> Result<(), OriginError>;
}

/// How long the query for a page takes.
#[derive(Debug, Clone, Copy)]
pub(super) struct Calibration {
    /// The median time that was measured.
    pub(super) page_time: Duration,
    /// The size of the largest page that was read meanwhile, in bytes.
    pub(super) page_bytes: usize,
    /// The time that the user wants, unless the database belongs to the user.
    pub(super) planned: Option<Duration>,
    /// Whether any query has found a row.
    pub(super) has_rows: bool,
}

impl Calibration {
    /// A warning if the measured time differs much from the planned time, or if all pages were empty.
    pub(super) fn warning(&self) -> Option<String> {
        if !self.has_rows {
            return Some(
                OriginError::NoRow("0, nor for the others that were tried".to_owned()).to_string(),
            );
        }
        let planned = self.planned?;
        let (measured, factor) = (self.page_time, factor(self.page_time, planned));
        let is_acceptable = (1.0 / ACCEPTABLE..=ACCEPTABLE).contains(&factor);
        (!is_acceptable).then(|| {
            format!(
                "the query for a page takes {measured:.1?} instead of the planned {planned:.1?}; choose another `page_time` or \
                 number of keys, or end other programs on this machine"
            )
        })
    }
}

/// Creates the shop with as many reviews as the query for a page needs to take `planned`.
pub(super) fn build(
    shop: &mut impl Shop,
    rows: &Rows,
    planned: Duration,
    stop: &StopFlag,
) -> Result<Calibration, OriginError> {
    shop.create(rows, stop)?;
    let products_per_category = rows.products() as f64 / rows.categories() as f64;
    let most = REVIEWS_MAX / rows.products() as f64;
    let limited = |reviews: f64| (reviews.min(most).round() as u64).max(1);
    // A small number of reviews is quickly created, and shows the speed of the machine.
    let guess = planned.as_secs_f64() * 1e3 * REVIEWS_PER_MS / products_per_category;
    let mut mean = limited(guess / 4.0);
    let mut attempt = 1;
    loop {
        shop.review(rows, mean, stop)?;
        let measured = measure_pages(shop, rows.products())?;
        let factor = factor(measured.page_time, planned);
        let next = limited(mean as f64 / factor);
        let is_good = (1.0 / GOOD..=GOOD).contains(&factor);
        if is_good || next == mean || attempt == ATTEMPTS {
            let planned = Some(planned);
            return Ok(Calibration {
                planned,
                ..measured
            });
        }
        mean = next;
        attempt += 1;
    }
}

/// How many times as long as planned a query takes.
fn factor(measured: Duration, planned: Duration) -> f64 {
    measured.as_secs_f64().max(1e-9) / planned.as_secs_f64().max(1e-9)
}

/// Queries the pages of keys from the whole range up to `keys`. Keys without a row count only if there are no others.
pub(super) fn measure_pages(
    session: &mut impl Session,
    keys: u64,
) -> Result<Calibration, OriginError> {
    let (mut times, mut times_of_empty, mut largest) = (Vec::new(), Vec::new(), 0);
    let mut key = 0;
    let start = Instant::now();
    for query in 0.. {
        let is_enough = query >= QUERIES_MIN && start.elapsed() >= MEASURING;
        if is_enough || start.elapsed() >= MEASURING_MAX {
            break;
        }
        let began = Instant::now();
        let page = session.page(key)?;
        largest = largest.max(page.body.len());
        match page.is_empty() {
            true => times_of_empty.push(began.elapsed()),
            false => times.push(began.elapsed()),
        }
        // Steps of the golden ratio reach all parts of the range early.
        key = (key + keys / 1000 * 618 + 1) % keys.max(1);
    }
    let has_rows = !times.is_empty();
    let mut times = if has_rows { times } else { times_of_empty };
    times.sort_unstable();
    Ok(Calibration {
        page_time: times.get(times.len() / 2).copied().unwrap_or_default(),
        page_bytes: largest,
        planned: None,
        has_rows,
    })
}
