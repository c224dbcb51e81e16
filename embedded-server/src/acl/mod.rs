//! Access control lists: users, their passwords, and the commands, keys and channels that they may use.
//!
//! The rules of a [`User`] come from ACL SETUSER, from the configuration file or from the ACL file. They are compiled into a
//! bit set of commands and into patterns of keys and channels. A user is immutable: a change creates a new one, which replaces
//! the old one for all of its clients. Commands of a user with all permissions are not checked.

pub(crate) mod file;
mod log;
mod login;
mod password;
mod rule;
mod selector;
mod user;
mod user_directive;
mod users;

pub use file::{UsersError, read};
pub use log::{AclLog, Context, Entry, Reason};
pub use login::Login;
pub use rule::{RefusedRule, RuleError};
pub use selector::{Denial, Selector};
pub(crate) use user::DEFAULT_USER;
pub use user::{User, is_name};
pub use user_directive::DeclaredUser;
pub use users::Users;
