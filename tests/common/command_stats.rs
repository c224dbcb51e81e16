//! Reads INFO commandstats, which tells what a server has received independently of what cachebench has counted.

use std::collections::BTreeMap;

use super::Server;

/// Returns the figure `field`, such as `calls` or `rejected_calls`, of each command that the server has received.
pub(crate) fn command_stats(
    connection: &mut redis::Connection,
    field: &str,
) -> BTreeMap<String, u64> {
    let text = redis::cmd("INFO")
        .arg("commandstats")
        .query::<String>(connection);
    let count = |line: &str| {
        let (name, figures) = line.strip_prefix("cmdstat_")?.split_once(':')?;
        let mut figures = figures.split(',');
        let figure = figures.find_map(|figure| figure.strip_prefix(field)?.strip_prefix('='));
        let count = figure.and_then(|figure| figure.parse().ok());
        Some((name.to_owned(), count.expect("a number in the field")))
    };
    text.expect("INFO").lines().filter_map(count).collect()
}

impl Server {
    /// Returns how often the server has executed each command.
    pub(crate) fn all_calls(&self) -> BTreeMap<String, u64> {
        command_stats(&mut self.connect(), "calls")
    }

    /// Returns how often the server has executed `command`.
    pub(crate) fn calls(&self, command: &str) -> u64 {
        self.all_calls().get(command).copied().unwrap_or(0)
    }
}
