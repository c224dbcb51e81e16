//! The connection pool of an application server. Each connection has a thread of its own, and all of them take their
//! jobs from one queue.

use std::sync::Arc;
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use tokio::sync::oneshot;

use super::queue::Queue;
use super::{OriginError, Page, Session, Source};

/// The maximum number of requests that wait for a connection of one pool. Further requests fail at once, so that an
/// overloaded database does not fill the memory.
pub(crate) const WAITING_MAX: usize = 100_000;

/// Stack size of a connection's thread in bytes.
const STACK_BYTES: usize = 512 << 10;

/// The database connections of one application server. Clones share the same connections, which are closed when the
/// last clone is dropped.
#[derive(Debug, Clone)]
pub struct Pool(Arc<Jobs>);

/// The result of a query or an update, and how long it took.
#[derive(Debug, Clone)]
pub struct Answer<T> {
    /// The result, or the error of the database.
    pub result: Result<T, OriginError>,
    /// How long the request waited for a free connection.
    pub waited: Duration,
    /// How long the database took to answer. If a lost connection had to be opened again, that time is included.
    pub took: Duration,
}

impl Answer<Page> {
    /// The same answer with only the version of the page.
    pub(crate) fn version(&self) -> Answer<Option<u64>> {
        Answer {
            result: self.result.clone().map(|page| page.version),
            waited: self.waited,
            took: self.took,
        }
    }
}

#[derive(Debug)]
struct Jobs(Arc<Queue<Job>>);

impl Drop for Jobs {
    fn drop(&mut self) {
        self.0.close();
    }
}

#[derive(Debug)]
struct Job {
    key: u64,
    queued: Instant,
    kind: Kind,
}

#[derive(Debug)]
enum Kind {
    Page(oneshot::Sender<Answer<Page>>),
    Update(oneshot::Sender<Answer<Option<u64>>>),
}

impl Pool {
    /// Opens `connections` connections to the database. If one of them fails, the others are closed again.
    pub(super) fn open(source: &Source, connections: u32) -> Result<Self, OriginError> {
        let pool = Self(Arc::new(Jobs(Arc::new(Queue::new(WAITING_MAX)))));
        let (ready, opened) = mpsc::channel();
        for _ in 0..connections {
            let queue = Arc::clone(&pool.0.0);
            let ready = ready.clone();
            let mut connection = Connection {
                source: source.clone(),
                session: None,
            };
            let serve = move || {
                let result = connection.session().map(|_| ());
                let is_open = result.is_ok();
                let _ = ready.send(result);
                drop(ready);
                if is_open {
                    connection.serve(&queue);
                }
            };
            thread::Builder::new()
                .name("database".to_owned())
                .stack_size(STACK_BYTES)
                .spawn(serve)
                .map_err(|source| OriginError::system("starting a thread", &source))?;
        }
        drop(ready);
        opened.iter().collect::<Result<Vec<()>, _>>()?;
        Ok(pool)
    }

    /// Queries the page of `key`. If the returned future is dropped before a connection is free, there is no query.
    pub async fn page(&self, key: u64) -> Answer<Page> {
        self.ask(key, Kind::Page).await
    }

    /// Changes the row of `key`, and returns its new version after the commit. The version is absent if the user's
    /// statement returns none.
    pub async fn update(&self, key: u64) -> Answer<Option<u64>> {
        self.ask(key, Kind::Update).await
    }

    async fn ask<T>(&self, key: u64, kind: fn(oneshot::Sender<Answer<T>>) -> Kind) -> Answer<T> {
        let (reply, answer) = oneshot::channel();
        let queued = Instant::now();
        let job = Job {
            key,
            queued,
            kind: kind(reply),
        };
        let error = if self.0.0.push(job) {
            match answer.await {
                Ok(answer) => return answer,
                Err(_) => OriginError::Connection("the connection pool has been closed".to_owned()),
            }
        } else {
            OriginError::TooManyWaiting(WAITING_MAX)
        };
        Answer {
            result: Err(error),
            waited: queued.elapsed(),
            took: Duration::ZERO,
        }
    }
}

/// A connection that is opened again after it was lost.
struct Connection {
    source: Source,
    session: Option<Box<dyn Session>>,
}

impl Connection {
    /// Answers requests until the queue is closed.
    fn serve(mut self, queue: &Queue<Job>) {
        while let Some(Job { key, queued, kind }) = queue.pop() {
            match kind {
                Kind::Page(reply) => self.answer(queued, reply, |session| session.page(key)),
                Kind::Update(reply) => self.answer(queued, reply, |session| session.update(key)),
            }
        }
    }

    fn answer<T>(
        &mut self,
        queued: Instant,
        reply: oneshot::Sender<Answer<T>>,
        ask: impl FnOnce(&mut dyn Session) -> Result<T, OriginError>,
    ) {
        if reply.is_closed() {
            return;
        }
        let began = Instant::now();
        let result = self.session().and_then(ask);
        if let Err(OriginError::Connection(_)) = result {
            self.session = None;
        }
        // The caller may have given up during the query.
        let _ = reply.send(Answer {
            result,
            waited: began.duration_since(queued),
            took: began.elapsed(),
        });
    }

    fn session(&mut self) -> Result<&mut dyn Session, OriginError> {
        let session = match self.session.take() {
            Some(session) => session,
            None => self.source.open()?,
        };
        Ok(self.session.insert(session).as_mut())
    }
}
