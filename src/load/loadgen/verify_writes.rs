//! Reads the values of keys after a run and returns their versions, so that lost writes are found.

use std::time::{Duration, Instant};

use tokio::runtime::Builder;
use tokio::time::{sleep, timeout};

use super::bulk::{Answer, PipelinedConnection, WINDOW};
use super::error::LoadError;
use super::resp::scan::Reply;
use super::server_address::Access;
use super::stop_flag::StopFlag;
use crate::requests::phase::encode::Encoder;
use crate::requests::traffic;
use crate::requests::traffic::value_checksum::ChecksumResult;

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
    let runtime = Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let mut reader = Reader {
            pipe: PipelinedConnection::open(access).await?,
            encoder,
            limit,
            interrupt,
        };
        let (mut found, mut until) = (Vec::with_capacity(keys.len()), None);
        for window in keys.chunks(WINDOW as usize) {
            let mut answers = reader.ask(window).await?;
            while answers.contains(&StoredValue::Unread) {
                let until = *until.get_or_insert_with(|| Instant::now() + patience);
                if Instant::now() >= until {
                    break;
                }
                sleep(PAUSE).await;
                answers = reader.ask(window).await?;
            }
            found.append(&mut answers);
        }
        Ok(found)
    })
}

struct Reader<'a> {
    pipe: PipelinedConnection,
    encoder: &'a Encoder,
    limit: Duration,
    interrupt: &'a StopFlag,
}

impl Reader<'_> {
    /// Sends the read requests for `keys` at once, and returns what the server has stored for each key.
    async fn ask(&mut self, keys: &[u64]) -> Result<Vec<StoredValue>, LoadError> {
        if self.interrupt.is_stopped() {
            return Err(LoadError::Cancelled);
        }
        let (mut requests, mut draws) = (Vec::new(), traffic::Stream::new(0, 0, 0, 0));
        for key in keys {
            self.encoder.append_of(*key, &mut draws, &mut requests);
        }
        let (mut found, mut asked) = (Vec::with_capacity(keys.len()), keys.iter());
        let mut take = |mut answer: Answer<'_>| {
            let key = asked.next().ok_or(LoadError::UnexpectedReply)?;
            found.push(what_is_found(*key, &mut answer));
            Ok(())
        };
        let exchange = self.pipe.exchange(&requests, keys.len() as u64, &mut take);
        timeout(self.limit, exchange)
            .await
            .map_err(|_| LoadError::Timeout(self.limit))??;
        Ok(found)
    }
}

fn what_is_found(key: u64, answer: &mut Answer<'_>) -> StoredValue {
    let version = answer.verifier.version();
    match (answer.reply, answer.verifier.finish(key)) {
        (Reply::Nil | Reply::Zero, _) => StoredValue::Missing,
        (Reply::Error, _) => StoredValue::Unread,
        (_, ChecksumResult::Intact) => StoredValue::Version(version),
        _ => answer
            .number
            .map_or(StoredValue::Other, StoredValue::Number),
    }
}
