//! Gates traces whose pipelines differ by timing, or by a change of the code.

use super::verdict;
use crate::common::program_or_skip;
use crate::tool::{Ending, Place};

/// Reads new keys in pipelines of the lengths in its arguments.
const CLIENT: &str = "
import itertools, os, redis, sys
server, numbers = redis.from_url(os.environ['REDIS_URL']), itertools.count()
for length in sys.argv[1:]:
    pipeline = server.pipeline(transaction=False)
    for number in itertools.islice(numbers, int(length)):
        pipeline.get(f'price:{number}')
    pipeline.execute()
";

/// ioredis has sent five calls of `Promise.all` with eight GETs in pieces like those of `timing.trace`.
#[test]
fn pipelines_that_break_at_random_places_pass_and_single_calls_fail() {
    let Some(python) = program_or_skip("python-redis", "pipelines in a gate") else {
        return;
    };
    let place = Place::with("");
    for (name, lengths) in [
        ("main", "8 ".repeat(5)),
        ("timing", "1 1 1 1 1 1 1 1 1 7 1 1 6 8 1 1 1 5".to_owned()),
        ("single", "1 ".repeat(40)),
    ] {
        let mut record = place.command(&format!("record --out {name}.trace --"));
        record.arg(&python).args(["-c", CLIENT]);
        Ending::of(record.args(lengths.split_whitespace())).must_be(0, &[]);
    }
    let gate = |name| verdict(&place, &format!("{name}.trace --baseline main.trace"));
    assert_eq!(gate("timing"), (0, Vec::new()));
    let sentence = "`price:*`: 8 GETs in a row where there was one pipeline";
    assert_eq!(gate("single"), (3, vec![sentence.to_owned()]));
}
