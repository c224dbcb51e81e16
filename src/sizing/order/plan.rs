//! Computes the answer of `cachebench plan`: which nodes to order, and what they achieve.

use super::assumptions::assumptions;
use super::by_pattern::by_pattern;
use super::changes::changes;
use crate::answer::{Answer, Goal, Question, SCHEMA, VisitorCase};
use crate::details::{Details, OpenQuestion, Verdict};
use crate::error::SizingError;
use crate::fit::described::NEVER_PER_S;
use crate::fit::evidence::Sources;
use crate::fit::fitted::Fitted;
use crate::predict::forecast::{Forecast, Scenario};
use crate::predict::predictor::Predictor;

use super::node_loss::node_loss;
use super::notes::{lost, notes};
use super::orders::{Load, Offer, common_nodes, offer_of};
use super::price_list::NodeType;
use super::questions::{Cases, PER_VISITOR, cases};
use super::situation::{Outcome, Situation};
use super::start::{Beginning, start};
use super::warming::warming;
use crate::predict::self_test::self_test;
use cachebench_formulas::Model;
use cachebench_formulas::policy::Policy;
use cachebench_model::server_memory::ServerMemory;

/// Without a database limit, the hit ratio may be lower than the best possible one by this difference.
const NEAR_BEST: f64 = 0.01;

/// The question of the user: the expected traffic, the limit of the database, and the nodes that can be ordered.
#[derive(Debug, Clone)]
pub struct PlanRequest {
    /// The requests at the sale divided by today's.
    pub traffic_factor: f64,
    /// The highest number of requests per second that the database can answer.
    pub database_limit_per_s: Option<f64>,
    /// Today's requests per second at the busiest time, if the source does not contain this number or has a wrong one.
    pub requests_per_s: Option<f64>,
    /// The server that will be used. The sizes in a profile must be those on this server; those in a sample are converted.
    pub server: ServerMemory,
    /// The node types to choose from. Without any, nodes of common sizes are chosen.
    pub node_types: Vec<NodeType>,
    /// Replicas of each master, usually 1.
    pub replicas_per_master: u32,
}

/// What the user says about the sale besides a [`PlanRequest`]. What is absent is an open question, or stays as it is today.
#[derive(Debug, Clone, Default)]
pub struct Wishes {
    pub policy: Option<Policy>,
    pub lasts_s: Option<f64>,
    /// The time in which the traffic rises to that of the sale.
    pub rise_s: f64,
    pub visitors_repeat: Option<bool>,
    pub absent_is_query: Option<bool>,
    /// For each node type, the `maxmemory` that its provider allows.
    pub usable_bytes: Vec<Option<u64>>,
    /// For each node type, whether it has its bandwidth only in bursts.
    pub has_burst_network: Vec<bool>,
    /// The rate that nodes serve whose type does not say it.
    pub node_requests_per_s: Option<f64>,
}

/// The whole result of a plan.
#[derive(Debug, Clone)]
pub struct Planned {
    pub answer: Answer,
    pub details: Details,
    /// The traffic of the sale for which the order is.
    pub sale: Model,
    pub beginning: Beginning,
}

/// Computes the order from the model that was fitted to `sources`.
pub fn plan_with(
    sources: &Sources<'_>,
    predictor: &Predictor,
    request: &PlanRequest,
    wishes: &Wishes,
) -> Result<Planned, SizingError> {
    check(request)?;
    let offers = offers(request, wishes);
    let fitted = &predictor.fitted;
    let situation = Situation {
        predictor,
        fitted,
        goal: request
            .database_limit_per_s
            .map_or(Goal::NearBestHitRatio(NEAR_BEST), Goal::DatabaseLimitPerS),
        offers: &offers,
        replicas_per_master: request.replicas_per_master,
        loads: Load::all(&fitted.network.popularity),
    };
    let usual = predictor.scenario(request.traffic_factor);
    let wished = wished(fitted, wishes, &usual);
    let requests_per_s = fitted.today.requests_per_s * request.traffic_factor;
    let Cases {
        outcome,
        open_questions,
        verdict,
    } = cases(&situation, wishes, wished.clone()).ok_or(SizingError::NoNodes { requests_per_s })?;
    let unchanged_policy = match wishes.policy {
        Some(_) => usual.policy,
        None => outcome.scenario().policy.clone(),
    };
    let today = predictor.forecast(&Scenario {
        policy: unchanged_policy,
        reach_database: outcome.scenario().reach_database.clone(),
        absent_is_query: outcome.scenario().absent_is_query,
        ..predictor.scenario_of_today(1.0)
    });
    let (start, beginning) = start(&situation, &outcome, &today, wishes.rise_s);
    let mut todays_server = situation.todays_server(&outcome, &wished, wishes.node_requests_per_s);
    // Whatever leaves the verdict on new nodes open leaves that on today's server open too.
    if let Some(server) = &mut todays_server
        && (server.memory, verdict) == (Verdict::Enough, Verdict::Undecided)
    {
        server.memory = verdict;
    }
    let mut details = Details {
        todays_server,
        verdict: Some(verdict),
        open_questions,
        start: predictor.has_formulas().then_some(start),
        ..details(&situation, &outcome, &today)
    };
    details.lost_keys = lost(&details);
    let mut answer = answer(&situation, &outcome, &details, request);
    answer.today = predictor.curve(&today).shown();
    answer.self_test = self_test(sources, fitted, request.traffic_factor).unwrap_or_default();
    let sale = predictor.model_of(&outcome.forecast, outcome.order.cache_bytes as f64);
    Ok(Planned {
        answer,
        details,
        sale,
        beginning,
    })
}

fn details(situation: &Situation<'_>, outcome: &Outcome, today: &Forecast) -> Details {
    let Situation {
        predictor, fitted, ..
    } = *situation;
    let (changes, cheapest_change) = changes(situation, outcome, today.scenario.policy.clone());
    Details {
        server_kind: fitted.server_kind,
        is_guess: predictor.notes.is_guess,
        caveat: predictor.caveat(),
        doubts: predictor
            .notes
            .doubts
            .iter()
            .map(|doubt| doubt.why.clone())
            .collect(),
        remedy: predictor.notes.doubts.first().map(|doubt| doubt.remedy),
        cheaper_order: outcome.cheaper.clone(),
        knows_usable_memory: offer_of(situation.offers, &outcome.order)
            .is_some_and(|offer| offer.usable_bytes.is_some()),
        is_of_workload: fitted.is_described,
        lacks_reads: fitted.today.reads_per_s <= NEVER_PER_S,
        advised_watch: situation
            .advised_watch(outcome, outcome.needed_bytes.unwrap_or(f64::INFINITY))
            .or_else(|| situation.advised_watch(outcome, outcome.order.cache_bytes as f64)),
        today_check: fitted.check.clone(),
        server_name: Some(fitted.server.name()),

        policy_today: fitted.policy.clone().map(|policy| policy.0),
        burst_factor: fitted.today.burst,
        has_short_peaks: fitted.today.peak_queries_per_s(1.0, 1.0) > 1.0,
        sale_lasts_s: outcome.scenario().lasts_s,
        least_cache_bytes: outcome.sale.least_bytes,
        patterns: by_pattern(predictor, today, outcome),
        changes,
        cheapest_change,
        warming: Some(warming(&outcome.sale, situation.goal, &outcome.order)),
        ..Details::default()
    }
}

fn wished(fitted: &Fitted, wishes: &Wishes, usual: &Scenario) -> Scenario {
    Scenario {
        visitors_repeat: wishes.visitors_repeat.unwrap_or(false),
        absent_is_query: wishes.absent_is_query,
        policy: wishes
            .policy
            .clone()
            .unwrap_or_else(|| usual.policy.clone()),
        lasts_s: wishes.lasts_s.unwrap_or(usual.lasts_s),
        ttls_s: fitted
            .patterns
            .iter()
            .map(|one| one.options.new_ttl_s)
            .collect(),
        ..usual.clone()
    }
}

/// Returns the answer without today's curve and the self-test.
fn answer(
    situation: &Situation<'_>,
    outcome: &Outcome,
    details: &Details,
    request: &PlanRequest,
) -> Answer {
    let (sale, order, goal) = (&outcome.sale, &outcome.order, situation.goal);
    let loss = node_loss(sale, order);
    let overhead = sale.overhead(loss.request_share, 1.0 - order.hit_ratio.value);
    let stored = sale.curve.used_bytes(order.cache_bytes as f64);
    let keys = sale.room_for(stored, order.masters) / f64::from(order.masters);
    let orders = || outcome.candidates.iter().map(|candidate| &candidate.order);
    let cautious = orders().find(|order| sale.surely_satisfies(goal, order.cache_bytes as f64));
    Answer {
        schema: SCHEMA.to_owned(),
        question: Question {
            traffic_factor: request.traffic_factor,
            goal,
            server: request.server,
            policy: outcome.scenario().policy.0.clone(),
            replicas_per_master: request.replicas_per_master,
            has_price_list: !request.node_types.is_empty(),
        },
        basis: situation.fitted.basis.clone(),
        requests_per_s: sale.requests_per_s,
        order: order.clone(),
        needed_cache_bytes: outcome.needed_bytes,
        cautious_order: cautious
            .filter(|cautious| cautious.cache_bytes > order.cache_bytes)
            .cloned(),
        candidates: orders().cloned().collect(),
        today: crate::answer::Curve::default(),
        sale: sale.curve.shown(),
        if_visitors: visitor_case(&details.open_questions),
        assumptions: assumptions(situation, outcome),
        node_memory: overhead.parts(order.node_bytes, keys),
        node_loss: loss,
        self_test: Vec::new(),
        notes: notes(situation, outcome, details),
        files: Vec::new(),
    }
}

pub fn check(request: &PlanRequest) -> Result<(), SizingError> {
    SizingError::check_traffic_factor(request.traffic_factor)?;
    match request.database_limit_per_s {
        Some(limit) if !(limit.is_finite() && limit > 0.0) => {
            Err(SizingError::DatabaseLimit(limit))
        }
        _ => Ok(()),
    }
}

pub(super) fn offers(request: &PlanRequest, wishes: &Wishes) -> Vec<Offer> {
    let nodes = match request.node_types.as_slice() {
        [] => common_nodes(),
        nodes => nodes.to_vec(),
    };
    let offers = nodes.into_iter().enumerate().map(|(place, node)| Offer {
        node: NodeType {
            requests_per_s: node.requests_per_s.or(wishes.node_requests_per_s),
            ..node
        },
        usable_bytes: wishes.usable_bytes.get(place).copied().flatten(),
        has_burst_network: wishes.has_burst_network.get(place) == Some(&true),
    });
    offers.collect()
}

fn visitor_case(questions: &[OpenQuestion]) -> Option<VisitorCase> {
    let growth = questions.iter().find(|open| open.option == "--growth")?;
    let case = growth
        .answers
        .iter()
        .find(|one| one.answer == PER_VISITOR)?;
    Some(VisitorCase {
        visitor_share: 1.0,
        order: case.order.clone(),
        sale: case.sale.clone(),
    })
}
