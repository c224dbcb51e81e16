//! The traffic that a key space describes: its data type, its TTL, and its classes of keys with their rates.

use super::{order, shares};
use crate::context::Context;
use crate::from_yaml::Spanned;
use crate::problem::Span;
use crate::syntax::{self, KeyRequests};
use crate::traffic_commands::{NamedSpace, TrafficCommands};
use cachebench_model::limits;
use cachebench_model::plan::{KeyClass, KeyDistribution, KeyRequest, Members, SpaceTraffic, Ttl};

/// Checks the traffic of a key space, and adds its operations to `commands`. The keys of each class are numbered from 0, and a class
/// whose keys are born has none yet.
pub(super) fn space_traffic(
    (index, name): (usize, &str),
    (space, span): (&syntax::Space, Span),
    commands: &mut TrafficCommands,
    cx: &Context<'_>,
) -> SpaceTraffic {
    let data = data(space, cx);
    let own = syntax::KeyClass {
        count: space.count.clone(),
        new: space.new.clone(),
        lifetime: space.lifetime.clone(),
        rate: space.rate.clone(),
        distribution: space.distribution.clone(),
        operations: space.operations.clone(),
        first: space.first.clone(),
    };
    let mut classes = Classes {
        space: NamedSpace {
            index,
            name,
            data: &data,
        },
        later: mix(&space.operations, cx).unwrap_or(vec![(KeyRequest::Read, 1.0)]),
        first: mix(&space.first, cx).unwrap_or(vec![(KeyRequest::Write, 1.0)]),
        commands,
        cx,
    };
    let classes = match space.classes.get() {
        Some((list, _)) => {
            check_beside_classes(&own, cx);
            let list = list.iter().filter_map(Spanned::get);
            let class = |(class, span): (&syntax::KeyClass, Span)| {
                let mixes = (mix(&class.operations, cx), mix(&class.first, cx));
                classes.class(class, span, mixes)
            };
            list.filter_map(class).collect()
        }
        None if setting_for_traffic(space).is_none() || space.classes.is_written() => Vec::new(),
        None => Vec::from_iter(classes.class(&own, span, (None, None))),
    };
    SpaceTraffic { classes, ..data }
}

/// The first setting of a key space that only a `traffic` phase uses, with its position.
pub(super) fn setting_for_traffic(space: &syntax::Space) -> Option<(&'static str, Span)> {
    first_written([
        ("rate", space.rate.span()),
        ("classes", space.classes.span()),
        ("new", space.new.span()),
        ("lifetime", space.lifetime.span()),
        ("distribution", space.distribution.span()),
        ("operations", space.operations.span()),
        ("first", space.first.span()),
        ("sliding", space.sliding.span()),
    ])
}

fn first_written<const N: usize>(
    settings: [(&'static str, Option<Span>); N],
) -> Option<(&'static str, Span)> {
    let mut settings = settings.into_iter();
    settings.find_map(|(key, span)| Some((key, span?)))
}

fn check_beside_classes(own: &syntax::KeyClass, cx: &Context<'_>) {
    if let Some((key, span)) = first_written([
        ("count", own.count.span()),
        ("new", own.new.span()),
        ("lifetime", own.lifetime.span()),
        ("rate", own.rate.span()),
        ("distribution", own.distribution.span()),
    ]) {
        cx.report(
            span,
            format!("`{key}` and `classes` cannot be combined; write `{key}` in each class"),
        );
    }
}

/// What the keys of a key space contain, and when they expire.
fn data(space: &syntax::Space, cx: &Context<'_>) -> SpaceTraffic {
    let (key_type, ttl) = (space.type_.value(), space.ttl.value());
    if let Some((Ttl::Lognormal { .. } | Ttl::Exponential { .. }, span)) = space.ttl.get() {
        cx.report(span, "the `ttl` of a key space is one time or a range; write one such as 30s or 30s ± 10%, or make one key space \
            for each time to live");
    }
    let sliding = space.sliding.value().0;
    let lacks_ttl = ttl == Ttl::None && (space.ttl.get().is_some() || !space.ttl.is_written());
    let message =
        "`sliding` restarts a time to live, but the key space has none; write one, as in ttl: 30m";
    cx.refuse(
        space.sliding.span().filter(|_| sliding > 0.0 && lacks_ttl),
        message,
    );
    let (elements, most) = (space.elements.value().0, limits::KEYS_PER_REQUEST);
    let message = format!(
        "a key space with its own traffic is read and written in whole keys, so it can have at most {most} `elements`; \
        fill a larger collection in a `save` phase, and send its commands in a `mix` phase"
    );
    cx.refuse(space.elements.span().filter(|_| elements > most), message);
    SpaceTraffic {
        key_type,
        elements: elements.min(most) as u32,
        ttl,
        sliding,
        classes: Vec::new(),
    }
}

/// Kinds of requests with shares that add up to 1.
type Mix = Vec<(KeyRequest, f64)>;

fn mix(written: &Spanned<KeyRequests>, cx: &Context<'_>) -> Option<Mix> {
    let (mix, span) = match written.get()? {
        (KeyRequests::One(request), _) => return Some(vec![(*request, 1.0)]),
        (KeyRequests::Mix(mix), span) => (mix, span),
    };
    let all = [
        &mix.read,
        &mix.lookup,
        &mix.modify,
        &mix.write,
        &mix.update,
        &mix.delete,
    ];
    if all
        .iter()
        .any(|one| one.is_written() && one.get().is_none())
    {
        return None;
    }
    let numbers: Vec<_> = all.iter().filter_map(|one| one.get()).collect();
    let written = numbers.iter().map(|(share, _)| share.number);
    let whole = match shares::are_weights(&numbers, cx) {
        true => written.sum(),
        false => shares::whole(written, "the operations", span, cx),
    };
    let shares = all.map(|one| one.value().number / whole);
    let mix = KeyRequest::ALL.into_iter().zip(shares);
    Some(mix.filter(|(_, share)| *share > 0.0).collect())
}

/// Converts the classes of one key space.
struct Classes<'a> {
    space: NamedSpace<'a>,
    /// The requests of a class that names none of its own.
    later: Mix,
    first: Mix,
    commands: &'a mut TrafficCommands,
    cx: &'a Context<'a>,
}

impl Classes<'_> {
    fn class(
        &mut self,
        class: &syntax::KeyClass,
        span: Span,
        (later, first): (Option<Mix>, Option<Mix>),
    ) -> Option<KeyClass> {
        if let Some((span, message)) = conflict(class, span) {
            self.cx.report(span, message);
            return None;
        }
        let count = class.count.get().map(|(count, _)| count.0);
        let lifetime_s = class.lifetime.get().map(|(time, _)| time.0.as_secs_f64());
        let (members, births) = match (count, class.new.get(), lifetime_s) {
            (Some(count), _, None) => (self.lasting(class, count), 0.0),
            (Some(count), _, Some(lifetime_s)) => {
                let alive = count as f64;
                (Members::Passing { alive }, alive / lifetime_s)
            }
            (None, new, lifetime_s) => {
                let births = new?.0.0;
                let alive = births * lifetime_s.unwrap_or(0.0);
                (Members::Passing { alive }, births)
            }
        };
        let later = later.unwrap_or_else(|| self.later.clone());
        let first = first.unwrap_or_else(|| self.first.clone());
        Some(KeyClass {
            keys: 0..count.filter(|_| births == 0.0).unwrap_or(0),
            members,
            later: self.rates(&later, class.rate.get().map_or(0.0, |(rate, _)| rate.0)),
            first: self.rates(&first, births),
        })
    }

    fn lasting(&self, class: &syntax::KeyClass, count: u64) -> Members {
        let Some((distribution, span)) = class.distribution.get() else {
            return Members::Lasting {
                order: KeyDistribution::Uniform,
                scattered: false,
            };
        };
        let (range, scattered) = distribution.range_and_scattered();
        let message =
            "`distribution` applies to all keys of its key space or class; remove `range`";
        self.cx.refuse(range.span(), message);
        Members::Lasting {
            order: order::order(distribution, span, Some(count), self.cx),
            scattered: scattered.is_some_and(Spanned::value),
        }
    }

    /// Divides `rate` among the operations with which the requests in `mix` begin.
    fn rates(&mut self, mix: &Mix, rate: f64) -> Vec<(u16, f64)> {
        let mut rates = Vec::new();
        for (request, share) in mix {
            let sliding = match request.may_slide() {
                true => self.space.data.sliding,
                false => 0.0,
            };
            for (slides, part) in [(false, 1.0 - sliding), (true, sliding)] {
                let rate = rate * share * part;
                if rate > 0.0 {
                    rates.push((self.commands.begin(self.space, *request, slides), rate));
                }
            }
        }
        rates
    }
}

/// The position and the message of a setting that a class lacks, or that does not fit its other settings.
fn conflict(class: &syntax::KeyClass, span: Span) -> Option<(Span, &'static str)> {
    let (count, new) = (class.count.is_written(), class.new.is_written());
    let (lifetime, rate) = (class.lifetime.is_written(), class.rate.is_written());
    let is_born = new || lifetime;
    let problems = [
        (
            (!count && !new).then_some(span),
            "`count` is missing; write the number of keys, as in count: 10000, or the new keys per second, as in new: 50/s",
        ),
        (
            class.new.span().filter(|_| count),
            "`count` and `new` cannot be combined, because `lifetime` determines one from the other; remove one of them",
        ),
        (
            (!rate && !is_born).then_some(span),
            "`rate` is missing; write the requests per second for all of these keys together, as in rate: 500/s",
        ),
        (
            class.rate.span().filter(|_| new && !lifetime),
            "new keys without a `lifetime` get only their first request; remove `rate`, or write how long they are used, as in \
             lifetime: 5m",
        ),
        (
            class.distribution.span().filter(|_| is_born),
            "all living keys are equally likely if keys are born and die; remove `distribution`, and write `classes` with different \
             rates",
        ),
        (
            class.first.span().filter(|_| !is_born),
            "`first` has no effect, because no keys are born; remove `first`, or write how long a key is used, as in lifetime: 5m",
        ),
    ];
    let mut problems = problems.into_iter();
    problems.find_map(|(span, message)| Some((span?, message)))
}
