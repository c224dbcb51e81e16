//! Fills the shop on a PostgreSQL server that belongs to cachebench.

use std::io::Write as _;

use super::PostgresSession;
use super::advice::statement_error;
use crate::origin::OriginError;
use crate::origin::shop::{Rows, Shop};
use cachebench_loadgen::StopFlag;

/// The tables. The index on reviews contains the stars, so that a query does not need the table itself.
const TABLES: &str = "
    BEGIN;
    CREATE TABLE products (id bigint PRIMARY KEY, category bigint NOT NULL, name text NOT NULL, description text NOT NULL);
    CREATE TABLE prices (product bigint PRIMARY KEY, cents bigint NOT NULL, version bigint NOT NULL);
    CREATE TABLE stock (product bigint PRIMARY KEY, pieces bigint NOT NULL);
    CREATE TABLE reviews (product bigint, number integer, stars integer NOT NULL, PRIMARY KEY (product, number) INCLUDE (stars));
";

impl Shop for PostgresSession {
    fn create(&mut self, rows: &Rows, stop: &StopFlag) -> Result<(), OriginError> {
        self.fill(TABLES)?;
        self.copy("products", rows, stop, |id, lines| {
            let product = rows.product(id);
            let _ = writeln!(
                lines,
                "{id}\t{}\t{}\t{}",
                product.category, product.name, product.description
            );
        })?;
        self.copy("prices", rows, stop, |id, lines| {
            let _ = writeln!(lines, "{id}\t{}\t1", rows.product(id).cents);
        })?;
        self.copy("stock", rows, stop, |id, lines| {
            let _ = writeln!(lines, "{id}\t{}", rows.product(id).pieces);
        })?;
        self.fill("CREATE INDEX ON products (category, id); COMMIT")?;
        self.fill("ANALYZE")?;
        self.prepare()
    }

    fn review(&mut self, rows: &Rows, mean: u64, stop: &StopFlag) -> Result<(), OriginError> {
        self.fill("BEGIN; TRUNCATE reviews")?;
        self.copy("reviews", rows, stop, |id, lines| {
            for (review, stars) in rows.stars(id, mean).enumerate() {
                let _ = writeln!(lines, "{id}\t{review}\t{stars}");
            }
        })?;
        self.fill("COMMIT")?;
        self.fill("ANALYZE reviews")
    }
}

impl PostgresSession {
    fn fill(&mut self, sql: &str) -> Result<(), OriginError> {
        let result = self.wire.run(sql);
        result
            .map(drop)
            .map_err(|failure| statement_error("creating the shop", &failure))
    }

    /// Copies the lines that `write` appends for each product into a table that is new or empty. The rows count as old
    /// at once (FREEZE), so that no query has to check whether they are visible.
    fn copy(
        &mut self,
        table: &str,
        rows: &Rows,
        stop: &StopFlag,
        write: impl Fn(u64, &mut Vec<u8>),
    ) -> Result<(), OriginError> {
        let mut id = 0;
        let lines = |lines: &mut Vec<u8>| {
            write(id, lines);
            id += 1;
            id < rows.products() && !stop.is_stopped()
        };
        let result = self
            .wire
            .copy(&format!("COPY {table} FROM STDIN (FREEZE)"), lines);
        result.map_err(|failure| statement_error("creating the shop", &failure))?;
        if stop.is_stopped() {
            Err(OriginError::Stopped)
        } else {
            Ok(())
        }
    }
}
