//! Selects the orders that a reader should compare, because an answer can contain dozens of similar ones. Also
//! decides whether the assumptions are worth showing.

use cachebench_sizing::answer::{Answer, Goal, Order};

/// A cheaper order is only shown if its cost is at most this share of the cost of the next more expensive one.
const CHEAPER: f64 = 0.75;
/// Maximum number of shown orders that are cheaper than the recommended one.
const CHEAPER_MAX: usize = 2;
/// Nodes are far larger than necessary if they have more than this number of times the needed memory.
const FAR_LARGER: u64 = 4;

/// Returns the recommended order, up to two clearly cheaper ones, a clearly more expensive one, and the cautious one, in
/// ascending order of cost.
#[must_use]
pub fn orders(answer: &Answer) -> Vec<&Order> {
    let all = &answer.candidates;
    let Some(recommended) = all.iter().position(|order| *order == answer.order) else {
        return vec![&answer.order];
    };
    let (cheaper, others) = all.split_at(recommended);
    let mut selected = vec![&answer.order];
    let mut limit = cost(&answer.order);
    for order in cheaper.iter().rev() {
        if selected.len() <= CHEAPER_MAX && cost(order) <= CHEAPER * limit {
            selected.insert(0, order);
            limit = cost(order);
        }
    }
    let is_expensive = |order: &&Order| cost(order) * CHEAPER >= cost(&answer.order);
    let expensive = others.iter().skip(1).find(is_expensive);
    let is_cautious = |order: &&Order| answer.cautious_order.as_ref() == Some(*order);
    let is_selected = |order: &&Order| is_cautious(order) || expensive == Some(*order);
    selected.extend(others.iter().skip(1).filter(is_selected));
    selected
}

/// Returns whether any assumption changes the answer if it is wrong. None does if no amount of memory is ever enough,
/// or if the nodes are far larger than necessary in all cases.
#[must_use]
pub fn is_movable(answer: &Answer) -> bool {
    let cases = answer
        .assumptions
        .iter()
        .flat_map(|one| [one.low, one.high]);
    let needs: Vec<Option<u64>> = cases.map(|case| case.node_bytes).collect();
    let is_close =
        |need: &Option<u64>| need.is_none_or(|bytes| bytes > answer.order.node_bytes / FAR_LARGER);
    needs.iter().any(Option::is_some) && needs.iter().any(is_close)
}

/// Whether an order satisfies the goal only at the upper end of its hit ratio's interval, and more memory would not help as far as
/// the data tell.
#[must_use]
pub fn is_undecided(answer: &Answer, order: &Order) -> bool {
    answer.needed_cache_bytes.is_none() && may_be_enough(answer, order)
}

/// Whether an order keeps the database below its limit at the upper end of the hit ratio's interval.
#[must_use]
pub fn may_be_enough(answer: &Answer, order: &Order) -> bool {
    match answer.question.goal {
        Goal::DatabaseLimitPerS(limit) => order.database_per_s.low <= limit,
        Goal::NearBestHitRatio(_) => false,
    }
}

/// Returns the price of an order or, without prices, its memory.
fn cost(order: &Order) -> f64 {
    let nodes = f64::from(order.masters) + f64::from(order.replicas);
    order
        .price_per_month
        .unwrap_or(nodes * order.node_bytes as f64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_sizing::fixture;

    #[test]
    fn similar_orders_are_left_out() {
        let mut answer = fixture::answer();
        let similar = answer.candidates.iter().flat_map(|order| {
            let dearer = |price: f64| Order {
                price_per_month: order.price_per_month.map(|before| before + price),
                ..order.clone()
            };
            [order.clone(), dearer(5.0), dearer(10.0)]
        });
        answer.candidates = similar.collect();
        let prices: Vec<_> = orders(&answer)
            .iter()
            .filter_map(|order| order.price_per_month)
            .collect();
        assert_eq!(prices, [710.0, 1490.0, 2940.0, 5880.0]);
    }
}
