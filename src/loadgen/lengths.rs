//! Samples the lengths of collections during a phase, on a connection of its own.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use tokio::time::timeout;

use super::bulk::{Answer, PipelinedConnection};
use super::error::LoadError;
use super::server_address::{Access, LoginCommand};
use cachebench_model::plan::{Argument, ArgumentPart, Effect, KeySpace, Operation};
use cachebench_model::recording::peaks::Lengths;
use cachebench_support::threads::runtime;
use cachebench_traffic::Stream;
use cachebench_traffic::phase::encode::Encoder;

/// As often as workers report their progress.
const INTERVAL: Duration = Duration::from_millis(100);

/// With this many samples, neighbours are merged.
const SAMPLES_MAX: usize = 1024;

/// The replies to TYPE, each with the command for the length of such a key.
const COMMANDS: [(&str, &str); 5] = [
    ("list", "LLEN"),
    ("stream", "XLEN"),
    ("zset", "ZCARD"),
    ("set", "SCARD"),
    ("hash", "HLEN"),
];

/// The encoded requests for one key.
struct Questions {
    of_type: Vec<u8>,
    of_length: [(&'static str, Vec<u8>); COMMANDS.len()],
}

/// A thread that samples lengths. It ends when this value is dropped.
pub struct LengthSampler {
    peak: Arc<AtomicU64>,
    running: Sender<()>,
    thread: JoinHandle<Result<Lengths, LoadError>>,
}

impl LengthSampler {
    /// `watched` has arguments that name keys, each with the key numbers to fill in. A sample may
    /// take as long as `limit`. The times of samples count from `origin`.
    pub fn start(
        access: &Access,
        keys: &KeySpace,
        watched: &[(Argument, Range<u64>)],
        limit: Duration,
        origin: Instant,
    ) -> Result<Self, LoadError> {
        let mut questions = Vec::new();
        for (name, numbers) in watched {
            let request = |command: &str, key| {
                let word = Argument::One(vec![ArgumentPart::Text(command.to_owned())]);
                let operation = Operation::new(command, vec![word, name.clone()], Effect::Other);
                let (mut draws, mut out) = (Stream::new(0, 0, 0, 0), Vec::new());
                Encoder::without_values(keys, &operation).append_of(key, &mut draws, &mut out);
                out
            };
            questions.extend(numbers.clone().map(|key| Questions {
                of_type: request("TYPE", key),
                of_length: COMMANDS.map(|(kind, command)| (kind, request(command, key))),
            }));
        }
        let (peak, (running, ended)) = (Arc::<AtomicU64>::default(), channel());
        let (mut access, shared) = (access.clone(), Arc::clone(&peak));
        // Otherwise each sample would count as an access, and change which keys are evicted.
        access
            .login_commands
            .push(LoginCommand::optional(&["CLIENT", "NO-TOUCH", "ON"]));
        let thread = thread::Builder::new().name("lengths".to_owned());
        let thread =
            thread.spawn(move || sample(&access, &questions, (limit, origin), &shared, &ended))?;
        Ok(Self {
            peak,
            running,
            thread,
        })
    }

    /// The highest length so far.
    pub fn peak(&self) -> u64 {
        self.peak.load(Ordering::Relaxed)
    }

    /// Takes a last sample, and returns an error if that fails.
    pub fn finish(self) -> Result<Lengths, LoadError> {
        drop(self.running);
        self.thread.join().map_err(|_| LoadError::Cancelled)?
    }
}

/// The lengths over time, in limited memory.
#[derive(Default)]
struct History {
    samples: Vec<(f64, u64)>,
    /// Samples that follow each other sooner are merged.
    distance_s: f64,
}

impl History {
    fn add(&mut self, at_s: f64, length: u64) {
        match self.samples.last_mut() {
            Some((last_s, highest)) if at_s - *last_s < self.distance_s => {
                *highest = length.max(*highest)
            }
            _ => self.samples.push((at_s, length)),
        }
        if self.samples.len() >= SAMPLES_MAX {
            self.distance_s = 2.0 * self.distance_s.max(INTERVAL.as_secs_f64());
            for (at_s, length) in std::mem::take(&mut self.samples) {
                self.add(at_s, length);
            }
        }
    }
}

/// Samples until the phase has `ended`. All but the last sample may fail, as they do during a failover.
fn sample(
    access: &Access,
    questions: &[Questions],
    (limit, origin): (Duration, Instant),
    peak: &AtomicU64,
    ended: &Receiver<()>,
) -> Result<Lengths, LoadError> {
    let mut history = History::default();
    let runtime = runtime()?;
    let (mut kept, mut is_last) = (None, false);
    loop {
        let ask = async {
            let mut pipe = match kept.take() {
                Some(pipe) => pipe,
                None => PipelinedConnection::open(access).await?,
            };
            let length = longest(&mut pipe, questions).await?;
            peak.fetch_max(length, Ordering::Relaxed);
            kept = Some(pipe);
            Ok(length)
        };
        let length = runtime.block_on(async { timeout(limit, ask).await });
        let length: Result<u64, LoadError> = length.unwrap_or(Err(LoadError::Timeout(limit)));
        let at_s = origin.elapsed().as_secs_f64();
        if is_last {
            let last = length?;
            history.samples.push((at_s, last));
            return Ok(Lengths {
                peak: peak.load(Ordering::Relaxed),
                last,
                samples: history.samples,
            });
        }
        if let Ok(length) = length {
            history.add(at_s, length);
        }
        is_last = ended.recv_timeout(INTERVAL) != Err(RecvTimeoutError::Timeout);
    }
}

async fn longest(
    pipe: &mut PipelinedConnection,
    questions: &[Questions],
) -> Result<u64, LoadError> {
    let of_types: Vec<u8> = questions
        .iter()
        .flat_map(|key| &key.of_type)
        .copied()
        .collect();
    let (mut asked, mut of_lengths) = (questions.iter(), Vec::new());
    let mut take_type = |answer: Answer<'_>| {
        let mut known = asked
            .next()
            .ok_or(LoadError::UnexpectedReply)?
            .of_length
            .iter();
        let found = known.find(|(kind, _)| kind.as_bytes() == answer.text.trim_ascii_end());
        of_lengths.extend(found.map(|(_, request)| request.as_slice()));
        answer.unless_refused()
    };
    pipe.exchange(&of_types, questions.len() as u64, &mut take_type)
        .await?;
    let mut longest = 0;
    let mut take_length = |answer: Answer<'_>| {
        longest = longest.max(answer.number().unwrap_or(0));
        answer.unless_refused()
    };
    pipe.exchange(
        &of_lengths.concat(),
        of_lengths.len() as u64,
        &mut take_length,
    )
    .await?;
    Ok(longest)
}
