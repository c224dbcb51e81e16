//! Reads who has sent the slow commands of a server. Their arguments are dropped here, because they hold other applications' data.

use super::admin_connection::Control;
use cachebench_loadgen::resp::value::Value;

/// The default of `slowlog-max-len`.
const ENTRIES: &str = "128";

#[derive(Debug, Clone, Default, PartialEq)]
pub struct SlowCommand {
    /// The second since 1970 in which it ended, on the clock of the server.
    pub ended_s: f64,
    pub length_s: f64,
    /// The first word of the command in lower case.
    pub name: String,
    /// Whether an argument contains the key prefix of the run.
    pub has_own_key: bool,
    /// The name of the client, or else its address.
    pub client: Option<String>,
}

/// Returns nothing if the server refuses SLOWLOG.
pub fn read(control: &mut Control, key_prefix: &str) -> Option<Vec<SlowCommand>> {
    let Ok(Value::List(entries)) = control.ask(&["SLOWLOG", "GET", ENTRIES]) else {
        return None;
    };
    Some(
        entries
            .iter()
            .filter_map(|entry| parse(entry, key_prefix))
            .collect(),
    )
}

fn parse(entry: &Value, key_prefix: &str) -> Option<SlowCommand> {
    let Value::List(fields) = entry else {
        return None;
    };
    let [
        _,
        Value::Integer(second),
        Value::Integer(microseconds),
        Value::List(words),
        client @ ..,
    ] = fields.as_slice()
    else {
        return None;
    };
    // The address comes before the name.
    let mut client = client.iter().take(2).filter_map(Value::text);
    Some(SlowCommand {
        ended_s: *second as f64,
        length_s: *microseconds as f64 / 1e6,
        name: words.first()?.text()?.to_ascii_lowercase(),
        has_own_key: words
            .iter()
            .filter_map(Value::text)
            .any(|word| word.contains(key_prefix)),
        client: client.rfind(|text| !text.is_empty()).map(str::to_owned),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_keeps_the_command_and_the_client_but_no_argument() {
        let entry = |key: &str, name: &str| {
            let reply = format!(
                "*6\r\n:7\r\n:1000\r\n:250000\r\n*2\r\n+DEL\r\n+{key}\r\n+10.0.0.1:5\r\n+{name}\r\n"
            );
            parse(&Value::parse(reply.as_bytes()).unwrap(), "own:").unwrap()
        };
        let expected = SlowCommand {
            ended_s: 1000.0,
            length_s: 0.25,
            name: "del".to_owned(),
            has_own_key: false,
            client: Some("cleanup".to_owned()),
        };
        assert_eq!(entry("secret", "cleanup"), expected);
        let own = entry("own:1", "");
        assert!(own.has_own_key);
        assert_eq!(own.client.as_deref(), Some("10.0.0.1:5"));
    }
}
