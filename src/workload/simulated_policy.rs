//! Reads and writes the policies of the simulator with their parameters, such as `s3-fifo:small=20%:promotion=1`.

use eviction::table::{Parameter, TunedPolicy};

use super::directives::full_policy;
use super::quantity;
use cachebench_support::words;

/// The optimal policy, which has no row in the table because it needs all future requests.
pub const BELADY: &str = "belady";

pub fn is_script(text: &str) -> bool {
    text.to_ascii_lowercase().ends_with(".lua")
}

/// The name under which the embedded server and workloads know a simulated policy.
pub fn name_on_servers(name: &str) -> &str {
    match name {
        "lru" => "allkeys-lru-exact",
        "sieve" => "allkeys-sieve",
        "s3-fifo" => "allkeys-s3fifo",
        other => other,
    }
}

/// The error is a message for the user.
pub fn parse(text: &str) -> Result<TunedPolicy, String> {
    let text = text.to_ascii_lowercase();
    let mut parts = text.split([':', ',']).map(str::trim);
    let name = parts.next().unwrap_or_default();
    let find = |name: &str| {
        TunedPolicy::ALL
            .iter()
            .find(|policy| [policy.name(), name_on_servers(policy.name())].contains(&name))
    };
    let Some(policy) = find(name).or_else(|| find(full_policy(name)?)) else {
        let known = TunedPolicy::ALL
            .iter()
            .map(|policy| name_on_servers(policy.name()));
        return Err(words::unknown(
            "eviction policy",
            name,
            &known.chain([BELADY]).collect::<Vec<_>>(),
        ));
    };
    parts.try_fold(*policy, tune)
}

fn tune(policy: TunedPolicy, setting: &str) -> Result<TunedPolicy, String> {
    let (name, value) = setting.split_once('=').unwrap_or((setting, ""));
    let name = name.trim();
    let parameters = policy.parameters();
    // Redis's directives need not repeat `maxmemory-` and `lfu-`.
    let is_meant = |parameter: &&Parameter| {
        parameter.name == name
            || parameter
                .name
                .split_once('-')
                .is_some_and(|(_, rest)| rest == name)
    };
    let Some(parameter) = parameters.iter().find(is_meant) else {
        let known = parameters
            .iter()
            .map(|parameter| format!("`{}`", parameter.name))
            .collect::<Vec<_>>();
        let advice = if known.is_empty() {
            "write its name alone".to_owned()
        } else {
            format!("write {}", words::or_list(&known))
        };
        return Err(format!(
            "{} has no parameter `{name}`; {advice}",
            policy.name()
        ));
    };
    let number = match value.strip_suffix('%') {
        Some(percent) if parameter.is_share => {
            quantity::number(percent.trim()).map(|percent| percent / 100.0)
        }
        _ if parameter.is_share => quantity::number(value.trim()),
        _ => quantity::count(value.trim()).map(|count| count as f64),
    };
    number
        .ok()
        .and_then(|number| policy.with(parameter, number))
        .ok_or_else(|| {
            let [min, max] =
                [parameter.min, parameter.max].map(|limit| setting_text(parameter, limit));
            format!(
                "`{setting}` is not possible for {}; write a value from {min} to {max}",
                policy.name()
            )
        })
}

fn setting_text(parameter: &Parameter, value: f64) -> String {
    if parameter.is_share {
        format!("{}={}%", parameter.name, (value * 1e10).round() / 1e8)
    } else {
        format!("{}={value}", parameter.name)
    }
}

/// The reverse of [`parse`].
pub fn text(policy: TunedPolicy) -> String {
    let settings = policy
        .parameters()
        .iter()
        .filter_map(|parameter| Some(setting_text(parameter, policy.value(parameter)?)));
    settings.fold(policy.name().to_owned(), |text, setting| {
        format!("{text}:{setting}")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_have_one_spelling_in_results() {
        for (written, shown) in [
            (
                "S3FIFO:promotion=1, small=0.07",
                "s3-fifo:small=7%:promotion=1",
            ),
            (
                "lfu:samples=10:lfu-decay-time=0",
                "allkeys-lfu:maxmemory-samples=10:lfu-decay-time=0",
            ),
            ("allkeys-lru-exact", "lru"),
        ] {
            assert_eq!(text(parse(written).unwrap()), shown);
        }
    }

    #[test]
    fn a_wrong_parameter_gets_the_possible_ones() {
        for (written, advice) in [
            ("s3-fifo:small=20", "from small=0% to small=99%"),
            ("slru:segments=2.5", "from segments=1 to segments=8"),
            ("2q:small=1%", "`in` or `ghost`"),
            ("fifo:small=1%", "its name alone"),
        ] {
            let error = parse(written).unwrap_err();
            assert!(error.ends_with(advice), "{error}");
        }
    }
}
