//! The operations of a phase: their commands, their shares, and the operations that follow them.

use super::load::Named;
use super::{shares, transactions};
use crate::context::Context;
use crate::from_yaml::{Entries, FromText, Spanned};
use crate::problem::Span;
use crate::quantity::{CommandText, Count, Name, ShareOrWeight};
use crate::syntax::{self, Commands, Followers, OperationSettings, OperationShare, Operations};
use crate::{command_template, commands, traffic_commands, ttl};
use cachebench_model::limits;
use cachebench_model::plan::{
    Argument, CommandOptions, Effect, FollowUp, FollowUpCondition, KeyChoice, Operation,
    PhaseOptions, Preparation, Space, TransactionCommand, Ttl,
};
use cachebench_support::words;

/// The default number of keys in a request of an operation with several keys, such as `mget`.
const KEYS: u32 = 10;
/// The word by which `on_miss` and `then` say that no operation follows.
const NOTHING: &str = "nothing";

/// An operation that is not yet part of the phase.
type Draft = (Operation, CommandOptions);

/// Checks the operations of a phase. If the file gives none, the phase sends `default_operation`.
pub(super) fn operations(
    default_operation: Option<&str>,
    phase: &syntax::Load,
    (spaces, keys_have_ttl): (&[Space], bool),
    (name, span): Named<'_>,
    cx: &Context<'_>,
) -> (Vec<Operation>, PhaseOptions) {
    let before = cx.problems.count();
    let mut mix = Mix {
        list: Vec::new(),
        options: PhaseOptions {
            reconnect_every: phase.reconnect_every.get().map(|(count, _)| count.0),
            cluster_pipeline: phase.cluster_pipeline.value(),
            preparation: Preparation {
                is_setup: false,
                keys_after: phase.keys_after.get().map(|(count, _)| count.0),
            },
            ..PhaseOptions::default()
        },
        spaces,
        has_ttl: keys_have_ttl || phase.ttl.value() != Ttl::None,
        cx,
    };
    match phase.operations.get() {
        Some((Operations::One(CommandText(text)), span)) => mix.add(text, span, 1.0),
        Some((Operations::Mix(entries), span)) => mix.add_all(entries, span),
        None => {
            if default_operation.is_none() && !phase.operations.is_written() {
                let message = format!(
                    "`{name}` needs `operations`, as in operations: {{ get: 95%, set: 5% }}"
                );
                mix.report(span, message);
            }
            mix.add(default_operation.unwrap_or("get"), span, 1.0);
        }
    }
    let span = phase.operations.span().unwrap_or(span);
    // An operation that was skipped leaves a gap in its transaction.
    let is_complete = cx.problems.count() == before;
    let drawn = (0..mix.list.len()).filter(|index| is_complete && mix.list[*index].share > 0.0);
    mix.join_transactions(drawn.collect(), span);
    let after_miss = mix.follow_misses(&phase.on_miss);
    mix.join_transactions(
        after_miss.into_iter().collect(),
        phase.on_miss.span().unwrap_or(span),
    );
    mix.check_ttl(phase, name);
    mix.finish()
}

/// The commands of a `setup` as one request, in which each follows the reply to the one before.
pub(super) fn setup(setup: &syntax::Setup, cx: &Context<'_>) -> (Vec<Operation>, PhaseOptions) {
    let mut mix = Mix {
        list: Vec::new(),
        options: PhaseOptions {
            preparation: Preparation {
                is_setup: true,
                keys_after: setup.keys_after.get().map(|(count, _)| count.0),
            },
            ..PhaseOptions::default()
        },
        spaces: &[],
        has_ttl: false,
        cx,
    };
    let span = setup.send.span().unwrap_or_default();
    let before = cx.problems.count();
    let mut written = setup.send.value().0;
    if setup.send.get().is_some() && written.is_empty() {
        mix.report(
            span,
            "`send` is empty; write a command, as in send: [\"SET greeting hello\"]",
        );
    }
    cx.is_too_long(span, written.len(), limits::OPERATIONS, "commands");
    written.truncate(limits::OPERATIONS);
    let mut leader = None;
    for (text, span) in written.iter().filter_map(Spanned::get) {
        if let Some(draft) = mix.command(text, span, KEYS) {
            leader = Some(mix.push_after(leader, draft));
        }
    }
    if mix.list.is_empty() {
        mix.add("get", span, 1.0);
    }
    if let Some(first) = mix.list.first_mut() {
        first.share = 1.0;
    }
    if cx.problems.count() == before {
        mix.join_transactions(vec![0], span);
    }
    mix.finish()
}

/// Collects the operations of a phase. An operation with a problem is reported and skipped.
struct Mix<'a> {
    list: Vec<Operation>,
    /// It has an entry for each operation in `list`.
    options: PhaseOptions,
    /// The key spaces from which an operation can draw its keys.
    spaces: &'a [Space],
    /// Whether the phase gives written keys a time to live.
    has_ttl: bool,
    cx: &'a Context<'a>,
}

impl Mix<'_> {
    fn finish(mut self) -> (Vec<Operation>, PhaseOptions) {
        self.send_joined_scripts_whole();
        let commands = &mut self.options.commands;
        if commands
            .iter()
            .all(|options| *options == CommandOptions::default())
        {
            commands.clear();
        }
        (self.list, self.options)
    }

    fn report(&self, span: Span, message: impl Into<String>) {
        self.cx.report(span, message);
    }

    /// Adds the operation in `text` to the phase: a known name such as `get`, or a command template such as `GET
    /// {key}`.
    fn add(&mut self, text: &str, span: Span, share: f64) {
        if let Some((operation, options)) = self.operation(text, span, KEYS) {
            self.push((Operation { share, ..operation }, options));
        }
    }

    /// Checks the transactions of the requests that begin with the operations `first`.
    fn join_transactions(&mut self, first: Vec<usize>, span: Span) {
        for index in first {
            if let Err(message) = transactions::join(&self.list, &mut self.options, index) {
                return self.report(span, message);
            }
        }
    }

    /// The operation at `first`, and those that are sent together with it.
    fn together(&self, first: usize) -> Vec<usize> {
        self.options.together(&self.list, first).collect()
    }

    /// The last of the operations that are sent together with the one at `index`.
    fn last_of(&self, index: usize) -> usize {
        self.together(index).pop().unwrap_or(index)
    }

    /// The first of the operations that are sent together with the one at `index`.
    fn first_of(&self, index: usize) -> usize {
        let mut earlier = 0..index;
        earlier
            .find(|first| self.together(*first).contains(&index))
            .unwrap_or(index)
    }

    /// Whether one of the operations that are sent together with the one at `index` can miss.
    fn may_miss(&self, index: usize) -> bool {
        let mut all = self.together(self.first_of(index)).into_iter();
        all.any(|one| self.list[one].effect.may_miss())
    }

    /// Adds an operation that follows the one at `leader` after every reply. The result is its index.
    fn push_after(&mut self, leader: Option<usize>, (operation, options): Draft) -> usize {
        let index = self.list.len();
        self.push((
            Operation {
                share: 0.0,
                follow: None,
                ..operation
            },
            options,
        ));
        if let Some(leader) = leader {
            self.list[leader].follow = Some(traffic_commands::then(index));
        }
        index
    }

    /// Adds an operation to the phase. If another operation already has its name, it gets a number, as in `hset-2`.
    fn push(&mut self, (mut operation, options): Draft) {
        let is_free = |name: &String| self.list.iter().all(|known| known.name != *name);
        let numbered = (2..).map(|number| format!("{}-{number}", operation.name));
        let mut names = std::iter::once(operation.name.clone()).chain(numbered);
        operation.name = names.find(is_free).unwrap_or_default();
        self.list.push(operation);
        self.options.commands.push(options);
    }

    /// The operation in `text`, which is either a known name such as `get` or a command template such as `GET {key}`.
    fn operation(&self, text: &str, span: Span, keys: u32) -> Option<Draft> {
        if let Some(mut known) = commands::operation(text, keys) {
            if known.name == "set" && self.has_ttl {
                known.expire();
            }
            return Some((known, CommandOptions::default()));
        }
        let is_name = Name::from_text(text).is_ok() && TransactionCommand::named(text).is_none();
        if is_name && text.chars().any(char::is_lowercase) {
            let message = words::unknown("operation", text, &commands::names());
            self.report(span, format!("{message} (for other commands write the whole command, as in \"HSET user:{{key}} field {{value}}\")"));
            return None;
        }
        self.command(text, span, keys)
    }

    /// The operation that sends the command template in `text`.
    fn command(&self, text: &str, span: Span, keys: u32) -> Option<Draft> {
        let parsed =
            command_template::parse_with_options(text, keys, &|name| self.cx.files.text(name));
        let parsed = parsed.map_err(|problem| self.cx.problems.add(problem.at(span, text)));
        let (words, options) = parsed.ok()?;
        let mut operation = with_known_effect(words);
        if options.handling.by_sha {
            operation.name.insert_str("eval".len(), "sha");
        }
        if commands::changes_connection_state(&operation) {
            let message = format!(
                "`{text}` changes the state of its connection, so cachebench could not count later replies; remove this command \
                (to measure subscribers, write a fan_out phase)"
            );
            self.report(span, message);
            return None;
        }
        if let Some(message) = commands::wrong_arity(&operation) {
            self.report(span, message);
            return None;
        }
        Some((operation, options))
    }

    /// Adds the operations of a map such as `{ get: 95%, set: 5% }` to the phase.
    fn add_all(&mut self, Entries(entries): &Entries<OperationShare>, span: Span) {
        let (count, most) = (entries.len(), limits::OPERATIONS);
        if self.cx.is_too_long(span, count, most, "operations") {
            return;
        }
        let before = self.cx.problems.count();
        let written: Vec<_> = entries
            .iter()
            .filter_map(|(_, one)| share_of(one))
            .collect();
        let are_weights = shares::are_weights(&written, self.cx);
        let mut later = Vec::new();
        for (name, settings) in entries {
            later.push((self.list.len(), self.add_entry(name, settings, count == 1)));
        }
        let added = self.list.len();
        // The sum of the shares is checked only if no operation was skipped.
        if self.cx.problems.count() == before {
            self.scale_shares(are_weights, span);
        }
        for (mut leader, drafts) in later {
            for draft in drafts {
                leader = self.push_after(Some(leader), draft);
            }
        }
        for (index, (_, settings)) in entries.iter().enumerate() {
            if let Some((OperationShare::Settings(settings), _)) =
                settings.get().filter(|_| index < added)
            {
                self.follow(index, &settings.on_miss, FollowUpCondition::Miss);
                self.follow(index, &settings.then, FollowUpCondition::Always);
            }
        }
    }

    /// Adds the first command of an entry. The result contains those that are sent together with it.
    fn add_entry(
        &mut self,
        name: &Spanned<String>,
        settings: &Spanned<OperationShare>,
        is_only: bool,
    ) -> Vec<Draft> {
        let (Some((name, name_span)), Some((settings, span))) = (name.get(), settings.get()) else {
            return Vec::new();
        };
        match settings {
            OperationShare::Share(share) => {
                let share = self.share(*share, span);
                self.add(name, name_span, share);
                Vec::new()
            }
            OperationShare::Settings(settings) => {
                let share = match settings.share.get() {
                    Some((share, span)) => self.share(*share, span),
                    None => 1.0,
                };
                if !is_only && !settings.share.is_written() {
                    let message =
                        format!("`{name}` needs a `share`, as in {name}: {{ share: 5% }}");
                    self.report(name_span, message);
                }
                let mut drafts = self.with_settings(name, name_span, settings);
                self.check_replies(drafts.as_deref_mut().unwrap_or_default(), settings);
                let mut drafts = drafts.into_iter().flatten();
                if let Some((operation, options)) = drafts.next() {
                    self.push((Operation { share, ..operation }, options));
                }
                drafts.collect()
            }
        }
    }

    fn check_replies(&mut self, drafts: &mut [Draft], settings: &OperationSettings) {
        let (check, is_empty) = (settings.check.get(), drafts.is_empty());
        let named = check.map_or("", |(text, _)| &text.command);
        let mut meant = drafts.iter_mut().filter(|(one, _)| {
            TransactionCommand::of(one).is_none()
                && (named.is_empty() || one.command().eq_ignore_ascii_case(named))
        });
        let first = meant.next();
        if let Some((_, span)) =
            check.filter(|_| !is_empty && (first.is_none() || meant.next().is_some()))
        {
            return self.report(span, "a check is for the reply to one command; name one that `send` contains once, as in check: \"ZCARD <= 100\"");
        }
        let Some((_, CommandOptions { handling, .. })) = first else {
            return;
        };
        if let Some((text, _)) = check {
            handling.check = Some(self.options.checks.len() as u16);
            self.options.checks.push(text.check.clone());
        }
        handling.counts_replies = settings.count_replies.value();
    }

    /// After NOSCRIPT, a script could not be repeated in its place among other commands.
    fn send_joined_scripts_whole(&mut self) {
        for index in 0..self.list.len() {
            let own = self.options.command(index);
            if own.handling.by_sha
                && (own.joins_next || own.watches || self.first_of(index) != index)
            {
                self.options.commands[index].handling.by_sha = false;
                self.cx.warn(format!("`{}` is sent as EVAL with the whole script, because EVALSHA cannot be repeated within a list or a \
                    transaction after NOSCRIPT; send it on its own to use EVALSHA", self.list[index].name));
            }
        }
    }

    fn share(&self, written: ShareOrWeight, span: Span) -> f64 {
        let share = written.number;
        if share == 0.0 {
            self.report(
                span,
                "an operation with a share of 0% is never sent; write a share above 0%, or remove the operation",
            );
        }
        share
    }

    fn with_settings(
        &self,
        name: &str,
        span: Span,
        settings: &OperationSettings,
    ) -> Option<Vec<Draft>> {
        let keys = settings.keys.value().0 as u32;
        let mut drafts = match settings.send.get() {
            Some((send, send_span)) => {
                if let Err(message) = Name::from_text(name) {
                    self.report(span, message);
                }
                self.sequence(name, (send, send_span), keys)?
            }
            None => vec![self.operation(name, span, keys)?],
        };
        if let Some((Count(keys), span)) = settings.keys.get()
            && drafts.iter().all(|(operation, _)| operation.keys() == 1)
            && *keys > 1
        {
            self.report(span, format!("`keys` has no effect, because the command of `{name}` contains neither {{keys}} nor \
                {{pairs}}; remove `keys`, or write such a command, as in send: \"DEL {{keys}}\""));
        }
        match (settings.effect.get(), drafts.as_mut_slice()) {
            (None, _) => {}
            (Some((effect, _)), [(only, _)]) => only.effect = *effect,
            (Some((_, span)), _) => self.report(
                span,
                "`effect` describes a single command; remove it, or write one command in `send`",
            ),
        }
        let restart_after = settings.restart_after.get();
        if let Some((_, span)) = restart_after
            && drafts.iter().all(|(_, options)| options.cursor.is_none())
        {
            self.report(span, format!("`restart_after` has no effect, because the command of `{name}` has no {{cursor}}; remove it, \
                or write such a command, as in send: \"SCAN {{cursor}}\""));
        }
        let space = self.space(settings);
        for (operation, options) in &mut drafts {
            operation.space = space;
            options.restart_after = restart_after.map(|(calls, _)| calls.0);
        }
        drafts.first_mut()?.0.key = settings.key.value();
        Some(drafts)
    }

    /// The commands in `send`. The last one gets the `name` of the operation, because its latency is that of all of them.
    fn sequence(
        &self,
        name: &str,
        (Commands(written), span): (&Commands, Span),
        keys: u32,
    ) -> Option<Vec<Draft>> {
        if written.is_empty() {
            self.report(
                span,
                "`send` is empty; write a command, as in send: \"GET {key}\"",
            );
        }
        if self
            .cx
            .is_too_long(span, written.len(), limits::OPERATIONS, "commands")
        {
            return None;
        }
        let draft = |(index, text): (usize, &Spanned<String>)| {
            let (text, span) = text.get()?;
            let (mut operation, mut options) = match written.len() {
                1 => self.command(text, span, keys)?,
                _ => self.operation(text, span, keys)?,
            };
            options.joins_next = index + 1 < written.len();
            operation.name = match options.joins_next {
                true => format!("{name}-{}", operation.name),
                false => name.to_owned(),
            };
            Some((operation, options))
        };
        let drafts: Vec<Option<Draft>> = written.iter().enumerate().map(draft).collect();
        drafts.into_iter().collect()
    }

    /// The index of the key space from which an operation draws its keys.
    fn space(&self, settings: &OperationSettings) -> Option<usize> {
        let (name, span) = settings.keyspace.get()?;
        if settings.key.value() == KeyChoice::New {
            self.report(
                span,
                "`keyspace` and `key: new` cannot be combined, because new keys are numbered after the keys of the phase; remove \
                `keyspace` or `key: new`",
            );
        }
        let known = self.spaces.iter().position(|space| space.name == *name);
        if known.is_none() {
            let names: Vec<&str> = self.spaces.iter().map(|one| one.name.as_str()).collect();
            let message = match names.as_slice() {
                [] => {
                    format!(
                        "the workload has no key spaces; remove `keyspace`, or define the key space, as in keys: {{ {name}: {{ \
                        count: 1000 }} }}"
                    )
                }
                names => words::unknown("key space", name, names),
            };
            self.report(span, message);
        }
        known
    }

    /// Makes the shares of the operations add up to 1.
    fn scale_shares(&mut self, are_weights: bool, span: Span) {
        let written = self.list.iter().map(|operation| operation.share);
        let whole = match are_weights {
            true => written.sum(),
            false => shares::whole(written, "the operations", span, self.cx),
        };
        for operation in &mut self.list {
            operation.share /= whole;
        }
    }

    /// The index of the operation called `text` among the first `count`. The name of a known operation can be in upper case.
    fn position(&self, text: &str, count: usize) -> Option<usize> {
        let index = |name: &str| self.list[..count].iter().position(|one| one.name == name);
        let named = index(text).or_else(|| index(&commands::operation(text, 1)?.name));
        // The commands of two transactions have different followers.
        named
            .filter(|_| TransactionCommand::named(text).is_none())
            .map(|named| self.first_of(named))
    }

    /// Lets other operations follow the operation at `index`, after a miss (`on_miss`) or after every reply (`then`).
    fn follow(&mut self, index: usize, written: &Spanned<Followers>, when: FollowUpCondition) {
        let index = self.last_of(index);
        let (Some((followers, span)), Some(operation)) = (followers(written), self.list.get(index))
        else {
            return;
        };
        if when == FollowUpCondition::Miss && !self.may_miss(index) {
            let message = format!(
                "no reply to `{}` counts as a miss; remove `on_miss`, or replace it by `then`, which follows every reply",
                operation.name
            );
            return self.report(span, message);
        }
        if operation.follow.is_some() {
            let message = "`on_miss` and `then` cannot be combined; remove one of them";
            return self.report(span, message);
        }
        let follow = self.chain(&followers, span);
        let follow = follow.map(|operation| FollowUp { when, operation });
        self.list[index].follow = follow;
    }

    /// Applies the `on_miss` of the phase to every read without an `on_miss` or `then` of its own. The result is the index of the
    /// operation that follows a miss.
    fn follow_misses(&mut self, on_miss: &Spanned<Followers>) -> Option<usize> {
        let (followers, span) = followers(on_miss)?;
        let is_open = |index: &usize| self.list[*index].follow.is_none() && self.may_miss(*index);
        let reads: Vec<usize> = (0..self.list.len()).filter(is_open).collect();
        let has_then = |index: &usize| {
            let follow = self.list[*index].follow;
            self.may_miss(*index)
                && follow.is_some_and(|follow| follow.when == FollowUpCondition::Always)
        };
        if reads.is_empty()
            && let Some(read) = (0..self.list.len()).find(has_then)
        {
            self.cx.warn(format!(
                "`on_miss` has no effect, because `{}` has `then`, which replaces it; remove one of them",
                self.list[read].name
            ));
        }
        let operation = self.chain(&followers, span)?;
        if reads.contains(&self.last_of(operation)) {
            let name = &self.list[self.last_of(operation)].name;
            let message = format!(
                "`{name}` can miss too and would be sent again and again; write an operation that creates the key, as in on_miss: set"
            );
            self.report(span, message);
            return None;
        }
        for index in reads {
            self.list[index].follow = Some(traffic_commands::on_miss(operation));
        }
        Some(operation)
    }

    /// Chains the operations `followers`, so that each is sent after the reply to the one before. The result is the
    /// index of the first operation.
    fn chain(&mut self, followers: &[(&str, Span)], span: Span) -> Option<usize> {
        let (count, most) = (followers.len(), limits::OPERATIONS);
        if self.cx.is_too_long(span, count, most, "operations") {
            return None;
        }
        if let [(text, span)] = followers {
            return self.follower(text, *span);
        }
        // The list gets a copy of each operation, because the same operation may have other followers elsewhere.
        let first = self.list.len();
        let (mut leader, mut has_multi) = (None, false);
        for (text, span) in followers {
            let copy = |index: usize| (self.list[index].clone(), self.options.command(index));
            let drafts = match self.position(text, first) {
                Some(known) => self.together(known).into_iter().map(copy).collect(),
                None => vec![self.operation(text, *span, 1)?],
            };
            let own = self.list.len();
            for draft in drafts {
                has_multi |= TransactionCommand::of(&draft.0) == Some(TransactionCommand::Multi);
                leader = Some(self.push_after(leader, draft));
            }
            // The commands of a transaction can use all keys of the request.
            if !has_multi || self.list[own].key == KeyChoice::New {
                self.check_follower(own, text, *span)?;
            }
        }
        Some(first)
    }

    /// The index of the operation in `text`. If the phase does not have this operation yet, it is added.
    fn follower(&mut self, text: &str, span: Span) -> Option<usize> {
        let index = match self.position(text, self.list.len()) {
            Some(index) => index,
            None => {
                let draft = self.operation(text, span, 1)?;
                self.push_after(None, draft)
            }
        };
        self.check_follower(index, text, span)?;
        Some(index)
    }

    /// Reports the operation at `index` if it cannot follow another operation. The result is then none.
    fn check_follower(&self, index: usize, text: &str, span: Span) -> Option<()> {
        let (follower, last) = (&self.list[index], &self.list[self.last_of(index)]);
        if follower.keys() > 1 || last.follow.is_some() || follower.key == KeyChoice::New {
            let message = format!(
                "`{text}` cannot follow another operation, because it uses several keys, or has key: new, `on_miss` or `then`; \
                write an operation with one key and without these settings, such as `set`"
            );
            self.report(span, message);
            return None;
        }
        Some(())
    }

    /// Reports a command that needs a time to live although the phase has none, and a time to live that no command
    /// uses.
    fn check_ttl(&self, phase: &syntax::Load, name: &str) {
        let operation = self.list.iter().find(|operation| operation.expires());
        match (phase.ttl.span(), operation) {
            (None, Some(operation)) if !self.has_ttl => {
                let span = phase.operations.span().or(phase.on_miss.span());
                let name = &operation.name;
                let message = format!(
                    "`{name}` needs a time to live; write it in the settings of the phase, as in ttl: 1h"
                );
                self.report(span.unwrap_or_default(), message);
            }
            (Some(span), None) if self.has_ttl => {
                let write = self.list.iter().find(|one| one.effect == Effect::Write);
                let cure = write.map_or("add the operation `set`".to_owned(), ttl::advice);
                let message = format!(
                    "`ttl` has no effect, because no operation of `{name}` sets a time to live; remove `ttl`, or {cure}"
                );
                self.report(span, message);
            }
            _ => {}
        }
    }
}

/// The share that the file gives to an operation, with its position.
fn share_of(written: &Spanned<OperationShare>) -> Option<(&ShareOrWeight, Span)> {
    match written.get()? {
        (OperationShare::Share(share), span) => Some((share, span)),
        (OperationShare::Settings(settings), _) => settings.share.get(),
    }
}

/// The operations that `on_miss` or `then` lists, with their positions in the file. The result is none for `nothing`.
pub(super) fn followers(written: &Spanned<Followers>) -> Option<(Vec<(&str, Span)>, Span)> {
    let (Followers(followers), span) = written.get()?;
    let followers = followers.iter().filter_map(Spanned::get);
    let followers: Vec<(&str, Span)> = followers
        .map(|(CommandText(text), span)| (text.as_str(), span))
        .collect();
    let is_something = followers
        .iter()
        .any(|(text, _)| !text.eq_ignore_ascii_case(NOTHING));
    is_something.then_some((followers, span))
}

/// The operation that sends the command in `words`. The name of the command determines the name and the effect of the
/// operation.
fn with_known_effect(words: Vec<Argument>) -> Operation {
    let mut operation = Operation::new("", words, Effect::Other);
    operation.name = operation.command().to_lowercase();
    operation.effect = commands::effect(operation.command());
    // A reply that counts keys does not say which of several keys were found, so the command gets the effect `Other`.
    if operation.keys() > 1
        && matches!(
            operation.effect,
            Effect::Exists | Effect::Delete | Effect::Search | Effect::Alter
        )
    {
        operation.effect = Effect::Other;
    }
    operation
}
