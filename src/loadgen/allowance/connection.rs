//! A connection that sends a request only when the allowance of its node covers it.

use std::fmt;
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::Allowance;
use super::bytes::{Observed, Question};
use super::ledger::Debts;
use crate::lookups::integer;
use crate::resp::scan::{Scanner, Step};

/// Spends an allowance for one connection, and settles its debts when it is dropped.
pub(crate) struct Payer {
    allowance: Arc<Allowance>,
    debts: Debts,
}

impl Payer {
    /// Waits until `allowance` covers another connection. Returns none if the run is stopped before.
    pub(crate) async fn new(allowance: Arc<Allowance>) -> Option<Self> {
        let debts = Debts::default();
        let mut payer = Self { allowance, debts };
        let Self { allowance, debts } = &mut payer;
        let covered = poll_fn(|cx| {
            match allowance.with(|ledger| (ledger.connect(debts, cx.waker()), ledger.shortage)) {
                (true, _) => Poll::Ready(Some(())),
                (false, None) if !allowance.stop.is_stopped() => Poll::Pending,
                (false, shortage) => {
                    shortage.inspect(|_| allowance.stop.end_run());
                    Poll::Ready(None)
                }
            }
        });
        covered.await.map(|()| payer)
    }

    /// Returns the length of the first `requests` that may be sent now.
    fn admit(&mut self, requests: &[u8], waker: &Waker) -> usize {
        let Self { allowance, debts } = self;
        let (length, shortage) =
            allowance.with(|ledger| (ledger.admit(requests, debts, waker), ledger.shortage));
        if shortage.is_some() {
            allowance.stop.end_run();
        }
        length
    }

    fn settle(&mut self, replies: u64, observed: &[Observed]) {
        let Self { allowance, debts } = self;
        allowance.with(|ledger| ledger.settle(debts, replies, observed));
    }
}

impl Drop for Payer {
    fn drop(&mut self) {
        let Self { allowance, debts } = self;
        allowance.with(|ledger| ledger.close(debts));
    }
}

/// It accepts all requests at once, and sends those that have to wait when replies are read.
pub(crate) struct GuardedConnection<S> {
    pub(crate) stream: S,
    payer: Payer,
    /// Requests, of which the first `admitted` bytes are paid for, and the first `sent` bytes are sent.
    output: Vec<u8>,
    admitted: usize,
    sent: usize,
    scanner: Scanner,
    /// The start of a line that the scanner needs again with its rest.
    kept: Vec<u8>,
    replies: u64,
    /// The length of the current reply so far.
    reply_bytes: u64,
    observed: Vec<Observed>,
}

impl<S> fmt::Debug for GuardedConnection<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GuardedConnection").finish_non_exhaustive()
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> GuardedConnection<S> {
    /// `is_heard` tells whether the server has already replied on `stream`.
    pub(crate) fn new(stream: S, mut payer: Payer, is_heard: bool) -> Self {
        if is_heard {
            payer.settle(1, &[]);
        }
        Self {
            stream,
            payer,
            output: Vec::new(),
            admitted: 0,
            sent: 0,
            scanner: Scanner::default(),
            kept: Vec::new(),
            replies: 0,
            reply_bytes: 0,
            observed: Vec::new(),
        }
    }

    /// Takes all of `requests`. `waker` is woken when those that are not sent at once can be sent.
    pub(crate) fn write_now(&mut self, requests: &[u8], waker: &Waker) -> io::Result<usize> {
        let (mut rest, cx) = (requests, &mut Context::from_waker(waker));
        // Usually all requests are sent at once, without a copy.
        if self.output.is_empty() {
            self.admitted = self.payer.admit(requests, waker);
            if let Some(paid @ [_, ..]) = requests.get(..self.admitted)
                && let Poll::Ready(sent) = Pin::new(&mut self.stream).poll_write(cx, paid)?
            {
                rest = requests.get(sent..).unwrap_or_default();
                self.admitted -= sent;
            }
        }
        self.output.extend_from_slice(rest);
        let _ = self.poll_send(cx)?;
        Ok(requests.len())
    }

    /// Is ready when all requests that are paid for are sent. Waiting for the others could last forever, because they may need the
    /// replies to be read.
    pub(crate) fn poll_send(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if let Some(unpaid @ [_, ..]) = self.output.get(self.admitted..) {
            self.admitted += self.payer.admit(unpaid, cx.waker());
        }
        while let Some(paid @ [_, ..]) = self.output.get(self.sent..self.admitted) {
            match ready!(Pin::new(&mut self.stream).poll_write(cx, paid))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                sent => self.sent += sent,
            }
            // Removing bytes moves all others, so it waits until they are half of the buffer.
            if self.sent * 2 >= self.output.len() {
                self.output.drain(..self.sent);
                (self.admitted, self.sent) = (self.admitted - self.sent, 0);
            }
        }
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    pub(crate) fn poll_receive(
        &mut self,
        cx: &mut Context<'_>,
        target: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.output.is_empty() {
            let _ = self.poll_send(cx)?;
        }
        let before = target.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, target))?;
        let come = target.filled().get(before..).unwrap_or_default();
        if self.kept.is_empty() {
            let used = self.count_replies(come);
            (self.kept).extend_from_slice(come.get(used..).unwrap_or_default());
        } else {
            let mut kept = std::mem::take(&mut self.kept);
            kept.extend_from_slice(come);
            kept.drain(..self.count_replies(&kept));
            self.kept = kept;
        }
        // A subscriber gets messages without requests.
        self.replies = self.replies.min(self.payer.debts.sent());
        if self.payer.debts.are_due(self.replies) || !self.observed.is_empty() {
            self.payer.settle(self.replies, &self.observed);
            self.observed.clear();
        }
        Poll::Ready(Ok(()))
    }

    /// Returns the number of bytes that were used.
    #[inline]
    fn count_replies(&mut self, bytes: &[u8]) -> usize {
        let (questions, mut rest) = (&mut self.payer.debts.questions, bytes);
        while !rest.is_empty() {
            match self.scanner.next(rest) {
                Ok(Step::Reply(used, _)) => {
                    let (reply, behind) = rest.split_at_checked(used).unwrap_or_default();
                    rest = behind;
                    self.replies += 1;
                    let bytes = std::mem::take(&mut self.reply_bytes) + used as u64;
                    if let Some(&(number, question)) = questions.front()
                        && number <= self.replies
                    {
                        questions.pop_front();
                        let bytes = match question {
                            Question::Size(_) => integer(reply).unwrap_or(0),
                            Question::Known { .. } | Question::Unknown { .. } => bytes,
                        };
                        self.observed.push(Observed { question, bytes });
                    }
                }
                Ok(Step::More(used)) => {
                    self.reply_bytes += used as u64;
                    return bytes.len() - rest.len() + used;
                }
                // The reader of the replies finds the same error, and closes the connection.
                Err(_) => break,
            }
        }
        bytes.len()
    }
}
