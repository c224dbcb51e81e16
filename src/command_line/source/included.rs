//! Reads the configuration files that a workload names in the directive `include`.

use cachebench_model::plan::Variant;
use std::path::Path;

use embedded_server::config;

use crate::command_line::serve;
use cachebench_model::plan::{Capacity, Directive, Target};
use cachebench_support::input::BadInput;
use cachebench_targets::directive_support;
use cachebench_workload::POLICY;

const INCLUDE: &str = "include";
const MAXMEMORY: &str = "maxmemory";

/// The beginnings of the names of the directives that are taken from a file. Their values are numbers or fixed words, so no password or
/// other text of the file reaches the results. Ports, folders, users and masters belong to the server for which the file was written.
#[rustfmt::skip]
const TAKEN: [&str; 22] = [
    MAXMEMORY, "memory-like", "lfu-", "lru-", "lazyfree-", "active", "hz", "dynamic-hz", "hash-max-", "list-", "set-max-", "zset-max-",
    "stream-node-", "hll-", "appendonly", "appendfsync", "auto-aof-", "save", "io-threads", "databases", "maxclients", "client-output-",
];

/// Puts the directives of included files into `variant`. With `has_default_policy`, its policy gives way to an included one.
pub(super) fn read_into(
    Variant {
        plan,
        directives: compared,
        ..
    }: &mut Variant,
    is_simulated: bool,
    has_default_policy: bool,
) -> Result<(), BadInput> {
    // A running server has read its files, and a spawned one will.
    if plan.target.is_external() && !is_simulated {
        return Ok(());
    }
    let is_spawned = plan.target.is_spawned() && !is_simulated;
    for directives in [compared, &mut plan.directives] {
        let Some(place) = directives.iter().position(|own| own.name == INCLUDE) else {
            continue;
        };
        let mut found = match read(&directives[place].value) {
            Ok(found) => found,
            // The program may know more values than cachebench does, or see other files, as in a container.
            Err(why) if is_spawned => {
                plan.warnings.push(format!(
                    "cachebench does not know the server's memory limit and policy, because {why}"
                ));
                continue;
            }
            Err(why) => {
                return Err(BadInput(format!(
                    "{why}; correct the file, or the path in `include`"
                )));
            }
        };
        found.retain(|directive| match directive.name.as_str() {
            MAXMEMORY => plan.capacity == Capacity::AsConfigured,
            POLICY => true,
            _ => !is_spawned,
        });
        if !is_simulated {
            found.retain(|directive| {
                is_spawned || has_effect(&plan.target, directive, &mut plan.warnings)
            });
        }
        let mut later = directives.split_off(place + 1);
        if !is_spawned {
            directives.pop();
        }
        // As in redis.conf, the last line for a directive counts.
        let is_in = |list: &[Directive], name: &str| list.iter().any(|own| own.name == name);
        later.retain(|own| !(has_default_policy && own.name == POLICY && is_in(&found, POLICY)));
        found.retain(|own| !is_in(&later, &own.name));
        directives.retain(|own| !is_in(&found, &own.name));
        directives.extend(found.into_iter().chain(later));
    }
    Ok(())
}

fn has_effect(target: &Target, directive: &Directive, warnings: &mut Vec<String>) -> bool {
    let lack = directive_support(target, directive).unwrap_or_else(Some);
    let has_effect = lack.is_none();
    warnings.extend(lack.map(|why| format!("in the included file, {why}")));
    has_effect
}

/// Returns the directives of the files that `value` names, as far as they are [`TAKEN`].
fn read(value: &str) -> Result<Vec<Directive>, String> {
    let line = if Path::new(value).is_file() {
        format!("{INCLUDE} {}", serde_json::Value::from(value))
    } else {
        format!("{INCLUDE} {value}")
    };
    let written = config::written(line.as_bytes(), &mut serve::included).map_err(|error| {
        // The place ends with the text of the line, which may be private.
        let place = error.place.split(": '").next().unwrap_or_default();
        match place {
            "line 1" => format!("the included file cannot be read: {}", error.reason),
            _ => format!("an included file is invalid at {place}"),
        }
    })?;
    let taken = written
        .into_iter()
        .filter(|(name, _)| TAKEN.iter().any(|start| name.starts_with(start)));
    Ok(taken
        .map(|(name, value)| Directive::new(name, value))
        .collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The directives of a spawned server whose `settings` include a file with `text`.
    fn directives(settings: &str, text: &str, is_simulated: bool) -> Result<String, String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, text).unwrap();
        let path = file.path().to_str().unwrap();
        let yaml = format!(
            "keys: 9\nphases: [ save ]\ntarget: {{ spawn: {{ program: redis-server, {settings} }} }}"
        );
        let mut plan = cachebench_workload::parse(&yaml.replace("FILE", path)).unwrap();
        read_into(&mut plan.variants[0], is_simulated, false).map_err(|error| error.0)?;
        let line = |own: &Directive| format!("{} {}", own.name, own.value.replace(path, "FILE"));
        let lines: Vec<_> = plan.first().directives.iter().map(line).collect();
        Ok(lines.join(", "))
    }

    #[test]
    fn the_last_line_counts_and_passwords_stay_in_the_file() {
        let text = "maxmemory 1gb\nrequirepass swordfish\nMaxMemory \"8mb\"\nmaxmemory-policy noeviction\nhz 50\nlfu-log-factor 3";
        let settings = "maxmemory-policy: allkeys-lru, include: FILE, hz: 20";
        let limits = "maxmemory 8388608, maxmemory-policy noeviction";
        assert_eq!(
            directives(settings, text, true).unwrap(),
            format!("{limits}, lfu-log-factor 3, hz 20")
        );
        assert_eq!(
            directives(settings, text, false).unwrap(),
            format!("include FILE, {limits}, hz 20")
        );
    }

    #[test]
    fn an_invalid_line_is_named_but_not_quoted() {
        let error = directives("include: FILE", "hz 10\nmaxmemory swordfish", true).unwrap_err();
        assert!(
            error.contains("line 2") && !error.contains("swordfish"),
            "{error}"
        );
    }
}
