//! Receives published messages. All subscribers run on one thread, each with its own connection.

use std::cell::RefCell;
use std::collections::HashMap;
use std::ops::Range;
use std::rc::Rc;
use std::sync::mpsc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::sync::{Notify, oneshot};
use tokio::time::{sleep, timeout};

use super::nodes::{Nodes, Wanted};
use super::publisher::{tag, zero};
use super::push_message::{Push, take};
use super::timestamp::{MessageHeader, Publication};
use crate::connect::open_connection;
use crate::counters::LATENCY_MAX_NS;
use crate::cpu_time::ThreadUsage;
use crate::error::LoadError;
use crate::job::Job;
use crate::latency_buckets::LatencyBuckets;
use crate::schedule::nanoseconds;
use crate::server_address::Access;
use crate::transport::{Stream, guard_socket};
use cachebench_model::plan::{FanOut, Subscription};
use cachebench_support::system::socket_guard::SocketGuard;
use cachebench_support::threads::local_runtime;
use cachebench_traffic::phase::encode::append_command;
use cachebench_traffic::{KeyNames, slot};

/// Maximum number of subscribers that connect at the same time.
const CONNECTING_MAX: usize = 128;
/// Interval at which the subscribers' thread reports its progress.
const TICK: Duration = Duration::from_millis(100);
/// Number of steps in which the subscribers wait for missing messages. If the machine stands still, that takes only one
/// step, and messages that arrived meanwhile are read in the next one.
const WAIT_STEPS: u32 = 10;
/// Minimum free space in a subscriber's buffer before each read, in bytes.
const PIECE: usize = 4096;

/// The messages that the subscribers received in a phase.
#[derive(Debug, Clone)]
pub struct ReceivedMessages {
    /// Number of deliveries of messages from this phase.
    pub delivered: u64,
    /// Number of messages that a subscriber received after a later message of the same publisher.
    pub out_of_order: u64,
    /// Number of received messages that other programs published on the same channels.
    pub foreign: u64,
    /// Number of subscribers without a subscription, because it has ended and they have not subscribed again.
    pub disconnected: u64,
    /// Number of times that a subscriber has subscribed again.
    pub resubscribed: u64,
    /// The longest time that a subscriber needed to subscribe again.
    pub resubscribe_time: Duration,
    /// Histogram of the times from the scheduled publication to the delivery, in nanoseconds.
    pub from_due: Histogram<u64>,
    /// Histogram of the times from the send to the delivery, in nanoseconds.
    pub from_send: Histogram<u64>,
    /// The same data as `from_due` with coarser buckets, for progress reports.
    pub so_far: LatencyBuckets,
    /// CPU time of the subscribers' thread in seconds.
    pub cpu_s: f64,
}

/// The thread on which all subscribers run, and the Rust channels for communicating with it.
pub(crate) struct Subscribers {
    thread: JoinHandle<Result<ReceivedMessages, LoadError>>,
    /// Tells the subscribers' thread at the end of the phase how many deliveries it should wait for.
    expected: oneshot::Sender<u64>,
    /// Receives the histogram of the delivery latencies so far from the subscribers' thread, about ten times per
    /// second.
    news: mpsc::Receiver<LatencyBuckets>,
    so_far: LatencyBuckets,
}

/// The Rust channels with which the subscribers' thread communicates with the load generator.
struct SubscriberChannel {
    /// Tells the load generator that all subscriptions are confirmed.
    ready: mpsc::Sender<()>,
    news: mpsc::Sender<LatencyBuckets>,
    expected: oneshot::Receiver<u64>,
}

/// The settings that all subscribers share.
struct SubscriberConfig {
    nodes: Nodes,
    /// The zero point of the times in messages.
    origin: Instant,
    tag: u64,
    /// Whether the other parts of a run publish to these subscribers too.
    has_other_parts: bool,
}

struct Shared {
    heard: RefCell<ReceivedMessages>,
    /// Notified when a subscriber has received a message of this phase or has lost its connection.
    news: Notify,
}

impl Subscribers {
    /// Starts the subscribers of `job`. Returns `None` if the job has no subscribers.
    ///
    /// # Errors
    ///
    /// When a subscription fails.
    pub(crate) fn open(job: &Job<'_>) -> Result<Option<Self>, LoadError> {
        let Some(fan_out) = &job.traffic.load.fan_out else {
            return Ok(None);
        };
        let config = SubscriberConfig {
            nodes: Nodes::of(job),
            origin: zero(job),
            tag: tag(job),
            has_other_parts: job.subscribers.is_some(),
        };
        let own = match &job.subscribers {
            Some(share) => share.of(fan_out.subscribers),
            None => 0..u64::from(fan_out.subscribers),
        };
        let (subscriptions, patience) = (subscriptions(fan_out, own), job.limits.drain);
        let ((ready, is_ready), (tell, news)) = (mpsc::channel(), mpsc::channel());
        let (expected, is_expected) = oneshot::channel();
        let talk = SubscriberChannel {
            ready,
            news: tell,
            expected: is_expected,
        };
        let thread = thread::Builder::new()
            .name("listeners".to_owned())
            .spawn(move || listen(config, subscriptions, talk, patience))?;
        match is_ready.recv() {
            Ok(()) => Ok(Some(Self {
                thread,
                expected,
                news,
                so_far: LatencyBuckets::default(),
            })),
            Err(_) => Err(match thread.join() {
                Ok(Err(fault)) => fault,
                _ => LoadError::Panicked,
            }),
        }
    }

    /// Returns the histogram of the delivery latencies so far.
    pub(crate) fn so_far(&mut self) -> &LatencyBuckets {
        if let Some(latest) = self.news.try_iter().last() {
            self.so_far = latest;
        }
        &self.so_far
    }

    /// Waits until `expected` deliveries have arrived, or until no more arrive for some time. Returns the received
    /// messages.
    ///
    /// # Errors
    ///
    /// When the thread has failed.
    pub(crate) fn close(self, expected: u64) -> Result<ReceivedMessages, LoadError> {
        drop(self.news);
        // Sending fails only if the subscribers' thread has ended. In this case `join` returns its error.
        let _ = self.expected.send(expected);
        self.thread.join().unwrap_or(Err(LoadError::Panicked))
    }
}

/// Returns the subscriptions of the subscribers with the numbers `own`.
fn subscriptions(fan_out: &FanOut, own: Range<u64>) -> Vec<Wanted> {
    let names = KeyNames::new(&fan_out.channels);
    let name = |channel| {
        let mut name = Vec::new();
        names.append(channel, &mut name);
        name
    };
    let pattern = || {
        let before = fan_out.channels.name.before.as_bytes();
        [&escaped(before), &b"*"[..]].concat()
    };
    let subscription = |subscriber: u64| {
        let (word, subject): (&[u8], _) = match fan_out.by {
            Subscription::Channel => (b"SUBSCRIBE", name(subscriber % fan_out.channels.count)),
            Subscription::Shard => (b"SSUBSCRIBE", name(subscriber % fan_out.channels.count)),
            Subscription::Pattern => (b"PSUBSCRIBE", pattern()),
        };
        let mut command = Vec::new();
        append_command(&[word, &subject], &mut command);
        Wanted {
            command,
            slot: (fan_out.by == Subscription::Shard).then(|| slot::of_key(&subject)),
            number: subscriber as usize,
        }
    };
    own.map(subscription).collect()
}

/// Escapes `text` so that, as a pattern for PSUBSCRIBE, it matches only itself.
fn escaped(text: &[u8]) -> Vec<u8> {
    let escaped = text.iter().flat_map(|byte| {
        let is_special = b"*?[]\\".contains(byte);
        is_special.then_some(b'\\').into_iter().chain([*byte])
    });
    escaped.collect()
}

/// The main function of the subscribers' thread: subscribes, receives messages and returns the result.
fn listen(
    config: SubscriberConfig,
    mut subscriptions: Vec<Wanted>,
    talk: SubscriberChannel,
    patience: Duration,
) -> Result<ReceivedMessages, LoadError> {
    let runtime = local_runtime()?;
    let config = Rc::new(config);
    let shared = Rc::new(Shared {
        heard: RefCell::new(ReceivedMessages::nothing()?),
        news: Notify::new(),
    });
    let subscribers = subscriptions.len() as u64;
    runtime.block_on(async {
        while !subscriptions.is_empty() {
            let some = subscriptions.drain(..CONNECTING_MAX.min(subscriptions.len()));
            subscribe(some.collect(), &config, &shared).await?;
        }
        let before = ThreadUsage::now();
        // Sending cannot fail, because the load generator waits for this message.
        let _ = talk.ready.send(());
        tokio::task::spawn_local(tell(Rc::clone(&shared), talk.news));
        if let Ok(expected) = talk.expected.await {
            shared.wait(expected, subscribers, patience).await;
        }
        let mut heard = shared.heard.borrow().clone();
        heard.cpu_s = (ThreadUsage::now() - before).cpu_s;
        Ok(heard)
    })
}

/// Sends the histogram of the delivery latencies so far at regular intervals, until the load generator no longer
/// receives it.
async fn tell(shared: Rc<Shared>, news: mpsc::Sender<LatencyBuckets>) {
    loop {
        sleep(TICK).await;
        let so_far = shared.heard.borrow().so_far.clone();
        if news.send(so_far).is_err() {
            return;
        }
    }
}

/// Connects a subscriber for each of `subscriptions`. All connect at the same time, and then start to receive messages.
async fn subscribe(
    subscriptions: Vec<Wanted>,
    config: &Rc<SubscriberConfig>,
    shared: &Rc<Shared>,
) -> Result<(), LoadError> {
    let open = |wanted: Wanted| {
        let access = config.nodes.first(&wanted);
        tokio::task::spawn_local(async move {
            let subscriber = Subscriber::open(&access, &wanted.command).await?;
            Ok::<_, LoadError>((wanted, access, subscriber))
        })
    };
    let opening: Vec<_> = subscriptions.into_iter().map(open).collect();
    for task in opening {
        let (wanted, access, subscriber) = task.await.map_err(|_| LoadError::Panicked)??;
        let (config, shared) = (Rc::clone(config), Rc::clone(shared));
        tokio::task::spawn_local(async move {
            keep_subscribed(wanted, access, subscriber, &config, &shared).await;
        });
    }
    Ok(())
}

/// Receives messages. When the subscription ends, the subscriber subscribes again if its client library does that.
async fn keep_subscribed(
    wanted: Wanted,
    mut access: Access,
    mut subscriber: Subscriber,
    config: &SubscriberConfig,
    shared: &Shared,
) {
    loop {
        let was_moved = subscriber.listen(config, shared).await.is_ok();
        let ended = Instant::now();
        shared.heard.borrow_mut().disconnected += 1;
        shared.news.notify_one();
        let again = config.nodes.subscribe_again(&wanted, access, was_moved);
        let Some((node, next)) = again.await else {
            return;
        };
        subscriber = Subscriber {
            last: subscriber.last,
            ..next
        };
        access = node;
        let mut heard = shared.heard.borrow_mut();
        heard.disconnected -= 1;
        heard.resubscribed += 1;
        heard.resubscribe_time = heard.resubscribe_time.max(ended.elapsed());
    }
}

impl Shared {
    /// Waits until `expected` deliveries have arrived, until no subscriber is connected, or until nothing has arrived
    /// for the duration `patience`.
    async fn wait(&self, expected: u64, subscribers: u64, patience: Duration) {
        let is_over = || {
            let heard = self.heard.borrow();
            heard.delivered >= expected || heard.disconnected >= subscribers
        };
        let mut without_news = 0;
        while !is_over() && without_news < WAIT_STEPS {
            let news = timeout(patience / WAIT_STEPS, self.news.notified());
            without_news = match news.await {
                Ok(()) => 0,
                Err(_) => without_news + 1,
            };
        }
    }
}

impl ReceivedMessages {
    fn nothing() -> Result<Self, LoadError> {
        let histogram = || {
            Histogram::new_with_bounds(1, LATENCY_MAX_NS, 3)
                .map_err(|error| LoadError::System(std::io::Error::other(error.to_string())))
        };
        Ok(Self {
            delivered: 0,
            out_of_order: 0,
            foreign: 0,
            disconnected: 0,
            resubscribed: 0,
            resubscribe_time: Duration::ZERO,
            from_due: histogram()?,
            from_send: histogram()?,
            so_far: LatencyBuckets::default(),
            cpu_s: 0.0,
        })
    }
}

pub(super) struct Subscriber {
    stream: Stream,
    /// Present if other processes publish to it. Their messages would pile up in the server while this one is suspended.
    guard: Option<SocketGuard>,
    /// Received bytes that have not been parsed yet.
    bytes: Vec<u8>,
    /// For each publishing connection, the number of the last message that this subscriber received from it.
    last: HashMap<u32, u32>,
}

impl Subscriber {
    /// Connects to the server and sends `command`, which subscribes to a channel or a pattern.
    pub(super) async fn open(access: &Access, command: &[u8]) -> Result<Self, LoadError> {
        let mut subscriber = Self {
            stream: open_connection(access).await?,
            guard: None,
            bytes: Vec::with_capacity(PIECE),
            last: HashMap::new(),
        };
        let subscribing = async {
            let written = subscriber.stream.write_all(command).await;
            written.map_err(LoadError::Disconnected)?;
            let flushed = subscriber.stream.flush().await;
            flushed.map_err(LoadError::Disconnected)?;
            subscriber.confirmed(access).await
        };
        let within = access.timeout;
        timeout(within, subscribing)
            .await
            .unwrap_or(Err(LoadError::Timeout(within)))?;
        Ok(subscriber)
    }

    /// Waits until the server confirms the subscription.
    async fn confirmed(&mut self, access: &Access) -> Result<(), LoadError> {
        loop {
            if let Some((used, push)) = take(&self.bytes)? {
                if let Push::Refused(why) = push {
                    return Err(LoadError::Refused {
                        peer: access.peer.clone(),
                        why: String::from_utf8_lossy(why).into_owned(),
                    });
                }
                let stands = push == Push::Subscribed;
                self.bytes.drain(..used);
                if stands {
                    return Ok(());
                }
                continue;
            }
            self.receive().await?;
        }
    }

    async fn receive(&mut self) -> Result<(), LoadError> {
        self.bytes.reserve(PIECE);
        match self.stream.read_buf(&mut self.bytes).await {
            Ok(0) => Err(LoadError::Disconnected(
                std::io::ErrorKind::UnexpectedEof.into(),
            )),
            Ok(_) => Ok(()),
            Err(error) => Err(LoadError::Disconnected(error)),
        }
    }

    /// Receives published messages and counts them until the server ends the subscription.
    ///
    /// # Errors
    ///
    /// When the connection is lost.
    async fn listen(
        &mut self,
        config: &SubscriberConfig,
        shared: &Shared,
    ) -> Result<(), LoadError> {
        loop {
            let now_ns = nanoseconds(config.origin.elapsed());
            let mut used = 0;
            let is_news = {
                let mut heard = shared.heard.borrow_mut();
                let before = heard.delivered;
                while let Some((length, push)) = take(self.bytes.get(used..).unwrap_or_default())? {
                    match push {
                        Push::Message(message) => {
                            hear(&mut heard, &mut self.last, message, config.tag, now_ns);
                        }
                        Push::Unsubscribed => return Ok(()),
                        _ => {}
                    }
                    used += length;
                }
                heard.delivered > before
            };
            self.bytes.drain(..used);
            if self.guard.is_none() && (config.has_other_parts || shared.heard.borrow().foreign > 0)
            {
                self.guard = Some(guard_socket(&self.stream)?);
            }
            // Messages of other programs must not prolong the wait for lost ones.
            if is_news {
                shared.news.notify_one();
            }
            self.receive().await?;
        }
    }
}

/// Counts a published message that arrived at `now_ns`.
fn hear(
    heard: &mut ReceivedMessages,
    last: &mut HashMap<u32, u32>,
    message: &[u8],
    tag: u64,
    now_ns: u64,
) {
    let Some(stamp) = MessageHeader::read(message).filter(|stamp| stamp.tag == tag) else {
        heard.foreign += 1;
        return;
    };
    let Publication { connection, number } = stamp.publication;
    let last = last.entry(connection).or_default();
    heard.delivered += 1;
    heard.out_of_order += u64::from(number <= *last);
    *last = number.max(*last);
    heard.so_far.record(now_ns.saturating_sub(stamp.due_ns));
    for (latencies, since_ns) in [
        (&mut heard.from_due, stamp.due_ns),
        (&mut heard.from_send, stamp.sent_ns),
    ] {
        latencies.saturating_record(now_ns.saturating_sub(since_ns));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reordered_and_foreign_messages_are_counted() {
        let (mut heard, mut last) = (ReceivedMessages::nothing().unwrap(), HashMap::new());
        let mut message = [0; 40];
        for (tag, connection, number) in [(1, 1, 1), (1, 2, 1), (1, 1, 3), (1, 1, 2), (2, 1, 4)] {
            let stamp = MessageHeader {
                tag,
                due_ns: 100,
                sent_ns: 150,
                publication: Publication { connection, number },
            };
            stamp.write(&mut message);
            hear(&mut heard, &mut last, &message, 1, 200);
        }
        hear(&mut heard, &mut last, b"somebody else's", 1, 200);
        assert_eq!(
            (heard.delivered, heard.out_of_order, heard.foreign),
            (4, 1, 2)
        );
        assert_eq!((heard.from_due.max(), heard.from_send.max()), (100, 50));
    }

    #[test]
    fn a_subscription_pattern_matches_only_its_channels() {
        assert_eq!(escaped(b"cachebench:a*[b]:"), br"cachebench:a\*\[b\]:");
    }
}
