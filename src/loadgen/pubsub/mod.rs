//! Measures publish/subscribe: the delivery of messages from publishers to subscribers.
//!
//! Publishing is an ordinary load whose messages contain their send time ([`timestamp`]). The [`subscribers`] run on
//! their own thread. They subscribe before the first message is published, and receive until all expected messages have
//! arrived or no more arrive.

mod nodes;
pub(super) mod publisher;
mod push_message;
pub(super) mod subscribers;
mod timestamp;

pub(super) use timestamp::Publication;

pub use publisher::Published;
pub use subscribers::ReceivedMessages;
