//! Reads from the phases of a workload which keys get which requests per second, if that stays the same.

use std::ops::Range;

use cachebench_model::OperationExt as _;
use cachebench_model::plan::{
    FollowUpCondition, KeyChoice, KeyDistribution, KeyRequest, KeyTraffic, KeyType, Load, Members,
    Operation, Phase, Plan, Rate, Ttl,
};
use cachebench_simulator::closed_loop_rate;

/// Why the traffic cannot be read from the workload, as the end of a sentence.
pub(crate) type Obstacle = &'static str;

pub(crate) const STORES_NOTHING: Obstacle = "its measured requests store no keys";

/// The rate of saved keys that get no further requests. With none at all, the model would leave them out.
const UNUSED_PER_S: f64 = 1e-9;

/// Requests of one kind.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Requests {
    pub(super) kind: KeyRequest,
    pub(super) slides: bool,
    pub(super) per_s: f64,
}

/// The requests for a range of keys within one key space.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Stream {
    pub(super) keys: Range<u64>,
    pub(super) members: Members,
    pub(super) ttl: Ttl,
    pub(super) key_type: KeyType,
    pub(super) elements: u32,
    /// Those for living keys, and the first ones of new keys.
    pub(super) later: Vec<Requests>,
    pub(super) first: Vec<Requests>,
    /// Whether a `save` has written all of the keys at once, so that their number does not follow from a rate.
    pub(super) is_saved: bool,
}

impl Requests {
    pub(super) fn reads(&self) -> bool {
        matches!(
            self.kind,
            KeyRequest::Read | KeyRequest::Lookup | KeyRequest::Modify
        )
    }

    pub(super) fn stores(&self) -> bool {
        !matches!(self.kind, KeyRequest::Lookup | KeyRequest::Delete)
    }
}

impl Stream {
    fn stores(&self) -> bool {
        self.later.iter().chain(&self.first).any(Requests::stores)
    }

    /// Keys that are read in a sequence, or that nothing stores again, hit only if all of them fit.
    pub(super) fn must_fit(&self) -> bool {
        self.is_scanned() || self.is_saved && self.later.iter().any(Requests::reads)
    }

    fn is_scanned(&self) -> bool {
        matches!(
            self.members,
            Members::Lasting {
                order: KeyDistribution::Sequential,
                ..
            }
        ) && self.later.iter().any(Requests::reads)
    }

    fn overlap(&self, keys: &Range<u64>) -> u64 {
        self.keys
            .end
            .min(keys.end)
            .saturating_sub(self.keys.start.max(keys.start))
    }
}

/// Returns the steady streams, and the seconds that the phases last. `given_per_s` is the rate of a closed loop.
pub(super) fn steady(
    plan: &Plan,
    given_per_s: Option<f64>,
) -> Result<(Vec<Stream>, f64), Obstacle> {
    if plan.application.is_some() || plan.existing_keys.is_some() {
        return Err("its requests depend on a server");
    }
    let only_saves = plan.loads().all(Load::saves_each_key);
    let (mut measured, mut earlier) = (Vec::new(), Vec::new());
    let mut seconds = 0.0;
    let numbered: Vec<(usize, &Phase)> = plan.phases.iter().enumerate().collect();
    for together in numbered.chunk_by(|_, (_, next)| next.beside) {
        let mut streams = Vec::new();
        let loads = together
            .iter()
            .filter_map(|(index, phase)| Some((*index, phase.load()?)));
        let loads: Vec<_> = loads
            .filter(|(index, load)| load.fan_out.is_none() && plan.key_fill(*index).is_none())
            .collect();
        let Some((_, first)) = loads.first() else {
            continue;
        };
        let mut length_s = 0.0_f64;
        for (index, load) in &loads {
            let traffic = plan
                .key_traffic
                .as_ref()
                .filter(|traffic| traffic.requests_before(*index).is_some());
            let per_s = match load.pace {
                Rate::Constant(per_s) | Rate::Poisson(per_s) => per_s,
                Rate::Closed if loads.len() > 1 => return Err("a parallel phase has no rate"),
                Rate::Closed => traffic
                    .map(KeyTraffic::rate)
                    .or(given_per_s)
                    .unwrap_or_else(|| closed_loop_rate(plan)),
                Rate::Profile(_) => return Err("its rate changes"),
            };
            let ends_s = [
                load.until.count().map(|count| count as f64 / per_s),
                load.until.elapsed().map(|time| time.as_secs_f64()),
            ];
            let own_s = ends_s.into_iter().flatten().fold(f64::INFINITY, f64::min);
            if length_s > 0.0 && (own_s / length_s - 1.0).abs() > 0.01 {
                return Err("its parallel phases differ in length");
            }
            length_s = own_s;
            match traffic {
                Some(traffic) => streams.extend(of_traffic(traffic, per_s)),
                None => add_load(&mut streams, plan, load, per_s)?,
            }
        }
        seconds += length_s;
        let is_warm_up = together.iter().all(|(_, phase)| phase.is_warm_up);
        if only_saves {
            measured.extend(streams);
        } else if is_warm_up || first.saves_each_key() && measured.is_empty() {
            earlier.extend(streams);
        } else if measured.is_empty() || measured == streams {
            measured = streams;
        } else {
            return Err("its phases send different traffic");
        }
    }
    for early in earlier.iter().filter(|early| early.stores()) {
        add_earlier(&mut measured, early)?;
    }
    check(&measured)?;
    Ok((measured, seconds))
}

/// Adds the keys of an `early` phase, unless the measured traffic writes them in the same way, or does so after they have expired.
fn add_earlier(measured: &mut Vec<Stream>, early: &Stream) -> Result<(), Obstacle> {
    let renewing = measured
        .iter()
        .filter(|stream| stream.stores() && (stream.ttl == early.ttl || early.ttl != Ttl::None));
    if renewing
        .map(|stream| stream.overlap(&early.keys))
        .sum::<u64>()
        == early.keys.end - early.keys.start
    {
        return Ok(());
    }
    let unlike = "an earlier phase leaves keys that its traffic would not write in that way";
    if !early.is_saved {
        return Err(unlike);
    }
    let mut used = Vec::new();
    for stream in measured
        .iter_mut()
        .filter(|stream| stream.overlap(&early.keys) > 0)
    {
        let is_within = early.keys.start <= stream.keys.start && stream.keys.end <= early.keys.end;
        let lasts = is_within && early.ttl == Ttl::None && stream.ttl == Ttl::None;
        if lasts
            && stream
                .later
                .iter()
                .all(|requests| requests.kind == KeyRequest::Lookup)
        {
            // As long as all keys fit, it makes no difference that a miss would be refilled.
            stream
                .later
                .iter_mut()
                .for_each(|requests| requests.kind = KeyRequest::Read);
            stream.is_saved = true;
        } else if !lasts || !stream.stores() {
            return Err(if stream.stores() {
                unlike
            } else {
                STORES_NOTHING
            });
        }
        used.push(stream.keys.clone());
    }
    used.push(early.keys.end..early.keys.end);
    used.sort_by_key(|keys| keys.start);
    let mut start = early.keys.start;
    for keys in used {
        let write = Requests {
            kind: KeyRequest::Write,
            slides: false,
            per_s: UNUSED_PER_S,
        };
        measured.extend((start < keys.start).then(|| Stream {
            keys: start..keys.start,
            later: vec![write],
            ..early.clone()
        }));
        start = keys.end;
    }
    Ok(())
}

fn check(measured: &[Stream]) -> Result<(), Obstacle> {
    let overlaps = |(place, stream): (usize, &Stream)| {
        measured[..place]
            .iter()
            .any(|other| other.overlap(&stream.keys) > 0)
    };
    if !measured.iter().any(Stream::stores) {
        Err(STORES_NOTHING)
    } else if measured
        .iter()
        .any(|stream| stream.is_scanned() && stream.ttl != Ttl::None)
    {
        Err("it reads keys with a TTL in a sequence")
    } else if measured.iter().enumerate().any(overlaps) {
        Err("the same keys are drawn in different ways")
    } else {
        Ok(())
    }
}

fn of_traffic(traffic: &KeyTraffic, per_s: f64) -> impl Iterator<Item = Stream> {
    let factor = per_s / traffic.rate();
    let requests = move |rates: &[(u16, f64)]| {
        let of = |(operation, per_s): &(u16, f64)| {
            let meaning = traffic
                .meanings
                .iter()
                .find(|meaning| meaning.operation == *operation)?;
            Some(Requests {
                kind: meaning.request,
                slides: meaning.slides,
                per_s: per_s * factor,
            })
        };
        rates.iter().filter_map(of).collect()
    };
    traffic.spaces.iter().flat_map(move |space| {
        space.classes.iter().map(move |class| Stream {
            keys: class.keys.clone(),
            members: class.members.clone(),
            ttl: space.ttl,
            key_type: space.key_type,
            elements: space.elements,
            later: requests(&class.later),
            first: requests(&class.first),
            is_saved: false,
        })
    })
}

fn add_load(
    streams: &mut Vec<Stream>,
    plan: &Plan,
    load: &Load,
    per_s: f64,
) -> Result<(), Obstacle> {
    if load.recorded.is_some() || load.cycle.is_some() || !load.options.chosen_by_key.is_empty() {
        return Err("its requests are not drawn one by one from plain operations");
    }
    let mut writes = load.operations.iter().filter(|operation| is_set(operation));
    let expires = writes.clone().any(Operation::expires);
    if writes.any(|write| write.expires() != expires) {
        return Err("only some of its writes set a TTL");
    }
    let members = Members::Lasting {
        order: load.order.clone(),
        scattered: load.scattered,
    };
    for operation in load
        .operations
        .iter()
        .filter(|operation| operation.share > 0.0)
    {
        let kind = kind(load, operation)
            .ok_or("it has other commands than GET, MGET, SET, MSET and DEL of drawn keys")?;
        for (keys, share) in ranges(plan, load, operation)? {
            let space = plan
                .keys
                .spaces
                .iter()
                .position(|space| space.keys.contains(&keys.start));
            let ttl = space
                .and_then(|space| load.options.space_ttls.get(space))
                .unwrap_or(&load.ttl);
            let ttl = if expires { *ttl } else { Ttl::None };
            let requests = Requests {
                kind,
                slides: false,
                per_s: per_s * operation.share * share * f64::from(operation.keys()),
            };
            // A phase that only reads has no TTL of its own.
            let has_same_ttl =
                |stream: &Stream| stream.ttl == ttl || !requests.stores() || !stream.stores();
            match streams.iter_mut().find(|stream| {
                stream.keys == keys && stream.members == members && has_same_ttl(stream)
            }) {
                Some(stream) => {
                    stream.ttl = if requests.stores() { ttl } else { stream.ttl };
                    stream.later.push(requests);
                }
                None => streams.push(Stream {
                    keys,
                    members: members.clone(),
                    ttl,
                    key_type: KeyType::String,
                    elements: 1,
                    later: vec![requests],
                    first: Vec::new(),
                    is_saved: load.saves_each_key(),
                }),
            }
        }
    }
    Ok(())
}

fn is_set(operation: &Operation) -> bool {
    operation.keeps_value() || operation.words == Operation::set(true).words
}

fn kind(load: &Load, operation: &Operation) -> Option<KeyRequest> {
    let next = operation
        .follow
        .map(|follow| (follow.when, &load.operations[follow.operation]));
    match next {
        _ if operation.key == KeyChoice::New => None,
        None if operation.reads_whole_values() => Some(KeyRequest::Lookup),
        None if is_set(operation) => Some(KeyRequest::Write),
        None if operation.words == Operation::del().words => Some(KeyRequest::Delete),
        Some((when, next))
            if operation.reads_whole_values() && is_set(next) && next.follow.is_none() =>
        {
            Some(match when {
                FollowUpCondition::Miss => KeyRequest::Read,
                FollowUpCondition::Always => KeyRequest::Modify,
            })
        }
        _ => None,
    }
}

/// The ranges from which an operation draws its keys, each with its share of the requests.
fn ranges(
    plan: &Plan,
    load: &Load,
    operation: &Operation,
) -> Result<Vec<(Range<u64>, f64)>, Obstacle> {
    let spaces = &plan.keys.spaces;
    let weighted = load.weighted_spaces(&plan.keys);
    let mut ranges: Vec<_> = match operation.space.and_then(|index| spaces.get(index)) {
        Some(space) => vec![(space.keys.clone(), 1.0)],
        None if spaces.is_empty() => vec![(load.keys.clone(), 1.0)],
        None if !weighted.is_empty() => weighted
            .iter()
            .map(|space| (space.keys.clone(), space.weight))
            .collect(),
        None => {
            let parts = spaces.iter().map(|space| {
                space.keys.start.max(load.keys.start)..space.keys.end.min(load.keys.end)
            });
            let parts: Vec<_> = parts
                .filter(|keys| !keys.is_empty())
                .map(|keys| (keys.clone(), (keys.end - keys.start) as f64))
                .collect();
            if parts.len() > 1
                && !matches!(
                    load.order,
                    KeyDistribution::Sequential | KeyDistribution::Uniform
                )
            {
                return Err("one distribution spans several key spaces");
            }
            parts
        }
    };
    let all: f64 = ranges.iter().map(|(_, weight)| weight).sum();
    ranges.retain(|(_, weight)| *weight > 0.0);
    Ok(ranges
        .into_iter()
        .map(|(keys, weight)| (keys, weight / all))
        .collect())
}
