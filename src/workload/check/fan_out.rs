//! Phases that publish messages: their channels, their subscribers and their messages.

use super::load::{Named, check_bytes_in_flight, until};
use super::values::{largest, smallest, values};
use crate::context::Context;
use crate::from_yaml::Spanned;
use crate::problem::Span;
use crate::quantity::Count;
use crate::syntax;
use cachebench_model::limits;
use cachebench_model::plan::{
    FanOut, KeyDistribution, KeySpace, Load, Operation, Subscription, Template, Values,
};
use cachebench_support::words;

/// Converts a `fan_out` phase, which publishes messages, to the load of the plan.
pub(super) fn fan_out(phase: &syntax::FanOut, named: Named<'_>, cx: &Context<'_>) -> Load {
    let (Count(channels), by) = (phase.channels.value(), phase.subscribe.value());
    let fan_out = FanOut {
        channels: KeySpace {
            name: Template::numbered("channel-"),
            count: channels,
            spaces: Vec::new(),
        },
        subscribers: subscribers(phase, channels, by, cx),
        by,
        messages: messages(&phase.values, named.1, cx),
    };
    let (pace, ends) = (phase.rate.value().pace, (&phase.count, &phase.for_));
    let publish = Operation::publish(by == Subscription::Shard);
    let load = Load {
        until: super::search::until(&phase.rate, ends, cx)
            .unwrap_or_else(|| until(ends, None, &pace, named, cx)),
        order: KeyDistribution::Uniform,
        clients: phase.clients.value().0 as u32,
        pipeline: phase.pipeline.value().0 as u32,
        pace,
        ..Load::of(vec![publish], 0..channels)
    };
    let span = phase.pipeline.span().or(phase.clients.span());
    let largest = largest(&fan_out.messages);
    check_bytes_in_flight(&load, largest, span.unwrap_or(named.1), cx);
    Load {
        fan_out: Some(Box::new(fan_out)),
        ..load
    }
}

/// The number of connections that subscribe. By default there is one per channel.
fn subscribers(phase: &syntax::FanOut, channels: u64, by: Subscription, cx: &Context<'_>) -> u32 {
    let Some((Count(count), span)) = phase.subscribers.get() else {
        return channels as u32;
    };
    if by != Subscription::Pattern && *count < channels {
        cx.report(span, format!("{count} subscribers are too few for {channels} channels, because each subscribes to one channel; \
            write subscribers: {channels}, or write subscribe: pattern to subscribe each to all channels"));
    }
    *count as u32
}

/// Checks the sizes and contents of the messages. Every message must have room for its scheduled time and its number.
fn messages(written: &Spanned<syntax::Values>, span: Span, cx: &Context<'_>) -> Values {
    let span = written.span().unwrap_or(span);
    if let Some((true, span)) = written.value().verify.get() {
        let message = "`verify` has no effect here, because cachebench checks every message anyway; remove `verify`";
        cx.report(span, message);
    }
    super::value_options::refuse_for_messages(written, cx);
    let values = values(written, cx);
    let (largest, needed) = (largest(&values), FanOut::HEADER_BYTES);
    match &values {
        Values::Template(_) => {
            let message = "messages cannot come from a `template`, because each contains its scheduled time; write a size instead, \
                as in values: { fixed: 100b }";
            cx.report(span, message);
        }
        Values::Sized(filler) if smallest(&filler.sizes) < needed => {
            let found = words::bytes(smallest(&filler.sizes));
            cx.report(span, format!("messages of {found} are too short for the scheduled time and the number that each message \
                contains; write a size of at least {needed}b"));
        }
        Values::Sized(_) => {}
    }
    if largest > limits::MESSAGE_BYTES {
        let [found, most] = [largest, limits::MESSAGE_BYTES].map(words::bytes);
        cx.report(
            span,
            format!("messages of {found} are too large; write at most {most}"),
        );
    }
    values
}
