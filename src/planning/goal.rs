//! What `--database-limit` and `--find` of `simulate` mean for a workload.

use std::str::FromStr;

use crate::steady::is_about_a_change;
use cachebench_model::plan::Dimension;
use cachebench_model::plan::{Phase, Plan};
use cachebench_support::input::BadInput;
use cachebench_workload::{Edit, Setting};

const FIND: &str = "--find";

/// Returns the objectives for a database that takes `limit_per_s` misses. It suffers from the worst second of a flood, and otherwise
/// from the mean.
///
/// # Errors
///
/// When the workload has no rate, because misses per second mean nothing at one that cachebench has assumed.
pub fn database_objectives(plan: &Plan, limit_per_s: f64) -> Result<Vec<String>, BadInput> {
    let lacks_rate = |(index, phase): (usize, &Phase)| {
        let is_closed = phase
            .load()
            .is_some_and(|load| load.reads() && !load.is_open_loop());
        is_closed && !phase.is_warm_up && !plan.is_traffic_phase(index)
    };
    if !plan.has_given_rate() && plan.phases.iter().enumerate().any(lacks_rate) {
        let why = "--database-limit needs the rate of the reads; add it, as in `--rate 10k/s`";
        return Err(BadInput(why.to_owned()));
    }
    if !is_about_a_change(plan) {
        return Ok(vec![format!("misses_per_second <= {limit_per_s}/s")]);
    }
    let mut objectives = vec![format!("peak_misses <= {}", limit_per_s.floor())];
    // While a master is down, its reads go to the database too.
    if !plan.events.is_empty() {
        objectives.push(format!("peak_errors <= {}", limit_per_s.floor()));
    }
    Ok(objectives)
}

/// What a search varies.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Sought {
    #[default]
    Size,
    /// With a pattern, or the name of a key space.
    Ttl(Option<String>),
}

impl FromStr for Sought {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let after = text
            .strip_prefix("ttl")
            .and_then(|rest| rest.strip_prefix([':', '=', '.']));
        let before = text
            .strip_suffix(".ttl")
            .map(|path| path.trim_start_matches("keys."));
        match after.or(before) {
            Some(name) if !name.is_empty() => Ok(Self::Ttl(Some(name.to_owned()))),
            _ if text == "ttl" => Ok(Self::Ttl(None)),
            _ if ["size", "capacity"].contains(&text) => Ok(Self::Size),
            _ => {
                Err("write `size`, `ttl`, or `ttl:NAME` with a pattern or the name of a key space")
            }
        }
    }
}

impl Sought {
    /// The value of the option; `None` for the default.
    pub fn word(&self) -> Option<String> {
        match self {
            Self::Size => None,
            Self::Ttl(None) => Some("ttl".to_owned()),
            Self::Ttl(Some(name)) => Some(format!("ttl:{name}")),
        }
    }
}

/// Returns the name that the TTL of this key `space` has in `compare`, and the edit that compares some, without its values.
///
/// # Errors
///
/// When `plan` has no such key space, or several and none is named.
pub fn ttl_setting(plan: &Plan, space: Option<&str>) -> Result<(String, Edit), BadInput> {
    let names: Vec<_> = plan
        .keys
        .spaces
        .iter()
        .map(|space| space.name.as_str())
        .collect();
    match (space, &names[..]) {
        (Some(name), _)
            if name.contains(['*', '?']) || names.len() > 1 && names.contains(&name) =>
        {
            let path = format!("keys.{name}.ttl");
            Ok((path.clone(), Edit::at(FIND, &path, "")))
        }
        (_, [] | [_]) if space.is_none_or(|name| names == [name]) => Ok((
            Dimension::TTL.to_owned(),
            Edit::new(FIND, Setting::Ttl, Vec::new()),
        )),
        (_, []) => Err(BadInput(format!(
            "{FIND}: the workload has no named key spaces; write `--find ttl`, or a pattern as in `--find 'ttl:page:*'`"
        ))),
        (_, [first, ..]) => Err(BadInput(format!(
            "{FIND}: name the key space whose TTL is sought, as in `--find ttl:{first}`; the workload has {}",
            names.join(", ")
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_workload::parse;

    #[test]
    fn a_key_space_is_named_as_in_a_path_or_after_a_colon() {
        for text in ["ttl:carts", "ttl=carts", "carts.ttl", "keys.carts.ttl"] {
            assert_eq!(text.parse(), Ok(Sought::Ttl(Some("carts".to_owned()))));
        }
        assert_eq!("ttl".parse(), Ok(Sought::Ttl(None)));
        assert!("ttl:".parse::<Sought>().is_err() && "policy".parse::<Sought>().is_err());
    }

    #[test]
    fn one_of_several_key_spaces_must_be_named() {
        let plan =
            parse("keys: { pages: { count: 9 }, carts: { count: 9 } }\nphases: [ save ]").unwrap();
        let names = [Some("carts"), Some("cart"), None]
            .map(|space| ttl_setting(plan.first(), space).ok().map(|(name, _)| name));
        assert_eq!(names, [Some("keys.carts.ttl".to_owned()), None, None]);
    }

    #[test]
    fn a_limit_is_for_the_mean_unless_there_is_a_flood_and_needs_a_rate() {
        let objective = |phases: &str| {
            database_objectives(
                parse(&format!("keys: 9\nphases: [ {phases} ]"))
                    .unwrap()
                    .first(),
                50.0,
            )
            .ok()
            .map(|all| all.join(", "))
        };
        assert_eq!(
            objective("read: { rate: 99/s }").unwrap(),
            "misses_per_second <= 50/s"
        );
        assert_eq!(
            objective("flood, read: { rate: 99/s }").unwrap(),
            "peak_misses <= 50"
        );
        assert_eq!(objective("read"), None);
        let beside = |other| objective(&format!("parallel: [ read: {{ rate: 9/s }}, {other} ]"));
        assert_eq!(beside("flood: { rate: 9/s }").unwrap(), "peak_misses <= 50");
        assert_eq!(
            beside("read: { name: job, rate: 9/s }").unwrap(),
            "misses_per_second <= 50/s"
        );
    }
}
