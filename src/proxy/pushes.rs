//! Tells replies from the messages that a server sends on its own: pub/sub, invalidations, and the lines of MONITOR.

use super::replies::Element;
use super::unanswered::{Kind, SUBSCRIPTIONS, Sent};

/// The state of a connection on which it depends what a push message looks like.
#[derive(Debug, Default)]
pub(super) struct Pushes {
    pub(super) is_resp3: bool,
    pub(super) is_monitor: bool,
    /// Number of subscribed channels, patterns and shard channels.
    subscribed: [i64; 3],
    /// A command gets a confirmation for each channel, and the first counts as its reply. So many others are still to come.
    confirmations_left: i64,
}

impl Pushes {
    /// Whether `message` is no reply to `waiting`, the oldest command without one.
    #[inline]
    pub(super) fn is_push(&mut self, message: &[Element], waiting: Option<&Sent>) -> bool {
        match message {
            [first, ..] if first.kind == b'+' => {
                self.is_monitor && first.text().first().is_some_and(u8::is_ascii_digit)
            }
            [first, name, rest @ ..] if first.kind == b'>' || first.kind == b'*' => {
                self.is_pushed_aggregate(first.kind == b'>', name.text(), rest.last(), waiting)
            }
            [first, ..] => first.kind == b'>',
            [] => true,
        }
    }

    fn is_pushed_aggregate(
        &mut self,
        is_marked: bool,
        name: &[u8],
        last: Option<&Element>,
        waiting: Option<&Sent>,
    ) -> bool {
        let index = SUBSCRIPTIONS.iter().position(|one| one.as_bytes() == name);
        let confirmed = waiting
            .filter(|sent| Some(sent.kind) == index.map(|index| Kind::Subscription(index as u8)));
        // In RESP2, a connection with subscriptions can send no command whose reply looks like a message.
        let is_listening = !self.is_resp3 && self.subscribed != [0; 3];
        let is_expected = confirmed.is_some() || self.confirmations_left > 0;
        let count = last
            .filter(|last| last.kind == b':')
            .map(|last| last.number);
        let Some((index, count)) = index
            .zip(count)
            .filter(|_| is_marked || is_listening || is_expected)
        else {
            return is_marked
                || is_listening && matches!(name, b"message" | b"pmessage" | b"smessage");
        };
        // The count is that of channels and patterns together, or that of shard channels.
        let others = [self.subscribed[1], self.subscribed[0], 0][index / 2];
        let before = std::mem::replace(
            &mut self.subscribed[index / 2],
            count.saturating_sub(others),
        );
        if self.confirmations_left > 0 {
            self.confirmations_left -= 1;
            return true;
        }
        self.confirmations_left = match confirmed {
            None => return true,
            Some(sent) if sent.words == 1 => before.saturating_sub(1),
            Some(sent) => i64::from(sent.words) - 2,
        };
        false
    }
}
