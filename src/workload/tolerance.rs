//! How much worse than in a baseline a metric may be, as in `hit_ratio=0.5%` and `evicted_keys=2%`.

use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;

use super::from_yaml::FromText;
use super::problem::Problems;
use super::problem::in_option;
use super::quantity::{Count, Size, decimal};
use crate::problem::problem_at;
use cachebench_model::plan::Unit;
use cachebench_model::stats::format;
use cachebench_support::words;

/// A tolerance for the metrics that have this name.
#[derive(Debug, Clone, PartialEq)]
pub struct Allowance {
    pub name: String,
    pub amount: Amount,
}

/// How much worse a metric may be.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Amount {
    /// In the base unit of the metric.
    Absolute(f64),
    /// A share of the baseline's value.
    Relative(f64),
}

impl Amount {
    pub fn format(self, unit: Unit) -> String {
        match self {
            Self::Absolute(most) => unit.format(most),
            Self::Relative(share) => format::percent(share),
        }
    }

    /// The largest change for the worse as a share of the value `baseline`.
    pub fn share_of(self, baseline: f64) -> f64 {
        match self {
            Self::Absolute(most) => most / baseline,
            Self::Relative(share) => share,
        }
    }

    /// The largest change for the worse from the value `baseline`.
    pub fn beside(self, baseline: f64) -> f64 {
        match self {
            Self::Absolute(most) => most,
            Self::Relative(share) => share * baseline.abs(),
        }
    }
}

/// Writes a percentile of k6, such as `p(99)`, without its brackets.
pub fn plain_name(name: &str) -> String {
    if name.contains("p(") {
        name.replace(['(', ')'], "")
    } else {
        name.to_owned()
    }
}

/// Parses `text`, the value of the command line option `option`. `known` has the names that it may use, with their units.
pub fn parse(option: &str, text: &str, known: &[(&str, Unit)]) -> Result<Allowance, Problems> {
    let problem = |start, length, message: String| {
        in_option(option, text, problem_at(start, length, message))
    };
    let Some((written, value)) = text.split_once('=') else {
        return Err(problem(0, text.len(), incomplete(text.trim(), known)));
    };
    // A/B tests name this metric `memory`, so other gates accept that as an alias of `used_memory`.
    let has = |name| known.iter().any(|(known, _)| *known == name);
    let plain = plain_name(written.trim());
    let name = match plain.as_str() {
        "memory" if !has("memory") && has("used_memory") => "used_memory",
        name => name,
    };
    let Some((_, unit)) = known.iter().find(|(known, _)| *known == name) else {
        return Err(problem(0, written.len(), unknown(name, known)));
    };
    let value_text = value.trim();
    // This name contains its unit.
    let bytes = decimal(value_text).filter(|_| name == "bytes_per_key");
    let amount = bytes.map_or_else(
        || amount(*unit, value_text),
        |most| Ok(Amount::Absolute(most)),
    );
    Ok(Allowance {
        name: name.to_owned(),
        amount: amount.map_err(|why| problem(written.len() + 1, value.len().max(1), why))?,
    })
}

/// A bare amount is not applied to all metrics, because 10% is noise for a latency, but a large loss for a hit ratio.
fn incomplete(text: &str, known: &[(&str, Unit)]) -> String {
    let takes_it = |usual: &&str| {
        let mut all = known.iter();
        all.any(|(name, unit)| name == usual && amount(*unit, text).is_ok())
    };
    let usual = ["throughput", "p99", "hit_ratio", "round_trips", "bytes"];
    let fitting = usual.into_iter().filter(takes_it);
    let examples: Vec<String> = fitting.map(|name| format!("{name}={text}")).collect();
    if examples.is_empty() {
        return format!(
            "`{text}` needs a metric and a value; write NAME=VALUE, as in hit_ratio=0.5%"
        );
    }
    format!(
        "`{text}` needs a metric, as in {}; repeat the option for several",
        words::or_list(&examples)
    )
}

/// Most names exist once more for each phase and key space, so only those with as many parts as `name` are listed.
fn unknown(name: &str, known: &[(&str, Unit)]) -> String {
    let parts = |name: &str| name.split('.').count();
    let subject = |name: &str| name.rsplit_once('.').map(|(subject, _)| subject.to_owned());
    let names = || known.iter().map(|(known, _)| *known);
    let mut listed: Vec<&str> = names()
        .filter(|one| subject(one) == subject(name))
        .collect();
    if listed.is_empty() {
        let last = name.rsplit('.').next().unwrap_or(name);
        listed.extend(names().filter(|one| parts(one) > 1 && one.ends_with(last)));
    }
    if listed.is_empty() {
        listed.extend(names().filter(|one| parts(one) == 1));
    }
    listed.sort_unstable();
    listed.dedup();
    let is_ab_test = names().any(|known| known == "throughput");
    let last = name.rsplit('.').next().unwrap_or(name);
    let is_percentile = name.split('.').any(|part| {
        part.strip_prefix('p')
            .is_some_and(|rest| rest.parse::<u32>().is_ok())
    });
    if !is_ab_test && (is_percentile || ["throughput", "latency", "mean"].contains(&last)) {
        return format!(
            "speed is compared only in an A/B test; add --candidate TARGET, or limit `{name}` with --objective"
        );
    }
    let message = words::unknown("tolerance", name, &listed);
    match words::nearest(name, &listed) {
        Some(_) => message,
        None if is_ab_test => message,
        None => format!("{message}; speed is compared only in an A/B test"),
    }
}

fn amount(unit: Unit, text: &str) -> Result<Amount, String> {
    let before = |endings: &[&str], text: &str| {
        let rest = endings.iter().find_map(|ending| text.strip_suffix(ending));
        rest.map(|rest| rest.trim_end().to_owned())
    };
    let hundredths = |endings: &[&str], text: &str| Some(decimal(&before(endings, text)?)? / 100.0);
    if let Some(share) = before(&["relative", "rel"], text).and_then(|one| hundredths(&["%"], &one))
    {
        return Ok(Amount::Relative(share));
    }
    let (percent, plain) = (hundredths(&["%"], text), decimal(text));
    let most = match unit {
        _ if plain == Some(0.0) => Some(0.0),
        Unit::Share => percent
            .or_else(|| hundredths(&["points", "point", "pp"], text))
            .filter(|points| *points <= 1.0)
            // A plain 1 would accept everything, and was more likely meant as one point.
            .or(plain.filter(|share| *share < 1.0)),
        _ if percent.is_some() => return Ok(Amount::Relative(percent.unwrap_or_default())),
        Unit::Count | Unit::Rate => plain.or_else(|| Some(Count::from_text(text).ok()?.0 as f64)),
        _ if plain.is_some() => None,
        Unit::Bytes => before(&["b", "B"], text)
            .and_then(|bytes| decimal(&bytes))
            .or_else(|| Some(Size::from_text(text).ok()?.0 as f64)),
        Unit::Seconds => Duration::from_text(text).ok().map(|one| one.as_secs_f64()),
    };
    most.map(Amount::Absolute).ok_or_else(|| {
        let fault = match plain {
            Some(_) => "has no unit",
            None => "is no tolerance for this metric",
        };
        let examples = match unit {
            Unit::Share => "1% for one percentage point, or 1%rel for 1% of the baseline's value",
            Unit::Count | Unit::Rate => {
                "a number such as 100, or 1% for 1% of the baseline's value"
            }
            Unit::Bytes => "a size such as 64kb, or 1% for 1% of the baseline's value",
            Unit::Seconds => "a time such as 500ms, or 1% for 1% of the baseline's value",
        };
        format!("`{text}` {fault}; write {examples}")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percent_means_points_only_for_a_ratio() {
        use Amount::{Absolute, Relative};
        for (unit, text, expected) in [
            (Unit::Share, "50%", Absolute(0.5)),
            (Unit::Share, "50 points", Absolute(0.5)),
            (Unit::Share, "50%rel", Relative(0.5)),
            (Unit::Share, "50% relative", Relative(0.5)),
            (Unit::Share, "0", Absolute(0.0)),
            (Unit::Share, "0.01", Absolute(0.01)),
            (Unit::Count, "150%", Relative(1.5)),
            (Unit::Count, "2k", Absolute(2000.0)),
            (Unit::Bytes, "50%", Relative(0.5)),
            (Unit::Bytes, "1.5b", Absolute(1.5)),
            (Unit::Bytes, "1kb", Absolute(1024.0)),
            (Unit::Seconds, "250ms", Absolute(0.25)),
        ] {
            assert_eq!(amount(unit, text), Ok(expected), "{text}");
        }
    }

    #[test]
    fn a_number_without_its_unit_is_refused() {
        for unit in [Unit::Share, Unit::Bytes, Unit::Seconds] {
            for text in ["1", "2.5"] {
                assert!(amount(unit, text).unwrap_err().contains("has no unit"));
            }
        }
        for text in ["101%", "-1%", "", "1ms", "NaN%"] {
            assert!(amount(Unit::Share, text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_bare_amount_is_shown_with_the_metrics_that_take_it() {
        let known = [
            ("throughput", Unit::Rate),
            ("p99", Unit::Seconds),
            ("errors", Unit::Count),
        ];
        for (text, expected) in [
            ("10%", "as in throughput=10% or p99=10%;"),
            ("2ms", "as in p99=2ms;"),
            ("p99", "write NAME=VALUE"),
        ] {
            let message = incomplete(text, &known);
            assert!(message.contains(expected), "{message}");
        }
    }

    #[test]
    fn memory_means_used_memory() {
        let found = parse("--tolerance", "memory=10%", &[("used_memory", Unit::Bytes)]);
        assert_eq!(found.unwrap().name, "used_memory");
    }
}
