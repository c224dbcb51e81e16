//! Collects the figures for a plan without a source of keys, from the options and from outputs of INFO.

use cachebench_capture::saved::Saved;
use cachebench_formulas::policy::Policy;
use cachebench_model::server_memory::ServerMemory;
use cachebench_sizing::fit::evidence::Given;
use cachebench_sizing::order::from_figures::{Figures, Flaw};
use cachebench_support::input::BadInput;

/// The options come before what a server has said.
pub fn collect(given: &Given, info: Option<&Saved>) -> Result<Figures, BadInput> {
    let lifetime = info
        .map(|info| info.lifetime_reads)
        .filter(|[hits, misses]| hits + misses > 0.0);
    // MGET is one command, but several reads.
    let commands_per_s = |info: &Saved| info.commands_per_s.unwrap_or(0.0).max(info.reads_per_s);
    let counted = info.filter(|info| info.has_rates && commands_per_s(info) > 0.0);
    let reading = counted.filter(|info| info.reads_per_s > 0.0);
    let requests_per_s = given.requests_per_s.or(counted.map(commands_per_s));
    // Without any read in INFO, a given rate or hit ratio must be about another time.
    let is_of_info = given.requests_per_s.is_none() && given.hit_ratio.is_none();
    let read_share = if is_of_info { counted } else { reading }
        .map_or(1.0, |info| info.reads_per_s / commands_per_s(info));
    let reads_per_s = requests_per_s.map(|requests| requests * read_share);
    let hit_ratio = given
        .hit_ratio
        .or(reading.map(|info| 1.0 - info.misses_per_s / info.reads_per_s))
        .or(lifetime.map(|[hits, misses]| hits / (hits + misses)));
    let (used_bytes, maxmemory_bytes) = memory(given, info);
    let history = info
        .and_then(|info| info.history.as_ref())
        .filter(|_| is_of_info);
    // A history bounds the sale only together with its own misses and memory.
    let is_whole = given.used_bytes.is_none() && given.database_per_s.is_none();
    let most_misses_per_s = history
        .filter(|_| !is_whole)
        .map(|history| history.misses_of_copies(1.0));
    let misses_per_s = most_misses_per_s.or_else(|| Some(reads_per_s? * (1.0 - hit_ratio?)));
    let policy = given
        .policy
        .as_ref()
        .or(info.map(|info| &info.policy))
        .filter(|name| !name.is_empty());
    let (Some(requests_per_s), Some(database_per_s), Some(used_bytes)) = (
        requests_per_s,
        given.database_per_s.or(misses_per_s),
        used_bytes,
    ) else {
        return Err(lacking(
            requests_per_s,
            hit_ratio.or(given.database_per_s),
            used_bytes,
        ));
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
        peak_bytes: info
            .map(|info| info.peak_bytes)
            .filter(|peak| *peak > used_bytes && given.used_bytes.is_none()),
        evicts_all: policy.map(|name| Policy(name.clone()).evicts_all()),
        commands_by_master: info
            .map(|info| info.commands_by_master.clone())
            .unwrap_or_default(),
        history: history.filter(|_| is_whole).cloned(),
        maxmemory_bytes,
        refuses_writes: info.is_some_and(refuses_writes),
        writes_per_s: reads_per_s.map_or(0.0, |reads| requests_per_s - reads),
        flaw: flaw(given, info, used_bytes),
        request_bytes: counted
            .and_then(|info| Some(info.network_bytes_per_s? / commands_per_s(info))),
    })
}

/// Returns the highest memory in use, or else the limit, and that limit.
fn memory(given: &Given, info: Option<&Saved>) -> (Option<u64>, Option<u64>) {
    let limit = given
        .maxmemory_bytes
        .or(info.and_then(|info| info.maxmemory_bytes));
    let reported = info
        .map(|info| info.highest_bytes)
        .filter(|bytes| *bytes > 0);
    let used = given.used_bytes.or(reported).or(limit);
    (used.filter(|bytes| *bytes > 0), limit)
}

fn lacking(rate: Option<f64>, misses: Option<f64>, memory: Option<u64>) -> BadInput {
    let lacking = [
        rate.is_none()
            .then_some("the requests per second at the busiest time (`--rate 5k/s`)"),
        misses.is_none().then_some(
            "the hit ratio (`--hit-ratio 92%`) or the database's queries (`--database-rate 400/s`)",
        ),
        memory
            .is_none()
            .then_some("the memory in use (`--used-memory 3gb`) or its limit (`--maxmemory 4gb`)"),
    ];
    let lacking: Vec<&str> = lacking.into_iter().flatten().collect();
    BadInput(format!(
        "a plan from today's figures also needs {}",
        lacking.join(", and ")
    ))
}

fn refuses_writes(info: &Saved) -> bool {
    info.masters
        .iter()
        .any(|master| master.memory.refuses_writes(&info.policy))
}

fn flaw(given: &Given, info: Option<&Saved>, used_bytes: u64) -> Option<Flaw> {
    // INFO can be that of the embedded server, which is the smallest.
    let server = match (info, given.used_bytes) {
        (Some(_), None) => ServerMemory::Embedded,
        _ => ServerMemory::USUAL,
    };
    let relies_on_info = given.requests_per_s.is_none() || given.used_bytes.is_none();
    if is_impossible(used_bytes, server) {
        Some(Flaw::ImpossibleMemory)
    } else if relies_on_info && info?.lacks_masters {
        Some(Flaw::PartOfCluster)
    } else {
        (given.requests_per_s.is_none() && info?.commands_per_s.is_none())
            .then_some(Flaw::UnknownWrites)
    }
}

/// Whether no server of this kind gets by with so little memory. Its builds differ by less than a factor of two.
pub(crate) fn is_impossible(bytes: u64, server: ServerMemory) -> bool {
    (1..server.without_keys_bytes(0) / 2).contains(&bytes)
}

fn check_used(used_bytes: Option<u64>, maxmemory_bytes: Option<u64>) -> Result<(), BadInput> {
    match used_bytes.zip(maxmemory_bytes) {
        Some((used, limit)) if limit > 0 && used / 2 > limit => Err(BadInput(format!(
            "--used-memory is more than twice the `maxmemory` of {}; give both for all masters together",
            cachebench_model::stats::format::bytes(limit as f64)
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

    fn of_info(given: &Given, fields: &str) -> Figures {
        let text = format!(
            "run_id:a uptime_in_seconds:10 used_memory:9000000 keyspace_hits:900 keyspace_misses:100 total_commands_processed:10000 {fields}"
        );
        let info = cachebench_capture::saved::saved(&[text.replace(' ', "\n")]);
        collect(given, Some(&info)).unwrap()
    }

    #[test]
    fn writes_are_requests_but_no_misses() {
        let figures = of_info(&Given::default(), "");
        let rates = [
            figures.requests_per_s,
            figures.writes_per_s,
            figures.database_per_s,
        ];
        assert_eq!(
            (rates.map(f64::round), figures.flaw),
            ([1000.0, 900.0, 10.0], None)
        );
    }

    #[test]
    fn one_node_is_no_cluster_and_twelve_bytes_are_no_server() {
        let flaw = |used_bytes, fields| {
            of_info(
                &Given {
                    used_bytes,
                    ..Given::default()
                },
                fields,
            )
            .flaw
        };
        assert_eq!(flaw(None, "cluster_enabled:1"), Some(Flaw::PartOfCluster));
        assert_eq!(flaw(None, "cluster_enabled:1 cluster_size:1"), None);
        for bytes in [12, 65_536] {
            assert_eq!(flaw(Some(bytes), ""), Some(Flaw::ImpossibleMemory));
        }
    }

    #[test]
    fn a_given_rate_has_the_share_of_reads_that_the_server_shows() {
        let given = Given {
            requests_per_s: Some(2000.0),
            ..Given::default()
        };
        assert_eq!(of_info(&given, "").database_per_s.round(), 20.0);
    }

    #[test]
    fn reads_alone_do_not_tell_the_requests() {
        let text = "run_id:a\nuptime_in_seconds:10\nused_memory:9000000\nkeyspace_hits:900\nkeyspace_misses:100";
        let info = cachebench_capture::saved::saved(&[text.to_owned()]);
        assert_eq!(
            collect(&Given::default(), Some(&info)).unwrap().flaw,
            Some(Flaw::UnknownWrites)
        );
    }
}
