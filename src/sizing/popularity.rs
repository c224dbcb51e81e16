//! How evenly requests and their network traffic spread over the masters of a cluster.

use super::model::Class;

/// Number of popular keys that are placed on masters one by one. The requests for all other keys are assumed to spread evenly.
const KEYS: usize = 1000;
/// Number of random placements of keys on masters that are compared.
const PLACEMENTS: u64 = 64;
/// Index of the placement that is used, when placements are sorted from the most even one: nine of ten are more even.
const UNEVEN: usize = 57;

/// The share of the requests that the most popular key is assumed to get if the data do not show it.
pub(super) const ASSUMED_HOTTEST: f64 = 0.01;

/// The shares of the requests and of the network traffic that go to the most popular keys.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Popularity {
    /// The highest shares that single keys have of all requests, in descending order.
    requests: Vec<f64>,
    /// The highest shares that single keys have of the network traffic, in descending order.
    traffic: Vec<f64>,
    /// The mean bytes of a request with its reply.
    pub(super) bytes_per_request: f64,
    /// Whether the shares were counted in a trace. Otherwise they are assumed.
    is_measured: bool,
}

impl Popularity {
    /// The popularity in a trace, from the number of requests for each key and their bytes on the network.
    pub(super) fn from_requests(keys: impl Iterator<Item = (u32, u64)>) -> Self {
        let (mut requests, mut traffic) = (Vec::new(), Vec::new());
        for (count, bytes) in keys {
            requests.push(u64::from(count));
            traffic.push(bytes);
        }
        let ((requests, all_requests), (traffic, all_traffic)) =
            (highest_shares(requests), highest_shares(traffic));
        Self {
            requests,
            traffic,
            bytes_per_request: all_traffic / all_requests,
            is_measured: true,
        }
    }

    /// The popularity of known `classes`, each with the bytes of one request on the network.
    pub(super) fn of_classes(classes: &[(Class, f64)]) -> Self {
        let shares = |weight: fn(f64) -> f64| {
            let all: f64 = classes
                .iter()
                .map(|(class, bytes)| class.all_touches_per_s() * weight(*bytes))
                .sum();
            let keys = classes.iter().flat_map(|(class, bytes)| {
                std::iter::repeat_n(
                    class.touches_per_s * weight(*bytes) / all,
                    KEYS.min(class.keys as usize),
                )
            });
            let mut shares: Vec<f64> = keys.collect();
            shares.sort_unstable_by(|a, b| b.total_cmp(a));
            shares.truncate(KEYS);
            (shares, all)
        };
        let (requests, all_requests) = shares(|_| 1.0);
        let (traffic, all_traffic) = shares(|bytes| bytes);
        Self {
            requests,
            traffic,
            bytes_per_request: all_traffic / all_requests,
            is_measured: true,
        }
    }

    /// The popularity that is assumed for a sample of keys, which does not show it. The thousand most popular keys get a quarter of
    /// the requests, and each single one few enough that it does not determine the number of nodes.
    pub(super) fn assumed(bytes_per_request: f64) -> Self {
        let shares = (1..=KEYS).map(|rank| ASSUMED_HOTTEST / (rank as f64).powf(0.7));
        let shares: Vec<f64> = shares.collect();
        Self {
            requests: shares.clone(),
            traffic: shares,
            bytes_per_request,
            is_measured: false,
        }
    }

    /// Adds a key with this share of the network traffic.
    pub(super) fn give_to_one_key(&mut self, share: f64) {
        self.traffic.iter_mut().for_each(|own| *own *= 1.0 - share);
        self.traffic.insert(0, share);
    }

    /// Returns the share of the requests that the most popular key gets, or nothing if this share is only assumed.
    pub(super) fn hottest(&self) -> Option<f64> {
        self.requests.first().copied().filter(|_| self.is_measured)
    }

    /// Returns the share of the requests that the busiest of `masters` gets when keys are placed at random. In nine of ten
    /// placements, it gets less.
    pub(super) fn busiest_share(&self, masters: u32) -> f64 {
        busiest_share(&self.requests, masters)
    }

    /// Returns the network traffic in bytes of the busiest of `masters`, for each request to the whole cluster.
    pub(super) fn busiest_bytes_per_request(&self, masters: u32) -> f64 {
        self.bytes_per_request * busiest_share(&self.traffic, masters)
    }
}

/// Returns the highest shares that single keys have of the sum of `loads`, in descending order, and that sum.
fn highest_shares(mut loads: Vec<u64>) -> (Vec<f64>, f64) {
    let sum: f64 = loads.iter().map(|load| *load as f64).sum();
    loads.sort_unstable_by(|a, b| b.cmp(a));
    let shares = loads.iter().take(KEYS).map(|load| *load as f64 / sum);
    (shares.collect(), sum)
}

/// Returns the share of the busiest of `masters`, where `shares` are those of the most popular keys.
fn busiest_share(shares: &[f64], masters: u32) -> f64 {
    if masters <= 1 {
        return 1.0;
    }
    let placements = (0..PLACEMENTS).map(|placement| busiest_of(shares, masters, placement));
    let mut busiest: Vec<f64> = placements.collect();
    busiest.sort_by(f64::total_cmp);
    busiest.get(UNEVEN).copied().unwrap_or(1.0)
}

fn busiest_of(shares: &[f64], masters: u32, placement: u64) -> f64 {
    let others = 1.0 - shares.iter().sum::<f64>();
    let mut loads = vec![others / f64::from(masters); masters as usize];
    for (key, share) in shares.iter().enumerate() {
        let master = scattered(placement * KEYS as u64 + key as u64) % u64::from(masters);
        if let Some(load) = loads.get_mut(master as usize) {
            *load += share;
        }
    }
    loads.into_iter().fold(0.0, f64::max)
}

/// Returns a number that looks random (the finalizer of MurmurHash3, by A. Appleby).
pub(super) fn scattered(number: u64) -> u64 {
    let mut bits = number.wrapping_add(1).wrapping_mul(0xFF51_AFD7_ED55_8CCD);
    bits = (bits ^ (bits >> 33)).wrapping_mul(0xC4CE_B9FE_1A85_EC53);
    bits ^ (bits >> 33)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Compares the requests of the busiest master, divided by the mean of all masters, with values that were measured with
    /// real hash slots and a million keys that follow Zipf's law.
    #[test]
    fn the_busiest_master_gets_as_much_as_in_a_cluster() {
        let requests = (1..=1_000_000).map(|rank| ((1e8 / f64::from(rank).powf(0.99)) as u32, 100));
        let popularity = Popularity::from_requests(requests);
        for (masters, measured) in [(3, 1.22), (6, 1.48), (12, 2.13), (24, 3.06)] {
            let ratio = popularity.busiest_share(masters) * f64::from(masters);
            assert!((ratio / measured - 1.0).abs() < 0.15, "{masters}: {ratio}");
        }
    }

    #[test]
    fn a_hot_key_stays_on_one_master() {
        let popularity =
            Popularity::from_requests([(10, 9000), (80, 8000), (10, 3000)].into_iter());
        assert_eq!(popularity.hottest(), Some(0.8));
        assert!(popularity.busiest_share(30) >= 0.8);
        // The network traffic is that of the large key, although it is requested rarely.
        assert_eq!(popularity.busiest_bytes_per_request(1), 200.0);
        assert!((90.0..120.0).contains(&popularity.busiest_bytes_per_request(30)));
    }

    #[test]
    fn more_masters_do_not_spread_the_traffic_of_one_key() {
        let mut popularity = Popularity::assumed(100.0);
        popularity.give_to_one_key(0.9);
        assert_eq!(popularity.busiest_bytes_per_request(10).round(), 91.0);
    }
}
