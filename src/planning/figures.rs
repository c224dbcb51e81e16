//! Collects the figures for a plan without a source of keys, from the options and from outputs of INFO.

use cachebench_capture::saved::Saved;
use cachebench_sizing::fit::evidence::Given;
use cachebench_sizing::order::from_figures::Figures;
use cachebench_support::input::BadInput;

/// The options come before what a server has said.
pub fn collect(given: &Given, info: Option<&Saved>) -> Result<Figures, BadInput> {
    let counted = info.filter(|info| info.has_rates && info.reads_per_s > 0.0);
    let lifetime = info
        .map(|info| info.lifetime_reads)
        .filter(|[hits, misses]| hits + misses > 0.0);
    let requests_per_s = given
        .requests_per_s
        .or(counted.map(|info| info.reads_per_s));
    let hit_ratio = given
        .hit_ratio
        .or(counted.map(|info| 1.0 - info.misses_per_s / info.reads_per_s))
        .or(lifetime.map(|[hits, misses]| hits / (hits + misses)));
    let maxmemory_bytes = given
        .maxmemory_bytes
        .or(info.and_then(|info| info.maxmemory_bytes));
    let reported = info
        .and_then(|info| Some(info.memory.as_ref()?.used_bytes))
        .filter(|bytes| *bytes > 0);
    let used_bytes = given
        .used_bytes
        .or(reported)
        .or(maxmemory_bytes)
        .filter(|bytes| *bytes > 0);
    let lacking = [
        requests_per_s
            .is_none()
            .then_some("the requests per second at the busiest time (`--rate 5k/s`)"),
        hit_ratio.or(given.database_per_s).is_none().then_some(
            "the hit ratio (`--hit-ratio 92%`) or the database's queries (`--database-rate 400/s`)",
        ),
        used_bytes
            .is_none()
            .then_some("the memory in use (`--used-memory 3gb`) or its limit (`--maxmemory 4gb`)"),
    ];
    let misses_per_s = requests_per_s
        .zip(hit_ratio)
        .map(|(requests, hits)| requests * (1.0 - hits));
    let (Some(requests_per_s), Some(database_per_s), Some(used_bytes)) = (
        requests_per_s,
        given.database_per_s.or(misses_per_s),
        used_bytes,
    ) else {
        let lacking: Vec<&str> = lacking.into_iter().flatten().collect();
        return Err(BadInput(format!(
            "a plan from today's figures also needs {}",
            lacking.join(", and ")
        )));
    };
    check_used(given.used_bytes, maxmemory_bytes)?;
    Ok(Figures {
        requests_per_s,
        is_average: given.database_per_s.is_none()
            && given.requests_per_s.and(given.hit_ratio).is_none()
            && counted.is_none_or(|info| info.is_since_start),
        hit_ratio,
        database_per_s,
        used_bytes,
        maxmemory_bytes,
        refuses_writes: info.is_some_and(|info| {
            info.masters
                .iter()
                .any(|master| master.memory.refuses_writes(&info.policy))
        }),
        request_bytes: counted.and_then(|info| Some(info.network_bytes_per_s? / info.reads_per_s)),
    })
}

fn check_used(used_bytes: Option<u64>, maxmemory_bytes: Option<u64>) -> Result<(), BadInput> {
    match used_bytes.zip(maxmemory_bytes) {
        Some((used, limit)) if limit > 0 && used / 2 > limit => Err(BadInput(format!(
            "--used-memory is more than twice the `maxmemory` of {}; give both for all masters together",
            cachebench_model::stats::format::redis_memory(limit as f64)
        ))),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hit_ratio_since_the_start_is_an_average_even_beside_a_given_rate() {
        let info = Saved {
            has_rates: true,
            is_since_start: true,
            reads_per_s: 1000.0,
            misses_per_s: 10.0,
            maxmemory_bytes: Some(4000),
            ..Saved::default()
        };
        let is_average = |hit_ratio| {
            let given = Given {
                requests_per_s: Some(5000.0),
                hit_ratio,
                ..Given::default()
            };
            collect(&given, Some(&info)).unwrap().is_average
        };
        assert_eq!([None, Some(0.92)].map(is_average), [true, false]);
    }

    #[test]
    fn the_database_rate_comes_before_the_misses_and_used_memory_before_its_limit() {
        let mut given = Given {
            requests_per_s: Some(5000.0),
            hit_ratio: Some(0.75),
            maxmemory_bytes: Some(4000),
            ..Given::default()
        };
        let found = |given: &Given| {
            collect(given, None).map(|figures| (figures.database_per_s, figures.used_bytes))
        };
        assert_eq!(found(&given).unwrap(), (1250.0, 4000));
        (given.database_per_s, given.used_bytes) = (Some(2000.0), Some(3000));
        assert_eq!(found(&given).unwrap(), (2000.0, 3000));
        (given.maxmemory_bytes, given.used_bytes) = (Some(0), None);
        assert!(
            found(&given)
                .unwrap_err()
                .0
                .contains("needs the memory in use")
        );
    }
}
