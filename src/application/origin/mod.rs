//! The database behind the cache: SQLite in this process, a PostgreSQL server that cachebench starts, one that is
//! already running, or one whose queries take a fixed time.
//!
//! The first two get the tables of a small [`shop`], whose product pages take a few milliseconds to query. An
//! application server reaches the database through a [`Pool`] of connections.

mod error;
mod fixed;
mod page;
mod pool;
mod postgres;
mod queue;
mod shop;
mod sqlite;

use std::sync::Arc;
use std::time::Duration;

pub use error::OriginError;
use fixed::Fixed;
pub use page::Page;
pub(crate) use pool::WAITING_MAX;
pub use pool::{Answer, Pool};
pub use postgres::use_environment;

use cachebench_loadgen::StopFlag;
use cachebench_model::plan::{self, Database, KeySpace};
use postgres::Postgres;
use shop::{Calibration, Rows};
use sqlite::Sqlite;

/// A database that is ready for queries. A database that cachebench has started ends when this value is dropped.
#[derive(Debug)]
pub struct Origin {
    source: Source,
    /// The number of connections in each pool.
    connections: u32,
    name: String,
    calibration: Calibration,
    /// The PostgreSQL server that cachebench has started.
    _server: Option<postgres::Server>,
}

/// A place where sessions can be opened.
#[derive(Debug, Clone)]
enum Source {
    Sqlite(Arc<Sqlite>),
    Postgres(Arc<Postgres>),
    Fixed(Fixed),
}

/// One connection to a database. It is used by a single thread.
trait Session: Send {
    /// Queries the page of `key`.
    fn page(&mut self, key: u64) -> Result<Page, OriginError>;

    /// Changes the row of `key`, and returns its new version after the commit if the statement returns one.
    fn update(&mut self, key: u64) -> Result<Option<u64>, OriginError>;
}

impl Source {
    fn open(&self) -> Result<Box<dyn Session>, OriginError> {
        match self {
            Self::Sqlite(database) => Ok(Box::new(database.open()?)),
            Self::Postgres(database) => Ok(Box::new(database.open()?)),
            Self::Fixed(database) => Ok(Box::new(database.clone())),
        }
    }
}

impl Origin {
    /// Opens or starts the database. One that belongs to cachebench gets a shop with a product for each key of `keys`,
    /// and as many reviews as the query for a page needs to take the planned time. This can take a few seconds.
    ///
    /// A PostgreSQL server that cachebench starts ends with the thread that calls this function, so that it does not
    /// outlive cachebench.
    ///
    /// The rows depend only on `seed`, except for the number of reviews, which depends on the speed of the machine.
    pub fn start(
        plan: &plan::Origin,
        keys: &KeySpace,
        seed: u64,
        stop: &StopFlag,
    ) -> Result<Self, OriginError> {
        let (source, name, calibration, server) = match &plan.database {
            Database::Embedded { page_time } => {
                let database = Sqlite::create()?;
                let rows = Rows::new(keys.count, seed)?;
                let calibration = shop::build(&mut database.open()?, &rows, *page_time, stop)?;
                let source = Source::Sqlite(Arc::new(database));
                (source, sqlite::name(), calibration, None)
            }
            Database::Spawn { program, page_time } => {
                let rows = Rows::new(keys.count, seed)?;
                let server = postgres::Server::start(program, stop)?;
                let database = Arc::new(Postgres::shop(&server, keys));
                let mut session = database.connect()?;
                let calibration = shop::build(&mut session, &rows, *page_time, stop)?;
                let source = Source::Postgres(database);
                (source, session.name()?, calibration, Some(server))
            }
            &Database::Fixed {
                page_time,
                update_time,
                page_bytes,
            } => {
                let (database, calibration) =
                    Fixed::new(page_time, update_time, page_bytes as usize);
                (
                    Source::Fixed(database),
                    fixed::NAME.to_owned(),
                    calibration,
                    None,
                )
            }
            Database::Postgres {
                url,
                password,
                query,
                update,
                password_env: _,
            } => {
                let database = Arc::new(Postgres::own(url, password, query, update, keys)?);
                let mut session = database.open()?;
                let calibration = shop::measure_pages(&mut session, keys.count)?;
                let source = Source::Postgres(database);
                (source, session.name()?, calibration, None)
            }
        };

        Ok(Self {
            source,
            connections: plan.connections.max(1),
            name,
            calibration,
            _server: server,
        })
    }

    /// The name and version of the database, such as `SQLite 3.50.4`.
    #[must_use]
    pub fn describe(&self) -> String {
        self.name.clone()
    }

    /// The median time of a query for a page while the database had nothing else to do.
    #[must_use]
    pub fn measured_page_time(&self) -> Duration {
        self.calibration.page_time
    }

    /// The size in bytes of the largest page among those that were read when the database was prepared.
    #[must_use]
    pub fn page_bytes(&self) -> u64 {
        self.calibration.page_bytes as u64
    }

    /// A warning for the user if queries for pages take much longer or shorter than planned, or find no rows.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        self.calibration.warning()
    }

    /// Opens the connections of one application server.
    pub fn pool(&self) -> Result<Pool, OriginError> {
        Pool::open(&self.source, self.connections)
    }
}

impl Origin {
    pub fn has_rows(&self) -> bool {
        self.calibration.has_rows
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::Template;
    use cachebench_support::test_runtime::run;

    fn shop(connections: u32) -> Origin {
        let plan = plan::Origin {
            database: Database::Embedded {
                page_time: Duration::from_millis(1),
            },
            connections,
        };
        let keys = KeySpace {
            name: Template::numbered("product:"),
            count: 100,
            spaces: Vec::new(),
        };
        Origin::start(&plan, &keys, 7, &StopFlag::new()).unwrap()
    }

    #[test]
    fn an_update_changes_the_price_and_increments_the_version() {
        let pool = shop(2).pool().unwrap();
        run(async {
            let before = pool.page(42).await.result.unwrap();
            assert_eq!(before.version, Some(1));
            assert_eq!(pool.update(42).await.result.unwrap(), Some(2));
            let after = pool.page(42).await.result.unwrap();
            assert_eq!(after.version, Some(2));
            let price = |page: &Page| {
                let page: serde_json::Value = serde_json::from_slice(&page.body).unwrap();
                page["price"].as_u64().unwrap()
            };
            assert_ne!(price(&before), price(&after));
            assert_eq!(pool.page(41).await.result.unwrap().version, Some(1));
        });
    }

    #[test]
    fn callers_wait_for_a_free_connection() {
        let pool = shop(2).pool().unwrap();
        run(async {
            let mut callers = tokio::task::JoinSet::new();
            for key in 0..100 {
                let pool = pool.clone();
                callers.spawn(async move { pool.page(key).await });
            }
            let answers = callers.join_all().await;
            assert!(answers.iter().all(|answer| answer.result.is_ok()));
            // So many callers that most of them find both connections in use, even if a busy machine starts them slowly.
            let shortest = answers.iter().map(|answer| answer.took).min().unwrap();
            assert!(answers.iter().any(|answer| answer.waited >= shortest));
        });
    }

    #[test]
    fn callers_that_give_up_leave_the_connection_to_others() {
        let pool = shop(1).pool().unwrap();
        run(async {
            for key in 0..20 {
                let gives_up = tokio::time::timeout(Duration::ZERO, pool.page(key));
                let _ = gives_up.await;
            }
            assert!(pool.page(1).await.result.is_ok());
        });
    }

    #[test]
    fn a_missing_row_is_an_empty_page() {
        let pool = shop(1).pool().unwrap();
        assert_eq!(*run(pool.page(100)).result.unwrap().body, *b"[]");
        assert_eq!(run(pool.update(100)).result, Ok(None));
    }
}
