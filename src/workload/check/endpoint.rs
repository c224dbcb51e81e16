//! The settings of a server that is already running: TLS, password and permissions.

use std::path::PathBuf;

use crate::context::Context;
use crate::from_yaml::Spanned;
use crate::problem::Span;
use crate::syntax::{Endpoint, Permission, TlsSettings};
use crate::target_url;
use cachebench_model::plan::{self, Address, Authority, Identity, Tls, Verification};

/// Converts the settings of an `endpoint` target to the form of the plan. The result is none if the server's URL is
/// missing or wrong.
pub(super) fn endpoint(written: &Endpoint, cx: &Context<'_>) -> Option<plan::Endpoint> {
    let mut endpoint = written.url.get()?.0.clone();
    if let Some((protocol, span)) = written.protocol.get() {
        if ![*protocol, plan::Protocol::default()].contains(&endpoint.protocol) {
            cx.report(span, "`url` names another protocol; remove one of them");
        }
        endpoint.protocol = *protocol;
    }
    endpoint.cluster = written.cluster.value();
    endpoint.client_name = written.client_name.value();
    if let Some((name, span)) = written.client_name.get()
        && !name.chars().all(|letter| letter.is_ascii_graphic())
    {
        let message =
            format!("`{name}` is not a valid client name; use ASCII characters without spaces");
        cx.report(span, message);
    }
    if let Some((name, span)) = written.password_env.get() {
        check_password(&endpoint, name, span, cx);
        name.clone_into(&mut endpoint.password_env);
    }
    if let Some((settings, span)) = written.tls.get() {
        match &mut endpoint.tls {
            Tls::On(tls) if **tls != plan::TlsSettings::default() => {
                let message = "`url` contains TLS settings too; write all of them in `tls`";
                cx.report(span, message);
            }
            Tls::On(tls) => **tls = self::tls(settings, span, cx),
            Tls::Off => cx.report(
                span,
                "`tls` has no effect without an encrypted connection; write rediss:// in `url`, or remove `tls`",
            ),
        }
    }
    let allowed = written.allow.value();
    for permission in allowed.iter().filter_map(Spanned::get) {
        permission.0.grant(&mut endpoint);
    }
    Some(endpoint)
}

/// Gives the server from the command line the settings of the `endpoint` in the file that its URL does not replace.
/// Permissions are not among them, because they were given for another server.
pub(super) fn inherit(option: &mut plan::Endpoint, written: &plan::Endpoint, shares_tls: bool) {
    option.cluster =
        written.cluster && !matches!(option.deployment.servers, plan::Servers::Sentinel(_));
    option.protocol = written.protocol;
    option.client_name.clone_from(&written.client_name);
    let has_own_password = !option.password.is_empty() || !option.password_env.is_empty();
    if !has_own_password && !written.password_env.is_empty() {
        option.password_env.clone_from(&written.password_env);
        if option.user.is_empty() {
            option.user.clone_from(&written.user);
        }
    }
    // Certificates belong to a host, and `verify: none` must not spread to another one. The options of `bench` are for all its servers.
    let is_same_host = matches!(
        (option.address.clone(), written.address.clone()),
        (Address::Tcp { host, .. }, Address::Tcp { host: other, .. }) if host == other
    );
    if (is_same_host || shares_tls)
        && option.tls == Tls::On(Box::default())
        && written.tls != Tls::Off
    {
        option.tls = written.tls.clone();
    }
}

impl Permission {
    /// Grants cachebench this permission on the server, such as the one to send CONFIG SET.
    pub(crate) fn grant(self, endpoint: &mut plan::Endpoint) {
        match self {
            Permission::Flush => endpoint.allow_flush = true,
            Permission::Config => endpoint.allow_config = true,
            Permission::Cluster => endpoint.allow_cluster = true,
            // The plan keeps these permissions.
            Permission::Evict
            | Permission::Overwrite
            | Permission::Scripts
            | Permission::Modules => {}
        }
    }
}

fn check_password(endpoint: &plan::Endpoint, name: &str, span: Span, cx: &Context<'_>) {
    if !target_url::is_variable_name(name) {
        cx.report(span, "`password_env` takes the name of an environment variable; write one such as CACHE_PASSWORD");
    }
    if !endpoint.password.is_empty() || !endpoint.password_env.is_empty() {
        let message = "`url` contains a password although `password_env` names another one; remove the password from `url`, or \
            remove `password_env`";
        cx.report(span, message);
    }
}

fn tls(written: &TlsSettings, span: Span, cx: &Context<'_>) -> plan::TlsSettings {
    let file = |file: &Spanned<String>| file.get().map(|(file, _)| PathBuf::from(file));
    let identity = match (file(&written.certificate), file(&written.key)) {
        (None, None) => Identity::None,
        (Some(certificate), Some(key)) => Identity::Files { certificate, key },
        _ => {
            let message = "a client certificate needs both `certificate` and `key`; add the missing one, or remove the other";
            cx.report(span, message);
            Identity::None
        }
    };
    let verification = written.verify.value();
    if let (Some(span), Verification::None) = (written.ca.span(), verification) {
        let message = "`ca` has no effect with verify: none, which accepts any certificate; remove `ca`, or remove verify: none";
        cx.report(span, message);
    }
    plan::TlsSettings {
        authority: file(&written.ca).map_or(Authority::System, Authority::File),
        identity,
        server_name: written.server_name.value(),
        verification,
    }
}
