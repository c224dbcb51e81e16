//! Generates the tables of `docs/metrics.md` from the catalogue, and tests that the page has them.

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;

    use crate::plan::metric::{Combine, Definition, Exported, PhaseMeasure, RunMeasure, Topic};
    use crate::plan::{Better, Unit};

    const UPDATE: &str = "UPDATE_DOCS=1 cargo test --workspace --lib metrics_md";

    fn heading(topic: Topic) -> &'static str {
        match topic {
            Topic::Requests | Topic::Latency | Topic::Bytes => "Requests",
            Topic::Stalls => "Stalls",
            Topic::Transactions => "Transactions",
            Topic::Checks => "Operations with a `check`",
            Topic::Connect | Topic::TlsHandshake => "Phases with `reconnect_every`",
            Topic::Reads => "Phases that read",
            Topic::Values => "Values with `verify: true`",
            Topic::Length => "Collections",
            Topic::KeyFrequency => "Requested keys",
            Topic::Cluster => "Clusters",
            Topic::Recovery | Topic::Duplicates | Topic::ReadBack => "Failures",
            Topic::Application => "Applications",
            Topic::Delivery => "Published messages",
            Topic::Survival => "Surviving keys",
            Topic::Fate => "Fates of keys",
            Topic::Server | Topic::ServerCpu => "The server",
        }
    }

    fn row(names: &str, one: &Definition) -> String {
        let unit = match one.unit {
            Unit::Share => "ratio",
            Unit::Seconds => "seconds",
            Unit::Bytes => "bytes",
            Unit::Rate => "per second",
            Unit::Count => "number",
        };
        let better = match one.better {
            Better::Higher => "higher",
            Better::Lower => "lower",
            Better::Neither => "neither",
        };
        let combine = match one.combine {
            Combine::Mean => "mean",
            Combine::Max => "largest",
            Combine::Pooled => "merged",
        };
        let meaning = one.meaning();
        format!("| {names} | {unit} | {better} | {combine} | {meaning} |\n")
    }

    fn tables() -> String {
        let of_phases = PhaseMeasure::all().map(|measure| {
            let name = measure.definition().name;
            let names = match (measure.is_of_operation(), measure.is_of_space()) {
                (true, _) => format!("`PHASE[.OPERATION].{name}`"),
                (_, true) => format!("`PHASE[.SPACE].{name}`"),
                _ => format!("`PHASE.{name}`"),
            };
            (names, measure.definition())
        });
        let of_run = RunMeasure::all().map(|measure| {
            let only = if measure.is_in_expressions() {
                ""
            } else {
                " (not in conditions)"
            };
            let definition = measure.definition();
            (format!("`{}`{only}", definition.name), definition)
        });
        let mut sections: Vec<(&str, String)> = Vec::new();
        for (names, one) in of_phases.chain(of_run) {
            let (heading, row) = (heading(one.topic), row(&names, &one));
            match sections.iter_mut().find(|(known, _)| *known == heading) {
                Some((_, rows)) => rows.push_str(&row),
                None => sections.push((heading, row)),
            }
        }
        let mut text = String::new();
        let head =
            "| name | unit | better | repetitions | meaning |\n| --- | --- | --- | --- | --- |";
        for (heading, rows) in sections {
            write!(text, "\n## {heading}\n\n{head}\n{rows}").unwrap();
        }
        text + &prometheus()
    }

    fn prometheus() -> String {
        let mut text = "\n## Prometheus\n\n\
            `run --metrics HOST:PORT` serves the series below. Each has the labels `workload`, `phase` and `cell`, which names the variant. \
            Their values are sums\nover all repetitions.\n\n\
            | series | metric | meaning |\n| --- | --- | --- |\n"
            .to_owned();
        for one in [
            Exported::REQUESTS,
            Exported::ERRORS,
            Exported::READS,
            Exported::LATENCY,
            Exported::DELIVERY,
        ] {
            let (series, metric) = (one.name, one.measure.definition().name);
            writeln!(text, "| `{series}` | `{metric}` | {} |", one.help()).unwrap();
        }
        text
    }

    #[test]
    fn metrics_md_is_current() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/metrics.md");
        let page = std::fs::read_to_string(path).unwrap();
        let mark = "<!-- The rest is generated from src/model/plan/metric.rs: ";
        let (introduction, _) = page.split_once(mark).unwrap();
        let current = format!("{introduction}{mark}{UPDATE} -->\n{}", tables());
        if std::env::var_os("UPDATE_DOCS").is_some() {
            std::fs::write(path, &current).unwrap();
        }
        let page = std::fs::read_to_string(path).unwrap();
        assert!(
            page == current,
            "docs/metrics.md is out of date; run: {UPDATE}"
        );
    }
}
