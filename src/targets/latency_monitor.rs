//! Reads the events that the latency monitor of Redis or Valkey has recorded. It is never turned on for that.

use super::admin_connection::Control;
use cachebench_loadgen::resp::value::Value;

/// The longest run of an event in one second.
#[derive(Debug, Clone, PartialEq)]
pub struct Spike {
    /// Such as `active-defrag-cycle`.
    pub event: String,
    /// The second since 1970 in which it ended, on the clock of the server.
    pub ended_s: f64,
    pub length_s: f64,
}

/// Returns nothing if the server refuses LATENCY. LATENCY LATEST names the events, and LATENCY HISTORY gives all spikes of each.
pub fn read(control: &mut Control) -> Option<Vec<Spike>> {
    let Ok(Value::List(latest)) = control.ask(&["LATENCY", "LATEST"]) else {
        return None;
    };
    let events = latest.iter().filter_map(|entry| match entry {
        Value::List(fields) => fields.first()?.text(),
        _ => None,
    });
    let histories = events.filter_map(|event| {
        Some(spikes(
            event,
            &control.ask(&["LATENCY", "HISTORY", event]).ok()?,
        ))
    });
    Some(histories.flatten().collect())
}

fn spikes(event: &str, history: &Value) -> Vec<Spike> {
    let Value::List(samples) = history else {
        return Vec::new();
    };
    let spike = |sample: &Value| {
        let Value::List(fields) = sample else {
            return None;
        };
        let [Value::Integer(second), Value::Integer(milliseconds)] = fields.as_slice() else {
            return None;
        };
        Some(Spike {
            event: event.to_owned(),
            ended_s: *second as f64,
            length_s: *milliseconds as f64 / 1e3,
        })
    };
    samples.iter().filter_map(spike).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_history_has_seconds_and_milliseconds() {
        let history = Value::parse(b"*1\r\n*2\r\n:1000\r\n:250\r\n").unwrap();
        let expected = Spike {
            event: "fork".to_owned(),
            ended_s: 1000.0,
            length_s: 0.25,
        };
        assert_eq!(spikes("fork", &history), [expected]);
    }
}
