//! The clients that send the requests of a workload, and the replies that they lose.

use crate::client_libraries;
use crate::context::Context;
use crate::from_yaml::Spanned;
use crate::quantity::PositiveDuration;
use crate::syntax;
use crate::syntax::{ClientSettings, Workload};
use cachebench_model::plan::{Client, LostReplies, Plan};

/// The clients of the workload.
pub(super) fn client(written: &Spanned<syntax::Client>, cx: &Context<'_>) -> Client {
    match written.get() {
        Some((syntax::Client::Name(client), _)) => client.clone(),
        Some((syntax::Client::Settings(settings), _)) => with_settings(settings, cx),
        None => Client::Plain,
    }
}

fn with_settings(settings: &ClientSettings, cx: &Context<'_>) -> Client {
    let mut library = match settings.like.get() {
        Some((Client::Library(library), _)) => library.clone(),
        Some((Client::Plain, span)) => {
            let message = "`plain` clients have no settings; write the name of a client library, or remove `like`";
            cx.report(span, message);
            return Client::Plain;
        }
        None => Box::new(client_libraries::custom()),
    };
    if settings.like.is_written() {
        library.name.push_str(" (changed)");
    }
    let limit = |written: &Spanned<PositiveDuration>| Some(written.get()?.0.0);
    let attempts = written(&settings.attempts).map(|attempts| attempts.0 as u32);
    library.attempts = attempts.unwrap_or(library.attempts);
    library.backoff = written(&settings.backoff).unwrap_or(library.backoff);
    library.backoff_min = written(&settings.backoff_min).unwrap_or(library.backoff_min);
    let most = library.backoff_max.max(library.backoff);
    library.backoff_max = written(&settings.backoff_max).unwrap_or(most);
    library.queue_timeout = limit(&settings.queue_timeout).or(library.queue_timeout);
    library.reply_timeout = limit(&settings.reply_timeout).or(library.reply_timeout);
    library.connect_timeout = limit(&settings.connect_timeout).unwrap_or(library.connect_timeout);
    library.resend = written(&settings.resend).unwrap_or(library.resend);
    library.refresh = written(&settings.refresh).or(library.refresh);
    let interval = written(&settings.refresh_interval);
    library.refresh_interval = interval.unwrap_or(library.refresh_interval);
    library.cluster_down = written(&settings.cluster_down).or(library.cluster_down);
    Client::Library(library)
}

fn written<T: Copy>(setting: &Spanned<T>) -> Option<T> {
    setting.get().map(|(value, _)| *value)
}

/// Reports client libraries without a cluster, and lost replies without a client library.
pub(super) fn check(plan: &Plan, workload: &Workload, cx: &Context<'_>) {
    let span = workload.client.span().unwrap_or_default();
    if plan.application.is_none() && !plan.client.is_plain() && !plan.has_hash_slots() {
        cx.report(span, "`client` needs a cluster, because client libraries differ in how they react to its failures; write target: \
            embedded-cluster, or remove `client`");
    }
    let loses_replies = plan
        .loads()
        .any(|load| load.lost_replies != LostReplies::None);
    if loses_replies && plan.client.is_plain() {
        let message = "`lost_replies` needs a client library in every variant; write its name, as in client: redis-py-8.2, or remove \
            `lost_replies`";
        cx.report(workload.phases.span().unwrap_or_default(), message);
    }
}
