//! Pub/sub subscriptions: channels and patterns with the clients that are subscribed to them.

use std::collections::BTreeMap;

use crate::text::glob;

type Topics = BTreeMap<Box<[u8]>, Vec<usize>>;

/// The pub/sub subscriptions of all clients.
#[derive(Debug, Default)]
pub struct PubSub {
    channels: Topics,
    patterns: Topics,
    shards: Topics,
}

/// The kinds of pub/sub subscriptions: to a channel, to a pattern, or to a shard channel.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Topic {
    /// A subscription to a channel with SUBSCRIBE.
    Channel,
    /// A subscription to all channels that match a glob pattern, with PSUBSCRIBE.
    Pattern,
    /// A subscription to a shard channel with SSUBSCRIBE. Shard channels are separate from ordinary ones.
    Shard,
}

impl PubSub {
    /// Adds a pub/sub subscription of the client in `slot`.
    pub fn subscribe(&mut self, topic: Topic, name: &[u8], slot: usize) {
        self.topics(topic)
            .entry(name.into())
            .or_default()
            .push(slot);
    }

    /// Removes a pub/sub subscription of the client in `slot`.
    pub(crate) fn unsubscribe(&mut self, topic: Topic, name: &[u8], slot: usize) {
        let topics = self.topics(topic);
        if let Some(slots) = topics.get_mut(name) {
            slots.retain(|&other| other != slot);
            if slots.is_empty() {
                topics.remove(name);
            }
        }
    }

    /// Calls `deliver` for each subscription that a message on `channel` matches, with the client's slot in the
    /// registry and, for PSUBSCRIBE, the pattern. A client with several matching subscriptions receives the message
    /// several times. Returns the number of matching subscriptions.
    pub fn receivers(
        &self,
        channel: &[u8],
        mut deliver: impl FnMut(usize, Option<&[u8]>),
    ) -> usize {
        let mut receivers = 0;
        for &slot in self.subscribers(Topic::Channel, channel) {
            deliver(slot, None);
            receivers += 1;
        }
        for (pattern, slots) in &self.patterns {
            if glob::matches(pattern, channel) {
                slots.iter().for_each(|&slot| deliver(slot, Some(pattern)));
                receivers += slots.len();
            }
        }
        receivers
    }

    /// The channels or patterns that have subscribers.
    pub fn names(&self, topic: Topic) -> impl Iterator<Item = &[u8]> {
        self.of(topic).keys().map(AsRef::as_ref)
    }

    /// The clients that are subscribed to exactly this channel or pattern, by their slots in the registry of clients.
    #[must_use]
    pub fn subscribers(&self, topic: Topic, name: &[u8]) -> &[usize] {
        self.of(topic).get(name).map_or(&[], Vec::as_slice)
    }

    /// The number of different patterns to which clients are subscribed.
    #[must_use]
    pub fn patterns(&self) -> usize {
        self.patterns.len()
    }

    fn topics(&mut self, topic: Topic) -> &mut Topics {
        match topic {
            Topic::Channel => &mut self.channels,
            Topic::Pattern => &mut self.patterns,
            Topic::Shard => &mut self.shards,
        }
    }

    fn of(&self, topic: Topic) -> &Topics {
        match topic {
            Topic::Channel => &self.channels,
            Topic::Pattern => &self.patterns,
            Topic::Shard => &self.shards,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_reaches_channels_and_matching_patterns_once_a_subscription() {
        let mut pubsub = PubSub::default();
        pubsub.subscribe(Topic::Channel, b"news", 1);
        pubsub.subscribe(Topic::Pattern, b"n*", 1);
        pubsub.subscribe(Topic::Pattern, b"x*", 2);
        let mut reached = Vec::new();
        let receivers = pubsub.receivers(b"news", |slot, pattern| {
            reached.push((slot, pattern.map(<[u8]>::to_vec)))
        });
        assert_eq!(
            (receivers, reached),
            (2, vec![(1, None), (1, Some(b"n*".to_vec()))])
        );
        pubsub.unsubscribe(Topic::Channel, b"news", 1);
        assert_eq!(pubsub.names(Topic::Channel).count(), 0);
        assert_eq!(pubsub.receivers(b"news", |_, _| {}), 1);
    }
}
