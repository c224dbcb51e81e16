//! Tests of the sentence in all its variants, of the width of the text, and of the parts of the page.

use super::sentence::{detailed_sentence, sentence};
use super::text::summary;
use cachebench_plot as plot;
use cachebench_plot::svg_checks::elements;
use cachebench_sizing::answer::{Answer, AssumptionKind, Goal, SourceKind};
use cachebench_sizing::details::{Details, Start, Verdict};
use cachebench_sizing::fixture;
use cachebench_sizing::words;

fn text(answer: &Answer, columns: usize) -> String {
    anstream::adapter::strip_str(&summary(answer, columns)).to_string()
}

fn whole_page(answer: &Answer) -> String {
    let plots = plot::plan::all(answer).unwrap();
    crate::document::html::render(&super::sections::describe(
        answer,
        &Default::default(),
        &plots,
    ))
}

#[test]
fn the_sentence_says_what_to_order_and_why() {
    assert_eq!(
        sentence(&fixture::answer()),
        "Enough for 6x traffic: 3 masters + 3 replicas of cache.r26 (26 GiB) with allkeys-lfu. Least certain: how many keys belong to one \
         visitor each. If 30% do, use nodes of 40 GiB."
    );
}

#[test]
fn the_sentence_names_the_order_for_keys_of_visitors() {
    let end = |change: fn(&mut Answer)| {
        let mut answer = fixture::answer();
        change(&mut answer);
        let sentence = sentence(&answer);
        sentence.split_once("each. ").unwrap().1.to_owned()
    };
    fn case(answer: &mut Answer) -> &mut cachebench_sizing::answer::Order {
        &mut answer.if_visitors.as_mut().unwrap().order
    }
    assert_eq!(
        end(|answer| case(answer).masters = 4),
        "If 30% do, use 4 masters + 3 replicas of cache.r40 (40 GiB)."
    );
    assert_eq!(
        end(|answer| case(answer).node_bytes = 26 << 30),
        "Even if 30% do, this size is enough."
    );
    assert_eq!(
        end(|answer| case(answer).satisfies_goal = false),
        "If 30% do, perhaps no size is enough."
    );
    assert_eq!(
        end(|answer| {
            case(answer).satisfies_goal = false;
            case(answer).database_per_s.low = 3100.0;
        }),
        "If 30% do, no available size is enough."
    );
}

#[test]
fn the_sentence_names_any_other_assumption() {
    let end = |kind: AssumptionKind, node_gb: Option<u64>| {
        let mut answer = fixture::answer();
        answer.assumptions.retain(|one| one.kind == kind);
        answer.assumptions[0].high.node_bytes = node_gb.map(|size| size << 30);
        let sentence = sentence(&answer);
        sentence.split_once(". ").unwrap().1.to_owned()
    };
    assert_eq!(
        end(AssumptionKind::TrafficFactor, Some(35)),
        "Least certain: the amount of traffic. Each node needs 35 GiB if the traffic is 8x."
    );
    assert_eq!(
        end(AssumptionKind::Prediction, None),
        "Least certain: how the hit ratio changes with more traffic. No amount of memory is enough if the hit ratio is 1.9 points lower."
    );
    assert_eq!(
        end(AssumptionKind::KeyBytes, Some(26)),
        "This size is enough even if a key needs 1.27 KiB."
    );
}

#[test]
fn a_margin_for_more_traffic_does_not_hide_an_overloaded_start() {
    let mut answer = fixture::answer();
    answer
        .assumptions
        .retain(|assumption| assumption.kind == AssumptionKind::TrafficFactor);
    answer.question.goal = Goal::DatabaseLimitPerS(3000.0);
    let warns = |peak_per_s| {
        let start = Some(Start {
            peak_per_s,
            ..Start::default()
        });
        detailed_sentence(
            &answer,
            &Details {
                start,
                ..Details::default()
            },
        )
        .ends_with("would then overload the database.")
    };
    assert_eq!([2000.0, 2900.0].map(warns), [false, true]);
}

#[test]
fn the_sentence_admits_that_no_order_is_enough() {
    let mut answer = fixture::answer();
    (answer.order.satisfies_goal, answer.order.replicas) = (false, 0);
    answer.assumptions.clear();
    let nodes = "3 masters of cache.r26 (26 GiB) with allkeys-lfu";
    assert_eq!(
        sentence(&answer),
        format!(
            "Undecided for 6x traffic, because the prediction is too inexact to prove that any size keeps the database below 3,000/s. \
             To decide it, plan from a longer log, which shows more of the rarely read keys. Until then, the safest choice is {nodes}."
        )
    );
    answer.needed_cache_bytes = None;
    assert_eq!(
        sentence(&answer),
        format!(
            "Undecided for 6x traffic, because the data cannot tell whether any size keeps the database below 3,000/s. \
             To decide it, plan from a longer log, which shows more of the rarely read keys. Until then, the safest choice is {nodes}."
        )
    );
    answer.basis.source = SourceKind::KeySample;
    assert!(sentence(&answer).contains("To decide it, record how often each key is read"));
    answer.order.database_per_s.low = 3100.0;
    assert_eq!(
        sentence(&answer),
        format!(
            "Not enough for 6x traffic: the best is {nodes}, and no available size keeps the database below 3,000/s."
        )
    );
    let undecided = Details {
        verdict: Some(Verdict::Undecided),
        ..Details::default()
    };
    assert!(
        super::sentence::detailed_sentence(&answer, &undecided).contains("cannot tell whether any")
    );
}

#[test]
fn the_text_fits_its_columns_and_names_the_settings() {
    for answer in [fixture::answer(), fixture::without_optional_parts()] {
        for columns in [60, 80, 200] {
            let text = text(&answer, columns);
            let longest = text.lines().map(|line| line.chars().count()).max();
            assert!(longest <= Some(columns), "{columns}: {text}");
        }
    }
    let text = text(&fixture::answer(), 100);
    assert!(text.contains("Set `maxmemory 18gb` and `maxmemory-policy allkeys-lfu`"));
    assert!(text.contains("recommended") && text.contains("--growth") && !text.contains("--nodes"));
}

#[test]
fn an_assumption_without_an_interval_does_not_rule_out_all_memory() {
    let mut answer = fixture::answer();
    answer.assumptions[0].high.node_bytes = None;
    assert!(!text(&answer, 200).contains("  never enough at"));
    assert!(text(&answer, 200).contains("perhaps never enough at"));
}

#[test]
fn all_prices_have_the_same_decimals() {
    let prices = |first: f64| {
        let mut answer = fixture::answer();
        answer.candidates[0].price_per_month = Some(first);
        let price = |order| words::price(&answer, order);
        [price(&answer.candidates[0]), price(&answer.order)]
    };
    assert_eq!(prices(6.0), ["6", "2,940"]);
    assert_eq!(prices(25.2), ["25.20", "2,940.00"]);
}

#[test]
fn missing_inputs_are_asked_for() {
    let text = text(&fixture::without_optional_parts(), 100);
    assert!(text.contains("--nodes nodes.csv") && text.contains("--database-limit 3k/s"));
    assert!(!text.contains("per month"));
}

/// HTML does not close some elements of the head, so only the body is checked as XML.
#[test]
fn the_page_is_well_formed_and_loads_nothing() {
    for answer in [fixture::answer(), fixture::without_optional_parts()] {
        let page = whole_page(&answer);
        let (_, body) = page.split_once("<body>").unwrap();
        let body = format!("<body>{}", body.strip_suffix("</html>").unwrap());
        let pictures = elements(&body)
            .iter()
            .filter(|one| one.name == "figure")
            .count();
        assert_eq!(pictures, plot::plan::all(&answer).unwrap().len());
        let markup = body
            .replace("http://www.w3.org/2000/svg", "")
            .replace("href=\"#", "");
        for forbidden in [
            "<script", "<link", "<img", "src=", "href=", "url(", "http:", "https:",
        ] {
            assert!(!markup.contains(forbidden), "{forbidden}");
        }
    }
}

#[test]
fn markup_in_names_is_escaped() {
    let mut answer = fixture::answer();
    answer.order.node_type = "<script>alert(1)</script>".to_owned();
    answer.candidates = vec![answer.order.clone()];
    answer.question.policy = "<b>".to_owned();
    answer.notes = vec!["<i>".to_owned()];
    let page = whole_page(&answer);
    assert!(page.contains("&lt;script&gt;alert(1)") && !page.contains("<script>alert"));
    assert!(!page.contains("<i>") && page.contains("&lt;b&gt;"));
}
