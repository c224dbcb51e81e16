//! Reads the values of keys after a run and returns their versions or contents, so that lost writes are found.

use std::time::{Duration, Instant};

use tokio::time::{sleep, timeout};

use super::bulk::{Answer, PipelinedConnection, WINDOW};
use super::error::LoadError;
use super::journal::Content;
use super::resp::scan::Reply;
use super::server_address::Access;
use super::stop_flag::StopFlag;
use cachebench_support::threads::runtime;
use cachebench_traffic as traffic;
use cachebench_traffic::phase::encode::{Encoder, append_command};
use cachebench_traffic::value_checksum::ChecksumResult;

/// Delay before the server is asked again for keys to which it replied with an error.
const PAUSE: Duration = Duration::from_millis(100);

/// What the server returned for a key after a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoredValue {
    /// The key does not exist.
    Missing,
    /// The key has a value that was written by this run, with this version.
    Version(u32),
    /// The key is a counter with this value, or a list of this length.
    Number(u64),
    /// The key has a value without a valid checksum. Also returned for every existing key if only the existence of keys
    /// is checked.
    Other,
    /// All attempts to read the key failed.
    Unread,
}

/// Sends the encoder's first operation, a GET or an EXISTS, for each of `keys` in order. Keys with an error reply are
/// tried again until `patience` is over.
///
/// # Errors
///
/// When the server cannot be reached, disconnects or does not answer within `limit`, or when the user stops the run.
pub fn read_back(
    access: &Access,
    encoder: &Encoder,
    keys: &[u64],
    (limit, patience): (Duration, Duration),
    interrupt: &StopFlag,
) -> Result<Vec<StoredValue>, LoadError> {
    let mut draws = traffic::Stream::new(0, 0, 0, 0);
    let append = |key: &u64, out: &mut Vec<u8>| encoder.append_of(*key, &mut draws, out);
    let take = |key: &u64, mut answer: Answer<'_>| {
        Some(what_is_found(*key, &mut answer)).filter(|one| *one != StoredValue::Unread)
    };
    let found = ask_all(access, keys, (append, take), (limit, patience), interrupt)?.into_iter();
    Ok(found
        .map(|one| one.unwrap_or(StoredValue::Unread))
        .collect())
}

/// What the server returned for a cell of a key.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Held {
    Content(Content),
    OtherType,
    /// The server is up, but lacks or forbids the command.
    Refused,
}

/// Like [`read_back`], for commands with these words. Returns each answer with its time, or none if all attempts failed.
pub fn read_cells(
    access: &Access,
    commands: &[Vec<&[u8]>],
    waits: (Duration, Duration),
    interrupt: &StopFlag,
) -> Result<Vec<Option<(Held, Instant)>>, LoadError> {
    let append = |words: &Vec<&[u8]>, out: &mut Vec<u8>| append_command(words, out);
    let take = |_: &Vec<&[u8]>, answer: Answer<'_>| {
        let held = match (
            answer.reply,
            cachebench_model::error_reply::code(answer.error),
        ) {
            (Reply::Value, _) => Held::Content(Content::of(answer.text)),
            (Reply::Nil | Reply::Zero, _) => Held::Content(Content::Absent),
            (Reply::Error, b"WRONGTYPE") => Held::OtherType,
            (Reply::Error, b"ERR" | b"NOPERM") => Held::Refused,
            (Reply::Error, _) => return None,
        };
        Some((held, Instant::now()))
    };
    ask_all(access, commands, (append, take), waits, interrupt)
}

/// Asks again while `take` has no result for an answer.
fn ask_all<Q, T>(
    access: &Access,
    questions: &[Q],
    (mut append, take): (
        impl FnMut(&Q, &mut Vec<u8>),
        impl Fn(&Q, Answer<'_>) -> Option<T>,
    ),
    (limit, patience): (Duration, Duration),
    interrupt: &StopFlag,
) -> Result<Vec<Option<T>>, LoadError> {
    let runtime = runtime()?;
    runtime.block_on(async {
        let mut pipe = PipelinedConnection::open(access).await?;
        pipe.text_max = cachebench_model::limits::VALUE_BYTES as usize;
        let (mut found, mut until) = (Vec::with_capacity(questions.len()), None);
        for window in questions.chunks(WINDOW as usize) {
            let mut requests = Vec::new();
            window.iter().for_each(|one| append(one, &mut requests));
            loop {
                if interrupt.is_stopped() {
                    return Err(LoadError::Cancelled);
                }
                let (mut answers, mut asked) = (Vec::new(), window.iter());
                let mut keep = |answer: Answer<'_>| {
                    answers.push(take(
                        asked.next().ok_or(LoadError::UnexpectedReply)?,
                        answer,
                    ));
                    Ok(())
                };
                let exchange = pipe.exchange(&requests, window.len() as u64, &mut keep);
                timeout(limit, exchange)
                    .await
                    .map_err(|_| LoadError::Timeout(limit))??;
                if answers.iter().all(Option::is_some)
                    || *until.get_or_insert_with(|| Instant::now() + patience) <= Instant::now()
                {
                    found.append(&mut answers);
                    break;
                }
                sleep(PAUSE).await;
            }
        }
        Ok(found)
    })
}

fn what_is_found(key: u64, answer: &mut Answer<'_>) -> StoredValue {
    let version = answer.verifier.version();
    match (answer.reply, answer.verifier.finish(key)) {
        (Reply::Nil | Reply::Zero, _) => StoredValue::Missing,
        (Reply::Error, _) => StoredValue::Unread,
        (_, ChecksumResult::Intact) => StoredValue::Version(version),
        _ => answer
            .number()
            .map_or(StoredValue::Other, StoredValue::Number),
    }
}
