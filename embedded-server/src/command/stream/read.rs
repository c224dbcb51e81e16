//! The commands XREAD and XREADGROUP.

use super::claim::replicate_changes;
use super::id_argument::{answer_id, id_in};
use super::propagate::{ConsumerChanges, Given};
use super::range::{answer_entries, answer_entry};
use crate::command::error::{Outcome, Refusal, integer_in};
use crate::command::expire_time::timeout_in;
use crate::command::list::blocking::{holds, owned};
use crate::command::refusal;
use crate::command::typed_value::{Tools, count_lookup, edit, peek, read};
use crate::resp::{Arguments, Reply};
use crate::server::blocking::Waiting;
use crate::server::context::Context;
use crate::text::is;
use crate::types::stream::{ConsumerId, Group, Pending};
use crate::types::{Stream, StreamId};

/// Which entries of a stream XREAD or XREADGROUP returns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum From {
    /// XREAD returns the entries after this ID.
    After(StreamId),
    /// XREADGROUP with `>` returns the entries that were not delivered to any consumer of the group yet.
    New,
    /// XREADGROUP with an ID returns the entries after this ID that are pending for the consumer.
    Own(StreamId),
}

/// The names of the consumer group and the consumer in XREADGROUP.
#[derive(Debug)]
struct Membership {
    group: Box<[u8]>,
    consumer: Box<[u8]>,
}

/// The options of XREAD and XREADGROUP that apply to all streams.
#[derive(Debug)]
struct Reader {
    member: Option<Membership>,
    /// The option COUNT: the largest number of entries that the command returns from each stream.
    count: usize,
    /// The option NOACK: entries that are delivered to the consumer do not become pending.
    no_ack: bool,
}

/// The arguments of XREAD or XREADGROUP.
struct Request<'a> {
    reader: Reader,
    /// The option BLOCK: when the client stops waiting, in milliseconds since the Unix epoch. `Some(None)` stands for
    /// BLOCK 0, which means no timeout, and `None` for a command without BLOCK.
    wait_until_ms: Option<Option<i64>>,
    keys: Arguments<'a>,
    ids: Arguments<'a>,
}

impl<'a> Request<'a> {
    fn parse(arguments: &Arguments<'a>, for_group: bool, now_ms: i64) -> Result<Self, Refusal> {
        let mut request = Self {
            reader: Reader {
                member: None,
                count: usize::MAX,
                no_ack: false,
            },
            wait_until_ms: None,
            keys: arguments.first(0),
            ids: arguments.first(0),
        };
        let mut words = arguments.from(1);
        while !words.is_empty() {
            let used = request.parse_option(&words, for_group, now_ms)?;
            words = words.from(used);
        }
        if request.keys.is_empty() {
            return Err(refusal::SYNTAX.into());
        }
        if for_group && request.reader.member.is_none() {
            return Err("ERR Missing GROUP option for XREADGROUP".into());
        }
        Ok(request)
    }

    /// Parses the option of XREAD or XREADGROUP at the beginning of `words`. Returns how many words belong to it.
    fn parse_option(
        &mut self,
        words: &Arguments<'a>,
        for_group: bool,
        now_ms: i64,
    ) -> Result<usize, Refusal> {
        match &words[0] {
            word if is(word, "block") && words.len() > 1 => {
                self.wait_until_ms = Some(timeout_in(&words[1], now_ms)?);
                Ok(2)
            }
            word if is(word, "count") && words.len() > 1 => {
                let count = usize::try_from(integer_in(&words[1])?).unwrap_or(0);
                self.reader.count = if count == 0 { usize::MAX } else { count };
                Ok(2)
            }
            word if is(word, "streams") && words.len() > 1 => {
                self.streams(&words.from(1), for_group)?;
                Ok(words.len())
            }
            word if is(word, "group") && words.len() > 2 => {
                only_for_group("GROUP", for_group)?;
                self.reader.member = Some(Membership {
                    group: words[1].into(),
                    consumer: words[2].into(),
                });
                Ok(3)
            }
            word if is(word, "noack") => {
                only_for_group("NOACK", for_group)?;
                self.reader.no_ack = true;
                Ok(1)
            }
            _ => Err(refusal::SYNTAX.into()),
        }
    }

    /// Parses the keys and the IDs of XREAD or XREADGROUP, which follow the word STREAMS.
    fn streams(&mut self, words: &Arguments<'a>, for_group: bool) -> Outcome {
        if !words.len().is_multiple_of(2) {
            let (name, symbol) = if for_group {
                ("XREADGROUP", '>')
            } else {
                ("XREAD", '$')
            };
            return Err(format!(
                "ERR Unbalanced {name} list of streams: for each stream key an ID or '{symbol}' must be specified."
            )
            .into());
        }
        self.keys = words.first(words.len() / 2);
        self.ids = words.from(words.len() / 2);
        Ok(())
    }
}

fn only_for_group(option: &str, for_group: bool) -> Outcome {
    if for_group {
        return Ok(());
    }
    Err(format!(
        "ERR The {option} option is only supported by XREADGROUP. You called XREAD instead."
    )
    .into())
}

fn meaningless_for_group(sign: char) -> Refusal {
    format!(
        "ERR The {sign} ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by \
         specifying a proper ID, or use the > ID to get new messages. The {sign} ID would just return an empty result set."
    )
    .into()
}

pub(super) fn xread(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let request = Request::parse(arguments, false, context.server.now_ms)?;
    execute(context, request)
}

pub(super) fn xreadgroup(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let request = Request::parse(arguments, true, context.server.now_ms)?;
    execute(context, request)
}

fn execute(context: &mut Context<'_>, request: Request<'_>) -> Outcome {
    if request.wait_until_ms.is_some() && context.client.in_script {
        let command = if request.reader.member.is_some() {
            "xreadgroup"
        } else {
            "xread"
        };
        return Err(
            format!("ERR {command} command is not allowed with BLOCK option from scripts").into(),
        );
    }
    let Request {
        reader, keys, ids, ..
    } = request;
    let from: Vec<From> = keys
        .iter()
        .zip(ids.iter())
        .map(|(key, id)| reader.from(context, key, id))
        .collect::<Result<_, _>>()?;
    let begin = context.reply.defer_array();
    let mut answered = 0;
    for (key, &from) in keys.iter().zip(&from) {
        answered += usize::from(reader.read(context, key, from)?);
    }
    match (answered, request.wait_until_ms) {
        (0, None) => context.reply.null_array(),
        (0, Some(until_ms)) => {
            let waiting = Wait {
                from: keys.iter().map(Into::into).zip(from).collect(),
                reader,
            };
            context.block(owned(&keys), until_ms, Box::new(waiting));
        }
        _ => context.reply.finish_map(begin, answered),
    }
    Ok(())
}

impl Reader {
    /// Determines from the ID that the client has given for a stream which entries are read. Besides IDs, XREAD accepts
    /// `$` and `+`, and XREADGROUP accepts `>`.
    fn from(&self, context: &mut Context<'_>, key: &[u8], id: &[u8]) -> Result<From, Refusal> {
        let stream = read::<Stream>(context, key)?.map(|(stream, _)| stream);
        if let Some(member) = &self.member {
            if stream.is_none_or(|stream| stream.group(&member.group).is_none()) {
                return Err(Refusal::quoting(&[
                    b"NOGROUP No such key '",
                    key,
                    b"' or consumer group '",
                    &member.group,
                    b"' in XREADGROUP with GROUP option",
                ]));
            }
            return match id {
                [sign @ (b'$' | b'+')] => Err(meaningless_for_group(char::from(*sign))),
                b">" => Ok(From::New),
                id => Ok(match id_in(id)? {
                    // As in Redis, `>` and the largest ID mean the same.
                    StreamId::MAX => From::New,
                    id => From::Own(id),
                }),
            };
        }
        match id {
            b"$" => Ok(From::After(
                stream.map_or(StreamId::MIN, |stream| stream.last_id),
            )),
            b"+" => {
                let before_newest = stream.and_then(|stream| stream.newest_id().previous());
                Ok(From::After(before_newest.unwrap_or(StreamId::MIN)))
            }
            b">" => Err("ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> \
                         <consumer> option."
                .into()),
            id => Ok(From::After(id_in(id)?)),
        }
    }

    /// Writes the key and the requested entries of one stream, unless there are no such entries. Returns whether there
    /// were any.
    fn read(&self, context: &mut Context<'_>, key: &[u8], from: From) -> Result<bool, Refusal> {
        match (&self.member, from) {
            (Some(member), from) => self.read_as(context, key, member, from),
            (None, From::After(id) | From::Own(id)) => self.read_after(context, key, id),
            (None, From::New) => Ok(false),
        }
    }

    fn read_after(
        &self,
        context: &mut Context<'_>,
        key: &[u8],
        id: StreamId,
    ) -> Result<bool, Refusal> {
        let Some((stream, reply)) = read::<Stream>(context, key)? else {
            return Ok(false);
        };
        let start = id.next().filter(|_| stream.newest_id() > id);
        if let Some(start) = start {
            open(reply, key);
            answer_entries(reply, stream.range(start..=StreamId::MAX).take(self.count));
        }
        Ok(start.is_some())
    }

    fn read_as(
        &self,
        context: &mut Context<'_>,
        key: &[u8],
        member: &Membership,
        from: From,
    ) -> Result<bool, Refusal> {
        count_lookup(context, key);
        let changed = edit(context, key, |stream: &mut Stream, tools| {
            let mut group = stream.detach_group(&member.group)?;
            let given = self.give(stream, &mut group, (key, &member.consumer, from), tools);
            stream.attach_group(&member.group, group);
            given
        })?;
        let Some(changes) = changed.and_then(|changed| changed.result) else {
            return Ok(false);
        };
        replicate_changes(context, (key, &member.group, &member.consumer), &changes);
        Ok(true)
    }

    /// Delivers entries of a stream to a consumer. Returns the resulting changes to the consumer group, or `None` if
    /// there are no entries.
    fn give(
        &self,
        stream: &Stream,
        group: &mut Group,
        (key, consumer, from): (&[u8], &[u8], From),
        tools: &mut Tools<'_>,
    ) -> Option<ConsumerChanges> {
        // The last ID of the stream cannot be used here, since XSETID may have set it to a larger value than that of any entry.
        if from == From::New && stream.newest_id() <= group.last_id {
            return None;
        }
        let now_ms = tools.now_ms.unsigned_abs();
        let (consumer, is_new) = group.get_or_create_consumer(consumer, now_ms);
        group.update_seen_time(consumer, now_ms);
        open(tools.reply, key);
        let mut changes = ConsumerChanges {
            is_new,
            delivered_at: now_ms,
            ..ConsumerChanges::default()
        };
        match from {
            From::Own(id) => self.repeat(stream, group, (consumer, id), (tools, &mut changes)),
            From::New | From::After(_) => {
                self.deliver(stream, group, consumer, (tools, &mut changes));
            }
        }
        Some(changes)
    }

    /// Delivers entries to a consumer that were not delivered to any consumer of the group before.
    fn deliver(
        &self,
        stream: &Stream,
        group: &mut Group,
        consumer: ConsumerId,
        (tools, changes): (&mut Tools<'_>, &mut ConsumerChanges),
    ) {
        let pending = Pending {
            consumer,
            delivered_at: tools.now_ms.unsigned_abs(),
            deliveries: 1,
        };
        let start = group.last_id.next().unwrap_or(StreamId::MAX);
        let entries = stream.range(start..=StreamId::MAX).take(self.count);
        answer_entries(
            tools.reply,
            entries.inspect(|entry| {
                stream.advance(group, entry.id);
                if !self.no_ack {
                    group.assign(entry.id, pending);
                    changes.given.push(Given {
                        id: entry.id,
                        deliveries: pending.deliveries,
                        last_id: group.last_id,
                    });
                }
            }),
        );
        changes.position = Some((group.last_id, group.entries_read));
    }

    /// Delivers a consumer's own pending entries to it again. An entry that was deleted from the stream is returned as
    /// its ID and null.
    fn repeat(
        &self,
        stream: &Stream,
        group: &mut Group,
        (consumer, behind): (ConsumerId, StreamId),
        (tools, changes): (&mut Tools<'_>, &mut ConsumerChanges),
    ) {
        let start = behind.next().unwrap_or(StreamId::MAX);
        let own: Vec<_> = group
            .pending_in(start..=StreamId::MAX, Some(consumer))
            .take(self.count)
            .collect();
        tools.reply.array(own.len());
        for (id, pending) in own {
            match stream.get(id) {
                Some(entry) => answer_entry(tools.reply, entry),
                None => {
                    tools.reply.array(2);
                    answer_id(tools.reply, id);
                    tools.reply.null_array();
                    continue;
                }
            }
            let again = Pending {
                delivered_at: tools.now_ms.unsigned_abs(),
                deliveries: pending.deliveries + 1,
                ..pending
            };
            group.assign(id, again);
            changes.given.push(Given {
                id,
                deliveries: again.deliveries,
                last_id: group.last_id,
            });
        }
    }
}

/// Writes what precedes the entries of one stream in the reply: the stream's key and, in RESP2, the header of an array
/// for the key and the entries.
fn open(reply: &mut Reply, key: &[u8]) {
    if !reply.is_resp3() {
        reply.array(2);
    }
    reply.bulk(key);
}

/// A client blocked by XREAD or XREADGROUP.
struct Wait {
    from: Vec<(Box<[u8]>, From)>,
    reader: Reader,
}

impl Waiting for Wait {
    fn serve(&mut self, context: &mut Context<'_>, key: &[u8]) -> bool {
        let known = self.from.iter().find(|(name, _)| name.as_ref() == key);
        let Some(&(_, from)) = known else {
            return false;
        };
        if let Some(text) = self.lost(context, key) {
            context.reply.error(text);
            return true;
        }
        let begin = context.reply.defer_array();
        let answered =
            holds::<Stream>(context, key) && self.reader.read(context, key, from) == Ok(true);
        if answered {
            context.reply.finish_map(begin, 1);
        }
        answered
    }

    fn serves_deleted_keys(&self) -> bool {
        self.reader.member.is_some()
    }
}

impl Wait {
    /// The error for a blocked client that must not wait any longer, since the stream or the consumer group was
    /// deleted.
    fn lost(&self, context: &mut Context<'_>, key: &[u8]) -> Option<&'static str> {
        let member = self.reader.member.as_ref()?;
        let db = context.db();
        match peek::<Stream>(&mut context.server.keyspace, db, key) {
            Ok(Some(stream)) if stream.group(&member.group).is_some() => None,
            Ok(Some(_)) => {
                Some("NOGROUP the consumer group this client was blocked on no longer exists")
            }
            _ => Some("UNBLOCKED the stream key no longer exists"),
        }
    }
}
