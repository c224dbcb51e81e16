//! `cachebench tune`: tells who loses keys on today's server, and recommends the configuration that mends it.

use super::exit_code::Exit;
use super::options::output_format::ScreenFormat;
use super::options::png_args::PngArgs;
use super::options::server_name::server_named;
use super::options::shared::Out;
use super::plan::sources::{Known, SourceArgs};
use super::publish::{Output, Written, publish};
use super::run::runs;
use super::source::file_kind::Input;
use super::terminal::long_step::LongStep;
use cachebench_model::server_memory::ServerMemory;
use cachebench_planning::loaded::Loaded;
use cachebench_planning::patterns::PatternRules;
use cachebench_planning::tuning::Replay;
use cachebench_report as report;
use cachebench_report::tuning::TuningReport;
use cachebench_sizing::advice::ServerKind;
use cachebench_sizing::fit::evidence::Given;
use cachebench_sizing::tune::answer::Tuning;
use cachebench_sizing::tune::settings::Settings;
use cachebench_support::input::BadInput;
use cachebench_workload::Setting;

const USUAL_POLICY: &str = "allkeys-lru";
const WAYS_IN: &str = "`tune` needs the keys and their traffic; give them in one of three ways:
  from a capture of the server:
    cachebench capture redis://HOST --with-log --out keys.json
    cachebench tune keys.json keys*.monitor --keep 'session:*'
  from a trace or a workload:
    cachebench tune app.trace --maxmemory 1gb
  from a description of the keys:
    cachebench tune --keys 10M --zipf 0.9 --values 1kb --rate 5k/s --maxmemory 1gb";

#[derive(Debug, clap::Args)]
#[command(mut_arg("pattern_names", |option| option.hide(true)))]
#[command(mut_arg("source", |source| source.help("Data on today's traffic, from all masters: any number of captures, MONITOR logs, \
    `cachebench record` traces and RDB files. Or a single trace, workload (.yaml) or example; `-` is stdin")))]
pub(super) struct Arguments {
    #[command(flatten)]
    sources: SourceArgs,
    /// Keys that must never be evicted, as in --keep 'session:*'; may be repeated
    #[arg(long, value_name = "PATTERN")]
    keep: Vec<String>,
    #[command(flatten)]
    out: Out,
    #[command(flatten)]
    png: PngArgs,
    #[command(flatten)]
    format: ScreenFormat,
}

pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    let step = LongStep::begin("trying the remedies", false);
    let tuning = match arguments.of_trace()? {
        Some(tuning) => tuning,
        None => arguments.of_model()?,
    };
    drop(step);
    let mut result = TuningReport::new(tuning);
    let plots = result.plots();
    let document = result.describe(&plots);
    let folder = runs::folder(
        arguments.out.as_deref(),
        &format!("tune-{}", arguments.sources.name()),
    );
    let written = Written::at(&folder).and(|| {
        report::plan::write_page(
            &document,
            &plots,
            &folder,
            report::PAGE_FILE,
            arguments.png.wanted(),
        )
    });
    result.files = written.paths();
    publish(arguments.format, Output::done(&result, &document, written))
}

impl Arguments {
    /// Simulates the requests of a trace or a log. Returns `None` if other sources or options need the model.
    fn of_trace(&self) -> anyhow::Result<Option<Tuning>> {
        let SourceArgs {
            source,
            today,
            options,
            trace,
            ..
        } = &self.sources;
        let needs_model = !self.keep.is_empty()
            || today.hit_ratio.is_some()
            || today.sizes.is_some()
            || options.has(Setting::Rate);
        let Some(path) = source
            .as_deref()
            .filter(|path| !needs_model && matches!(trace.input(path), Input::Trace | Input::Log))
        else {
            return Ok(None);
        };
        options.refuse_lists()?;
        let server = options
            .only(Setting::MemoryLike)?
            .map(server_named)
            .transpose()?;
        let replay = Replay {
            experiment: &trace
                .resolve(path, &options.without(&[Setting::MemoryLike]), None)?
                .experiment,
            traces: trace.traces(),
            server: server.unwrap_or(ServerMemory::USUAL),
            settings: Settings::of(today.maxmemory_policy.as_deref().unwrap_or(USUAL_POLICY)),
            maxmemory: limit(today.maxmemory)?,
        };
        Ok(Some(replay.tune()?))
    }

    fn of_model(&self) -> anyhow::Result<Tuning> {
        let mut rules = PatternRules::default();
        rules.keep(&self.keep)?;
        let Known::Keys(loaded) = self.sources.read_any(rules, Given::default())? else {
            return Err(BadInput(WAYS_IN.to_owned()).into());
        };
        if loaded.server_kind() == ServerKind::Memcached {
            let why = "memcached has no eviction settings to tune; compare sizes with `cachebench simulate`";
            return Err(BadInput(why.to_owned()).into());
        }
        if loaded.has_new_ttls() {
            let why = "`tune` searches the TTL itself; leave out --ttl, or try one with `cachebench simulate`";
            return Err(BadInput(why.to_owned()).into());
        }
        let predictor = loaded.fit(1.0, |_, predictor| predictor)?;
        if let Some(disagreement) = predictor.disagreement() {
            return Err(BadInput(disagreement.to_string()).into());
        }
        let (policy, maxmemory) = predictor.todays_limits();
        let settings = todays_settings(&loaded, policy);
        let maxmemory = limit(maxmemory)?;
        match &loaded.requests {
            Some(experiment)
                if !predictor.has_formulas()
                    && self.keep.is_empty()
                    && experiment.variants.len() == 1 =>
            {
                let traces = self.sources.trace.traces();
                Ok(Replay {
                    experiment,
                    traces,
                    server: loaded.server,
                    settings,
                    maxmemory,
                }
                .tune()?)
            }
            _ if !predictor.has_formulas() => {
                let why = "no formula describes this traffic, so `tune` can only compare settings for it; leave out --keep, and remove any `compare` with --set compare=";
                Err(BadInput(why.to_owned()).into())
            }
            _ => Ok(predictor.tune(settings, maxmemory)),
        }
    }
}

/// Only a workload tells the parameters of today's `policy`.
fn todays_settings(loaded: &Loaded, policy: Option<&str>) -> Settings {
    let directive = |name: &str| loaded.requests.as_ref()?.first().directive(name);
    Settings::with_directives(policy.unwrap_or(USUAL_POLICY), directive)
}

fn limit(maxmemory: Option<u64>) -> Result<u64, BadInput> {
    let why = "a server without a memory limit evicts nothing; give the limit that it has or shall get, as in --maxmemory 1gb";
    maxmemory
        .filter(|bytes| *bytes > 0)
        .ok_or_else(|| BadInput(why.to_owned()))
}
