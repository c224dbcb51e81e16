//! Finds a flow of minimum cost by successive shortest paths. One search serves all paths of the same cost.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

#[derive(Clone, Copy)]
struct Edge {
    to: usize,
    left: usize,
    /// Relative to the cheapest paths of the last search, so it is 0 on them, and never negative while anything is `left`.
    cost: i64,
}

/// A network whose source is the node 0.
pub(super) struct Network {
    /// The indices of an edge and its reverse differ in the lowest bit.
    edges: Vec<Edge>,
    leaving: Vec<Vec<usize>>,
    /// How many edges were looked at so far, and how many may be.
    visits: usize,
    visits_max: usize,
}

impl Network {
    pub(super) fn new(nodes: usize, visits_max: usize) -> Self {
        Self {
            edges: Vec::new(),
            leaving: vec![Vec::new(); nodes],
            visits: 0,
            visits_max,
        }
    }

    /// Adds an edge whose cost is not negative, and returns its index.
    pub(super) fn connect(
        &mut self,
        (from, to): (usize, usize),
        capacity: usize,
        cost: i64,
    ) -> usize {
        for (from, to, left, cost) in [(from, to, capacity, cost), (to, from, 0, -cost)] {
            self.leaving[from].push(self.edges.len());
            self.edges.push(Edge { to, left, cost });
        }
        self.edges.len() - 2
    }

    pub(super) fn is_full(&self, edge: usize) -> bool {
        self.edges[edge].left == 0
    }

    /// Sends `units`, for which there must be room, to `sink`. Returns `None` if that takes too long.
    pub(super) fn send(&mut self, mut units: usize, sink: usize) -> Option<()> {
        while units > 0 {
            match self.send_for_free(units, sink) {
                0 => self.search(sink),
                sent => units -= sent,
            }
            if self.visits > self.visits_max {
                return None;
            }
        }
        Some(())
    }

    /// Changes the costs so that the cheapest paths to `sink` cost nothing (Dijkstra's algorithm).
    fn search(&mut self, sink: usize) {
        let mut distances = vec![i64::MAX; self.leaving.len()];
        distances[0] = 0;
        let mut nearest = BinaryHeap::from([(Reverse(0), 0)]);
        while let Some((Reverse(distance), node)) = nearest.pop().filter(|(_, node)| *node != sink)
        {
            if distance > distances[node] {
                continue;
            }
            for index in &self.leaving[node] {
                let Edge { to, left, cost } = self.edges[*index];
                if left > 0 && distance + cost < distances[to] {
                    distances[to] = distance + cost;
                    nearest.push((Reverse(distance + cost), to));
                }
            }
        }
        for [edge, reverse] in self.edges.as_chunks_mut().0 {
            edge.cost += distances[reverse.to].min(distances[sink])
                - distances[edge.to].min(distances[sink]);
            reverse.cost = -edge.cost;
        }
        self.visits += self.edges.len();
    }

    /// Sends up to `units` over edges without a cost, and returns how many.
    fn send_for_free(&mut self, units: usize, sink: usize) -> usize {
        let (mut tried, mut is_on_path) =
            (vec![0; self.leaving.len()], vec![false; self.leaving.len()]);
        let (mut path, mut sent) = (Vec::<usize>::new(), 0);
        while sent < units && self.visits <= self.visits_max {
            self.visits += 1;
            let node = path.last().map_or(0, |index| self.edges[*index].to);
            is_on_path[node] = true;
            if node == sink {
                for index in path.drain(..) {
                    self.edges[index].left -= 1;
                    self.edges[index ^ 1].left += 1;
                    is_on_path[self.edges[index].to] = false;
                }
                sent += 1;
            } else if let Some(index) = self.leaving[node].get(tried[node]) {
                let Edge { to, left, cost } = self.edges[*index];
                match left > 0 && cost == 0 && !is_on_path[to] {
                    true => path.push(*index),
                    false => tried[node] += 1,
                }
            } else if path.pop().is_none() {
                // Other dead ends stay marked, so that they are not entered again.
                break;
            }
        }
        sent
    }
}
