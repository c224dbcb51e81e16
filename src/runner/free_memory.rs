//! Checks that the keys of a workload fit into the free memory of an external server, next to the keys of others.

use super::trace_memory;
use crate::loadgen::StopFlag;
use crate::stats::format;
use crate::targets::{KeyNumbers, Room, RunningTarget, TargetError, memcached};
use crate::traffic::{KeyNames, ValueGenerator};
use crate::workload::command_table::Growth;
use crate::workload::plan::{
    Action, Argument, ArgumentPart, Choice, Endpoint, KeySpace, Load, Operation, Plan, Target,
    Template, Values,
};

/// Number of keys from which the mean size of names and values is estimated.
const KEYS_SAMPLED: u64 = 256;
/// Estimated memory that a server needs for each key, member or field besides its data, in bytes.
pub(super) const OVERHEAD_BYTES: u64 = 64;
/// Size up to which the server's buffers for requests and replies are ignored, because every application needs some.
const BUFFERS_IGNORED_BYTES: u64 = 1 << 20;
/// Fraction of the free memory that is left to other clients, as a divisor: 10 means one tenth.
const LEFT_TO_OTHERS: u64 = 10;
/// Estimated memory that a server needs per connection, in bytes.
const CONNECTION_BYTES: u64 = 20 << 10;
/// A run that needs no more than this may use a server that tells neither its memory nor its keys. The connections with which
/// cachebench finds that out take as much memory there.
const NEGLIGIBLE_BYTES: u64 = 3 * CONNECTION_BYTES;

/// Returns an error if the server hides its memory limit and may contain keys of others. Call this before the first write.
pub(super) fn check_hidden_limit(
    plan: &Plan,
    page_bytes: Option<u64>,
    interrupt: &StopFlag,
) -> Result<(), TargetError> {
    let needed = needed_bytes(plan, page_bytes);
    match &plan.target {
        _ if plan.reads_existing_keys() && !plan.has(Choice::AllowOverwrite) => Ok(()),
        Target::Endpoint(endpoint) if plan.is_on_memcached() => {
            check_slabs(plan, endpoint, page_bytes, interrupt)
        }
        Target::Endpoint(endpoint) if needed != Some(0) && !plan.has(Choice::AllowEvict) => {
            check_room(
                plan,
                endpoint,
                page_bytes,
                Room::if_hidden(plan, endpoint, interrupt)?,
            )
        }
        _ => Ok(()),
    }
}

/// Returns an error if the run would be refused after it has emptied its database, because the keys in other databases leave too little
/// memory. The result of [`check_free_memory`] is exact, but only known when the database is empty.
///
/// `page_bytes` is the size of the pages that an application stores there, or none if the requests go to the server itself.
pub(super) fn check_before_flush(
    plan: &Plan,
    page_bytes: Option<u64>,
    interrupt: &StopFlag,
) -> Result<(), TargetError> {
    match &plan.target {
        _ if plan.reads_existing_keys() => Ok(()),
        Target::Endpoint(endpoint) if plan.is_on_memcached() => {
            check_slabs(plan, endpoint, page_bytes, interrupt)
        }
        Target::Endpoint(endpoint) if endpoint.allow_flush && !endpoint.cluster => {
            endpoint.each_server().iter().try_for_each(|server| {
                let room = Room::after_flush(server, &plan.timeouts, interrupt)?;
                // Each server gets its share of the keys.
                let masters = plan.shards_at_start();
                check_room(
                    plan,
                    server,
                    page_bytes,
                    room.map(|room| Room { masters, ..room }),
                )
            })
        }
        _ => Ok(()),
    }
}

/// Returns an error if the workload could evict keys of others on an external server, or leave no memory for them.
///
/// `page_bytes` is the size of the pages that an application stores there, or none if the requests go to the server itself.
pub(super) fn check_free_memory(
    plan: &Plan,
    page_bytes: Option<u64>,
    server: &mut RunningTarget,
) -> Result<(), TargetError> {
    let Target::Endpoint(endpoint) = &plan.target else {
        return Ok(());
    };
    // In a cluster, the permission to flush covers all keys in the database of the workload, so only keys in other
    // databases must be protected.
    let is_allowed = endpoint.allow_flush && endpoint.cluster;
    let spared = is_allowed.then_some(endpoint.database);
    let needed = needed_bytes(plan, page_bytes);
    if needed == Some(0)
        || plan.reads_existing_keys() && !plan.has(Choice::AllowOverwrite)
        || plan.is_on_memcached()
    {
        return Ok(());
    }
    let room = server.room(spared);
    room.and_then(|room| check_room(plan, endpoint, page_bytes, room))
        .inspect_err(|_| server.note_written(KeyNumbers::default()))
}

/// Returns an error if the workload could make a memcached evict keys of others. Unlike for Redis, that is known before any write.
fn check_slabs(
    plan: &Plan,
    endpoint: &Endpoint,
    page_bytes: Option<u64>,
    interrupt: &StopFlag,
) -> Result<(), TargetError> {
    if needed_bytes(plan, page_bytes) == Some(0) || plan.has(Choice::AllowEvict) {
        return Ok(());
    }
    let room = memcached::room::look(plan, endpoint, OVERHEAD_BYTES, interrupt)?;
    check_room(plan, endpoint, page_bytes, room)
}

/// Returns the memory in bytes that the workload needs, or none if that is unknown.
pub(super) fn needed_bytes(plan: &Plan, page_bytes: Option<u64>) -> Option<u64> {
    let sizes = Sizes::of(&plan.keys, &plan.values, plan.seed)?;
    match page_bytes {
        None => sizes.needed_bytes(plan).filter(|_| !replays(plan)),
        Some(bytes) => Some(
            plan.keys
                .count
                .saturating_mul(sizes.name + bytes + OVERHEAD_BYTES),
        ),
    }
}

/// Like [`needed_bytes`], and with the traces of the workload, which are read only until they need more than `enough`.
fn needed_with_traces(plan: &Plan, page_bytes: Option<u64>, enough: u64) -> Option<u64> {
    if page_bytes.is_some() {
        return needed_bytes(plan, page_bytes);
    }
    let generated = Sizes::of(&plan.keys, &plan.values, plan.seed)?.needed_bytes(plan)?;
    Some(generated.saturating_add(trace_memory::needed_bytes(plan, enough)?))
}

/// Returns the mean size of a key's name and value together.
pub(super) fn data_bytes_per_key(plan: &Plan) -> u64 {
    Sizes::of(&plan.keys, &plan.values, plan.seed).map_or(0, |sizes| sizes.name + sizes.value)
}

/// Returns an error if the memory that `plan` needs is not free on the server, which has keys of others if there is a `room`.
fn check_room(
    plan: &Plan,
    endpoint: &Endpoint,
    page_bytes: Option<u64>,
    room: Option<Room>,
) -> Result<(), TargetError> {
    let Some(room) = room.filter(|_| !plan.has(Choice::AllowEvict)) else {
        return Ok(());
    };
    if plan.scaling().is_some() {
        return Err(TargetError::NotAllowed(format!(
            "this workload fills the whole server (`scale: true`), but {endpoint} {} {} that cachebench has not written; use an empty \
             server{}. {OR_EVICT}",
            if room.others.is_some() {
                "contains"
            } else {
                "may contain"
            },
            keys(room),
            or_flush(endpoint)
        )));
    }
    let needed = |enough| needed_with_traces(plan, page_bytes, enough);
    let Some(free_bytes) = room.free_bytes else {
        if room.others.is_none()
            && needed(NEGLIGIBLE_BYTES).is_some_and(|bytes| bytes <= NEGLIGIBLE_BYTES)
        {
            return Ok(());
        }
        return Err(TargetError::NotAllowed(unseen(endpoint, room)));
    };
    let has_one_node = plan.keys.templates().any(Template::has_common_hash_tag);
    let free_bytes = match room.masters {
        // Keys are distributed over the masters by hash, so each master gets about the same share.
        masters if !has_one_node => free_bytes.saturating_mul(masters),
        _ => free_bytes,
    };
    // Some memory is left for other clients, which continue to write during the run.
    let free_bytes = free_bytes - free_bytes / LEFT_TO_OTHERS;
    let needed = needed(free_bytes);
    if needed.is_some_and(|bytes| bytes <= free_bytes) {
        return Ok(());
    }
    let (reason, cure) = match needed {
        Some(bytes) => (
            format!(
                "this workload needs {} {}, but it may use only {} of the server's free memory",
                if replays(plan) { "at least" } else { "about" },
                format::bytes(bytes as f64),
                format::bytes(free_bytes as f64)
            ),
            "use fewer or smaller keys, or an empty server",
        ),
        None => (
            "the memory that this workload needs is unknown, because it copies keys (as SUNIONSTORE does), replays a damaged trace, or \
             appends to values (as RPUSH does) in a phase without `count`"
                .to_owned(),
            "use an empty server",
        ),
    };
    let consequence = match room.evicts {
        true => "they could be evicted",
        false => "writes to them could fail",
    };
    Err(TargetError::NotAllowed(format!(
        "{endpoint} contains {} that cachebench has not written, and {consequence}: {reason}; {cure}{}. {OR_EVICT}",
        keys(room),
        or_flush(endpoint)
    )))
}

/// The advice for an owner who knows that there is room, or accepts the loss.
const OR_EVICT: &str =
    "To run anyway, add `--allow evict` to --target, or `evict` to `allow` in the workload";

/// Returns the error for a server that does not report its free memory to this user.
fn unseen(endpoint: &Endpoint, room: Room) -> String {
    let has = match room.others {
        Some(_) => "contains",
        None => "may contain",
    };
    let cure = match endpoint.deployment().wire.is_memcached() {
        true => "If it is a proxy, name the servers behind it, which answer `stats`",
        false => {
            "Use a server that shows its `maxmemory` in INFO and CONFIG GET (in an ACL, +info +config|get), or one that DBSIZE \
                  shows to be empty"
        }
    };
    format!(
        "{endpoint} does not report its free memory to this user, and {has} {} that cachebench has not written: if the server \
         runs full, these could be evicted, or writes to them could fail. {cure}. {OR_EVICT}",
        keys(room)
    )
}

/// Returns the advice to permit that the database is emptied, if that is not permitted yet.
fn or_flush(endpoint: &Endpoint) -> &'static str {
    match endpoint.allow_flush {
        true => "",
        false => {
            ", or, if its database may be emptied, write `target: { endpoint: { url: …, allow: [flush] } }`"
        }
    }
}

fn replays(plan: &Plan) -> bool {
    plan.loads().any(|load| load.recorded.is_some())
}

fn keys(room: Room) -> String {
    let count = |others| format!("{others} keys");
    room.others
        .map_or_else(|| "an unknown number of keys".to_owned(), count)
}

/// The memory in bytes for each pattern of names that operations write to, such as `{key}` and `{key}:profile`. Writes to the same
/// pattern replace each other, and those to different patterns add up.
#[derive(Default)]
struct Stored<'a>(Vec<(&'a [Argument], u64)>);

impl<'a> Stored<'a> {
    fn add(&mut self, operation: &'a Operation, bytes: u64) {
        let pattern = Self::pattern(operation);
        match self.0.iter_mut().find(|(known, _)| *known == pattern) {
            Some((_, most)) => *most = bytes.max(*most),
            None => self.0.push((pattern, bytes)),
        }
    }

    /// The arguments up to the first that depends on the key and a constant field after it, or none if that is only the key itself.
    fn pattern(operation: &Operation) -> &[Argument] {
        let arguments = operation.words.get(1..).unwrap_or_default();
        let is_of_key =
            |part: &ArgumentPart| matches!(part, ArgumentPart::Key | ArgumentPart::KeyNumber(_));
        let has_key =
            |word: &Argument| matches!(word, Argument::One(parts) if parts.iter().any(is_of_key));
        let end = arguments.iter().position(has_key).map_or(0, |at| at + 1);
        let names_field = operation.writes_elements()
            && matches!(arguments.get(end), Some(Argument::One(parts)) if matches!(parts.as_slice(), [ArgumentPart::Text(_)]));
        let end = end + usize::from(names_field);
        match arguments.get(..end).unwrap_or_default() {
            [Argument::One(parts)] if matches!(parts.as_slice(), [ArgumentPart::Key]) => &[],
            pattern => pattern,
        }
    }

    fn bytes(&self) -> u64 {
        let each = self.0.iter().map(|(_, bytes)| *bytes);
        each.fold(0, u64::saturating_add)
    }
}

/// Mean sizes of a workload's key names and values in bytes.
struct Sizes {
    name: u64,
    value: u64,
}

impl Sizes {
    /// Estimates the mean sizes of key names and values from some of the keys. Returns `None` if there are no keys.
    fn of(keys: &KeySpace, values: &Values, seed: u64) -> Option<Self> {
        let count = keys.count;
        let values = ValueGenerator::of(keys, values, seed);
        let (names, mut name) = (KeyNames::new(keys), Vec::new());
        let sampled = count.min(KEYS_SAMPLED);
        let mut all = Self { name: 0, value: 0 };
        for place in 0..sampled {
            let key = (u128::from(place) * u128::from(count) / u128::from(sampled)) as u64;
            name.clear();
            names.append(key, &mut name);
            all.name += name.len() as u64;
            all.value += values.length(key) as u64;
        }
        Some(Self {
            name: all.name.checked_div(sampled)?,
            value: all.value.checked_div(sampled)?,
        })
    }

    /// Returns the memory in bytes for all data that `plan` may generate, and for buffers. `None` if the amount is
    /// unknown.
    fn needed_bytes(&self, plan: &Plan) -> Option<u64> {
        let (mut stored, mut added, mut buffers) = (Stored::default(), 0_u64, 0);
        // A few requests cannot fill a large key space.
        let mut sent = 0_u64;
        for phase in &plan.phases {
            let Action::Load(load) = &phase.action else {
                continue;
            };
            if load.recorded.is_some() {
                buffers = self.under_way_bytes(load).max(buffers);
                continue;
            }
            if let Some(fan_out) = &load.fan_out {
                // The server keeps each message until every subscriber has received it.
                let messages = Self::of(&fan_out.channels, &fan_out.messages, plan.seed)?;
                let subscribers = u64::from(fan_out.subscribers);
                let waiting = messages.under_way_bytes(load).saturating_mul(subscribers);
                let connections = subscribers.saturating_mul(CONNECTION_BYTES);
                buffers = waiting.saturating_add(connections).max(buffers);
                continue;
            }
            buffers = self.under_way_bytes(load).max(buffers);
            for operation in load.operations.iter().filter(|one| !one.only_reads()) {
                let request = self.of_request(operation);
                let requests = load.until.count().unwrap_or(u64::MAX);
                let writes = requests.saturating_mul(u64::from(operation.keys()));
                match operation.growth() {
                    Some(Growth::Unknown) => return None,
                    Some(Growth::ToOffset(units)) => {
                        let value = request.saturating_add(largest_number(operation) / units);
                        stored.add(operation, value.saturating_mul(plan.keys.count));
                        sent = sent.saturating_add(value.saturating_mul(writes));
                    }
                    Some(Growth::Appends | Growth::Members) => {
                        added = added.saturating_add(request.saturating_mul(load.until.count()?));
                    }
                    None => {
                        // A hash field that is written again replaces its old value, so each one is counted once.
                        let fields = fields(operation).saturating_mul(plan.keys.count);
                        stored.add(operation, request.saturating_mul(fields));
                        sent = sent.saturating_add(request.saturating_mul(writes));
                    }
                }
            }
        }
        let buffers = if buffers > BUFFERS_IGNORED_BYTES {
            buffers
        } else {
            0
        };
        Some(
            stored
                .bytes()
                .min(sent)
                .saturating_add(added)
                .saturating_add(buffers),
        )
    }

    /// Returns the memory in bytes that the data of one request needs.
    fn of_request(&self, operation: &Operation) -> u64 {
        let of_word = |word: &Argument| match word {
            Argument::One(parts) => parts.iter().map(|part| self.of_part(part)).sum(),
            // The values of additional keys are already included, because every key of the key space is counted.
            Argument::Keys(_) => self.name,
            Argument::Pairs(_) => self.name + self.value,
            Argument::Fields(count) => u64::from(*count) * (self.value + OVERHEAD_BYTES),
        };
        OVERHEAD_BYTES + operation.words.iter().map(of_word).sum::<u64>()
    }

    fn of_part(&self, part: &ArgumentPart) -> u64 {
        match part {
            ArgumentPart::Text(text) => text.len() as u64,
            ArgumentPart::Key => self.name,
            ArgumentPart::Value | ArgumentPart::Message => self.value,
            ArgumentPart::KeyNumber(_)
            | ArgumentPart::Number(_)
            | ArgumentPart::TtlMs
            | ArgumentPart::TtlS => 8,
        }
    }

    /// Returns the memory in bytes that the server needs for the connections of all clients and their requests in
    /// flight.
    fn under_way_bytes(&self, load: &Load) -> u64 {
        let values = load.operations.iter().flat_map(|one| &one.words);
        let values = values.map(|word| match word {
            Argument::One(_) => 1,
            Argument::Keys(count) | Argument::Pairs(count) | Argument::Fields(count) => {
                u64::from(*count)
            }
        });
        let clients = u64::from(load.clients);
        let in_flight = clients * u64::from(load.pipeline);
        let values = values.max().unwrap_or(1).saturating_mul(self.value);
        let connections = clients.saturating_mul(CONNECTION_BYTES);
        in_flight.saturating_mul(values).saturating_add(connections)
    }
}

/// Returns the largest number that can occur in the arguments of a request.
fn largest_number(operation: &Operation) -> u64 {
    let parts = operation.words.iter().filter_map(|word| match word {
        Argument::One(parts) => Some(parts),
        Argument::Keys(_) | Argument::Pairs(_) | Argument::Fields(_) => None,
    });
    let numbers = parts.flatten().filter_map(|part| match part {
        ArgumentPart::Text(text) => text.parse().ok(),
        ArgumentPart::Number(range) => Some(range.end),
        _ => None,
    });
    numbers.max().unwrap_or(0)
}

/// Returns how many different fields or members an operation can write to one key.
fn fields(operation: &Operation) -> u64 {
    let parts = operation.words.iter().filter_map(|word| match word {
        Argument::One(parts) => Some(parts),
        Argument::Keys(_) | Argument::Pairs(_) | Argument::Fields(_) => None,
    });
    let ranges = parts.flatten().filter_map(|part| match part {
        _ if part.digits_of_draw().is_some() => Some(crate::workload::limits::KEYS),
        ArgumentPart::Number(range) => Some(range.end.saturating_sub(range.start)),
        _ => None,
    });
    ranges.max().unwrap_or(1).max(1)
}
