//! What a watch says about today's traffic if no model can be fitted.

use super::outlook::{Observation, Outlook, PolicyCurve};
use super::unobserved::{Continuation, larger_multiples};
use crate::answer::Estimate;
use crate::chance::FIGURE_ERROR_MAX;
use crate::fit::evidence::Sources;
use crate::fit::source_notes::caveats;
use crate::miss_curve::{MissCurve, MissPoint};
use crate::watch::census::Census;
use crate::watch::observed::Point;
use crate::watch::watched::Watched;
use cachebench_formulas::policy::Policy;

/// Returns `None` unless a watch has observed one of the `policies`, which are the usual ones if there are none. `reason` says why
/// there is no model.
pub fn outlook(sources: &Sources<'_>, policies: &[String], reason: &str) -> Option<Outlook> {
    // Other traffic, and the keys of another server, need the model.
    let capture = sources.capture.filter(|capture| {
        sources.given.requests_per_s.is_none()
            && capture
                .server()
                .is_none_or(|server| server == sources.server)
    })?;
    let census = Census::of(capture)?;
    let today = sources.policy()?;
    let watched = Watched::new(capture, &census, sources.log, &today, None).ok()?;
    let maxmemory = |multiple: f64| census.maxmemory(capture, multiple);
    let lasting = Some(watched.lasting.min(1.0)).filter(|share| *share > FIGURE_ERROR_MAX);
    let usual = today.clone().with_rivals(lasting.is_some());
    let (mut curves, mut unobserved) = (Vec::new(), Vec::new());
    let asked = Some(policies).filter(|names| !names.is_empty());
    for name in asked.unwrap_or(&usual) {
        let policy = Policy(name.clone());
        let kept = match lasting {
            _ if policy.evicts_nothing() => (!watched.evicts).then_some(1.0),
            Some(share) if policy.evicts_only_with_ttl() => Some(share),
            _ => Some(0.0),
        };
        let points = watched.observed.curve(&policy.replayed());
        let Some((curve, kept)) = by_multiple(&watched, &points).zip(kept) else {
            unobserved.push(name.clone());
            continue;
        };
        let keys = capture.sample.keys as f64 * watched.memory;
        let curve = curve.map(|point| MissPoint {
            keys: point.bytes * keys,
            bytes: maxmemory(point.bytes),
            ..point
        });
        curves.push(PolicyCurve {
            policy: policy.0,
            curve: curve.shown(),
            least_bytes: maxmemory(kept).floor(),
        });
    }
    let smallest = watched.observed.curve(&today.replayed()).first()?.0;
    let is_volatile = today.evicts_only_with_ttl()
        || curves
            .iter()
            .any(|curve| curve.least_bytes > maxmemory(0.0));
    (!curves.is_empty()).then(|| Outlook {
        maxmemory_bytes: sources.maxmemory_bytes().filter(|bytes| *bytes > 0),
        used_bytes: Some(maxmemory(1.0)),
        hit_ratio: Some(1.0 - watched.observed.miss_ratio),
        reads: (watched.observed.lookups_per_s * watched.seconds).round() as u64,
        masters: sources.nodes().round() as u64,
        empty_bytes: maxmemory(0.0),
        has_measured_traffic: true,
        has_new_ttls: false,
        turnover: watched.turnover(),
        watch: Some(Observation::new(
            &watched,
            maxmemory(smallest)..maxmemory(watched.reach),
            unobserved,
        )),
        has_model: false,
        unranked: Policy::lfu_among(asked.unwrap_or(&usual))
            .and_then(|lfu| watched.deciding_guess(&lfu)),
        unevictable_share: lasting.filter(|_| is_volatile),
        policy: Some(today.0),
        curves,
        caveat: Some(caveats(sources, true).join(" ")).filter(|text| !text.is_empty()),
        notes: notes(sources, &watched, reason),
    })
}

fn notes(sources: &Sources<'_>, watched: &Watched, reason: &str) -> Vec<String> {
    let mut notes = vec![format!(
        "Sizes that the watch has not observed are a guess. No model could be fitted: {reason}."
    )];
    notes.extend(watched.notes(sources.log.is_some(), sources.given.hit_ratio.is_some()));
    notes
}

/// Continues the observed `points` on both sides. The `bytes` of the curve are multiples of today's memory.
fn by_multiple(watched: &Watched, points: &[Point]) -> Option<MissCurve> {
    let (&(smallest, first), &(largest, edge)) = points.first().zip(points.last())?;
    let mut curve = MissCurve::from_bytes(0.0, 0.0);
    let add = |curve: &mut MissCurve, bytes, misses| {
        curve.push(MissPoint {
            bytes,
            misses,
            ..curve.last()
        })
    };
    for divisor in larger_multiples().rev() {
        let value = Continuation::from(first).at(1.0 / divisor, first).value;
        add(
            &mut curve,
            smallest / divisor,
            Estimate {
                value,
                low: first.low,
                high: 1.0,
            },
        );
    }
    for &(multiple, misses) in points {
        add(&mut curve, multiple, misses);
    }
    if let Some(beyond) = Continuation::from(edge)
        .after_watch(watched, largest, |multiple| curve.at(multiple).misses.value)
    {
        for multiple in larger_multiples() {
            add(&mut curve, largest * multiple, beyond.at(multiple, edge));
        }
    }
    Some(curve)
}
