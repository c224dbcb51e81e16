//! The set of all ACL users.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::file::ByName;
use super::login::Login;
use super::user::{DEFAULT_USER, User};

/// All ACL users of a server. The default user always exists.
#[derive(Debug)]
pub struct Users {
    pub(crate) by_name: BTreeMap<Vec<u8>, Rc<User>>,
    /// The ACL user of new clients, and whether new clients are authenticated at once.
    pub(crate) first: Login,
    /// The password that `requirepass` has last given to the default user.
    pub(crate) requirepass: Vec<u8>,
}

impl Default for Users {
    fn default() -> Self {
        Self::new(ByName::new())
    }
}

impl Users {
    /// Creates the set of ACL users. If `users` contains no default user, one with all permissions is added.
    pub(crate) fn new(mut users: ByName) -> Self {
        let default = users.remove(DEFAULT_USER);
        let default = Rc::new(default.unwrap_or_else(|| User::unrestricted(DEFAULT_USER)));
        let others = users.into_iter().map(|(name, user)| (name, Rc::new(user)));
        let mut by_name: BTreeMap<_, _> = others.collect();
        by_name.insert(DEFAULT_USER.to_vec(), Rc::clone(&default));
        Self {
            by_name,
            first: Login::of_new_client(default),
            requirepass: Vec::new(),
        }
    }

    /// Finds an ACL user by name.
    #[must_use]
    pub fn get(&self, name: &[u8]) -> Option<&Rc<User>> {
        self.by_name.get(name)
    }

    /// All ACL users, sorted by name.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &User> {
        self.by_name.values().map(AsRef::as_ref)
    }

    /// The ACL user of new clients, and whether new clients are authenticated at once.
    #[must_use]
    pub(crate) fn first_login(&self) -> &Login {
        &self.first
    }

    /// Whether new clients have to authenticate.
    #[must_use]
    #[inline]
    pub(crate) fn requires_password(&self) -> bool {
        !self.first.is_authenticated
    }

    /// Whether the default user needs no password.
    #[must_use]
    pub(crate) fn default_needs_no_password(&self) -> bool {
        self.first.user.needs_no_password
    }

    /// Whether the default user is the only one and has all permissions, so that only `requirepass` matters.
    #[must_use]
    pub(crate) fn has_only_default_user(&self) -> bool {
        let mut plain = User::unrestricted(DEFAULT_USER);
        plain.set_password(&self.requirepass);
        self.by_name.len() == 1 && *self.first.user == plain
    }

    pub(crate) fn insert(&mut self, user: User) -> Rc<User> {
        let user = Rc::new(user);
        if user.name == DEFAULT_USER {
            self.first = Login::of_new_client(Rc::clone(&user));
        }
        self.by_name.insert(user.name.clone(), Rc::clone(&user));
        user
    }
}
