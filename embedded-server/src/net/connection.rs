//! The task of a client connection: reads commands, executes them and writes the replies.
//!
//! Nearly all of the cost of this loop is system calls, according to measurements. It therefore reads a batch of commands at
//! once into a buffer that all connections share, and writes the replies at once. A connection needs its own buffer only for an
//! incomplete command. Short replies to batches are written after all other ready connections have been served: waking a
//! sleeping peer is the most expensive part of a write, and this way it is woken once for several replies.

use std::future::Future;
use std::io::{self, IoSlice};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::{Pin, pin};
use std::task::{Context, Poll};

use tokio::io::ReadBuf;
use tokio::task::yield_now;

use super::execute_batch::SharedExecutor;
use super::execute_batch::{Done, Executor, INPUT_BYTES, REPLY_BYTES_KEPT, Turn};
use super::socket::Stream;
use crate::log::Level;
use crate::resp::Parser;
use crate::server::client::{Client, Close};

/// An incomplete command of up to this many bytes is copied to the shared buffer before the next read. A longer command
/// stays in the connection's own buffer, into which the rest is read.
const TAIL_BYTES_MOVED: usize = 64 * 1024;
/// The minimum and maximum free space in bytes that the buffer of a long incomplete command gets for the next read.
const ROOM_BYTES_MIN: usize = 8 * 1024;
const ROOM_BYTES_MAX: usize = 1 << 20;
/// If a client announces a long value, its input buffer grows to at most this many times the bytes that the client
/// has already sent.
const GROWTH_MAX: usize = 8;
/// The capacity in bytes that the connection's input buffer keeps when it is empty.
const TAIL_BYTES_KEPT: usize = 16 * 1024;
/// Replies to a batch that have more bytes than this are sent at once, and not after other connections have been
/// served.
const REPLY_BYTES_DEFERRED: usize = 16 * 1024;
/// If the socket accepts only a part of a reply that has more bytes than this, the memory of the reply is moved to
/// the output buffer instead of being copied.
const REPLY_BYTES_COPIED: usize = 64 * 1024;
/// After a client has been sent this many bytes of replies, other clients are served first.
const TURN_OUTPUT_BYTES: usize = 1 << 20;
/// No command of a client is executed while its output buffer has more bytes than this. Only clients without a hard
/// limit in `client-output-buffer-limit` reach this size.
const OUTPUT_BYTES_PAUSE: usize = 1 << 29;
/// Maximum number of chunks in one vectored write.
const PIECES_MAX: usize = 64;

/// The task of one client connection.
pub(super) struct Connection {
    shared: SharedExecutor,
    wire: Wire,
}

/// The socket and the input buffer of a connection.
struct Wire {
    stream: Stream,
    slot: usize,
    parser: Parser,
    /// The connection's own input buffer. It contains an incomplete command, or all bytes that were received after a
    /// command that has blocked the client.
    tail: Vec<u8>,
    /// The number of bytes at the start of `tail` that belong to executed commands. These bytes are removed when they
    /// make up half of `tail`, since each removal moves the remaining bytes.
    done: usize,
    /// Whether `tail` may contain complete commands that have not been executed.
    held_back: bool,
}

impl Connection {
    pub(super) fn new(shared: SharedExecutor, stream: Stream, slot: usize) -> Self {
        Self {
            shared,
            wire: Wire {
                stream,
                slot,
                parser: Parser::default(),
                tail: Vec::new(),
                done: 0,
                held_back: false,
            },
        }
    }
}

impl Future for Connection {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<()> {
        let Self { shared, wire } = &mut *self;
        let executor = &mut *shared.borrow_mut();
        let Some(mut client) = executor.server.clients.take(wire.slot) else {
            return Poll::Ready(());
        };
        // After a panic the client must still be forgotten. Otherwise messages for it would pile up in the server.
        let exchange = AssertUnwindSafe(|| wire.exchange(task, executor, &mut client));
        let panicked = |_| Poll::Ready(Err(io::Error::other("its task panicked")));
        match catch_unwind(exchange).unwrap_or_else(panicked) {
            Poll::Pending => {
                client.set_waker(task.waker());
                client.input_bytes = wire.unfinished();
                client.input_capacity = wire.tail.capacity();
                executor.server.put_back(client);
                executor.server.check_acknowledgements();
                Poll::Pending
            }
            Poll::Ready(result) => {
                // Many clients close the socket without ending TLS first.
                if let Err(error) = result
                    && error.kind() != io::ErrorKind::UnexpectedEof
                {
                    executor.server.log(
                        Level::Verbose,
                        &format!("Lost the connection to client {}: {error}", client.id),
                    );
                }
                wire.stream.end_tls();
                executor.server.forget(&client);
                Poll::Ready(())
            }
        }
    }
}

/// The reasons why the server stops sending the output buffer of a client.
enum Flushed {
    All,
    /// The socket does not accept more data of the output buffer now.
    SocketFull,
    /// Other clients must be served before more of the output buffer is sent.
    TurnOver,
    /// The replies must wait until the append-only file is on the disk.
    Held,
}

/// Pauses this task until all tasks that are ready now have run.
fn yield_to_ready<T>(task: &mut Context<'_>) -> Poll<T> {
    task.waker().wake_by_ref();
    Poll::Pending
}

/// Pauses this task until all other ready tasks have run, including those whose sockets become ready meanwhile.
fn yield_to_others<T>(task: &mut Context<'_>) -> Poll<T> {
    // The first poll of `yield_now` is never ready. It registers the task to be woken after the event loop has
    // checked the sockets.
    let _ = pin!(yield_now()).poll(task);
    Poll::Pending
}

impl Wire {
    /// Reads and executes the client's commands and sends the replies, until there is nothing to read or the
    /// connection must be closed.
    fn exchange(
        &mut self,
        task: &mut Context<'_>,
        executor: &mut Executor,
        client: &mut Client,
    ) -> Poll<io::Result<()>> {
        let mut handled = 0;
        loop {
            let flushed = self.flush(task, executor, client)?;
            match client.close {
                Close::No => {}
                Close::AfterReply if !matches!(flushed, Flushed::All) => {}
                Close::AfterReply | Close::Now => return Poll::Ready(Ok(())),
            }
            match flushed {
                Flushed::TurnOver => return yield_to_others(task),
                // The report about the append-only file wakes this task.
                Flushed::Held => return Poll::Pending,
                // The event loop wakes this task when the socket accepts more data.
                Flushed::SocketFull
                    if client.close != Close::No || client.output().len() > OUTPUT_BYTES_PAUSE =>
                {
                    return Poll::Pending;
                }
                Flushed::SocketFull | Flushed::All => {}
            }
            if client.resync.is_some()
                && client.output().is_empty()
                && executor.server.send_slice(client)
            {
                self.flush(task, executor, client)?;
                return yield_to_others(task);
            }
            if client.output().is_empty() && client.continue_reply() {
                return yield_to_others(task);
            }
            if self.held_back && !client.blocked {
                self.begin_turn(executor, client, 0);
                self.execute(task, executor, client, 0)?;
            } else {
                executor.server.end_batch(client);
                if handled >= INPUT_BYTES {
                    // A client that sends commands without pause must not keep other clients waiting.
                    return yield_to_ready(task);
                }
                let received = std::task::ready!(self.receive(task, executor))?;
                if received == 0 {
                    return Poll::Ready(Ok(()));
                }
                handled += received;
                self.begin_turn(executor, client, received);
                if client.blocked {
                    self.buffer_input(executor, client, received);
                } else {
                    self.execute(task, executor, client, received)?;
                }
                if client.close == Close::No && !client.output().is_empty() {
                    return yield_to_ready(task);
                }
            }
            if self.held_back && !client.blocked && client.close == Close::No {
                return yield_to_others(task);
            }
            if executor.server.holds_replies(client) {
                return yield_to_ready(task);
            }
        }
    }

    /// Updates the server's cached time and its counters of received bytes.
    fn begin_turn(&self, executor: &mut Executor, client: &mut Client, received: usize) {
        executor.server.read_clock();
        executor.server.stats.reads += u64::from(received > 0);
        executor.server.stats.input_bytes += received as u64;
        client.active_ms = executor.server.now_ms;
        executor.server.keyspace.set_no_touch(client.no_touch);
    }

    /// Keeps the received bytes in `tail`, since the client is blocked and its commands must wait.
    fn buffer_input(&mut self, executor: &mut Executor, client: &mut Client, received: usize) {
        let known = self.unfinished();
        if known <= TAIL_BYTES_MOVED {
            let received = executor.input.get(known..known + received);
            self.tail.extend_from_slice(received.unwrap_or_default());
        }
        self.bound_tail(executor, client);
    }

    /// Reads from the socket. If there is a short incomplete command, it is copied to the shared buffer first.
    fn receive(
        &mut self,
        task: &mut Context<'_>,
        executor: &mut Executor,
    ) -> Poll<io::Result<usize>> {
        let known = self.unfinished();
        if known > TAIL_BYTES_MOVED {
            return self.receive_more(task, known);
        }
        let buffer = executor
            .input
            .get_mut(known..INPUT_BYTES)
            .unwrap_or_default();
        let mut buffer = ReadBuf::new(buffer);
        let result = self.stream.poll_read(task, &mut buffer);
        result.map_ok(|()| buffer.filled().len())
    }

    /// Reads the rest of a long incomplete command, of which `known` bytes have been received.
    fn receive_more(&mut self, task: &mut Context<'_>, known: usize) -> Poll<io::Result<usize>> {
        let wanted = self.parser.wanted();
        let room = wanted.clamp(ROOM_BYTES_MIN, ROOM_BYTES_MAX);
        if self.tail.capacity() - self.tail.len() < room {
            // A client could announce a huge value without sending it, so the buffer grows only with the received
            // bytes. For a command whose length is not known yet, the buffer grows by an eighth, which limits the
            // number of copies.
            let announced = wanted.min(known.saturating_mul(GROWTH_MAX));
            let more = room.max(announced).max(known / 8);
            self.tail.reserve_exact(more);
            return yield_to_others(task);
        }
        self.stream.poll_read_behind(task, &mut self.tail)
    }

    /// Returns the number of bytes in `tail` that belong to commands that have not been executed.
    fn unfinished(&self) -> usize {
        self.tail.len() - self.done
    }

    /// Marks the next bytes of `tail` as executed. Removes the executed bytes when they make up half of `tail`.
    fn finish(&mut self, bytes: usize) {
        self.done += bytes;
        if self.done * 2 >= self.tail.len() {
            self.tail.drain(..self.done);
            self.done = 0;
        }
    }

    /// Executes the received commands and sends the replies.
    fn execute(
        &mut self,
        task: &mut Context<'_>,
        executor: &mut Executor,
        client: &mut Client,
        received: usize,
    ) -> io::Result<()> {
        let known = self.unfinished();
        let turn = &mut executor.buffers.turn(&mut executor.server, client);
        let outcome;
        if known > TAIL_BYTES_MOVED {
            let mut tail = std::mem::take(&mut self.tail);
            let input = tail.get_mut(self.done..).unwrap_or_default();
            let result = self.run_all(task, turn, input);
            self.tail = tail;
            outcome = result?;
            self.finish(outcome.consumed);
        } else {
            let filled = executor
                .input
                .get_mut(..known + received)
                .unwrap_or_default();
            if let Some(start) = filled.get_mut(..known) {
                start.copy_from_slice(self.tail.get(self.done..).unwrap_or_default());
            }
            outcome = self.run_all(task, turn, filled)?;
            let rest = filled.get(outcome.consumed..).unwrap_or_default();
            self.tail.clear();
            self.done = 0;
            self.tail.reserve_exact(rest.len());
            self.tail.extend_from_slice(rest);
        }
        self.held_back = client.blocked || !outcome.starved;
        self.bound_tail(executor, client);
        Ok(())
    }

    /// Executes the complete commands in `input`, until their replies reach [`TURN_OUTPUT_BYTES`].
    fn run_all(
        &mut self,
        task: &mut Context<'_>,
        turn: &mut Turn<'_>,
        input: &mut [u8],
    ) -> io::Result<Done> {
        let mut consumed = 0;
        let mut answered = 0;
        loop {
            let rest = input.get_mut(consumed..).unwrap_or_default();
            let Done {
                consumed: more,
                starved,
            } = turn.run(&mut self.parser, rest);
            consumed += more;
            answered += turn.reply.len();
            if starved && turn.client.close == Close::No && Self::answers_later(turn) {
                let is_behind = !turn.client.output().is_empty();
                turn.client.send_later(turn.reply.bytes());
                turn.client.held_until = turn.server.append_only.appended();
                turn.reply.clear(REPLY_BYTES_KEPT);
                if is_behind {
                    turn.server.limit_output(turn.client);
                }
            } else {
                self.answer(task, turn)?;
            }
            let starved = starved || turn.client.close != Close::No;
            if starved || answered >= TURN_OUTPUT_BYTES {
                return Ok(Done { consumed, starved });
            }
        }
    }

    /// Returns whether the replies may wait until the other connections have been served. The reply to a single command
    /// is sent at once, since waiting would cost more than it saves.
    fn answers_later(turn: &Turn<'_>) -> bool {
        turn.is_pipelined() && turn.reply.len() <= REPLY_BYTES_DEFERRED
    }

    /// Sends the replies to the client. Bytes that the socket does not accept go to the output buffer.
    fn answer(&mut self, task: &mut Context<'_>, turn: &mut Turn<'_>) -> io::Result<()> {
        let Turn {
            server,
            client,
            reply,
            ..
        } = turn;
        if reply.is_empty() {
            return Ok(());
        }
        let mut sent = 0;
        client.held_until = server.append_only.appended();
        if client.output().is_empty()
            && server.append_only.is_released(client.held_until)
            && let Poll::Ready(result) = self.stream.poll_write(task, reply.bytes())
        {
            sent = result?;
            server.stats.writes += 1;
            server.stats.output_bytes += sent as u64;
        }
        let unsent = reply.len() - sent;
        if unsent > 0 {
            if unsent > REPLY_BYTES_COPIED && unsent > reply.len() / 2 {
                client.take_over(reply.take(), sent);
            } else {
                client.send_later(reply.bytes().get(sent..).unwrap_or_default());
            }
            server.limit_output(client);
        }
        reply.clear(REPLY_BYTES_KEPT);
        Ok(())
    }

    /// Sends the output buffer, until the socket is full or other clients must be served.
    fn flush(
        &mut self,
        task: &mut Context<'_>,
        executor: &mut Executor,
        client: &mut Client,
    ) -> io::Result<Flushed> {
        let mut flushed = 0;
        let aof = &mut executor.server.append_only;
        if !client.output().is_empty() && !aof.is_released(client.held_until) {
            aof.wait(client.slot);
            return Ok(Flushed::Held);
        }
        while !client.output().is_empty() {
            if flushed >= TURN_OUTPUT_BYTES {
                return Ok(Flushed::TurnOver);
            }
            let output = client.output();
            let written = if output.has_more() {
                let mut pieces = [IoSlice::new(&[]); PIECES_MAX];
                let count = output.slices(&mut pieces);
                let pieces = pieces.get(..count).unwrap_or_default();
                self.stream.poll_write_vectored(task, pieces)
            } else {
                self.stream.poll_write(task, output.first())
            };
            let Poll::Ready(result) = written else {
                return Ok(Flushed::SocketFull);
            };
            let sent = result?;
            executor.server.stats.writes += 1;
            executor.server.stats.output_bytes += sent as u64;
            client.sent(sent);
            flushed += sent;
        }
        Ok(match self.stream.poll_flush(task)? {
            Poll::Ready(()) => Flushed::All,
            Poll::Pending => Flushed::SocketFull,
        })
    }

    /// Closes the connection if its incomplete command exceeds `client-query-buffer-limit`, and releases unused memory.
    fn bound_tail(&mut self, executor: &mut Executor, client: &mut Client) {
        if self.tail.is_empty() {
            self.tail.shrink_to(TAIL_BYTES_KEPT);
        }
        if self.unfinished() > executor.server.config.client_query_buffer_limit {
            executor.server.stats.query_limit_disconnections += 1;
            let message = format!(
                "Client {} closed: its command exceeds client-query-buffer-limit",
                client.id
            );
            executor.server.log(Level::Warning, &message);
            client.end(Close::Now);
        }
    }
}
