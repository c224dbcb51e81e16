//! Runs the futures of unit tests with a time limit, so that a lost wake-up fails a test instead of blocking it.

use std::time::Duration;

/// Long enough for a busy machine. Only a test that hangs reaches it.
pub const LIMIT: Duration = Duration::from_secs(120);

pub fn run<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    runtime.unwrap().block_on(limited(future))
}

pub async fn limited<T>(future: impl Future<Output = T>) -> T {
    let ended = tokio::time::timeout(LIMIT, future).await;
    ended.expect("the expected event did not happen")
}
