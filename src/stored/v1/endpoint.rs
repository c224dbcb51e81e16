//! Migrates a running server. Version 1 has room for one Redis server, so any other deployment is a URL in the place of its host.

use serde_json::{Value, json};

use crate::json::set;
use cachebench_support::url::{Url, decoded_or_literal, host_and_port};

pub(super) fn migrate(endpoint: &mut Value) {
    let host = endpoint.pointer("/address/tcp/host");
    let host = host.and_then(Value::as_str).unwrap_or_default().to_owned();
    if let Some(url) = Url::split(&host)
        && let Some([first, further @ ..]) = addresses(&url).as_deref()
    {
        set(endpoint, "address", first.clone());
        set(endpoint, "further_addresses", further);
        let deployment = json!({ "wire": wire(&url), "servers": servers(&url) });
        set(endpoint, "deployment", deployment);
    }
}

fn addresses(url: &Url<'_>) -> Option<Vec<Value>> {
    if url.hosts.is_empty() {
        return Some(vec![json!({ "unix": decoded_or_literal(url.path) })]);
    }
    url.hosts.split(',').map(tcp_address).collect()
}

fn tcp_address(address: &str) -> Option<Value> {
    let (host, port) = host_and_port(address)?;
    let port: u16 = port.parse().ok()?;
    Some(json!({ "tcp": { "host": host.replacen("%25", "%", 1), "port": port } }))
}

fn setting<'a>(url: &Url<'a>, wanted: &str) -> Option<&'a str> {
    let (_, value) = url.settings().find(|(name, _)| *name == wanted)?;
    Some(value)
}

fn wire(url: &Url<'_>) -> String {
    if !url.scheme.starts_with("memcached") {
        return "resp".to_owned();
    }
    match setting(url, "protocol") {
        Some(protocol) => format!("memcached_{protocol}"),
        None => "memcached".to_owned(),
    }
}

/// The password of Sentinels is left out, because no file may have it.
fn servers(url: &Url<'_>) -> Value {
    if url.scheme.ends_with("+sentinel") {
        let name = decoded_or_literal(url.path.trim_matches('/'));
        let user = decoded_or_literal(setting(url, "sentinel_username").unwrap_or_default());
        json!({ "sentinel": { "name": name, "user": user } })
    } else if url.hosts.contains(',') {
        let hashing = setting(url, "hashing").unwrap_or("ketama");
        let usual_hash = if hashing == "modulo" { "crc32a" } else { "md5" };
        let hash = setting(url, "hash").unwrap_or(usual_hash);
        json!({ "sharded": { "hashing": hashing, "hash": hash } })
    } else {
        json!("plain")
    }
}
