//! The sections that explain an order: the open questions, the check against today, the patterns of keys, other TTLs and policies,
//! and the warming of empty nodes.

use super::sections::{layout, rate};
use super::sentence::{detailed_sentence, duration};
use crate::document::{
    Block, Cell, Column, MISSING, RowStyle, Section, TableOf, Text, Tone, detail, either, literal,
    prose,
};
use cachebench_model::stats::format;
use cachebench_sizing::answer::{Answer, Order};
use cachebench_sizing::details::{Compared, Details, PatternFigures, PatternResult, TodayCheck};
use cachebench_sizing::words;

/// Fewer keys per second are shown as none.
const RATE_MIN: f64 = 0.001;

/// Adds the columns that say what to order in each case, and what that achieves.
fn with_orders<T>(
    table: TableOf<T>,
    answer: &Answer,
    of: impl Fn(&T) -> (&Order, Option<f64>),
) -> TableOf<T> {
    table
        .column("size", |row| match of(row).0 {
            order if order.satisfies_goal => Cell::from(either(words::order(order), layout(order))),
            order => Cell::from(format!("at best {}", layout(order))),
        })
        .column(Column::figures("keys need").if_room(), |row| {
            of(row).1.map(format::bytes)
        })
        .column(Column::figures("hit ratio").if_room(), |row| {
            words::hit_ratio(of(row).0.hit_ratio.value)
        })
        .column("database", |row| rate(of(row).0.database_per_s.value))
        .column_if(
            answer.question.has_price_list,
            detail("price ") + "per month",
            |row| words::price(answer, of(row).0),
        )
}

fn style(is_planned: bool) -> RowStyle {
    if is_planned {
        RowStyle::Chosen
    } else {
        RowStyle::Other
    }
}

pub(super) fn questions(answer: &Answer, details: &Details) -> Section {
    if details.open_questions.is_empty() {
        return Section::default();
    }
    let told = detailed_sentence(answer, details);
    let mut section = Section::headed("Open questions");
    for open in &details.open_questions {
        let table = TableOf::new(open.answers.iter().enumerate())
            .styles(|(place, _)| style(*place == 0))
            .column(Column::words("answer").detail(), |(_, one)| {
                one.answer.clone()
            })
            .column(Column::words("option"), |(_, one)| literal(&one.options));
        let table = with_orders(table, answer, |(_, one)| {
            (&one.order, one.needed_cache_bytes)
        });
        let [assumed, other] = &open.answers;
        let gist = format!(
            "{} Assumed: {}. If so, add `{}`; if not, `{}`.",
            open.question, assumed.answer, assumed.options, other.options
        );
        section = section
            .with(prose(&open.question))
            .with(table)
            .gists((!told.contains(&open.question)).then_some(gist));
    }
    section.caption("Your data does not answer these questions. The plan assumes the first answer to each, which is the worse one.")
}

/// `more` is a further row: its name, and the figures of the server and of the model.
pub(super) fn today(check: &TodayCheck, more: Option<(&'static str, String, String)>) -> Section {
    let row = |name: &'static str, figure: Option<Compared>, shown: fn(f64) -> String| {
        figure.map(|figure| (name, shown(figure.server), shown(figure.model)))
    };
    let rows = [
        row("hit ratio", check.hit_ratio, words::hit_ratio),
        row("keys", check.keys, format::short),
        row("evicted and expired keys", check.removed_per_s, small_rate),
        row("network, Mbit/s", check.network_mbit_per_s, format::short),
        more,
    ];
    let rows: Vec<_> = rows.into_iter().flatten().collect();
    if rows.is_empty() {
        return Section::default();
    }
    let table = TableOf::new(rows)
        .column(Column::words("today"), |(name, ..)| *name)
        .column("server", |(_, server, _)| server.clone())
        .column("model", |(.., model)| model.clone());
    Section::new("Check against today").with(table).caption(
        "The model is fitted to today's traffic and should reproduce what the server has counted. This is necessary for a good \
         prediction, but does not prove it.",
    )
}

pub(super) fn small_rate(per_s: f64) -> String {
    match per_s {
        ..RATE_MIN => "0/s".to_owned(),
        ..10.0 => format!("{}/s", format::short((per_s * 1000.0).round() / 1000.0)),
        _ => rate(per_s),
    }
}

/// A log does not show whether new keys will stop coming. The model lets them fill whatever room the cache has.
fn uncounted_keys(details: &Details) -> Option<Text> {
    let is_uncounted =
        |pattern: &PatternResult| pattern.today.keys.is_none() && pattern.ttl_s.is_none();
    (!details.is_of_workload && details.patterns.iter().any(is_uncounted)).then(|| {
        prose("No source shows how many keys exist. If new keys stop coming, those without a TTL can be far fewer and take less memory.")
    })
}

pub(super) fn patterns(details: &Details) -> Section {
    if details.patterns.is_empty() {
        return Section::default();
    }
    let mut today = details.patterns.iter().map(|pattern| pattern.today);
    let has_today = today.any(|today| today.keys.or(today.database_per_s).is_some());
    let when = if has_today { "today → sale" } else { "sale" };
    let both = |figure: fn(&PatternFigures) -> Option<f64>, shown: fn(f64) -> String| {
        move |pattern: &&PatternResult| {
            let text = |figures| figure(figures).map_or(MISSING.to_owned(), shown);
            match [&pattern.today, &pattern.sale].map(text) {
                [today, sale] if !has_today || today == MISSING && sale == MISSING => sale,
                [today, sale] => format!("{today} → {sale}"),
            }
        }
    };
    let lost = |one: &&PatternResult| match one.is_never_evicted {
        true => "never evicted".to_owned(),
        false => both(|figures| figures.lost_per_s, small_rate)(one),
    };
    let has_hit_ratios = details
        .patterns
        .iter()
        .any(|one| one.sale.hit_ratio.is_some());
    let table = TableOf::new(&details.patterns)
        .column(Column::words(either("pattern", when)), |one| {
            literal(&one.pattern)
        })
        .column(Column::figures("TTL").detail(), |one| {
            one.ttl_s.map_or("none".to_owned(), format::long_seconds)
        })
        .column(
            Column::figures("keys").if_room(),
            both(|figures| figures.keys.map(f64::round), format::short),
        )
        .column(
            "memory",
            both(|figures| figures.memory_bytes, format::bytes),
        )
        .column_if(
            has_hit_ratios,
            "hit ratio",
            both(|figures| figures.hit_ratio, words::hit_ratio),
        )
        .column(
            "database",
            both(|figures| figures.database_per_s, small_rate),
        )
        .column(Column::figures("lost").if_room(), lost);
    let without_log = if has_hit_ratios {
        ""
    } else {
        " The hit ratio of each pattern needs a log."
    };
    Section::new(format!("By pattern ({when})")).with(table).with_all(uncounted_keys(details)).caption(format!(
        "Lost keys are evicted although they are used again before their TTL ends. Losing a cached page costs one miss; \
         losing a session or a cart makes a visitor start again.{without_log}"
    ))
}

/// Says how each pattern grows and why, unless the user has said it for all.
pub(super) fn growth(details: &Details) -> Section {
    if details
        .patterns
        .iter()
        .all(|one| one.growth_reason == PatternResult::GIVEN)
    {
        return Section::default();
    }
    let table = TableOf::new(&details.patterns)
        .column(Column::words("pattern"), |one| literal(&one.pattern))
        .column(Column::words("growth"), |one| one.growth.name())
        .column(Column::words("why"), |one| prose(one.growth_reason))
        .sentences(|one| {
            Some(format!(
                "`{}` grows as `{}`: {}",
                one.pattern,
                one.growth.name(),
                one.growth_reason
            ))
        });
    Section::new("How the keys grow").with(table).caption(prose("With `same`, more visitors use the same keys more often. With `per_visitor`, the keys multiply with the traffic. Correct a row with `--growth`."))
}

/// Names the cheapest change that satisfies the goal, with what else it does, if that is cheaper than no change.
pub(super) fn cheapest_change(answer: &Answer, details: &Details) -> Option<String> {
    let change = details
        .changes
        .get(details.cheapest_change.filter(|place| *place > 0)?)?;
    let price = change
        .order
        .price_per_month
        .map(|_| format!(" for {} per month", words::price(answer, &change.order)));
    let sentence = format!(
        "The cheapest change that meets the goal is `{}`, with {}{}.",
        change.options,
        words::order(&change.order),
        price.unwrap_or_default()
    );
    Some([&[sentence][..], &change.consequences].concat().join(" "))
}

pub(super) fn changes(answer: &Answer, details: &Details) -> Section {
    if details.changes.is_empty() {
        return Section::default();
    }
    let table = TableOf::new(&details.changes)
        .styles(|one| style(one.is_planned))
        .column(Column::words("what if"), |one| match one.options.as_str() {
            "" => Text::from("no change"),
            options => literal(options),
        });
    let table = with_orders(table, answer, |one| (&one.order, one.needed_cache_bytes));
    let verdict =
        cheapest_change(answer, details).unwrap_or_else(|| match details.cheapest_change {
            Some(_) => "None of these changes lowers the cost.".to_owned(),
            None => "None of these changes is sure to meet the goal.".to_owned(),
        });
    let others = details.changes.iter().enumerate();
    let others = others.filter(|(place, one)| {
        Some(*place) != details.cheapest_change && !one.consequences.is_empty() && !one.is_planned
    });
    let others =
        others.map(|(_, one)| format!("`{}`: {}", one.options, one.consequences.join(" ")));
    Section::new("What if")
        .with(table)
        .with(prose(&verdict))
        .with(Block::list(Tone::Quiet, others))
}

pub(super) fn warming(details: &Details) -> Section {
    let Some(warming) = details
        .warming
        .filter(|warming| warming.extra_requests >= 1.0)
    else {
        return Section::default();
    };
    let time = |seconds: f64| duration(seconds.max(1.0));
    let mut text = format!(
        "Empty nodes are warm after {} of the sale's traffic. The database gets {} at first, and {} requests more than with warm \
         nodes.",
        time(warming.seconds),
        rate(warming.peak_per_s),
        format::estimated_count(warming.extra_requests)
    );
    if let Some((over_s, preload_s)) = warming
        .over_limit_s
        .filter(|seconds| *seconds > 0.0)
        .zip(warming.preload_s)
    {
        text += &format!(
            " It is above its limit for {}. To avoid that, fill the nodes before the sale, which takes at least {} at that limit.",
            time(over_s),
            time(preload_s)
        );
    }
    Section::new("Warming empty nodes").with(Text::from(text))
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_formulas::key_growth::KeyGrowth;

    #[test]
    fn only_keys_that_nothing_has_counted_get_a_caveat() {
        let has_caveat = |keys, is_of_workload| {
            let pattern = PatternResult {
                pattern: "page:*".to_owned(),
                growth: KeyGrowth::Unknown,
                growth_reason: "",
                ttl_s: None,
                is_never_evicted: false,
                reaches_database: true,
                today: PatternFigures {
                    keys,
                    ..PatternFigures::default()
                },
                sale: PatternFigures::default(),
            };
            let details = Details {
                is_of_workload,
                patterns: vec![pattern],
                ..Details::default()
            };
            uncounted_keys(&details).is_some()
        };
        assert!(has_caveat(None, false));
        assert!(!has_caveat(Some(1e5), false));
        assert!(!has_caveat(None, true));
    }
}
