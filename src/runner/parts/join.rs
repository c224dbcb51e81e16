//! Brings the parts of a run together before it begins.
//!
//! Part 1 opens a session, in which every part writes who it is. When all are there, part 1 compares them and decides for
//! all whether the run can begin. Parts may start in any order, also before the meeting server.

use cachebench_model::plan::Experiment;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::thread;
use std::time::{Duration, Instant};

use super::barrier::{BEGUN, SILENCE, STOP, Stop, until_next_look};
use super::heartbeat::Heartbeat;
use super::measured::Measured;
use super::meeting_server::{KEPT_S, Key, MeetingServer};
use super::server_clock::ServerClock;
use super::{Invitation, Meeting, Member, PartsError, name, own_threads};
use cachebench_loadgen::StopFlag;
use cachebench_loadgen::server_address::Peer;
use cachebench_model::plan::{Plan, Target};
use cachebench_targets::{Control, LocalMeetingServer, TargetError, external};

/// Time between two attempts to reach the meeting server.
const RETRY: Duration = Duration::from_millis(200);
/// How long to wait for a sign of life of another part. Parts that are alive give one twice a second.
const WATCH: Duration = Duration::from_secs(3);

/// A part that is looking for the others.
struct Joining<'a> {
    server: MeetingServer,
    rank: u32,
    size: u32,
    run: String,
    member: Member,
    patience: Duration,
    /// The time from which `patience` counts.
    began: Instant,
    interrupt: &'a StopFlag,
    /// The meeting server, if this part has started it. It is the last field, because it ends after all connections to it.
    local: Option<LocalMeetingServer>,
}

/// What a part finds in a session.
enum Found {
    /// All parts are there, and the run can begin.
    Begun,
    /// The session has ended, because part 1 was killed or started again.
    SessionOver,
}

/// Meets the other parts of the run of `plan`.
///
/// # Errors
///
/// When the meeting server cannot be used, a part is missing, or the parts do not fit together.
pub fn join(
    experiment: &Experiment,
    invitation: &Invitation<'_>,
    interrupt: &StopFlag,
) -> Result<Meeting, PartsError> {
    let plan = experiment.first();
    let place = invitation.place;
    let run = place.run.clone().unwrap_or_else(|| plan.name.clone());
    let mut local = None;
    let mut server = reach(invitation, &run, interrupt, &mut local)?;
    let rank = match place.rank {
        Some(rank) => rank,
        None => draw_rank(&mut server, place.size, &run)?,
    };
    let clock = ServerClock::read(&mut server)?;
    let mut joining = Joining {
        server,
        rank,
        size: place.size,
        member: Member {
            host: cachebench_support::system::host_name(),
            process: std::process::id(),
            nonce: nonce(),
            size: place.size,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            workload: digest(experiment),
            measured: Measured::by(plan),
            workers: own_threads(plan, rank, place.size, invitation.workers),
            round_trip_us: clock.round_trip_us(),
        },
        run,
        patience: invitation.patience,
        began: Instant::now(),
        interrupt,
        local,
    };
    // Every part looks itself, because part 1 fails at once, perhaps before the others have come.
    let refusal = joining.is_measured(plan);
    if let Some(why) = refusal.or_else(|| joining.server.may_evict()) {
        return Err(PartsError::Ended(why));
    }
    let heartbeat = match rank {
        0 => joining.lead()?,
        _ => joining.follow()?,
    };
    joining.into_meeting(heartbeat)
}

/// Connects to the meeting server. It may start later than this part. If its address belongs to this machine and nothing
/// listens there, part 1 starts a `local` server.
fn reach(
    invitation: &Invitation<'_>,
    run: &str,
    interrupt: &StopFlag,
    local: &mut Option<LocalMeetingServer>,
) -> Result<MeetingServer, PartsError> {
    let began = Instant::now();
    loop {
        match MeetingServer::connect(invitation.server, run) {
            Ok(server) => return Ok(server),
            Err(TargetError::Drive(_) | TargetError::Host { .. } | TargetError::Gone { .. })
                if began.elapsed() < invitation.patience =>
            {
                if invitation.place.rank == Some(0) && local.is_none() {
                    *local = LocalMeetingServer::launch(invitation.server);
                }
            }
            Err(source) => {
                return Err(PartsError::Server {
                    server: invitation.server.to_string(),
                    source,
                });
            }
        }
        if interrupt.wait(RETRY) {
            return Err(PartsError::Interrupted);
        }
    }
}

/// Draws a rank for a part that knows only the number of parts.
fn draw_rank(server: &mut MeetingServer, size: u32, run: &str) -> Result<u32, PartsError> {
    let key = server.rank_key();
    let number: u32 = u32::try_from(server.ask::<u64>(&["INCR", &key])?).unwrap_or(u32::MAX);
    server.ask::<()>(&["EXPIRE", &key, KEPT_S])?;
    if number <= size {
        return Ok(number - 1);
    }
    Err(PartsError::Ended(format!(
        "the run `{run}` already has {size} parts: start only as many as CACHEBENCH_SIZE says, and set CACHEBENCH_RUN to a new \
         name for every run"
    )))
}

impl Joining<'_> {
    /// Opens a session, waits for the other parts, and decides whether the run can begin.
    fn lead(&mut self) -> Result<Heartbeat, PartsError> {
        self.open_session()?;
        let heartbeat = Heartbeat::start(&mut self.server, (0, self.size), self.interrupt)?;
        self.server.set(Key::Members, "0", &self.text())?;
        self.server.keep(KEPT_S)?;
        let Err(error) = self.gather() else {
            self.server.set(Key::Verdicts, BEGUN, "1")?;
            return Ok(heartbeat);
        };
        let text = match &error {
            PartsError::Interrupted => "part 1 was interrupted before the run began".to_owned(),
            other => other.to_string(),
        };
        let told = Stop::json(true, text);
        // If the meeting server is gone, the other parts notice that themselves.
        let _ = self.server.set(Key::Verdicts, STOP, &told);
        // The heartbeat would open the session again.
        drop(heartbeat);
        let _ = self.server.end_session();
        Err(error)
    }

    /// Starts a session with a new id. If there already is one, waits for it to end, because part 1 of it may have been
    /// killed.
    fn open_session(&mut self) -> Result<(), PartsError> {
        let (key, id) = (self.server.session_key(), self.member.nonce.clone());
        let life = SILENCE.as_millis().to_string();
        loop {
            let is_open: Option<String> =
                self.server.ask(&["SET", &key, &id, "PX", &life, "NX"])?;
            let holder: Option<String> = self.server.ask(&["GET", &key])?;
            if is_open.is_some() || holder.as_ref() == Some(&id) {
                self.server.enter(&id);
                self.began = Instant::now();
                return Ok(());
            }
            self.server.enter(&holder.unwrap_or_default());
            if self.is_alive(0)? {
                let members = self.server.by_rank(Key::Members)?;
                return Err(self.taken(members.get(&0)));
            }
        }
    }

    /// Waits for all parts. Returns an error if one is missing, or if they cannot run together.
    fn gather(&mut self) -> Result<(), PartsError> {
        loop {
            let members = self.server.by_rank(Key::Members)?;
            let present = self.present()?;
            let missing: Vec<_> = (0..self.size)
                .filter(|rank| !members.contains_key(rank) || !present.contains(rank))
                .collect();
            if missing.is_empty() {
                return self.compare(&members).map_err(PartsError::Ended);
            }
            if self.began.elapsed() > self.patience {
                return Err(PartsError::Ended(self.missing(&missing)));
            }
            self.pause(until_next_look(self.began))?;
        }
    }

    /// Returns the ranks of the parts that have given a sign of life a short time ago.
    fn present(&mut self) -> Result<BTreeSet<u32>, PartsError> {
        let now_us = self.server.time_us()?;
        let is_recent = |beat: &String| {
            let beat_us = beat.parse::<u64>().unwrap_or(0);
            u128::from(now_us.saturating_sub(beat_us)) < WATCH.as_micros()
        };
        let beats = self.server.by_rank(Key::Beats)?.into_iter();
        Ok(beats
            .filter(|(_, beat)| is_recent(beat))
            .map(|(rank, _)| rank)
            .collect())
    }

    /// Returns a message if the parts meet at the server that they measure.
    fn is_measured(&self, plan: &Plan) -> Option<String> {
        let Target::Endpoint(target) = &plan.target else {
            return None;
        };
        // If the target cannot be reached, the run reports that later.
        let (access, _) = external::connect(target).ok()?;
        let (meeting, mut control) = external::connect(self.server.endpoint()).ok()?;
        let id = control.info().ok()?.text("run_id").to_owned();
        let is_same = |peer: &Peer, control: &mut Control| {
            let info = control.info().unwrap_or_default();
            *peer == meeting.peer || !id.is_empty() && info.text("run_id") == id
        };
        let mut nodes = access.nodes().into_iter();
        let is_measured = nodes.any(|node| {
            Control::open(&node).is_ok_and(|mut control| is_same(&node.peer, &mut control))
        });
        is_measured.then(|| {
            format!(
                "the parts meet at {}, which is the server that they measure: the load could evict the keys with which they find each \
                 other, and these keys would change the results. Give --meet another port \
                 on the machine of part 1, or another server",
                self.server.url()
            )
        })
    }

    /// Returns an error text if the parts have different workloads, versions or numbers of parts.
    fn compare(&self, members: &BTreeMap<u32, String>) -> Result<(), String> {
        let of = |text: &String| serde_json::from_str::<Member>(text).ok();
        for (rank, member) in members {
            let part = name(*rank, self.size);
            let Some(member) = of(member) else {
                return Err(format!(
                    "{part} has another version of cachebench than part 1; use the same version everywhere"
                ));
            };
            let host = &member.host;
            if member.version != self.member.version {
                return Err(format!(
                    "{part} on {host} has cachebench {}, but part 1 has {}; use the same version everywhere",
                    member.version, self.member.version
                ));
            }
            if member.size != self.size {
                return Err(format!(
                    "the part with number {} on {host} belongs to a run of {} parts, but part 1 to one of {}; give the same number \
                     everywhere",
                    rank + 1,
                    member.size,
                    self.size
                ));
            }
            if member.workload != self.member.workload {
                return Err(format!(
                    "{part} on {host} has another workload than part 1; copy the workload file and the traces that it replays again, and \
                     give the same options to all parts"
                ));
            }
            if member.measured.is_other_than(&self.member.measured) {
                return Err(format!(
                    "the parts measure different servers: {} on {} reaches one at {}, and {part} on {host} another one at {}; give all \
                     parts an address of the same server",
                    name(0, self.size),
                    self.member.host,
                    self.member.measured.url,
                    member.measured.url
                ));
            }
        }
        Ok(())
    }

    fn missing(&self, ranks: &[u32]) -> String {
        let numbers: Vec<_> = ranks.iter().map(|rank| (rank + 1).to_string()).collect();
        let (noun, verb) = match ranks.len() {
            1 => ("part", "has"),
            _ => ("parts", "have"),
        };
        format!(
            "{noun} {} of {} {verb} not come to the meeting server {} within {} s, so the run `{}` did not begin; start all parts, and \
             check that each reaches this server. `--wait 10m` gives them more time",
            numbers.join(", "),
            self.size,
            self.server.url(),
            self.patience.as_secs(),
            self.run
        )
    }

    fn taken(&self, holder: Option<&String>) -> PartsError {
        let holder = holder.and_then(|text| serde_json::from_str::<Member>(text).ok());
        let holder = holder.map_or_else(
            || "another process".to_owned(),
            |member| format!("process {} on {}", member.process, member.host),
        );
        PartsError::Ended(format!(
            "{holder} already is {} of the run `{}` at {}; give every part another number, or, for another run at the same time, set \
             CACHEBENCH_RUN to a name of its own",
            name(self.rank, self.size),
            self.run,
            self.server.url()
        ))
    }

    /// Looks for the session of part 1, joins it, and waits for the run to begin.
    fn follow(&mut self) -> Result<Heartbeat, PartsError> {
        loop {
            self.find_session()?;
            if let Some(refusal) = self.enter()? {
                if self.is_alive(0)? {
                    return Err(refusal);
                }
                // The session is that of a killed run, which ends soon. Part 1 can only come after that.
                self.began = Instant::now();
                continue;
            }
            let heartbeat =
                Heartbeat::start(&mut self.server, (self.rank, self.size), self.interrupt)?;
            match self.wait_for_begin() {
                Ok(Found::Begun) => return Ok(heartbeat),
                Ok(Found::SessionOver) => {}
                Err(error) => {
                    drop(heartbeat);
                    // Part 1 waits for another process with this number, unless the meeting server is gone.
                    let _ = self.server.remove(Key::Beats, &self.rank.to_string());
                    return Err(error);
                }
            }
        }
    }

    /// Waits until part 1 has opened a session.
    fn find_session(&mut self) -> Result<(), PartsError> {
        let key = self.server.session_key();
        loop {
            if let Some(session) = self.server.ask::<Option<String>>(&["GET", &key])? {
                self.server.enter(&session);
                return Ok(());
            }
            if self.began.elapsed() > self.patience {
                return Err(PartsError::Ended(self.missing(&[0])));
            }
            self.pause(until_next_look(self.began))?;
        }
    }

    /// Writes this part into the session. Returns an error if that is not possible.
    fn enter(&mut self) -> Result<Option<PartsError>, PartsError> {
        if self.has_begun()? {
            return Ok(Some(PartsError::Ended(format!(
                "the run `{}` at {} has already begun, and a part that starts again cannot join it; end the other parts and start all \
                 of them together",
                self.run,
                self.server.url()
            ))));
        }
        let (rank, text) = (self.rank.to_string(), self.text());
        let holder = self.server.set_once(Key::Members, &rank, &text)?;
        if holder == text {
            return Ok(None);
        }
        // A part that was killed before the run began can be replaced.
        if self.is_alive(self.rank)? {
            return Ok(Some(self.taken(Some(&holder))));
        }
        self.server.set(Key::Members, &rank, &text)?;
        Ok(None)
    }

    fn has_begun(&mut self) -> Result<bool, PartsError> {
        let found = self.server.get(Key::Verdicts, &[BEGUN])?;
        Ok(found.into_iter().flatten().next().is_some())
    }

    /// Whether part `rank` of the session gives a sign of life soon.
    fn is_alive(&mut self, rank: u32) -> Result<bool, PartsError> {
        let (rank, began) = (rank.to_string(), Instant::now());
        let last = self.server.get(Key::Beats, &[&rank])?;
        while began.elapsed() < WATCH {
            self.pause(RETRY)?;
            if self.server.get(Key::Beats, &[&rank])? != last {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn wait_for_begin(&mut self) -> Result<Found, PartsError> {
        loop {
            // When part 1 has written why the run does not begin, it ends the session, and the heartbeat sets the flag. So the
            // reason is read after both.
            let is_stopped = self.interrupt.is_stopped();
            let is_open = self.server.is_session_open()?;
            let found = self.server.get(Key::Verdicts, &[BEGUN, STOP])?;
            let mut found = found.into_iter();
            if let Some(Some(_)) = found.next() {
                return Ok(Found::Begun);
            }
            let stop = found.next().flatten();
            if let Some(stop) = stop.and_then(|text| serde_json::from_str::<Stop>(&text).ok()) {
                return Err(PartsError::Ended(stop.text));
            }
            if is_stopped {
                return Err(PartsError::Interrupted);
            }
            if !is_open {
                return Ok(Found::SessionOver);
            }
            thread::sleep(until_next_look(self.began));
        }
    }

    fn pause(&self, length: Duration) -> Result<(), PartsError> {
        thread::sleep(length);
        match self.interrupt.is_stopped() {
            true => Err(PartsError::Interrupted),
            false => Ok(()),
        }
    }

    fn text(&self) -> String {
        serde_json::to_string(&self.member).unwrap_or_default()
    }

    fn into_meeting(mut self, heartbeat: Heartbeat) -> Result<Meeting, PartsError> {
        let members = self.server.by_rank(Key::Members)?;
        let members = members
            .values()
            .filter_map(|text| serde_json::from_str(text).ok());
        Ok(Meeting {
            members: members.collect(),
            clock: ServerClock::read(&mut self.server)?,
            server: self.server,
            rank: self.rank,
            lost: Vec::new(),
            silent: BTreeMap::new(),
            collected: BTreeSet::new(),
            interrupt: self.interrupt.clone(),
            has_ended: false,
            heartbeat: Some(heartbeat),
            _local: self.local,
        })
    }
}

/// Returns a text that no other process has.
fn nonce() -> String {
    let now = jiff::Timestamp::now().as_nanosecond();
    let host = cachebench_support::system::host_name();
    hash(&(host, std::process::id(), now))
}

/// Returns a hash of the workload, which is the same on every machine.
fn digest(experiment: &Experiment) -> String {
    let each = experiment
        .plans()
        .map(|plan| serde_json::to_string(&plan.clone().on_any_machine()).unwrap_or_default());
    hash(&each.collect::<Vec<_>>())
}

fn hash(value: &impl Hash) -> String {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    format!("{:016x}", hasher.finish())
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::{Action, TraceContent};

    #[test]
    fn a_copy_of_a_trace_in_another_folder_is_the_same_workload() {
        let digest_of = |file: &str, hash: &str| {
            let yaml = format!("phases: [ replay: {{ file: {file}, format: ids }} ]");
            let mut plan = cachebench_workload::parse(&yaml).unwrap();
            let Action::Load(load) = &mut plan.variants[0].plan.phases[0].action else {
                panic!("a replay")
            };
            load.recorded.as_mut().unwrap().content = Some(TraceContent {
                bytes: 5,
                xxh128: hash.to_owned(),
            });
            digest(&plan)
        };
        assert_eq!(digest_of("a/t.csv", "17"), digest_of("b/t.csv", "17"));
        assert_ne!(digest_of("a/t.csv", "17"), digest_of("a/t.csv", "18"));
    }
}
