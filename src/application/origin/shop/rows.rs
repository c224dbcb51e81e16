//! The rows of the shop. They are computed from the run's seed.

use crate::origin::OriginError;
use cachebench_traffic::rng::{below, derive, mix};

/// The maximum number of products, which bounds the time and the space that the shop takes.
const PRODUCTS_MAX: u64 = 500_000;
/// The minimum number of categories, unless there are fewer products.
const CATEGORIES: u64 = 4;
/// The maximum number of products in a category. More would make even products with few reviews slow to rank.
const PRODUCTS_PER_CATEGORY: u64 = 1000;
/// The length of the shortest description in bytes.
const DESCRIPTION_BYTES: u64 = 900;
/// The difference between the longest and the shortest description in bytes.
const DESCRIPTION_SPREAD: u64 = 1900;

/// Part of the seed for the columns of a product.
const PRODUCT: u64 = 1;
/// Part of the seed for the reviews of a product.
const REVIEWS: u64 = 2;

const ADJECTIVES: [&str; 16] = [
    "light", "warm", "sturdy", "simple", "quiet", "bright", "soft", "small", "strong", "round",
    "flat", "narrow", "fresh", "plain", "smooth", "handy",
];
const NOUNS: [&str; 16] = [
    "lamp", "chair", "kettle", "blanket", "bicycle", "backpack", "table", "mirror", "teapot",
    "shelf", "notebook", "umbrella", "clock", "basket", "jacket", "pillow",
];
const PHRASES: [&str; 16] = [
    "made of wood from nearby forests",
    "easy to clean",
    "a good present",
    "tested for ten years",
    "with a spare part in the box",
    "for kitchens and gardens",
    "available in four colours",
    "repaired free of charge",
    "designed for small rooms",
    "made by hand",
    "packed without plastic",
    "delivered within two days",
    "also for left-handed people",
    "with a long cable",
    "for two people",
    "quick to assemble",
];

/// The rows of a shop with a certain number of products.
#[derive(Debug, Clone, Copy)]
pub(in crate::origin) struct Rows {
    products: u64,
    seed: u64,
}

/// A product with its price and stock.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::origin) struct Product {
    pub(in crate::origin) category: u64,
    pub(in crate::origin) name: String,
    pub(in crate::origin) description: String,
    /// The price in cents.
    pub(in crate::origin) cents: u64,
    /// The number of pieces in stock.
    pub(in crate::origin) pieces: u64,
}

impl Rows {
    /// Creates the rows for `products` products.
    pub(in crate::origin) fn new(products: u64, seed: u64) -> Result<Self, OriginError> {
        if products > PRODUCTS_MAX {
            return Err(OriginError::Setup(format!(
                "the shop has a product for each key, and supports up to {PRODUCTS_MAX} of them; the workload has {products} keys: \
                 lower `keys`"
            )));
        }
        let products = products.max(1);
        Ok(Self { products, seed })
    }

    /// The number of products. Their ids start at 0.
    pub(in crate::origin) fn products(&self) -> u64 {
        self.products
    }

    /// The number of categories.
    pub(in crate::origin) fn categories(&self) -> u64 {
        let needed = self.products.div_ceil(PRODUCTS_PER_CATEGORY);
        needed.max(CATEGORIES).min(self.products)
    }

    /// Returns the product with this id.
    pub(in crate::origin) fn product(&self, id: u64) -> Product {
        let mut random = Random(derive(self.seed, &[PRODUCT, id]));
        let name = format!("{} {}", random.one_of(&ADJECTIVES), random.one_of(&NOUNS));
        let length = DESCRIPTION_BYTES + random.below(DESCRIPTION_SPREAD);
        let mut description = format!("A {name}");
        while (description.len() as u64) < length {
            description.push_str(", ");
            description.push_str(random.one_of(&PHRASES));
        }
        description.push('.');
        Product {
            category: id % self.categories(),
            name: format!("{name} {id}"),
            description,
            cents: 100 + random.below(99_900),
            pieces: random.below(1000),
        }
    }

    /// Returns the stars of all reviews of a product, from 1 to 5. A product has between half and one and a half times
    /// `mean` reviews. Review `n` has the same stars for every `mean`.
    pub(in crate::origin) fn stars(&self, id: u64, mean: u64) -> impl Iterator<Item = u8> + use<> {
        let mut random = Random(derive(self.seed, &[REVIEWS, id]));
        // A share of the mean, so that the average is exactly `mean`.
        let count = mean - mean / 2 + random.below(mean / 2 * 2 + 1);
        let quality = random.below(3) as u8;
        (0..count).map(move |_| 1 + quality + random.below(3) as u8)
    }
}

/// A small generator of random numbers (SplitMix64).
struct Random(u64);

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_add(1);
        below(mix(self.0), bound).0
    }

    fn one_of(&mut self, words: &[&'static str]) -> &'static str {
        let at = self.below(words.len() as u64) as usize;
        words.get(at).copied().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_seed_gives_the_same_rows() {
        let rows = |seed| Rows::new(1000, seed).unwrap();
        assert_eq!(rows(1).product(5), rows(1).product(5));
        assert_ne!(rows(1).product(5), rows(2).product(5));
        let few: Vec<_> = rows(1).stars(5, 10).collect();
        let many: Vec<_> = rows(1).stars(5, 40).collect();
        assert_eq!(few, many[..few.len()]);
    }

    #[test]
    fn products_have_the_wanted_number_of_reviews_on_average() {
        let rows = Rows::new(10_000, 1).unwrap();
        for mean in [1, 2, 9, 20] {
            let reviews: usize = (0..10_000).map(|id| rows.stars(id, mean).count()).sum();
            let measured = reviews as f64 / 10_000.0;
            assert!(
                (measured / mean as f64 - 1.0).abs() < 0.02,
                "{measured} {mean}"
            );
        }
        let mut stars = (0..100).flat_map(|id| rows.stars(id, 9));
        assert!(stars.all(|stars| (1..=5).contains(&stars)));
    }

    #[test]
    fn too_many_products_are_refused() {
        let error = Rows::new(PRODUCTS_MAX + 1, 1).unwrap_err().to_string();
        assert!(error.contains("lower `keys`"), "{error}");
    }
}
