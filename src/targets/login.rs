//! Finds out how to log in to an external server where its address leaves that open.

use super::error::TargetError;
use super::external::reach;
use cachebench_loadgen::{LoadError, StopFlag};
use cachebench_model::plan::{Endpoint, Protocol, Timeouts};

/// Completes the login of an endpoint without a password. `fallback` is the password for all servers, if the user has set one.
///
/// In `redis://WORD@host`, redis-cli takes the word for a password and client libraries take it for a user, so the server is asked.
/// A server that needs no password would reject `fallback`, and does not get it.
pub fn complete(endpoint: &mut Endpoint, fallback: Option<String>, timeouts: &Timeouts) {
    if !endpoint.user.is_empty() {
        if accepts(endpoint, &endpoint.user, timeouts) == Some(true) {
            endpoint.password = std::mem::take(&mut endpoint.user);
        } else {
            endpoint.password = fallback.unwrap_or_default();
        }
    } else if let Some(fallback) = fallback
        && accepts(endpoint, "", timeouts) == Some(false)
    {
        endpoint.password = fallback;
    }
}

/// Sets a password from outside the URL. If `redis://WORD@host` has the same word, the server is asked whether that is a user.
pub fn set_password(endpoint: &mut Endpoint, password: String, timeouts: &Timeouts) {
    if endpoint.password.is_empty() && !password.is_empty() && endpoint.user == password {
        complete(endpoint, Some(password), timeouts);
    } else {
        endpoint.password = password;
    }
}

/// Takes its password from a server that needs none, and would reject it.
pub fn drop_needless_password(endpoint: &mut Endpoint, timeouts: &Timeouts) {
    let is_of_default_user = endpoint.user.is_empty() && !endpoint.password.is_empty();
    if is_of_default_user && accepts(endpoint, "", timeouts) == Some(true) {
        endpoint.password.clear();
        endpoint.password_env.clear();
    }
}

/// Whether the server serves the default user with `password`. The result is none if it cannot be reached, which the next connection
/// will report.
fn accepts(endpoint: &Endpoint, password: &str, timeouts: &Timeouts) -> Option<bool> {
    let attempt = Endpoint {
        password: password.to_owned(),
        tls: endpoint.tls.clone(),
        // HELLO accepts any password if the default user has none.
        protocol: Protocol::Resp2,
        client_name: String::new(),
        further_addresses: endpoint.further_addresses.clone(),
        deployment: endpoint.deployment.clone(),
        ..Endpoint::at(endpoint.address.clone())
    };
    match reach(&attempt, timeouts, &StopFlag::default()) {
        Ok(_) => Some(true),
        Err(TargetError::Drive(LoadError::Refused { .. })) => Some(false),
        Err(_) => None,
    }
}
