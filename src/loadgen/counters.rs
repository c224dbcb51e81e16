//! The counters and histograms of one worker in one phase. They are merged at the end of the phase.

use std::collections::BTreeMap;

use hdrhistogram::Histogram;

use super::by_due_time::ByDueTime;
use super::connection::Sent;
pub use super::counts::Counts;
use super::outages::{KeyAccess, OutageWatch};
use super::progress::PhaseProgress;
use super::pubsub::Published;
use super::refusals::Refusals;
use super::resp::scan::Scanner;
use super::seconds::{BySecond, Seconds};
use super::socket_counters::SocketCounts;
use super::stalls::Waits;
use super::timeline::{Intervals, Timeline};
use crate::resp::scan::Reply;
use cachebench_model::plan::{FanOut, KeySpace, Operation};
use cachebench_model::recording::cache_timeline::recorder::Recorder;
use cachebench_model::recording::counts::Refills;
use cachebench_model::recording::records::{Reads, Verified};
use cachebench_model::recording::replies::Replies;
use cachebench_model::recording::warm_start::OpenLookups;
use cachebench_traffic::value_checksum::ChecksumResult;

/// Maximum latency in the histograms. They store latencies from 1 ns to 100 s with three significant digits. Longer
/// latencies count as 100 s.
pub(super) const LATENCY_MAX_NS: u64 = 100_000_000_000;
/// Maximum number of error kinds, such as `OOM` or `timeout`, that are counted separately.
const ERROR_KINDS_MAX: usize = 64;
/// The error code that Redis uses for errors without a more specific code.
const UNSPECIFIC: &[u8] = b"ERR";
/// The name under which errors without an error code are counted. New kinds of errors are also counted under it when
/// there are already too many kinds.
const OTHER: &str = "other";

/// What replies have shown about the fields and members of collections.
#[derive(Debug, Clone, Default)]
pub struct Fields {
    /// Number of fields that were not found in keys that exist.
    pub missing: u64,
    /// Number of replies that were counted without showing whether their keys exist.
    pub unclear: u64,
    /// The part of `unclear` for each key space. Empty if the keys are not divided into key spaces.
    pub unclear_by_space: Vec<u64>,
    /// Number of fields that would be missing if all those keys existed.
    pub if_found: u64,
}

impl Fields {
    fn add(&mut self, other: &Self) {
        self.missing += other.missing;
        self.unclear += other.unclear;
        self.if_found += other.if_found;
        let spaces = self.unclear_by_space.iter_mut();
        spaces
            .zip(&other.unclear_by_space)
            .for_each(|(mine, theirs)| *mine += theirs);
    }
}

/// Totals of a phase that are not recorded for each time interval.
#[derive(Debug, Clone, Default)]
pub struct Totals {
    /// The sizes of the values that reads have found and missed.
    pub value_bytes: Reads,
    /// Number of replies to EXEC, and of those among them that report a change of a watched key.
    pub transactions: u64,
    pub aborts: u64,
    pub replies: Vec<Replies>,
    pub refills: Refills,
    pub open_lookups: OpenLookups,
    pub misses: BySecond,
    pub errors: BySecond,
    pub reads_by_second: BySecond,
    /// The requests by the virtual clock of the server, if it has one.
    pub in_cache_time: Option<Recorder>,
    /// The page queries that the database of an application has answered.
    pub queries: BySecond,
    /// The longest time between two turns of a worker.
    pub stall_ns: Option<u64>,
    /// `None` if stalls were not looked for.
    pub waits: Option<Waits>,
    /// Whether a worker was allowed to [collect replies](super::coalescing).
    pub coalesced: bool,
    /// `None` if the requests were not sent by the load generator's connections.
    pub sockets: Option<SocketCounts>,
    pub by_due_time: ByDueTime,
    /// Number of commands such as BLPOP that were still waiting for data at the end.
    pub blocked: u64,
    /// The first error reply, with the index of its operation.
    pub first_refusal: Option<(usize, String)>,
}

impl Totals {
    fn add(&mut self, other: Self) {
        self.value_bytes.hits += other.value_bytes.hits;
        self.value_bytes.misses += other.value_bytes.misses;
        self.transactions += other.transactions;
        self.aborts += other.aborts;
        other
            .replies
            .iter()
            .for_each(|one| one.add_to(&mut self.replies));
        self.refills = self.refills.zip(other.refills, u64::saturating_add);
        self.open_lookups = self
            .open_lookups
            .zip(other.open_lookups, u64::saturating_add);
        self.stall_ns = self.stall_ns.max(other.stall_ns);
        if let Some(theirs) = other.waits {
            self.waits.get_or_insert_default().merge(theirs);
        }
        self.coalesced |= other.coalesced;
        self.by_due_time.merge(other.by_due_time);
        self.blocked += other.blocked;
        self.first_refusal = self.first_refusal.take().or(other.first_refusal);
        if let Some(theirs) = &other.in_cache_time {
            self.in_cache_time.get_or_insert_default().merge(theirs);
        }
        self.misses.merge(other.misses);
        self.reads_by_second.merge(other.reads_by_second);
        self.errors.merge(other.errors);
        self.queries.merge(other.queries);
        if let Some(theirs) = other.sockets {
            self.sockets.get_or_insert_default().add(theirs);
        }
    }
}

/// A latency histogram in nanoseconds. It is fast for consecutive latencies in the same bucket, which are common
/// because the requests of a batch were sent at the same time.
#[derive(Debug)]
pub struct Latencies {
    histogram: Histogram<u64>,
    /// The histogram bucket of the latest latencies: `least_ns` is the lower bound of the bucket, and `more_ns` is its
    /// width.
    least_ns: u64,
    more_ns: u64,
    most_ns: u64,
    times: u32,
}

impl Latencies {
    fn new() -> Result<Self, hdrhistogram::errors::CreationError> {
        let histogram = Histogram::new_with_bounds(1, LATENCY_MAX_NS, 3)?;
        Ok(Self {
            histogram,
            least_ns: u64::MAX,
            more_ns: 0,
            most_ns: 0,
            times: 0,
        })
    }

    /// Records a latency of `ns` nanoseconds. If it is in another bucket than the previous latencies, the previous ones
    /// are added to the histogram, and `ended` is called with their maximum and their number.
    #[inline(always)]
    fn push(&mut self, ns: u64, ended: impl FnOnce(u64, u32)) {
        if ns.wrapping_sub(self.least_ns) > self.more_ns {
            self.begin_bucket(ns, ended);
        }
        self.most_ns = self.most_ns.max(ns);
        self.times += 1;
    }

    #[inline(never)]
    fn begin_bucket(&mut self, ns: u64, ended: impl FnOnce(u64, u32)) {
        self.flush(ended);
        self.least_ns = self.histogram.lowest_equivalent(ns);
        self.more_ns = self.histogram.highest_equivalent(ns) - self.least_ns;
    }

    /// Adds the latencies of the current bucket to the histogram, and calls `ended` with their maximum and their
    /// number.
    #[inline]
    fn flush(&mut self, ended: impl FnOnce(u64, u32)) {
        if self.times > 0 {
            self.histogram
                .saturating_record_n(self.most_ns, u64::from(self.times));
            ended(self.most_ns, self.times);
            (self.most_ns, self.times) = (0, 0);
        }
    }
}

/// The counters and histograms of one worker in one phase.
#[derive(Debug)]
pub struct WorkerCounters {
    counts: Counts,
    pub(super) fields: Fields,
    pub(super) totals: Totals,
    /// The replies and latencies of each operation, in the order of the load's operations.
    by_operation: Vec<Kind>,
    errors: Vec<(Box<[u8]>, u64)>,
    /// The text of the first error reply with the general code `ERR`.
    unspecific: Option<Box<[u8]>>,
    /// Whether replies can hold data of other applications, so that they are reduced before they are counted.
    pub(crate) has_private_replies: bool,
    /// For each key space, the end of its range of key numbers, and the hits and misses of its keys. Empty if the keys
    /// are not divided into key spaces.
    spaces: Vec<(u64, Reads)>,
    /// Number of values whose checksums were verified, and of damaged ones among them; `None` if values are not
    /// verified.
    verified: Option<Verified>,
    /// Numbers of published messages and of their deliveries; `None` if the phase does not publish.
    published: Option<Published>,
    /// For requests that were never sent, the time from their scheduled time to the end of the phase.
    unsent: Latencies,
    /// Service times of requests, and delays between their scheduled time and their send; only in an open loop.
    open: Option<OpenLoop>,
    timeline: Timeline,
    by_due_time: ByDueTime,
    refusals: Refusals,
    /// The operation of the reply that was counted last.
    last_operation: u16,
    pub(super) seconds: Seconds,
}

/// The replies and latencies of one operation of the load, such as `get`.
#[derive(Debug)]
struct Kind {
    name: String,
    is_write: bool,
    answered: u64,
    replies: Replies,
    /// Latencies of the operation: response times in an open loop, service times in a closed loop.
    latency: Latencies,
}

#[derive(Debug)]
struct OpenLoop {
    service: Latencies,
    lateness: Latencies,
    queued: u64,
}

impl WorkerCounters {
    /// Creates counters for a phase that starts at `now_ns` and sends these `operations`.
    ///
    /// # Errors
    ///
    /// Only if the bounds of the histograms are invalid.
    pub fn new(
        operations: &[Operation],
        open_loop: bool,
        now_ns: u64,
    ) -> Result<Self, hdrhistogram::errors::CreationError> {
        let kind = |operation: &Operation| {
            Ok(Kind {
                name: operation.name.clone(),
                is_write: operation.is_write(),
                answered: 0,
                latency: Latencies::new()?,
                replies: Replies::default(),
            })
        };
        let open = || {
            Ok(OpenLoop {
                service: Latencies::new()?,
                lateness: Latencies::new()?,
                queued: 0,
            })
        };
        Ok(Self {
            counts: Counts::default(),
            fields: Fields::default(),
            totals: Totals::default(),
            by_operation: operations.iter().map(kind).collect::<Result<_, _>>()?,
            errors: Vec::new(),
            unspecific: None,
            has_private_replies: false,
            spaces: Vec::new(),
            verified: None,
            published: None,
            unsent: Latencies::new()?,
            open: open_loop.then(open).transpose()?,
            timeline: Timeline::new(now_ns),
            by_due_time: ByDueTime::new(now_ns),
            refusals: Refusals::default(),
            last_operation: 0,
            seconds: Seconds::new(now_ns),
        })
    }

    /// Creates counters for the same operations as these counters, for a closed loop that starts at `now_ns`.
    ///
    /// # Errors
    ///
    /// See [`WorkerCounters::new`].
    pub(crate) fn new_like(
        &self,
        now_ns: u64,
    ) -> Result<Self, hdrhistogram::errors::CreationError> {
        let mut fresh = Self::new(&[], false, now_ns)?;
        for kind in &self.by_operation {
            fresh.by_operation.push(Kind {
                name: kind.name.clone(),
                is_write: kind.is_write,
                answered: 0,
                latency: Latencies::new()?,
                replies: Replies::default(),
            });
        }
        Ok(fresh)
    }

    /// Returns the progress of the worker so far. Latencies of the current batch of replies are not included.
    #[must_use]
    pub fn so_far(&self) -> PhaseProgress {
        PhaseProgress {
            counts: self.counts,
            by_operation: by_operation(&self.by_operation),
            errors: by_kind(&self.errors),
            latencies: self.timeline.seen(),
            ..PhaseProgress::default()
        }
    }

    /// Tells `watch` whether a single server has served the last batch of replies.
    #[inline]
    pub(super) fn report_batch(&mut self, watch: &OutageWatch, now_ns: u64) {
        let writes = self.by_operation.iter().filter(|kind| kind.is_write);
        let answered_writes = writes.map(|kind| kind.answered).sum();
        self.refusals
            .tell(watch, &self.counts, answered_writes, now_ns);
    }

    /// Returns the number of errors of one kind so far.
    pub(super) fn errors_of(&self, kind: &str) -> u64 {
        by_kind(&self.errors).get(kind).copied().unwrap_or(0)
    }

    /// Starts a batch of replies that arrived at `now_ns`.
    #[inline]
    pub fn begin_batch(&mut self, now_ns: u64) {
        self.timeline.advance(now_ns, &self.counts);
        self.seconds.advance(now_ns, &self.counts);
    }

    /// See [`Seconds::begin_reply`].
    #[inline]
    pub(super) fn begin_reply(&mut self) {
        self.seconds.begin_reply(&self.counts);
    }

    /// Ends the batch of replies, and adds its latencies to the histograms.
    #[inline]
    pub fn end_batch(&mut self) {
        let timeline = &mut self.timeline;
        for kind in &mut self.by_operation {
            kind.latency.flush(|ns, times| timeline.record(ns, times));
        }
        if let Some(open) = &mut self.open {
            open.service.flush(|_, _| ());
            open.lateness.flush(|_, _| ());
        }
    }

    /// Counts a reply to the operation with the index `operation`.
    #[inline]
    pub fn answered(&mut self, operation: u16) {
        self.last_operation = operation;
        self.counts.operations += 1;
        if let Some(kind) = self.by_operation.get_mut(usize::from(operation)) {
            kind.answered += 1;
        }
    }

    #[inline]
    pub(super) fn replies(&mut self, operation: u16) -> Option<&mut Replies> {
        Some(&mut self.by_operation.get_mut(usize::from(operation))?.replies)
    }

    #[inline]
    pub(super) fn count_if_empty(&mut self, operation: u16, reply: Reply) {
        if let Some(replies) = self.replies(operation) {
            count_empty(replies, reply);
        }
    }

    /// Counts the replies to `requests` with their latencies, for as long as `reply_to` returns one. Returns their number.
    #[inline(always)]
    pub(super) fn count_answers<'a>(
        &mut self,
        requests: impl IntoIterator<Item = &'a Sent> + Copy,
        now_ns: u64,
        mut reply_to: impl FnMut(&Sent) -> Option<Reply>,
    ) -> usize {
        let (kinds, timeline, mut count) =
            (self.by_operation.as_mut_slice(), &mut self.timeline, 0);
        for sent in requests {
            let Some(kind) = kinds.get_mut(usize::from(sent.operation)) else {
                break;
            };
            let Some(reply) = reply_to(sent) else { break };
            count += 1;
            self.by_due_time.count(sent.due_ns, now_ns);
            kind.answered += 1;
            count_empty(&mut kind.replies, reply);
            kind.latency
                .push(now_ns.saturating_sub(sent.due_ns), |ns, times| {
                    timeline.record(ns, times)
                });
        }
        self.counts.operations += count as u64;
        if let Some(open) = &mut self.open {
            for sent in requests.into_iter().take(count) {
                open.service
                    .push(now_ns.saturating_sub(sent.sent_ns), |_, _| ());
            }
        }
        count
    }

    /// Counts a read as a hit if the key was `found`, else as a miss.
    #[inline]
    pub fn read(&mut self, found: bool) {
        self.counts.hits += u64::from(found);
        self.counts.misses += u64::from(!found);
    }

    pub(super) fn reads(&mut self, hits: u64, misses: u64) {
        self.counts.hits += hits;
        self.counts.misses += misses;
    }

    /// Counts a reply that does not show whether `key` exists. If it does, `missing_fields` fields are missing in it.
    pub(super) fn unclear(&mut self, key: u64, missing_fields: u64) {
        self.fields.unclear += 1;
        self.fields.if_found += missing_fields;
        let place = self.spaces.partition_point(|(end, _)| *end <= key);
        if let Some(count) = self.fields.unclear_by_space.get_mut(place) {
            *count += 1;
        }
    }

    /// Enables separate counts of hits and misses for each key space in `keys`.
    pub fn count_by_key_space(&mut self, keys: &KeySpace) {
        let ends = keys.spaces.iter().map(|space| space.keys.end);
        self.spaces = ends.map(|end| (end, Reads::default())).collect();
        self.fields.unclear_by_space = vec![0; self.spaces.len()];
    }

    /// Counts a hit or a miss for the key space of `key`, but not for the phase as a whole.
    pub fn read_of(&mut self, key: u64, found: bool) {
        let place = self.spaces.partition_point(|(end, _)| *end <= key);
        if let Some((_, reads)) = self.spaces.get_mut(place) {
            reads.hits += u64::from(found);
            reads.misses += u64::from(!found);
        }
    }

    /// Starts to count published messages, with the channels and subscribers of `fan_out`.
    pub fn publish(&mut self, fan_out: &FanOut) {
        self.published = Some(Published::nothing(fan_out));
    }

    /// Counts an acknowledged message on `channel` that the server delivered to `reached` subscribers.
    pub fn published(&mut self, channel: u64, reached: u64) {
        if let Some(published) = &mut self.published {
            published.count(channel, reached);
        }
    }

    /// Records the latency of a request that got no reply until `now_ns`. A message that it published counts as
    /// uncertain.
    pub(super) fn unanswered(&mut self, sent: Sent, now_ns: u64) {
        self.record_latency(sent.operation, sent.due_ns, sent.sent_ns, now_ns);
        if let Some(published) = &mut self.published {
            published.mark_uncertain(sent.key);
        }
    }

    /// Like [`Self::unanswered`], for a request that fails because the phase ends.
    pub(super) fn abandoned(&mut self, sent: Sent, now_ns: u64) {
        self.unanswered(sent, now_ns);
        self.by_due_time.fail_last();
    }

    /// Starts to count values whose checksums are verified.
    pub fn verify(&mut self) {
        self.verified = Some(Verified::default());
    }

    /// Counts a value whose checksum was verified with the result `seal`.
    #[inline]
    pub fn verified(&mut self, seal: ChecksumResult) {
        let verified = self.verified.get_or_insert_default();
        verified.values += 1;
        verified.corrupt += u64::from(seal == ChecksumResult::Corrupt);
        verified.foreign += u64::from(seal == ChecksumResult::Foreign);
    }

    /// Counts an error of this `kind`, such as `OOM` or `timeout`.
    #[cold]
    pub fn error(&mut self, kind: &[u8]) {
        self.counts.errors += 1;
        count_error(&mut self.errors, kind, 1);
        self.timeline.error(kind);
        self.by_due_time.fail_last();
    }

    /// Counts an error of the given kind, and keeps the text of the first such error.
    #[cold]
    pub fn error_with_text(&mut self, kind: &[u8], text: &str) {
        self.error(kind);
        self.unspecific
            .get_or_insert_with(|| text.as_bytes().into());
    }

    /// Counts the error reply that `scanner` has just read.
    #[cold]
    pub(super) fn refused(&mut self, scanner: &Scanner) {
        let mut word = scanner.word();
        // A script can begin its error with any value that it has read.
        let is_code = word
            .iter()
            .all(|byte| byte.is_ascii_uppercase() || *byte == b'_');
        if self.has_private_replies && !is_code {
            word = OTHER.as_bytes();
        }
        self.error(word);
        let kind = self.by_operation.get(usize::from(self.last_operation));
        let is_write = kind.is_some_and(|kind| kind.is_write);
        self.refusals.add(word, KeyAccess::of(!is_write, false));
        self.totals.first_refusal.get_or_insert_with(|| {
            (
                self.last_operation.into(),
                String::from_utf8_lossy(scanner.error()).into_owned(),
            )
        });
        if word == UNSPECIFIC && self.unspecific.is_none() {
            self.unspecific = Some(scanner.error().into());
        }
    }

    /// Records the latency of a request that was scheduled at `due_ns`, sent at `sent_ns` and finished at `now_ns`.
    #[inline(always)]
    pub fn record_latency(&mut self, operation: u16, due_ns: u64, sent_ns: u64, now_ns: u64) {
        self.by_due_time.count(due_ns, now_ns);
        let timeline = &mut self.timeline;
        if let Some(kind) = self.by_operation.get_mut(usize::from(operation)) {
            let ended = |ns, times| timeline.record(ns, times);
            kind.latency.push(now_ns.saturating_sub(due_ns), ended);
        }
        if let Some(open) = &mut self.open {
            open.service.push(now_ns.saturating_sub(sent_ns), |_, _| ());
        }
    }

    /// Records the latency of a request that was scheduled at `due_ns` but never sent.
    pub fn never_sent(&mut self, due_ns: u64, now_ns: u64) {
        let timeline = &mut self.timeline;
        let ended = |ns, times| timeline.record(ns, times);
        self.unsent.push(now_ns.saturating_sub(due_ns), ended);
        self.by_due_time.count(due_ns, now_ns);
        self.by_due_time.fail_last();
    }

    /// Records how much later than scheduled a request was sent. If no connection was free since `full_since_ns`, the
    /// time after that does not count as lateness.
    #[inline]
    pub fn sent(&mut self, due_ns: u64, full_since_ns: Option<u64>, now_ns: u64) {
        if let Some(open) = &mut self.open {
            let kept_until_ns = full_since_ns.unwrap_or(now_ns);
            open.queued += u64::from(full_since_ns.is_some());
            open.lateness
                .push(kept_until_ns.saturating_sub(due_ns), |_, _| ());
        }
    }

    /// Ends the phase at `now_ns` and returns what the worker has measured.
    #[must_use]
    pub fn finish(mut self, now_ns: u64) -> Measured {
        self.end_batch();
        self.unsent
            .flush(|ns, times| self.timeline.record(ns, times));
        (
            [
                self.totals.misses,
                self.totals.errors,
                self.totals.reads_by_second,
            ],
            self.totals.in_cache_time,
        ) = self.seconds.finish(&self.counts);
        self.totals.by_due_time = self.by_due_time.finish();
        let queued = self.open.as_ref().map_or(0, |open| open.queued);
        let (service, lateness) = match self.open {
            Some(open) => (Some(open.service.histogram), Some(open.lateness.histogram)),
            None => (None, None),
        };
        let mut latency = self.unsent.histogram;
        for kind in &self.by_operation {
            add(&mut latency, &kind.latency.histogram);
            if kind.replies != Replies::default() {
                self.totals.replies.push(Replies {
                    operation: kind.name.clone(),
                    ..kind.replies.clone()
                });
            }
        }
        let measured = |kind: Kind| MeasuredKind {
            name: kind.name,
            answered: kind.answered,
            latency: kind.latency.histogram,
        };
        Measured {
            intervals: self.timeline.finish(now_ns, &self.counts),
            counts: self.counts,
            fields: self.fields,
            totals: self.totals,
            by_operation: self.by_operation.into_iter().map(measured).collect(),
            errors: self.errors,
            unspecific: self.unspecific,
            reads_by_space: self.spaces.into_iter().map(|(_, reads)| reads).collect(),
            verified: self.verified,
            published: self.published,
            latency,
            service,
            lateness,
            queued,
        }
    }
}

/// The results of one operation of the load, such as `get`.
#[derive(Debug, Clone)]
pub struct MeasuredKind {
    /// Name of the operation, such as `get`.
    pub name: String,
    /// Number of replies to the operation, including error replies.
    pub answered: u64,
    /// Latencies of the operation in nanoseconds: response times in an open loop, service times in a closed loop.
    /// Requests that were never sent are not included.
    pub latency: Histogram<u64>,
}

/// The results of one or more workers in a phase.
#[derive(Debug, Clone)]
pub struct Measured {
    /// Number of replies, hits, misses and errors.
    pub counts: Counts,
    /// The results of each operation, in the order of the load's operations.
    pub by_operation: Vec<MeasuredKind>,
    errors: Vec<(Box<[u8]>, u64)>,
    unspecific: Option<Box<[u8]>>,
    pub(crate) fields: Fields,
    pub(crate) totals: Totals,
    /// Hits and misses of each key space. Empty if the keys are not divided into key spaces.
    pub reads_by_space: Vec<Reads>,
    /// Number of values whose checksums were verified, and of damaged ones among them; `None` if values were not
    /// verified.
    pub verified: Option<Verified>,
    /// Numbers of published messages and of their deliveries; `None` if the phase did not publish.
    pub published: Option<Published>,
    /// Latencies in nanoseconds: response times in an open loop, service times in a closed loop.
    pub latency: Histogram<u64>,
    /// Service times in nanoseconds; `None` in a closed loop.
    pub service: Option<Histogram<u64>>,
    /// Delays in nanoseconds between the scheduled time of a request and its send; `None` in a closed loop. The time
    /// during which no connection was free does not count.
    pub lateness: Option<Histogram<u64>>,
    /// Number of requests that had to wait for a free connection; only in an open loop.
    pub queued: u64,
    /// The counters and latencies of each time interval of the phase.
    pub intervals: Intervals,
}

impl Measured {
    pub fn fields(&self) -> &Fields {
        &self.fields
    }

    pub fn totals(&self) -> &Totals {
        &self.totals
    }

    pub fn with_queries(mut self, queries: BySecond) -> Self {
        self.totals.queries = queries;
        self
    }
}

impl Measured {
    /// Returns the number of errors of each kind, such as `OOM` or `timeout`.
    #[must_use]
    pub fn errors(&self) -> BTreeMap<String, u64> {
        by_kind(&self.errors)
    }

    /// Returns the text of the first error reply with the general code `ERR`.
    #[must_use]
    pub fn unspecific_error(&self) -> Option<String> {
        let text = self.unspecific.as_ref()?;
        Some(String::from_utf8_lossy(text).into_owned())
    }

    /// Adds the results of another worker in the same phase.
    pub fn merge(&mut self, other: Self) {
        self.counts = self.counts.plus(&other.counts);
        self.fields.add(&other.fields);
        self.totals.add(other.totals);
        for (mine, theirs) in self.by_operation.iter_mut().zip(&other.by_operation) {
            add_operation(mine, theirs);
        }
        for (kind, count) in &other.errors {
            count_error(&mut self.errors, kind, *count);
        }
        self.unspecific = self.unspecific.take().or(other.unspecific);
        for (mine, theirs) in self.reads_by_space.iter_mut().zip(&other.reads_by_space) {
            mine.hits += theirs.hits;
            mine.misses += theirs.misses;
        }
        if let (Some(mine), Some(theirs)) = (&mut self.verified, &other.verified) {
            mine.add(theirs);
        }
        if let (Some(mine), Some(theirs)) = (&mut self.published, &other.published) {
            mine.add(theirs);
        }
        add(&mut self.latency, &other.latency);
        for (mine, theirs) in [
            (&mut self.service, &other.service),
            (&mut self.lateness, &other.lateness),
        ] {
            if let (Some(mine), Some(theirs)) = (mine, theirs) {
                add(mine, theirs);
            }
        }
        self.queued += other.queued;
        self.intervals.merge(other.intervals);
    }
}

#[inline(always)]
fn count_empty(replies: &mut Replies, reply: Reply) {
    replies.nil += u64::from(reply == Reply::Nil);
    replies.zero += u64::from(reply == Reply::Zero);
}

fn by_operation(kinds: &[Kind]) -> BTreeMap<String, u64> {
    let answered = kinds.iter().filter(|kind| kind.answered > 0);
    answered
        .map(|kind| (kind.name.clone(), kind.answered))
        .collect()
}

pub(super) fn by_kind(errors: &[(Box<[u8]>, u64)]) -> BTreeMap<String, u64> {
    errors
        .iter()
        .map(|(kind, count)| (String::from_utf8_lossy(kind).into_owned(), *count))
        .collect()
}

pub fn add_operation(mine: &mut MeasuredKind, theirs: &MeasuredKind) {
    mine.answered += theirs.answered;
    add(&mut mine.latency, &theirs.latency);
}

/// Adds the histogram `theirs` to `mine`. Both have the same bounds, so no value can be out of range.
fn add(mine: &mut Histogram<u64>, theirs: &Histogram<u64>) {
    for value in theirs.iter_recorded() {
        mine.saturating_record_n(value.value_iterated_to(), value.count_at_value());
    }
}

/// Adds `times` errors of this `kind` to `errors`. Allocates memory only for a new kind.
pub(super) fn count_error(errors: &mut Vec<(Box<[u8]>, u64)>, kind: &[u8], times: u64) {
    let kind = if kind.is_empty() {
        OTHER.as_bytes()
    } else {
        kind
    };
    if let Some(known) = errors.iter_mut().find(|known| *known.0 == *kind) {
        known.1 += times;
    } else if errors.len() < ERROR_KINDS_MAX {
        errors.push((kind.into(), times));
    } else {
        count_error_beyond(errors, times);
    }
}

/// Counts errors of a new kind when `errors` already has the maximum number of kinds. The last entry of the list
/// collects them under the name `other`.
fn count_error_beyond(errors: &mut [(Box<[u8]>, u64)], times: u64) {
    if let Some(last) = errors.last_mut() {
        last.0 = OTHER.as_bytes().into();
        last.1 += times;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tally(open_loop: bool) -> WorkerCounters {
        WorkerCounters::new(&[Operation::get(), Operation::set(false)], open_loop, 0).unwrap()
    }

    #[test]
    fn equal_latencies_are_counted_one_by_one_all_the_same() {
        let mut tally = tally(true);
        tally.begin_batch(100);
        for sent in [10, 10, 10, 20] {
            tally.answered(0);
            tally.record_latency(0, sent - 5, sent, 100);
            tally.sent(sent - 5, None, sent);
        }
        tally.end_batch();
        let measured = tally.finish(200);
        assert_eq!(
            (measured.latency.len(), measured.latency.count_at(95)),
            (4, 3)
        );
        assert_eq!(
            measured
                .service
                .map(|service| (service.len(), service.count_at(80))),
            Some((4, 1))
        );
        assert_eq!(
            measured.lateness.map(|lateness| lateness.count_at(5)),
            Some(4)
        );
        assert_eq!(measured.intervals.list.len(), 1);
    }

    #[test]
    fn requests_without_a_free_connection_are_not_late() {
        let mut tally = tally(true);
        tally.sent(100, None, 130);
        tally.sent(100, Some(140), 900);
        tally.sent(800, Some(140), 900);
        let measured = tally.finish(1_000);
        let lateness = measured.lateness.unwrap();
        let late = [30, 40, 0].map(|ns| lateness.count_at(ns));
        assert_eq!((late, lateness.len(), measured.queued), ([1, 1, 1], 3, 2));
    }

    #[test]
    fn error_kinds_have_a_limit_and_none_is_lost() {
        let mut tally = tally(false);
        for kind in 0..200 {
            tally.error(format!("E{kind}").as_bytes());
            tally.error(b"OOM");
        }
        let errors = tally.finish(1).errors();
        assert_eq!(errors.len(), ERROR_KINDS_MAX);
        assert_eq!(errors["OOM"], 200);
        assert_eq!(errors.values().sum::<u64>(), 400);
    }

    #[test]
    fn merging_adds_everything() {
        let one = |kind: &[u8]| {
            let mut tally = tally(true);
            tally.answered(1);
            tally.error(kind);
            tally.record_latency(1, 1_000, 2_000, 5_000);
            tally.sent(0, None, 1_000);
            tally.finish(6_000)
        };
        let mut both = one(b"OOM");
        both.merge(one(b"ERR"));
        assert_eq!(
            both.counts,
            Counts {
                operations: 2,
                errors: 2,
                ..Counts::default()
            }
        );
        let kinds = both.by_operation.iter();
        let kinds: Vec<_> = kinds
            .map(|kind| (kind.answered, kind.latency.len()))
            .collect();
        assert_eq!(kinds, [(0, 0), (2, 2)]);
        assert_eq!(both.errors().len(), 2);
        assert_eq!(
            (both.latency.len(), both.latency.max()),
            (2, one(b"").latency.max())
        );
        assert_eq!(both.service.map(|service| service.len()), Some(2));
    }
}
