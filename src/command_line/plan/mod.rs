//! `cachebench plan`: says how much cache to order for more traffic.

pub(super) mod node_rate;
pub(super) mod sale;
pub(super) mod sources;

use std::path::{Path, PathBuf};
use std::time::Duration;

use super::options::output_format::ScreenFormat;
use super::options::png_args::PngArgs;
use super::options::shared::{Out, PrintWorkload, Replicas};
use super::publish::{Output, Written, publish};
use super::run::runs;
use super::terminal::long_step::LongStep;
use super::{exit_code::Exit, terminal};
use cachebench_capture::saved::Saved;
use cachebench_formulas::policy::Policy;
use cachebench_model::server_memory::ServerMemory;
use cachebench_planning::figures;
use cachebench_planning::files::Sampled;
use cachebench_planning::loaded::Loaded;
use cachebench_planning::patterns::PatternRules;
use cachebench_planning::workload_writer::names;
use cachebench_report::plan as report;
use cachebench_report::plot_files::Pngs;
use cachebench_sizing::advice::ServerKind;
use cachebench_sizing::details::{DetailedAnswer, Mismatch};
use cachebench_sizing::fit::evidence::Given;
use cachebench_sizing::order::from_figures::{self, FromFigures};
use cachebench_sizing::order::hot_spot;
use cachebench_sizing::order::plan::{PlanRequest, Wishes, check, plan_with};
use cachebench_sizing::order::price_list::{NodeType, PriceList};
use cachebench_support::input::BadInput;
use cachebench_support::input::read_text;
use cachebench_support::words;
use cachebench_workload::{self as workload, Setting, objectives};
use sources::{Known, SourceArgs, policy, rate};

#[derive(Debug, clap::Args)]
#[command(mut_arg("replicas", |option| option.value_parser(clap::value_parser!(u32).range(0..=5))))]
pub(super) struct Arguments {
    /// Expected traffic as a multiple of today's, such as 6x. The report calls this period of high traffic the sale
    #[arg(long, value_name = "FACTOR")]
    traffic: Option<String>,
    /// Requests per second that the database behind the cache can handle, such as 3k/s [default: no limit; aim for a hit ratio
    /// within 1 percentage point of the best possible]
    #[arg(long, value_name = "RATE")]
    database_limit: Option<String>,
    /// Price list of nodes, a CSV file with the columns name, memory and price (per month), and optionally usable (the maxmemory that
    /// the provider allows), network (Mbit/s) and requests (per second) [default: nodes of common sizes]
    #[arg(long, value_name = "FILE.csv")]
    nodes: Option<PathBuf>,
    /// Requests per second that one node can serve, if the price list does not say. Give a rate, or the results of a search for
    /// the highest rate [default: 80k/s]
    #[arg(long, value_name = "RATE|RESULTS")]
    node_rate: Option<String>,
    #[command(flatten)]
    sources: SourceArgs,
    /// Today's memory in use on all masters together, such as 3gb, for a plan from figures or a workload [default: --maxmemory]
    #[arg(long, value_name = "SIZE", value_parser = workload::bytes)]
    used_memory: Option<u64>,
    /// Today's queries per second of the database at the busiest time, for a plan from figures or a workload [default: the misses]
    #[arg(long, value_name = "RATE")]
    database_rate: Option<String>,
    /// Keys that must never be evicted, as in --keep 'cart:*'; may be repeated
    #[arg(long, value_name = "PATTERN")]
    keep: Vec<String>,
    /// The only keys whose misses reach the database, as in --database 'page:*'; may be repeated. With `=yes` or `=no`, as in
    /// --database 'session:*=no', other keys stay as they are [default: the keys that are refilled in the log, or all keys]
    #[arg(long, value_name = "PATTERN[=yes|no]")]
    database: Vec<String>,
    /// Whether a miss that is never refilled costs a database query [default: inferred from the log, otherwise query]
    #[arg(long, value_enum, value_name = "MEANING")]
    absent: Option<Absent>,
    /// Share of today's traffic that will not grow and is spread evenly over the keys, such as crawler traffic: 20%, or
    /// 'page:*=20%' for one pattern; may be repeated
    #[arg(long, value_name = "[PATTERN=]SHARE")]
    constant: Vec<String>,
    /// How long the sale lasts, such as 6h [default: an hour or a day, whichever needs more memory]
    #[arg(long, value_name = "TIME", value_parser = objectives::length)]
    lasts: Option<Duration>,
    /// How long the traffic takes to ramp up to its peak, such as 30m [default: no ramp-up]
    #[arg(long, value_name = "TIME", value_parser = objectives::length)]
    rise: Option<Duration>,
    /// Who requests a key again within a short time [default: whichever needs more memory]
    #[arg(long, value_enum, value_name = "WHO")]
    repeats: Option<Repeats>,
    #[command(flatten)]
    replicas: Replicas,
    #[command(flatten)]
    print_workload: PrintWorkload,
    #[command(flatten)]
    out: Out,
    #[command(flatten)]
    png: PngArgs,
    #[command(flatten)]
    format: ScreenFormat,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Repeats {
    /// The same visitor, who reloads a page or goes back to it. More visitors then bring no more hits
    Visitor,
    /// Other visitors, because the key is popular at the moment
    Crowd,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Absent {
    /// The application queries the database and finds nothing to cache
    Query,
    /// The application needs no query, as when it checks whether a token is revoked
    Answer,
}

/// Far more than the list of any provider needs.
const PRICE_LIST_BYTES_MAX: usize = 4 << 20;

const WAYS_IN: &str = "say what today's traffic is, in one of three ways:
  from a few figures, for a safe and generous size:
    cachebench plan --rate 5k/s --hit-ratio 92% --maxmemory 4gb --traffic 5x
  from a description of the keys, as before a launch:
    cachebench plan --keys 10M --values 2kb --ttl 1h --rate 5k/s --traffic 5x
    cachebench init visitors
    cachebench plan visitors.yaml --traffic 5x
  from a capture of the server, for the smallest size that is enough:
    cachebench capture redis://HOST --with-log --out keys.json
    cachebench plan keys.json keys*.monitor --traffic 5x";

pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    if arguments.sources.is_empty()
        && arguments.used_memory.is_none()
        && arguments.database_rate.is_none()
    {
        return Err(BadInput(WAYS_IN.to_owned()).into());
    }
    if *arguments.print_workload {
        return arguments.sources.print_workload();
    }
    let (mut request, wishes) = question(arguments)?;
    let folder = runs::folder(
        arguments.out.as_deref(),
        &format!("plan-{}", arguments.sources.name()),
    );
    let step = LongStep::begin("analysing the traffic", false);
    let loaded = match known(arguments)? {
        Known::Keys(loaded) => loaded,
        Known::Figures(figures) => {
            drop(step);
            refuse_for_figures(arguments)?;
            let (given, sampled) = *figures;
            return plan_figures(
                arguments,
                &planned_figures(&given, sampled, &request, &wishes)?,
                &folder,
            );
        }
    };
    complete(arguments, &loaded, &mut request)?;
    let planned = loaded.fit(
        request.traffic_factor,
        |sources, predictor| match predictor.mismatch() {
            Some(mismatch) => Ok(Err(mismatch)),
            None => plan_with(sources, &predictor, &request, &wishes)
                .map(Ok)
                .map_err(|error| {
                    hot_spot::refusal(&predictor, &request, &wishes).unwrap_or(error.to_string())
                }),
        },
    );
    let planned = planned.map_err(|error| match loaded.idle_bytes() {
        Some(bytes) => BadInput(format!("{error}. {}", report::sentence::use_figures(bytes))),
        None => error,
    })?;
    let planned = planned.map_err(BadInput)?;
    drop((step, loaded));
    let pngs = arguments.png.wanted();
    let mut planned = match planned {
        Ok(planned) => planned,
        Err(mismatch) => return Err(refusal(&mismatch, &folder, pngs).into()),
    };
    planned.details.key_spaces = names::of(&planned.sale, arguments.sources.pattern_names);
    if planned.details.server_kind == ServerKind::Memcached {
        // memcached cannot write a value and keep its TTL, and would refuse a workload that does.
        for pattern in &mut planned.sale.patterns {
            pattern.usage.renews = pattern.usage.renews.max(1.0 - pattern.usage.reads);
        }
    }
    let files = report::write_detailed(&planned.answer, &planned.details, &folder, pngs);
    let written = Written::at(&folder)
        .and(|| files)
        .and(|| sale::write(&planned, &folder));
    planned.answer.files = written.paths();
    let (answer, details) = (planned.answer, planned.details);
    let report = report::sections::describe(&answer, &details, &[]);
    let json = &DetailedAnswer { answer, details };
    publish(arguments.format, Output::done(json, &report, written))
}

fn planned_figures(
    given: &Given,
    sampled: Sampled,
    request: &PlanRequest,
    wishes: &Wishes,
) -> Result<FromFigures, BadInput> {
    let today = figures::collect(given, sampled.info.map(Saved::at_busiest_time).as_ref())?;
    let mut plan =
        from_figures::plan(today, request, wishes).map_err(|error| BadInput(error.to_string()))?;

    let caveats = [
        (
            given.database_per_s.is_none(),
            "The plan assumes one database query for each miss. If hits cause queries too, give today's with `--database-rate`.",
        ),
        (
            plan.today.evicts_all == Some(false),
            "Today's policy cannot evict all keys, and figures do not show whether they pile up. If they do, this size is too small.",
        ),
    ];
    plan.notes.extend(
        caveats
            .into_iter()
            .filter(|(applies, _)| *applies)
            .map(|(_, note)| note.to_owned()),
    );
    plan.notes.extend(sampled.notes);
    Ok(plan)
}

/// Refuses the options whose effect only the keys can show.
fn refuse_for_figures(arguments: &Arguments) -> Result<(), BadInput> {
    let own = [
        (!arguments.keep.is_empty(), "--keep"),
        (!arguments.database.is_empty(), "--database"),
        (arguments.absent.is_some(), "--absent"),
        (!arguments.constant.is_empty(), "--constant"),
        (arguments.lasts.is_some(), "--lasts"),
        (arguments.rise.is_some(), "--rise"),
        (arguments.repeats.is_some(), "--repeats"),
        (arguments.sources.options.has(Setting::Ttl), "--ttl"),
        (arguments.sources.options.has(Setting::Policy), "--policy"),
    ];
    let own = own
        .into_iter()
        .filter_map(|(is_given, option)| is_given.then_some(option));
    match own.chain(arguments.sources.options_for_keys()).next() {
        Some(option) => Err(BadInput(format!(
            "{option} needs to know the keys, which figures do not show; leave it out, describe the keys with --keys or a workload, or \
             add a capture"
        ))),
        None => Ok(()),
    }
}

fn plan_figures(arguments: &Arguments, plan: &FromFigures, folder: &Path) -> anyhow::Result<Exit> {
    if !arguments.sources.pattern_names {
        terminal::ignored("--pattern-names", "a plan from figures writes no workload");
    }
    let document = &report::from_figures::describe(plan);
    let files = report::write_page(
        document,
        &[],
        folder,
        report::PAGE_FILE,
        arguments.png.wanted(),
    );
    let written = Written::at(folder)
        .and(|| files)
        .and(|| sale::put_aside(folder).map(|()| Vec::new()));
    publish(arguments.format, Output::done(plan, document, written))
}

/// Writes the page that shows why there is no order. The reason is more important than a page that cannot be written.
fn refusal(mismatch: &Mismatch, folder: &Path, pngs: Pngs) -> BadInput {
    let page = report::mismatch::write(mismatch, folder, pngs).map_err(anyhow::Error::from);
    let rest = match page.and_then(|_| sale::put_aside(folder)) {
        Ok(()) => format!(
            "{} shows the model and the server side by side",
            folder.join(report::PAGE_FILE).display()
        ),
        Err(error) => format!("The report that shows this is incomplete: {error}"),
    };
    BadInput(format!("{}. {rest}", mismatch.reason))
}

fn question(arguments: &Arguments) -> anyhow::Result<(PlanRequest, Wishes)> {
    let prices = arguments
        .nodes
        .as_deref()
        .map(price_list)
        .transpose()?
        .unwrap_or_default();
    let mut rates = prices.nodes.iter().map(|node| node.requests_per_s);
    if arguments.node_rate.is_some() && !prices.nodes.is_empty() && rates.all(|rate| rate.is_some())
    {
        let why = "--node-rate: the price list has `requests` for each node; remove the option or the column";
        return Err(BadInput(why.to_owned()).into());
    }
    let request = PlanRequest {
        traffic_factor: factor(arguments.traffic.as_deref())?,
        database_limit_per_s: rate("--database-limit", arguments.database_limit.as_deref())?,
        requests_per_s: None,
        server: ServerMemory::USUAL,
        node_types: prices.nodes,
        replicas_per_master: *arguments.replicas,
    };
    check(&request).map_err(|error| BadInput(error.to_string()))?;
    let wished = arguments
        .sources
        .options
        .only(Setting::Policy)?
        .map(policy)
        .transpose();
    let wishes = Wishes {
        policy: wished
            .map_err(|why| BadInput(format!("--policy: {why}")))?
            .map(Policy),
        lasts_s: arguments.lasts.map(|time| time.as_secs_f64()),
        rise_s: rise_s(arguments)?,
        visitors_repeat: arguments.repeats.map(|who| who == Repeats::Visitor),
        absent_is_query: arguments.absent.map(|meaning| meaning == Absent::Query),
        usable_bytes: prices.usable_bytes,
        has_burst_network: prices.has_burst_network,
        node_requests_per_s: arguments
            .node_rate
            .as_deref()
            .map(node_rate::read)
            .transpose()?,
    };
    Ok((request, wishes))
}

fn known(arguments: &Arguments) -> anyhow::Result<Known> {
    let mut rules = PatternRules::default();
    rules.keep(&arguments.keep)?;
    rules.database(&arguments.database)?;
    rules.constant(&arguments.constant)?;
    let given = Given {
        used_bytes: arguments.used_memory,
        database_per_s: rate("--database-rate", arguments.database_rate.as_deref())?,
        ..Given::default()
    };
    arguments.sources.read_any(rules, given)
}

/// Completes the `request` from the sources.
fn complete(
    arguments: &Arguments,
    loaded: &Loaded,
    request: &mut PlanRequest,
) -> Result<(), BadInput> {
    if !loaded.is_described()
        && (arguments.database_rate.is_some() || arguments.used_memory.is_some())
    {
        let why = "--database-rate and --used-memory are for a plan from figures or a workload; leave them out, because a sample or a \
                   log shows the misses and the memory";
        return Err(BadInput(why.to_owned()));
    }
    (request.server, request.requests_per_s) = (loaded.server, loaded.given.requests_per_s);
    if loaded.server_kind() == ServerKind::Memcached {
        request.replicas_per_master = 0;
        terminal::warning(
            "memcached has no replicas, so the plan has none, whatever --replicas says. The speed and the memory reserve of a node are those of Redis.",
        );
    }
    Ok(())
}

fn rise_s(arguments: &Arguments) -> Result<f64, BadInput> {
    let (rise, lasts) = (
        arguments.rise.unwrap_or_default(),
        arguments.lasts.unwrap_or(Duration::from_secs(24 * 3600)),
    );
    match rise > lasts {
        true => Err(BadInput(format!(
            "--rise {} is longer than the sale, which lasts {}; shorten it, or give a longer --lasts",
            words::time(rise),
            words::time(lasts)
        ))),
        false => Ok(rise.as_secs_f64()),
    }
}

fn factor(text: Option<&str>) -> Result<f64, BadInput> {
    let text = text.ok_or_else(|| BadInput("--traffic is required; write the expected traffic as a multiple of today's, such as --traffic 6x".to_owned()))?;
    workload::factor(text).ok_or_else(|| {
        BadInput(format!(
            "--traffic {text}: write the expected traffic as a multiple of today's, such as 6x"
        ))
    })
}

fn price_list(path: &Path) -> anyhow::Result<PriceList> {
    let name = path.display();
    let file = read_text(path, PRICE_LIST_BYTES_MAX, "a price list");
    let file = file.map_err(|error| BadInput(error.to_string()))?;
    let list = PriceList::read(&file).map_err(|error| BadInput(format!("{name}: {error}")))?;
    if !list.unused.is_empty() {
        terminal::warning(&format!(
            "{name}: these columns are not used: `{}`; the known headings are name, memory, price, usable, network (Mbit/s) and requests (per \
             second)",
            list.unused.join("`, `")
        ));
    }
    if list.nodes.iter().all(NodeType::has_hourly_price) {
        terminal::warning(&format!(
            "{name}: the prices seem to be per hour, but must be per month; write `price per hour` as their heading, or multiply them by 730"
        ));
    }
    Ok(list)
}
