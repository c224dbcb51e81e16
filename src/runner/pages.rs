//! Tells which pages of a running memcached were of no use to the variants, and which ones the run leaves in their slab classes.

use super::repetition::RepetitionState;
use super::warnings::OFF;
use super::{Run, RunEnd};
use cachebench_loadgen::StopFlag;
use cachebench_model::plan::Endpoint;
use cachebench_model::recording::records::FigureKind;
use cachebench_model::recording::warning::{Kind, Warning};
use cachebench_model::stats::format;
use cachebench_support::words::counted;
use cachebench_targets::memcached::pages::{IdlePages, Pages};

/// More size classes than these are counted instead of named.
const CLASSES_MAX: usize = 4;
const CURE: &str = "Use `--target spawn:memcached`, which starts a new server for each variant and \
    repetition, or restart this one, which deletes all its items";

#[derive(Default)]
pub(super) struct PageLog {
    /// Each running memcached with its pages before the run.
    servers: Vec<(Endpoint, Pages)>,
    starts: Vec<Start>,
}

/// A repetition on a running memcached.
struct Start {
    label: String,
    pages: IdlePages,
    /// Whether the server evicted keys or refused writes. Otherwise, more pages would have changed nothing.
    was_full: bool,
}

impl Start {
    /// Whether the results suffered because more than `usual` pages were idle.
    fn lacks_more_than(&self, usual: u64) -> bool {
        let more = self.pages.idle.saturating_sub(usual);
        self.was_full && more as f64 > OFF * self.pages.limit as f64
    }
}

impl Run<'_> {
    /// Call this before the run writes anything.
    pub(super) fn note_pages_before(&mut self) -> Result<(), RunEnd> {
        let plans = self.experiment.plans();
        for plan in plans.filter(|plan| plan.is_on_memcached()) {
            let servers = plan.target.endpoint().map(Endpoint::each_server);
            for server in servers.into_iter().flatten() {
                let is_same = |(known, _): &(Endpoint, Pages)| {
                    known.address.clone() == server.address.clone()
                };
                if !self.pages.servers.iter().any(is_same) {
                    let pages = Pages::at(&server, &plan.timeouts, self.interrupt);
                    let pages = pages.map_err(|error| self.stop(error))?;
                    (self.pages.servers).extend(pages.map(|pages| (server, pages)));
                }
            }
        }
        Ok(())
    }

    /// Call this at the end of a repetition, before its keys are deleted.
    pub(super) fn note_idle_pages(&mut self, state: &mut RepetitionState, was_full: bool) {
        let variant = self.experiment.variants.get(state.variant);
        let start = state.server.idle_pages().zip(variant);
        self.pages
            .starts
            .extend(start.map(|(pages, variant)| Start {
                label: variant.label.clone(),
                pages,
                was_full,
            }));
    }

    /// Call this after the run has cleaned up.
    pub(super) fn tell_pages(&mut self) {
        let PageLog { servers, starts } = std::mem::take(&mut self.pages);
        self.warn(about_idle_pages(&starts));
        // A run that has not begun has no result that could say this.
        for (server, before) in servers.iter().filter(|_| !starts.is_empty()) {
            // The user may have stopped the run, and still wants to know what it leaves.
            if let Ok(Some(now)) = Pages::at(server, &self.plan.timeouts, &StopFlag::new()) {
                self.warn(about_left_pages(server, &now.left_since(before)));
            }
        }
    }
}

fn about_idle_pages(starts: &[Start]) -> Option<Warning> {
    let best = starts.iter().min_by_key(|one| one.pages.idle)?;
    let worst = starts.iter().filter(|one| one.lacks_more_than(0));
    let worst = worst.max_by_key(|one| one.pages.idle)?;
    let lack = format!(
        "memcached was full, while size classes that did not need them held {} of its {}",
        format::count(worst.pages.idle),
        counted(worst.pages.limit, "page")
    );
    let is_compared = starts.iter().any(|one| one.label != best.label);
    if is_compared && worst.lacks_more_than(best.pages.idle) {
        return Some(Warning::new(
            Kind::UnequalStarts,
            format!(
                "the variants did not start with the same free memory, so none is ranked. With `{}`, {lack}; with `{}` they held {}. {CURE}",
                worst.label,
                best.label,
                format::count(best.pages.idle)
            ),
        ));
    }
    let warning = Warning::new(
        Kind::IdlePages,
        format!("{lack}, so it kept fewer keys than a new server would. {CURE}"),
    );
    Some(warning.spoiling(&[FigureKind::Keys]))
}

/// `left` has the chunk size and the number of pages of each class.
fn about_left_pages(server: &Endpoint, left: &[(u64, u64)]) -> Option<Warning> {
    let count: u64 = left.iter().map(|(_, pages)| pages).sum();
    let sizes = left.iter().map(|(bytes, _)| format::bytes(*bytes as f64));
    let sizes = format::list(&sizes.collect::<Vec<_>>(), CLASSES_MAX);
    let why = match left.iter().all(|(_, pages)| *pages == 1) {
        true => "A size class keeps its last page until the server restarts",
        false => {
            "The server did not move pages (`slabs reassign`), or a move could have cost other applications' keys; its `slab_automove` frees them, \
             and so does a restart, which deletes all items"
        }
    };
    (count > 0).then(|| {
        Warning::remark(&format!(
            "the run leaves {} of 1 MiB on {server} empty, but reserved for items of {sizes}, so items of other sizes are evicted that much earlier. {why}",
            counted(count, "page")
        ))
    })
}
