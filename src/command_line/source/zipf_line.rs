//! `simulate --keys`: writes the commonest workload from a few options. Reads follow Zipf's law, and a miss stores its key.

use crate::command_line::options::option_values;
use crate::command_line::options::option_values::List;
use crate::command_line::options::server_name::{modelled, server_named};
use crate::command_line::plan::sources;
use crate::command_line::plan::sources::TodayArgs;
use crate::command_line::terminal;
use cachebench_model::plan::{Capacity, Plan};
use cachebench_model::server_memory::{ServerMemory, ServerVersion};
use cachebench_model::stats::format;
use cachebench_planning::steady::{Caches, computed};
use cachebench_planning::zipf_share;
use cachebench_simulator::miniature::{EXACT, ROUGH};
use cachebench_simulator::{Policy, variants};
use cachebench_support::input::BadInput;
use cachebench_workload::{self as workload, Overrides};

const EXPONENT: f64 = 0.9;
/// With a higher exponent, a few keys get nearly all reads.
const EXPONENT_MAX: f64 = 3.0;
const VALUES: &str = "1kb";
const RATE: &str = "10k/s";
const POLICY: &str = "allkeys-lru";

#[derive(Debug, clap::Args)]
pub(crate) struct ZipfArgs {
    /// Instead of a file, the number of keys that can be read, such as 100M. A miss stores its key, --rate gives the reads per second
    /// (10k/s without it), and the answer is that of the warm cache
    #[arg(long, value_name = "COUNT", conflicts_with = "source", value_parser = keys)]
    keys: Option<u64>,
    /// The exponent of the popularity of --keys (0 is uniform), or several to compare [default: 0.9, or the
    /// one that gives today's --hit-ratio with today's --maxmemory]
    #[arg(long, value_name = "EXPONENT,...", value_delimiter = ',', conflicts_with_all = ["source", "hit_ratio"], value_parser = exponent)]
    zipf: Vec<f64>,
    /// The size of each value of --keys, or several to compare [default: 1kb]
    #[arg(long, alias = "value-size", value_name = "SIZE,...", conflicts_with = "source", value_parser = sizes)]
    values: Option<List<String>>,
    /// With --keys: the length of each key name in bytes [default: names such as item:123]
    #[arg(long, value_name = "BYTES", conflicts_with = "source")]
    key_size: Option<u8>,
    /// The time to live of --keys, such as 1h, or several to compare [default: none]
    #[arg(long, value_name = "TTL,...", value_delimiter = ',', conflicts_with = "source", value_parser = ttl)]
    ttl: Vec<String>,
    /// With --keys: print the workload file for these options, and simulate nothing
    #[arg(long, conflicts_with = "source")]
    pub(crate) print_workload: bool,
}

fn keys(text: &str) -> Result<u64, String> {
    let tip = "for keys that are new all the time, add --print-workload, and replace `count` and `rate` there by `new: 5k/s`";
    Some(workload::count(text).map_err(|why| format!("{why}; {tip}"))?)
        .filter(|count| *count > 0)
        .ok_or_else(|| "write at least 1".to_owned())
}

pub(crate) fn exponent(text: &str) -> Result<f64, String> {
    let valid = text
        .trim()
        .parse()
        .ok()
        .filter(|exponent| (0.0..=EXPONENT_MAX).contains(exponent));
    valid.ok_or_else(|| format!("write a number from 0 to {EXPONENT_MAX}, such as {EXPONENT}"))
}

fn sizes(text: &str) -> Result<List<String>, String> {
    List::parse(text, |item| {
        let tip = "for a range, add `--set 'keys.item.values={ uniform: { min: 100b, max: 4kb } }'` instead";
        workload::bytes(item).map_err(|why| format!("{why}; {tip}"))?;
        Ok(item.trim().to_owned())
    })
}

fn ttl(text: &str) -> Result<String, String> {
    match text.trim() {
        "none" => Ok("none".to_owned()),
        time => workload::objectives::length(time).map(|_| time.to_owned()),
    }
}

/// The options with their defaults.
#[derive(Debug, Clone)]
pub(crate) struct Question {
    keys: u64,
    key_size: Option<u8>,
    exponents: Vec<f64>,
    values: Vec<String>,
    rate: String,
    ttls: Vec<String>,
    policy: String,
    /// `None` for the embedded server.
    memory_like: Option<String>,
    /// Sentences for the answer.
    pub(crate) assumptions: Vec<String>,
}

impl ZipfArgs {
    pub(crate) fn has_ttl(&self) -> bool {
        !self.ttl.is_empty()
    }

    fn key_size(&self) -> Result<Option<u8>, BadInput> {
        let digits = (self.keys.unwrap_or(1) - 1).to_string().len();
        match self.key_size {
            Some(bytes) if usize::from(bytes) < digits => Err(BadInput(format!(
                "--key-size: the numbers of so many keys have {digits} digits; write at least {digits}"
            ))),
            bytes => Ok(bytes),
        }
    }

    pub(crate) fn question(
        &self,
        today: &TodayArgs,
        server: Option<&str>,
        lacks_policy: bool,
    ) -> anyhow::Result<Question> {
        sources::rate("--rate", today.rate.as_deref())?;
        if today.sizes.is_some() {
            terminal::ignored("--sizes", "it is for a trace; use --capacity or --values");
        }
        let mut defaults = Vec::new();
        let mut or_default = |given: Option<&str>, option: &str, usual: &str| {
            defaults.extend(given.is_none().then(|| format!("{option} {usual}")));
            given.unwrap_or(usual).to_owned()
        };
        let mut question = Question {
            keys: self.keys.unwrap_or(1),
            key_size: self.key_size()?,
            exponents: self.zipf.clone(),
            values: match &self.values {
                Some(list) => {
                    list.warn_if_ambiguous("--values");
                    list.values.clone()
                }
                None => vec![or_default(None, "--values", VALUES)],
            },
            rate: option_values::with_unit(
                &or_default(today.rate.as_deref(), "--rate", RATE),
                "/s",
            ),
            ttls: if self.ttl.is_empty() {
                vec![or_default(None, "--ttl", "none")]
            } else {
                self.ttl.clone()
            },
            policy: match today.maxmemory_policy.as_deref() {
                given if today.hit_ratio.is_some() => {
                    or_default(given, "--maxmemory-policy", POLICY)
                }
                given if lacks_policy => or_default(given, "--policy", POLICY),
                _ => POLICY.to_owned(),
            },
            memory_like: Some(
                modelled(&or_default(
                    server,
                    "--memory-like",
                    ServerVersion::USUAL.name(),
                ))
                .to_ascii_lowercase(),
            ),
            assumptions: Vec::new(),
        };
        if server.map(server_named).transpose()? == Some(ServerMemory::Embedded) {
            question.memory_like = None;
        }
        if let Some(hit_ratio) = today.hit_ratio {
            question.fit_exponent(hit_ratio, today.maxmemory)?;
        } else if self.zipf.is_empty() {
            question.exponents = vec![EXPONENT];
            defaults.insert(0, format!("--zipf {EXPONENT}"));
        }
        question.assumptions.push(question.popularity());
        let stated = (!defaults.is_empty()).then(|| format!("Defaults: `{}`.", defaults.join(" ")));
        question.assumptions.extend(stated);
        Ok(question)
    }
}

impl Question {
    /// Chooses the exponent that gives today's `hit_ratio`, and notes that assumption.
    fn fit_exponent(&mut self, hit_ratio: f64, maxmemory: Option<u64>) -> anyhow::Result<()> {
        let bytes = maxmemory.ok_or_else(|| BadInput("--hit-ratio needs the memory that gives it today; add --maxmemory, as in --maxmemory 8gb".to_owned()))?;
        self.exponents = vec![self.exponent_for(hit_ratio, bytes)?];
        let ttl = if self.ttls.len() > 1 {
            format!(" and a TTL of {}", self.ttls[0])
        } else {
            String::new()
        };
        self.assumptions.push(format!(
            "This assumes a Zipf distribution, with the exponent that gives today's {} hits with {}{ttl}.",
            format::percent(hit_ratio),
            if bytes > 0 { format::bytes(bytes as f64) } else { "no limit".to_owned() }
        ));
        Ok(())
    }

    fn popularity(&self) -> String {
        let top = self.keys.div_ceil(100);
        let share = |exponent: &f64| {
            format::percent((100.0 * zipf_share(top, self.keys, *exponent)).round() / 100.0)
        };
        let [exponents, shares] = [
            self.exponents
                .iter()
                .map(f64::to_string)
                .collect::<Vec<_>>(),
            self.exponents.iter().map(share).collect(),
        ]
        .map(|all| format::list(&all, usize::MAX));
        format!(
            "With Zipf {exponents}, {} of the keys get {shares} of the reads.",
            format::percent(top as f64 / self.keys as f64)
        )
    }

    /// `compared` are further entries of `compare`.
    fn text(&self, mut compared: Vec<String>) -> String {
        let distribution = |exponent: &f64| {
            if *exponent > 0.0 {
                format!("{{ zipfian: {exponent} }}")
            } else {
                "uniform".to_owned()
            }
        };
        if self.ttls.len() > 1 {
            compared.push(format!("ttl: [{}]", self.ttls.join(", ")));
        }
        if self.values.len() > 1 {
            compared.push(format!("keys.item.values: [{}]", self.values.join(", ")));
        }
        if self.exponents.len() > 1 {
            let all: Vec<_> = self
                .exponents
                .iter()
                .map(|exponent| format!("zipf {exponent}: {}", distribution(exponent)))
                .collect();
            compared.push(format!("keys.item.distribution: {{ {} }}", all.join(", ")));
        }
        let mut lines = vec![
            "name: zipf".to_owned(),
            "question: How many reads does the warm cache serve?".to_owned(),
        ];
        lines.extend(
            self.memory_like
                .iter()
                .map(|name| format!("target: {{ embedded: {{ memory-like: {name} }} }}")),
        );
        if !compared.iter().any(|entry| entry.starts_with("policy")) {
            lines.push(format!("policy: {}", self.policy));
        }
        lines.push(format!(
            "keys:\n  item:\n    count: {}\n    rate: {}\n    values: {}",
            self.keys, self.rate, self.values[0]
        ));
        lines.extend(
            self.key_size
                .map(|bytes| format!("    name: '{{i:0{bytes}}}'")),
        );
        lines.push(format!(
            "    distribution: {}\n    ttl: {}",
            distribution(&self.exponents[0]),
            self.ttls[0]
        ));
        lines.push("phases:\n  - traffic: { name: warm, warm_up: auto }\n  - traffic: { name: day, count: 1M }\nanswer: day.hit_ratio".to_owned());
        lines.extend(
            (!compared.is_empty()).then(|| format!("compare:\n  {}", compared.join("\n  "))),
        );
        lines.join("\n") + "\n"
    }

    pub(crate) fn plan(&self, overrides: &Overrides) -> anyhow::Result<Plan> {
        Ok(workload::load(
            "the workload of --keys",
            &self.text(Vec::new()),
            overrides,
        )?)
    }

    /// The workload as a file. What only a simulation has stays in the command of its first line.
    pub(crate) fn file(
        &self,
        policies: &[Policy],
        sizes: &[String],
        objectives: &[String],
    ) -> String {
        let policies: Vec<_> = policies
            .iter()
            .map(|policy| {
                cachebench_workload::simulated_policy::name_on_servers(&policy.text()).to_owned()
            })
            .collect();
        let mut compared = Vec::new();
        let mut command = "cachebench simulate FILE --steady".to_owned();
        for (name, values) in [("policy", &policies[..]), ("capacity", sizes)]
            .into_iter()
            .filter(|(_, values)| !values.is_empty())
        {
            compared.push(format!("{name}: [{}]", values.join(", ")));
            if workload::parse(&self.text(compared.clone())).is_err() {
                compared.pop();
                command += &format!(" --{name} {}", values.join(","));
            }
        }
        command.extend(
            objectives
                .iter()
                .map(|objective| format!(" --objective {objective:?}")),
        );
        let comments = [&command]
            .into_iter()
            .chain(&self.assumptions)
            .flat_map(|comment| comment.lines());
        comments
            .map(|comment| format!("# {comment}\n"))
            .collect::<String>()
            + &self.text(compared)
    }

    /// Finds the exponent by bisection. The first of several TTLs or sizes is today's.
    fn exponent_for(&self, hit_ratio: f64, bytes: u64) -> anyhow::Result<f64> {
        let with = |exponent: f64, effort: f64| {
            let mut plan = Self {
                exponents: vec![exponent],
                ttls: self.ttls[..1].to_vec(),
                values: self.values[..1].to_vec(),
                ..self.clone()
            }
            .plan(&Overrides::default())?;
            plan.capacity = if bytes > 0 {
                Capacity::Bytes(bytes)
            } else {
                Capacity::AsConfigured
            };
            let server = Some(ServerMemory::Embedded);
            let settings = variants::of_workload(&plan, server).map_err(BadInput::from)?;
            anyhow::Ok(
                computed::hit_ratio(
                    Caches {
                        counts_living_keys: false,
                        plan: &plan,
                        settings: &settings,
                        server,
                    },
                    effort,
                )
                .map_err(BadInput::from)?,
            )
        };
        let least = with(0.0, ROUGH)?;
        if least > hit_ratio + 0.005 || least > 0.9999 {
            return Err(BadInput(format!(
                "--hit-ratio tells no exponent, because even equally popular keys would get {} hits with this memory; check --keys, --values and --ttl, or give --zipf",
                format::percent(least)
            )).into());
        }
        let mut low = 0.0;
        let mut high = EXPONENT_MAX;
        while high - low > 0.002 {
            let middle = f64::midpoint(low, high);
            *(if with(middle, if high - low > 0.01 { ROUGH } else { EXACT })? < hit_ratio {
                &mut low
            } else {
                &mut high
            }) = middle;
        }
        if high == EXPONENT_MAX {
            return Err(BadInput("--hit-ratio is higher than any exponent gives with this memory; check --maxmemory, --rate and --ttl".to_owned()).into());
        }
        Ok((1000.0 * f64::midpoint(low, high)).round() / 1000.0)
    }
}
