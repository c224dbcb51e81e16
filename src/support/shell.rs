//! Quotes the arguments of printed commands, so that users can paste them into a shell.

use std::path::Path;

/// Quotes `word` if the shell would otherwise split or expand it.
pub fn word(word: &str) -> String {
    let is_plain =
        |character: char| character.is_ascii_alphanumeric() || "-_./:=@%+,".contains(character);
    if !word.is_empty() && word.chars().all(is_plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', "'\\''"))
    }
}

/// Like [`word`], and keeps a name such as `-a.json` from being read as an option. `-` alone means stdin.
pub fn path(path: impl AsRef<Path>) -> String {
    let path = path.as_ref().to_string_lossy();
    if path.starts_with('-') && path != "-" {
        word(&format!("./{path}"))
    } else {
        word(&path)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_path_stays_one_argument() {
        for (path, argument) in [
            ("plan/sale.yaml", "plan/sale.yaml"),
            ("Jo's $plan", r"'Jo'\''s $plan'"),
            ("-a.json", "./-a.json"),
            ("-", "-"),
        ] {
            assert_eq!(super::path(path), argument);
        }
    }
}
