//! Tests the rules by which fates follow from events.

use super::*;
use cachebench_model::recording::fates::{FateCounts, FateRecord};

const SECOND: u64 = 1_000_000;

fn fates(keys: u64, sight: Sight) -> KeyFates {
    let yaml = format!("keys: {{ count: {keys} }}\nphases: [ read ]\nsurvival: true");
    let mut fates = KeyFates::new(
        cachebench_workload::parse(&yaml).unwrap().first(),
        sight,
        Vec::new(),
    );
    fates.enter(0..1);
    fates
}

fn between(sent_s: u64, answered_s: u64) -> When {
    When {
        sent_us: sent_s * SECOND,
        answered_us: answered_s * SECOND,
    }
}

fn store(fates: &mut KeyFates, key: u64, ttl_s: Option<u64>) {
    fates.stored(key, between(0, 0));
    fates.set_deadline(key, 0, ttl_s.map(|ttl_s| ttl_s * SECOND));
}

fn miss(fates: &mut KeyFates, key: u64, when: When) {
    fates.looked_up(key, when, false);
    fates.missed(key, when.answered_us);
}

fn ending(present: &[Option<bool>]) -> Ending<'_> {
    Ending {
        ended_us: 100 * SECOND,
        looked_up_us: 100 * SECOND,
        present,
        ..Ending::default()
    }
}

fn names(record: &FateRecord, keys: u64) -> Vec<(&'static str, Option<f64>)> {
    let all = record.of_keys(keys).unwrap();
    all.map(|(fate, at_s)| (fate.map_or("", Fate::name), at_s))
        .collect()
}

#[test]
fn an_evicted_key_whose_ttl_has_ended_misses_as_expired() {
    let mut fates = fates(2, Sight::Reported);
    store(&mut fates, 0, Some(10));
    fates.evicted(0, 2 * SECOND);
    [(0, 5), (0, 20), (1, 20)]
        .into_iter()
        .for_each(|(key, at_s)| fates.missed(key, at_s * SECOND));
    assert!(fates.has_lapsed(0, 20 * SECOND) && !fates.has_lapsed(0, 5 * SECOND));
    let record = fates.finish(&[], &ending(&[Some(false); 2]));
    assert_eq!(
        record.all.misses,
        MissCounts {
            first_use: 1,
            evicted: 1,
            expired: 1,
            ..MissCounts::default()
        }
    );
    assert_eq!(names(&record, 2), [("evicted", Some(2.0)), ("", None)]);
}

#[test]
fn a_miss_that_was_in_flight_with_a_write_or_a_delete_is_no_eviction() {
    let mut fates = fates(2, Sight::Inferred);
    fates.stored(0, between(1, 3));
    miss(&mut fates, 0, between(2, 4));
    store(&mut fates, 1, None);
    fates.deleting(1);
    miss(&mut fates, 1, between(5, 6));
    fates.deleted(1, between(4, 7), true);
    let record = fates.finish(&[], &ending(&[Some(true), Some(false)]));
    assert_eq!(
        record.all.misses,
        MissCounts {
            first_use: 1,
            deleted: 1,
            ..MissCounts::default()
        }
    );
    assert_eq!(
        names(&record, 2),
        [("present", None), ("deleted", Some(6.0))]
    );
}

#[test]
fn a_write_whose_reply_comes_after_that_of_a_later_delete_is_not_evicted() {
    let mut fates = fates(1, Sight::Inferred);
    fates.deleting(0);
    fates.deleted(0, between(2, 3), true);
    fates.stored(0, between(1, 4));
    fates.stored(0, between(1, 5));
    miss(&mut fates, 0, between(6, 7));
    assert_eq!(
        fates
            .finish(&[], &ending(&[Some(false)]))
            .all
            .misses
            .deleted,
        1
    );
}

#[test]
fn the_ttl_of_a_key_is_its_last_one() {
    let mut fates = fates(1, Sight::Reported);
    store(&mut fates, 0, Some(10));
    fates.set_deadline(0, SECOND, Some(3601 * SECOND));
    assert_eq!(
        fates.finish(&[], &ending(&[Some(true)])).all.ttl_s,
        Some(3600.0)
    );
}

/// Of 20,000 keys with a TTL of 10 s, every fourth is evicted after 5.5 s. Nobody reads them.
#[test]
fn polls_of_a_sample_tell_evicted_keys_from_expired_ones() {
    let mut fates = fates(20_000, Sight::Inferred);
    (0..20_000).for_each(|key| store(&mut fates, key, Some(10)));
    for at_s in 1..20 {
        let keys = fates.keys_to_poll(at_s * SECOND);
        assert!(keys.len() <= POLLED_KEYS);
        keys.into_iter()
            .for_each(|key| fates.looked_up(key, between(at_s, at_s), at_s < 6 || key % 4 > 0));
    }
    let missing = [Some(false); 20_000];
    let all = fates.clone().finish(&[], &ending(&missing)).all;
    assert!(
        (all.keys.share(Fate::Evicted).unwrap() - 0.25).abs() < 0.03,
        "{all:?}"
    );
    let age = all.eviction_age.unwrap();
    assert!(
        (age.percentile_s(10).unwrap() - 5.5).abs() < 0.1 && age.percentile_s(30).is_none(),
        "{age:?}"
    );

    let blind = Ending {
        without_polls: Some("of a test".to_owned()),
        ..ending(&missing)
    };
    let blind = fates.clone().finish(&[], &blind).all;
    assert_eq!(
        (blind.keys.share(Fate::Expired), blind.eviction_age),
        (None, None)
    );

    let unexplained = fates.finish(
        &[],
        &Ending {
            evicted_keys: Some(3),
            ..ending(&missing)
        },
    );
    assert_eq!(unexplained.all.keys, FateCounts::default());
    assert!(unexplained.gaps[0].contains("only 3 evictions"));
}
