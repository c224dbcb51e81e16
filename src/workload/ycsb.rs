//! Converts a YCSB workload to a cachebench workload with two phases: `load` writes the records, and `run` sends the
//! operations.
//!
//! The result is the YAML tree of an equivalent cachebench workload. Every value has the position of its property, so
//! that all rules apply and problems point to the line in the property file. Records are stored as in YCSB's Redis
//! binding: each record is a hash, and a sorted set of all keys is used for scans. Key names contain the number of the
//! record, which YCSB calls `insertorder=ordered`.
//!
//! The properties and their defaults are those of `CoreWorkload` in YCSB 0.17 (B. F. Cooper et al., Benchmarking cloud
//! serving systems with YCSB, SoCC 2010).

use std::ops::Range;

use super::problem::{ProblemList, Span};
use super::properties;
use super::properties::Property;
use super::quantity;
use super::yaml::{Content, Node};
use cachebench_support::words;

/// The YCSB properties that cachebench supports.
const MEANT: [&str; 29] = [
    "workload",
    "recordcount",
    "operationcount",
    "maxexecutiontime",
    "insertstart",
    "insertcount",
    "readallfields",
    "writeallfields",
    "readproportion",
    "updateproportion",
    "scanproportion",
    "insertproportion",
    "readmodifywriteproportion",
    "requestdistribution",
    "hotspotdatafraction",
    "hotspotopnfraction",
    "exponential.percentile",
    "exponential.frac",
    "fieldcount",
    "fieldlength",
    "minfieldlength",
    "fieldlengthdistribution",
    "minscanlength",
    "maxscanlength",
    "scanlengthdistribution",
    "zeropadding",
    "threadcount",
    "target",
    "insertorder",
];

/// Properties that configure the output of YCSB. They have no effect on the requests and are ignored.
const ABOUT_YCSB: [&str; 13] = [
    "table",
    "db",
    "status.interval",
    "exporter",
    "exportfile",
    "measurementtype",
    "hdrhistogram.percentiles",
    "hdrhistogram.fileoutput",
    "hdrhistogram.output.path",
    "histogram.buckets",
    "timeseries.granularity",
    "measurement.interval",
    "measurement.raw.output_file",
];

/// The YCSB properties that set the share of an operation, each with its default and the name of the operation.
const PROPORTIONS: [(&str, f64, &str); 5] = [
    ("readproportion", 0.95, "read"),
    ("updateproportion", 0.05, "update"),
    ("scanproportion", 0.0, "scan"),
    ("insertproportion", 0.0, "insert"),
    ("readmodifywriteproportion", 0.0, "read_modify_write"),
];

/// The maximum number of unsupported properties that get a warning of their own.
const NAMED_MAX: usize = 20;

/// The command that adds a key to the sorted set `_indices`, which scans read.
const INDEX: &str = "ZADD _indices {i} {key}";
/// The number of reserved keys for inserts, divided by the expected number of inserts. The real number of inserts is
/// random and can be higher than expected.
const RESERVE: f64 = 1.1;
/// The minimum number of reserved keys for inserts.
const RESERVE_MIN: u64 = 100;
/// The maximum number of reserved keys for inserts, unless the workload has more records than this. When all reserved
/// keys are inserted, the run starts again with the first of them. The limit matters if `operationcount` is very large
/// because `maxexecutiontime` ends the run.
const RESERVE_MAX: u64 = 1_000_000;

/// The YAML tree of a converted YCSB workload, and warnings about properties that are not supported.
pub(super) struct Workload {
    pub(super) tree: Node,
    pub(super) warnings: Vec<String>,
}

/// Converts the YCSB property file `name`, whose content is `text`.
pub(super) fn read(name: &str, text: &str, problems: &ProblemList) -> Workload {
    let mut reader = Reader {
        list: properties::read(text),
        problems,
        warnings: Vec::new(),
    };
    reader.warn_about_unknown(name, text);
    let tree = reader.workload();
    Workload {
        tree,
        warnings: reader.warnings,
    }
}

struct Reader<'a> {
    list: Vec<Property>,
    problems: &'a ProblemList,
    warnings: Vec<String>,
}

impl Reader<'_> {
    fn get(&self, name: &str) -> Option<&Property> {
        self.list.iter().find(|property| property.name == name)
    }

    /// The position of a YCSB property in its file, or the start of the file if the property is absent.
    fn span(&self, name: &str) -> Span {
        self.get(name)
            .map(|property| property.span)
            .unwrap_or_default()
    }

    fn text<'a>(&'a self, name: &str, default: &'a str) -> &'a str {
        self.get(name)
            .map_or(default, |property| property.value.as_str())
    }

    /// The value of a YCSB property that must be a number or a boolean.
    fn number<T: std::str::FromStr>(&mut self, name: &str, default: T, wanted: &str) -> T {
        let Some(property) = self.get(name) else {
            return default;
        };
        match property.value.parse() {
            Ok(number) => number,
            Err(_) => {
                let message = format!("`{name}` is `{}`; it must be {wanted}", property.value);
                self.problems.report(property.span, message);
                default
            }
        }
    }

    fn count(&mut self, name: &str, default: u64) -> u64 {
        let count = self.get(name).map(|one| quantity::count(&one.value));
        match count {
            Some(Ok(count)) => count,
            _ => self.number(name, default, "a whole number"),
        }
    }

    fn share(&mut self, name: &str, default: f64) -> f64 {
        let share = self.get(name).and_then(|one| quantity::decimal(&one.value));
        let share = share.unwrap_or_else(|| self.number(name, default, "a number such as 0.95"));
        if !(0.0..=f64::MAX).contains(&share) {
            let span = self.span(name);
            self.problems.report(
                span,
                format!("`{name}` is {share}; it must be 0 or a positive number such as 0.95"),
            );
            return default;
        }
        share
    }

    /// The value of a YCSB property that must be `true` or `false`, which Java reads in upper and lower case.
    fn flag(&mut self, name: &str, default: bool) -> bool {
        match self.text(name, "").to_ascii_lowercase().as_str() {
            "true" => true,
            "false" => false,
            _ => self.number(name, default, "true or false"),
        }
    }

    /// The value of a YCSB property that must be one of the `known` words.
    fn choice<'a>(&mut self, name: &str, default: &'a str, known: &[&'a str]) -> &'a str {
        let found = self.text(name, default).to_owned();
        match known
            .iter()
            .find(|known| known.eq_ignore_ascii_case(&found))
        {
            Some(known) => known,
            None => {
                let span = self.span(name);
                self.problems
                    .report(span, words::unknown(name, &found, known));
                default
            }
        }
    }

    /// Warns about YCSB properties that cachebench does not support.
    fn warn_about_unknown(&mut self, file: &str, text: &str) {
        let is_known = |name: &str| MEANT.contains(&name) || ABOUT_YCSB.contains(&name);
        let mut unknown = self.list.iter().filter(|one| !is_known(&one.name));
        for property in unknown.by_ref().take(NAMED_MAX) {
            let name = property.name.as_str();
            let before = text.get(..property.name_span.start).unwrap_or_default();
            let line = before.matches('\n').count() + 1;
            let meant = words::nearest(name, &MEANT);
            let meant = meant.map_or(String::new(), |meant| format!("; did you mean `{meant}`?"));
            self.warnings.push(format!(
                "{file}:{line}: the property `{name}` is not supported and has no effect{meant}"
            ));
        }
        let more = unknown.count();
        if more > 0 {
            self.warnings.push(format!(
                "{file}: more properties are not supported and have no effect ({more} of them)"
            ));
        }
    }

    fn workload(&mut self) -> Node {
        let class = self.text("workload", "CoreWorkload");
        // go-ycsb calls the class `CoreWorkload` by the name `core`.
        if class != "core" && class.rsplit('.').next() != Some("CoreWorkload") {
            let message = format!(
                "the workload class `{class}` is not supported; write workload=site.ycsb.workloads.CoreWorkload or workload=core"
            );
            let span = self.span("workload");
            self.problems.report(span, message);
        }
        let records = self.records();
        let phases = vec![self.load_phase(&records), self.run_phase(&records)];
        let pairs = [
            ("keys", self.keys(&records)),
            ("values", self.values()),
            ("phases", list(phases)),
        ];
        map(pairs)
    }

    /// The records that `load` writes, the number of keys including those reserved for inserts, and the operations of
    /// `run`.
    fn records(&mut self) -> Records {
        if self.get("recordcount").is_none() {
            let message =
                "`recordcount` is missing; write the number of records, as in recordcount=1000";
            self.problems.report(Span::default(), message);
        }
        let count = self.count("recordcount", 1).max(1);
        let operations = self.count("operationcount", 0);
        let shares = self.proportions();
        let inserts = shares.iter().find(|(_, _, sent)| *sent == "insert");
        let expected = inserts.map_or(0.0, |(_, share, _)| share * operations as f64);
        let room = if inserts.is_some() {
            ((expected * RESERVE) as u64).min(RESERVE_MAX.max(count)) + RESERVE_MIN
        } else {
            0
        };
        let start = self.count("insertstart", 0);
        let loaded = self.count("insertcount", count.saturating_sub(start));
        Records {
            loaded: start..start.saturating_add(loaded),
            keys: count.saturating_add(room),
            shares,
        }
    }

    /// The operations with a share above 0, each with its YCSB property, its share and its name. The shares add up to
    /// 1.
    fn proportions(&mut self) -> Vec<(&'static str, f64, &'static str)> {
        let mut list: Vec<(&str, f64, &str)> = PROPORTIONS
            .iter()
            .map(|(name, default, sent)| (*name, self.share(name, *default), *sent))
            .filter(|(_, share, _)| *share > 0.0)
            .collect();
        let sum: f64 = list.iter().map(|(_, share, _)| share).sum();
        if sum == 0.0 {
            let message = "all proportions are 0, so no operation would be sent; write at least one, as in readproportion=0.95";
            self.problems.report(self.span("readproportion"), message);
        }
        list.iter_mut().for_each(|(_, share, _)| *share /= sum);
        list
    }

    /// The keys of the workload, with the names that YCSB uses for `insertorder=ordered`.
    fn keys(&mut self, records: &Records) -> Node {
        let padding = self.number::<u8>("zeropadding", 1, "a number of digits");
        let name = format!("user{{i:0{padding}}}");
        let order = self.choice("insertorder", "ordered", &["ordered", "hashed"]);
        if order == "hashed" {
            let warning = "insertorder=hashed is not supported: key names contain the number of the record, as in user17, and \
                not its hash; for the same names in YCSB, write insertorder=ordered";
            self.warnings.push(warning.to_owned());
        }
        map([
            ("name", Node::scalar(self.span("zeropadding"), name)),
            (
                "count",
                Node::scalar(self.span("recordcount"), records.keys.to_string()),
            ),
        ])
    }

    fn values(&mut self) -> Node {
        let most = self.count("fieldlength", 100);
        let least = self.count("minfieldlength", 1);
        let known = ["constant", "uniform", "zipfian", "histogram"];
        let span = self.span("fieldlength");
        let size = |size: u64| Node::scalar(span, format!("{size}b"));
        match self.choice("fieldlengthdistribution", "constant", &known) {
            "constant" => map([("fixed", size(most))]),
            drawn => {
                self.warn_about_distribution("fieldlengthdistribution", drawn);
                map([("uniform", map([("min", size(least)), ("max", size(most))]))])
            }
        }
    }

    fn warn_about_distribution(&mut self, name: &str, drawn: &str) {
        if drawn != "uniform" {
            self.warnings.push(format!(
                "{name}={drawn} is not supported; cachebench uses a uniform distribution instead"
            ));
        }
    }

    fn load_phase(&mut self, records: &Records) -> Node {
        let fields = self.count("fieldcount", 10);
        let insert = map([
            (
                "send",
                Node::scalar(
                    self.span("fieldcount"),
                    format!("HSET {{key}} {{fields:{fields}}}"),
                ),
            ),
            ("then", plain(INDEX)),
        ]);
        let range = format!("{}..{}", records.loaded.start, records.loaded.end);
        let settings = vec![
            ("name", plain("load")),
            ("keys", Node::scalar(self.span("insertcount"), range)),
            ("operations", map([("insert", insert)])),
            ("clients", self.clients()),
        ];
        map([("save", map(settings))])
    }

    fn clients(&mut self) -> Node {
        Node::scalar(self.span("threadcount"), self.text("threadcount", "1"))
    }

    fn run_phase(&mut self, records: &Records) -> Node {
        let operations = records
            .shares
            .iter()
            .map(|(property, share, sent)| (*sent, self.operation(property, *share, sent)));
        let operations = map(operations.collect::<Vec<_>>());
        let mut settings = vec![
            ("name", plain("run")),
            ("keys", self.distribution(records)),
            ("operations", operations),
            ("clients", self.clients()),
        ];
        settings.extend(self.extent());
        // In YCSB, a target of 0 means no limit.
        if let Some(target) = self.get("target").filter(|target| target.value != "0") {
            settings.push((
                "rate",
                Node::scalar(target.span, format!("{}/s", target.value)),
            ));
        }
        map([("mix", map(settings))])
    }

    /// The end of the phase `run`: a number of requests, a time, or both. In YCSB, 0 means no limit.
    fn extent(&mut self) -> Vec<(&'static str, Node)> {
        let limit = |property: &&Property| property.value != "0";
        let count = self.get("operationcount").filter(limit);
        let seconds = self.get("maxexecutiontime").filter(limit);
        let count = count.map(|count| ("count", Node::scalar(count.span, count.value.clone())));
        let seconds =
            seconds.map(|time| ("for", Node::scalar(time.span, format!("{}s", time.value))));
        let extent: Vec<_> = count.into_iter().chain(seconds).collect();
        if extent.is_empty() {
            let message = match self.get("operationcount") {
                Some(_) => {
                    "with `operationcount=0` the run has no end; write the number of requests, or a time in seconds, as in maxexecutiontime=60"
                }
                None => {
                    "`operationcount` is missing; write the number of requests, as in operationcount=1000"
                }
            };
            let span = self.span("operationcount");
            self.problems.report(span, message);
            return vec![("count", plain("1"))];
        }
        extent
    }

    fn operation(&mut self, property: &str, share: f64, sent: &str) -> Node {
        let span = self.span(property);
        let fields = self.count("fieldcount", 10);
        let read = if self.flag("readallfields", true) {
            "HGETALL {key}".to_owned()
        } else {
            format!("HGET {{key}} {{field:0..{fields}}}")
        };
        let update = if self.flag("writeallfields", false) {
            format!("HSET {{key}} {{fields:{fields}}}")
        } else {
            format!("HSET {{key}} {{field:0..{fields}}} {{value}}")
        };
        let mut settings = vec![("share", Node::scalar(span, share.to_string()))];
        let send = |text: String| ("send", Node::scalar(span, text));
        match sent {
            "read" => settings.push(send(read)),
            "update" => settings.push(send(update)),
            "scan" => settings.push(send(self.scan())),
            "insert" => settings.extend([
                send(format!("HSET {{key}} {{fields:{fields}}}")),
                ("key", plain("new")),
                ("then", plain(INDEX)),
            ]),
            _ => settings.extend([send(read), ("then", Node::scalar(span, update))]),
        }
        map(settings)
    }

    fn scan(&mut self) -> String {
        let least = self.count("minscanlength", 1);
        let end = self.count("maxscanlength", 1000).saturating_add(1);
        let drawn = self.choice("scanlengthdistribution", "uniform", &["uniform", "zipfian"]);
        self.warn_about_distribution("scanlengthdistribution", drawn);
        self.warnings.push(format!(
            "a scan reads only the keys of its records, so its latency cannot be compared with that of YCSB, whose Redis binding \
            also reads each record ({} HGETALL commands per scan on average)",
            (least + end) / 2
        ));
        format!("ZRANGEBYSCORE _indices {{i}} +inf LIMIT 0 {{number:{least}..{end}}}")
    }

    fn distribution(&mut self, records: &Records) -> Node {
        const NAME: &str = "requestdistribution";
        let known = [
            "uniform",
            "zipfian",
            "latest",
            "hotspot",
            "exponential",
            "sequential",
        ];
        let span = self.span(NAME);
        let range = (
            "range",
            Node::scalar(
                self.span("recordcount"),
                format!("{}..{}", records.loaded.start, records.loaded.end),
            ),
        );
        let (name, shares) = match self.choice(NAME, "uniform", &known) {
            "zipfian" => ("ycsb_zipfian", None),
            "hotspot" => (
                "hotspot",
                Some((("hotspotdatafraction", 0.2), ("hotspotopnfraction", 0.8))),
            ),
            "exponential" => (
                "exponential",
                Some((
                    ("exponential.frac", 0.857_142_857_1),
                    ("exponential.percentile", 95.0),
                )),
            ),
            other => (other, None),
        };
        let mut settings = vec![range];
        if let Some(((keys, of_keys), (requests, of_requests))) = shares {
            let (of_keys, mut of_requests) =
                (self.share(keys, of_keys), self.share(requests, of_requests));
            if requests.ends_with("percentile") {
                of_requests /= 100.0;
            }
            settings.push(("keys", Node::scalar(self.span(keys), of_keys.to_string())));
            settings.push((
                "requests",
                Node::scalar(self.span(requests), of_requests.to_string()),
            ));
        }
        let name = Node::scalar(span, name);
        Node::new(span, Content::Map(vec![(name, map(settings))]))
    }
}

/// The records of a YCSB workload, and the operations on them.
struct Records {
    /// The numbers of the records that `load` writes and `run` uses.
    loaded: Range<u64>,
    /// The number of keys, including those reserved for inserts.
    keys: u64,
    /// The operations of `run`, each with its YCSB property, its share and its name.
    shares: Vec<(&'static str, f64, &'static str)>,
}

/// A YAML text that comes from no YCSB property and therefore has no position.
fn plain(text: &str) -> Node {
    Node::scalar(Span::default(), text)
}

fn list(items: Vec<Node>) -> Node {
    Node::new(Span::default(), Content::List(items))
}

fn map<'a>(pairs: impl IntoIterator<Item = (&'a str, Node)>) -> Node {
    let pairs = pairs
        .into_iter()
        .map(|(key, value)| (Node::scalar(value.span, key), value));
    Node::new(Span::default(), Content::Map(pairs.collect()))
}
