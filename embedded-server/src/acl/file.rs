//! The ACL file, which has one user per line. A file with an error is not loaded at all.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::{fs, process};

use thiserror::Error;

use super::rule::{RefusedRule, RuleError, merged_selectors};
use super::user::{User, is_name};
use crate::system::{replace_file, text_file};

/// When the list of errors has this many bytes, the rest of the file is not checked. It is hardly an ACL file then.
const MISTAKES_BYTES_MAX: usize = 8 * 1024;

/// Why the ACL users cannot be loaded.
#[derive(Debug, Error)]
pub enum UsersError {
    /// The ACL file cannot be read.
    #[error("Error loading ACLs, opening file '{}': {error}", path.display())]
    Unread {
        /// The path of the ACL file.
        path: PathBuf,
        /// The error of the operating system.
        error: io::Error,
    },
    /// The ACL file contains errors. The message lists all of them.
    #[error(
        "{0}WARNING: ACL errors detected, no change to the previously active ACL rules was performed"
    )]
    Mistakes(String),
    /// A user in the configuration file has an invalid rule.
    #[error(transparent)]
    Declared(#[from] RefusedRule),
    /// Users are defined both in the configuration file and in the ACL file.
    #[error(
        "users are defined both in the configuration file and in the ACL file; remove them from one of the two"
    )]
    Twice,
}

/// A map from the names of ACL users to the users.
pub(crate) type ByName = BTreeMap<Vec<u8>, User>;

/// Reads the ACL file at `path`.
pub(crate) fn load(path: &Path, all_channels: bool) -> Result<ByName, UsersError> {
    let text = fs::File::open(path)
        .and_then(text_file::read)
        .map_err(|error| UsersError::Unread {
            path: path.to_owned(),
            error,
        })?;
    read(&text, &path.to_string_lossy(), all_channels)
}

/// Parses an ACL file: lines of the form `user NAME RULE...`, and empty lines. `name` is the path for error messages.
///
/// # Errors
/// [`UsersError::Mistakes`] with all errors of the file.
pub fn read(text: &[u8], name: &str, all_channels: bool) -> Result<ByName, UsersError> {
    if text.contains(&0) {
        let mistake = format!("{name}: {}; save it as UTF-8. ", text_file::NO_TEXT);
        return Err(UsersError::Mistakes(mistake));
    }
    let (mut users, mut mistakes) = (ByName::new(), String::new());
    for (index, line) in text.split(|byte| *byte == b'\n').enumerate() {
        if mistakes.len() > MISTAKES_BYTES_MAX {
            mistakes += "The remaining lines were not checked. ";
            break;
        }
        let place = format!("{name}:{}", index + 1);
        let line = line.trim_ascii();
        let words: Vec<&[u8]> = line.split(|byte| *byte == b' ').collect();
        match words.as_slice() {
            [b""] => {}
            [b"user", user, rules @ ..] => {
                let shown = String::from_utf8_lossy(user);
                if !is_name(user) {
                    mistakes +=
                        &format!("'{place}: username '{shown}' contains invalid characters. ");
                } else if users.contains_key(*user) {
                    mistakes += &format!(
                        "WARNING: Duplicate user '{shown}' found on line {}. ",
                        index + 1
                    );
                } else {
                    let mut user = User::new(user, all_channels);
                    for reason in apply(&mut user, rules, all_channels) {
                        mistakes += &format!("{place}: {reason}. ");
                    }
                    users.insert(user.name.clone(), user);
                }
            }
            _ => {
                mistakes +=
                    &format!("{place} should start with user keyword followed by the username. ");
            }
        }
    }
    if mistakes.is_empty() {
        Ok(users)
    } else {
        Err(UsersError::Mistakes(mistakes))
    }
}

/// Applies ACL rules to a user, and returns the errors of the invalid rules.
fn apply(user: &mut User, rules: &[&[u8]], all_channels: bool) -> Vec<RuleError> {
    match merged_selectors(rules) {
        Err(refused) => vec![refused.reason],
        Ok(rules) => rules
            .iter()
            .filter_map(|rule| user.apply(rule.trim_ascii(), all_channels).err())
            .collect(),
    }
}

/// Writes the users to the ACL file at `path`. If that is a symbolic link, the file that it points to is replaced.
pub(crate) fn save<'a>(path: &Path, users: impl Iterator<Item = &'a User>) -> io::Result<()> {
    let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let mut text = Vec::new();
    for user in users {
        text.extend(user.describe());
        text.push(b'\n');
    }
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let draft = format!("{name}-{}", process::id());
    replace_file::replace(&path, (&draft, ".tmp"), |file| file.write_all(&text)).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_mistake_is_told_with_its_line() {
        let text =
            b"user a on >x ~a* +get\n\nuser b +nix foo\nuser a on\n# no comments\nuser c (+get\n";
        let error = read(text, "users.acl", false).unwrap_err().to_string();
        assert_eq!(
            error,
            "users.acl:3: Unknown command or category name in ACL. users.acl:3: Syntax error. \
             WARNING: Duplicate user 'a' found on line 4. \
             users.acl:5 should start with user keyword followed by the username. \
             users.acl:6: Unmatched parenthesis in selector definition. \
             WARNING: ACL errors detected, no change to the previously active ACL rules was performed"
        );
    }

    #[test]
    fn what_is_saved_reads_back_the_same() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("users.acl");
        let text = b"user a on >x %R~a* +@all -@admin +config|get (~b* &c* +set)\r\nuser b nopass (~b +get) (~c +set)\n";
        let users = read(text, "", false).unwrap();
        assert_eq!(users.len(), 2);
        save(&path, users.values()).unwrap();
        assert_eq!(load(&path, false).unwrap(), users);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
        let missing = load(&folder.path().join("nix"), false).unwrap_err();
        assert!(
            missing
                .to_string()
                .starts_with("Error loading ACLs, opening file '")
        );
    }
}
