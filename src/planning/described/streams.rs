//! Reads from the phases of a stage which keys get which requests per second.

use std::ops::Range;

use super::stages::Sender;
use cachebench_formulas::Pattern;
use cachebench_model::plan::{KeyChoice, KeyDistribution, KeyTraffic, Load, Members, Plan, Ttl};
use cachebench_simulator::key_effects::{KeyEffect, KeyEffects, space_ranges};

/// Why the formulas do not hold for the traffic, as the end of a sentence.
pub(super) type Obstacle = &'static str;

const DRAWN_TWICE: Obstacle = "the same keys are drawn in different ways";

/// Requests with one effect.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Requests {
    pub(super) effect: KeyEffect,
    pub(super) per_s: f64,
}

/// The requests for a range of keys with one shape.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Stream {
    pub(super) shape: usize,
    pub(super) keys: Range<u64>,
    pub(super) members: Members,
    /// Those for living keys, and the first ones of new keys.
    pub(super) later: Vec<Requests>,
    pub(super) first: Vec<Requests>,
    /// How many of the keys other phases store.
    pub(super) loaded: f64,
    /// Whether they stay, although this traffic would not store them.
    pub(super) is_saved: bool,
    /// See [`Pattern::part_of_pass`].
    pub(super) part_of_pass: [f64; 2],
}

pub(super) const UNIFORM: Members = Members::Lasting {
    order: KeyDistribution::Uniform,
    scattered: false,
};
const SEQUENTIAL: Members = Members::Lasting {
    order: KeyDistribution::Sequential,
    scattered: false,
};

impl Stream {
    pub(super) fn new(keys: Range<u64>, members: Members, requests: Requests) -> Self {
        Self {
            shape: requests.effect.shape,
            keys,
            members,
            later: vec![requests],
            first: Vec::new(),
            loaded: 0.0,
            is_saved: false,
            part_of_pass: Pattern::WHOLE_PASS,
        }
    }

    pub(super) fn effects(&self) -> impl Iterator<Item = KeyEffect> {
        self.requests().map(|requests| requests.effect)
    }

    fn requests(&self) -> impl Iterator<Item = &Requests> {
        self.later.iter().chain(&self.first)
    }

    /// The effect of the most frequent requests that store a missing key.
    pub(super) fn store(&self) -> Option<KeyEffect> {
        let storing = self.requests().filter(|one| one.effect.creates.is_some());
        Some(storing.max_by(|a, b| a.per_s.total_cmp(&b.per_s))?.effect)
    }

    pub(super) fn ttl(&self) -> Ttl {
        self.store()
            .and_then(|effect| effect.creates)
            .unwrap_or_default()
    }

    pub(super) fn reads(&self) -> bool {
        self.effects().any(|effect| effect.reads > 0)
    }

    pub(super) fn count(&self) -> u64 {
        self.keys.end - self.keys.start
    }

    pub(super) fn is_sequence(&self) -> bool {
        matches!(
            self.members,
            Members::Lasting {
                order: KeyDistribution::Sequential,
                ..
            }
        )
    }

    /// Lets each read store its key after a miss.
    pub(super) fn refill(&mut self) {
        for requests in self
            .later
            .iter_mut()
            .chain(&mut self.first)
            .filter(|requests| requests.effect.reads > 0)
        {
            (requests.effect.creates, requests.effect.is_refill) = (Some(Ttl::None), true);
        }
    }

    fn obstacle(&self) -> Option<Obstacle> {
        let mut ttls = self
            .effects()
            .flat_map(|effect| [effect.creates, effect.new_ttl])
            .flatten();
        if self.store().is_some() && ttls.any(|ttl| ttl != self.ttl()) {
            return Some("its commands give the same keys different TTLs");
        }
        self.effects()
            .any(|effect| {
                effect.reads > 0 && (effect.deletes || effect.accesses.of_existing_key() == 0)
            })
            .then_some("some of its reads do not keep their keys in the cache")
    }
}

/// The streams of a stage. With an obstacle, they are only the nearest traffic that has a formula.
#[derive(Default)]
pub(super) struct Streams {
    pub(super) all: Vec<Stream>,
    pub(super) obstacle: Option<Obstacle>,
}

impl Streams {
    pub(super) fn of(plan: &Plan, effects: &KeyEffects, senders: &[Sender<'_>]) -> Self {
        let mut streams = Self::default();
        for sender in senders {
            let mut own = Self::default();
            match &plan.key_traffic {
                Some(traffic) if plan.is_traffic_phase(sender.phase) => {
                    own.add_traffic(traffic, effects, sender)
                }
                _ => own.add_load(plan, effects, sender),
            }
            streams.obstacle = streams.obstacle.or(own.obstacle);
            for stream in own.all {
                // Two sequences do not add up to a faster one.
                let is_sequence = stream.is_sequence();
                let before = streams.all.len();
                streams.add(stream);
                streams.note(is_sequence && streams.all.len() == before, DRAWN_TWICE);
            }
        }
        streams.obstacle = streams
            .obstacle
            .or(streams.all.iter().find_map(Stream::obstacle));
        streams
    }

    pub(super) fn note(&mut self, applies: bool, obstacle: Obstacle) {
        self.obstacle = self.obstacle.or(applies.then_some(obstacle));
    }

    fn add(&mut self, mut stream: Stream) {
        let overlaps = |other: &&mut Stream| {
            other.shape == stream.shape && !common(&other.keys, &stream.keys).is_empty()
        };
        let Some(other) = self.all.iter_mut().find(overlaps) else {
            return self.all.push(stream);
        };
        let differs = other.keys != stream.keys || other.members != stream.members;
        if (stream.count(), stream.reads()) > (other.count(), other.reads()) {
            std::mem::swap(other, &mut stream);
        }
        other.later.extend(stream.later);
        other.first.extend(stream.first);
        self.note(differs, DRAWN_TWICE);
    }

    fn add_traffic(&mut self, traffic: &KeyTraffic, effects: &KeyEffects, sender: &Sender<'_>) {
        let factor = sender.per_s / traffic.rate();
        for (space, own) in traffic.spaces.iter().enumerate() {
            for class in &own.classes {
                let [later, first] = [&class.later, &class.first].map(|rates| {
                    rates
                        .iter()
                        .filter_map(|(operation, per_s)| {
                            let effect = *effects
                                .of_request(sender.phase, usize::from(*operation), space)
                                .first()?;
                            Some(Requests {
                                effect,
                                per_s: per_s * factor,
                            })
                        })
                        .collect::<Vec<_>>()
                });
                if let Some(any) = later.first().or(first.first()).copied() {
                    self.all.push(Stream {
                        later,
                        first,
                        ..Stream::new(class.keys.clone(), class.members.clone(), any)
                    });
                }
            }
        }
    }

    fn add_load(&mut self, plan: &Plan, effects: &KeyEffects, sender: &Sender<'_>) {
        let load = sender.load;
        let is_ordered = load.cycle.as_ref().is_some_and(|cycle| {
            !cycle.separate.is_empty() || load.order == KeyDistribution::Sequential
        });
        self.note(
            is_ordered,
            "its `cycle` decides which keys get which commands",
        );
        for (index, operation) in load
            .operations
            .iter()
            .enumerate()
            .filter(|(_, operation)| operation.share > 0.0)
        {
            let is_insert = operation.key == KeyChoice::New;
            self.note(is_insert, "it inserts keys with `key: new`");
            let members = if is_insert {
                SEQUENTIAL
            } else {
                Members::Lasting {
                    order: load.order.clone(),
                    scattered: load.scattered,
                }
            };
            let parts = self.parts(plan, load, index).into_iter().enumerate();
            for (space, part) in parts.filter(|(_, part)| part.share > 0.0) {
                for effect in effects.of_request(sender.phase, index, space) {
                    let requests = Requests {
                        effect: *effect,
                        per_s: sender.per_s
                            * operation.share
                            * part.share
                            * f64::from(operation.keys()),
                    };
                    self.add(if effects.shapes[effect.shape].form.is_constant() {
                        Stream::new(0..1, UNIFORM, requests)
                    } else {
                        Stream {
                            part_of_pass: part.of_pass,
                            ..Stream::new(part.keys.clone(), members.clone(), requests)
                        }
                    });
                }
            }
        }
    }

    /// For each key space, the keys that the operation with this index draws from it.
    fn parts(&mut self, plan: &Plan, load: &Load, index: usize) -> Vec<Part> {
        let operation = &load.operations[index];
        let spaces = space_ranges(plan);
        let is_chosen_by_key = load
            .options
            .chosen_by_key
            .iter()
            .flatten()
            .any(|own| *own == index);
        let (drawn, weighted) = match operation.space {
            _ if operation.key == KeyChoice::New => (plan.keys.behind(&load.keys), &[][..]),
            Some(space) if !is_chosen_by_key => (spaces[space].clone(), &[][..]),
            _ => (load.keys.clone(), load.weighted_spaces(&plan.keys)),
        };
        let parts: Vec<_> = spaces.iter().map(|keys| common(keys, &drawn)).collect();
        let is_even = matches!(
            load.order,
            KeyDistribution::Sequential | KeyDistribution::Uniform
        );
        let spans = weighted.is_empty() && parts.iter().filter(|keys| !keys.is_empty()).count() > 1;
        self.note(
            spans && !is_even,
            "one distribution spans several key spaces",
        );
        let weight = |space: usize| match (operation.space, weighted.get(space)) {
            (Some(own), _) if own != space => 0.0,
            (None, Some(weighted)) => weighted.weight,
            _ => parts[space].end.saturating_sub(parts[space].start) as f64,
        };
        let all: f64 = (0..parts.len()).map(weight).sum();
        let passed =
            |key: u64| key.saturating_sub(drawn.start) as f64 / (drawn.end - drawn.start) as f64;
        let part = |(space, keys): (usize, &Range<u64>)| Part {
            keys: keys.clone(),
            share: weight(space) / all,
            of_pass: if spans && !load.scattered {
                [keys.start, keys.end].map(passed)
            } else {
                Pattern::WHOLE_PASS
            },
        };
        parts.iter().enumerate().map(part).collect()
    }
}

/// The keys that an operation draws from one key space.
struct Part {
    keys: Range<u64>,
    /// Their share of its requests.
    share: f64,
    of_pass: [f64; 2],
}

fn common(keys: &Range<u64>, other: &Range<u64>) -> Range<u64> {
    keys.start.max(other.start)..keys.end.min(other.end)
}
