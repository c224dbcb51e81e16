//! What the user reads after a panic.

use std::io::Write as _;
use std::sync::Once;

/// Follows the first panic of the process with a request to report it.
pub(super) fn ask_on_panic() {
    static INSTALLED: Once = Once::new();
    static ASKED: Once = Once::new();
    INSTALLED.call_once(|| {
        let print_panic = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            print_panic(panic);
            super::memory_limit::end_if_exhausted();
            // The panicking thread may hold the locks of `terminal`.
            ASKED.call_once(|| _ = writeln!(std::io::stderr(), "{}", request()));
        }));
    });
}

fn request() -> String {
    format!(
        "error: this is a bug in cachebench {} ({}), not a mistake of yours. Please report it with these lines, your command and its \
         input files, without passwords.",
        env!("CARGO_PKG_VERSION"),
        cachebench_support::system::description()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const IN_CHILD: &str = "CACHEBENCH_TEST_PANIC";

    /// The hook belongs to the whole process, so the test starts itself again.
    #[test]
    fn a_panic_is_called_a_bug() {
        if std::env::var_os(IN_CHILD).is_some() {
            ask_on_panic();
            panic!("on purpose");
        }
        let mut child = std::process::Command::new(std::env::current_exe().unwrap());
        child
            .args(["--nocapture", "a_panic_is_called_a_bug"])
            .env(IN_CHILD, "1");
        let said = String::from_utf8(child.output().unwrap().stderr).unwrap();
        let (panic, request) = said.split_once("this is a bug in cachebench").unwrap();
        assert!(
            panic.contains("on purpose") && request.contains("your command"),
            "{said}"
        );
    }
}
