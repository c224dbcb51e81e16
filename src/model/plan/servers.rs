//! What a plan says about the servers of its target: their deployment, their number and their names.

use std::time::Duration;

use super::metric::Topic;
use super::{
    Capacity, ClockKind, Deployment, Plan, Resize, Servers, Side, Target, Timeouts,
    memcached_options,
};
use cachebench_support::words::counted;

impl Plan {
    /// The protocol and the arrangement of the target's servers.
    pub fn deployment(&self) -> Deployment {
        let mut deployment = Deployment {
            servers: self.servers.clone(),
            ..Deployment::default()
        };
        match &self.target {
            Target::Endpoint(endpoint) => return endpoint.deployment.clone(),
            Target::Spawn { program } | Target::SpawnCluster { program, .. } => {
                if memcached_options::is_program(program) {
                    deployment.wire = memcached_options::wire_of(&self.directives);
                }
            }
            Target::Embedded { .. } | Target::EmbeddedCluster { .. } => {}
        }
        deployment
    }

    pub fn is_on_memcached(&self) -> bool {
        self.deployment().wire.is_memcached()
    }

    /// Whether the target is a Redis Cluster. Sharded servers and replicas that cachebench starts have the same variants of [`Target`].
    pub fn has_hash_slots(&self) -> bool {
        self.target.is_cluster() && self.deployment().servers == Servers::Plain
    }

    /// Whether a hash tag puts all keys of a key space on one of several masters, so that these do not act like one cache.
    pub fn has_key_space_on_one_master(&self) -> bool {
        let mut spaces = self.keys.spaces.iter();
        let has_tag = if self.keys.spaces.is_empty() {
            self.keys.name.has_common_hash_tag()
        } else {
            spaces.any(|space| space.spelt.has_common_hash_tag())
        };
        has_tag && self.has_hash_slots() && self.masters() > 1
    }

    /// Whether the phase with this index has events, or Sentinels or an external cluster may fail over in it.
    pub fn may_have_events_in(&self, phase: usize) -> bool {
        self.events.iter().any(|event| event.phase == phase)
            || matches!(self.deployment().servers, Servers::Sentinel(_))
            || self.target.is_external() && self.has_hash_slots()
    }

    /// The time limits of a run. An objective for `recovery` announces an outage, so the run waits for a little longer than it allows.
    pub fn timeouts_for_outages(&self) -> Timeouts {
        let about_recovery = self.expect.iter().filter(|expectation| {
            expectation
                .metrics()
                .any(|metric| metric.definition().topic == Topic::Recovery)
        });
        let limits = about_recovery
            .flat_map(|expectation| expectation.sides)
            .filter_map(|side| match side {
                Side::Number(limit_s) => Duration::try_from_secs_f64(limit_s + 1.0).ok(),
                Side::Metric(_) => None,
            });
        Timeouts {
            unreachable: limits.fold(self.timeouts.unreachable, Duration::max),
            ..self.timeouts
        }
    }

    /// The name of the target for a recording.
    pub fn target_name(&self) -> String {
        let (Some((servers, replicas)), one) =
            (self.target.cluster_size(), self.single_target().name())
        else {
            return self.target.name();
        };
        let count = |count: u32, noun: &str| counted(count.into(), noun);
        match self.deployment().servers {
            Servers::Sharded(sharding) => {
                format!(
                    "{one}, {}, {} hashing with {}",
                    count(servers, "server"),
                    sharding.hashing,
                    sharding.hash
                )
            }
            Servers::Replicated { sentinels: 0 } => {
                format!("{one}, {}", count(replicas, "replica"))
            }
            Servers::Replicated { sentinels } => {
                format!(
                    "{one}, {}, {}",
                    count(replicas, "replica"),
                    count(sentinels, "Sentinel")
                )
            }
            Servers::Plain | Servers::Sentinel(_) => self.target.name(),
        }
    }

    /// The text of an event or a node. Sharded servers are not called masters.
    pub fn worded(&self, what: &impl ToString) -> String {
        match self.deployment().servers {
            Servers::Sharded(_) => what.to_string().replace("master", "server"),
            _ => what.to_string(),
        }
    }

    /// The number of servers or masters, if there are `first` at the start and events may add further ones.
    pub fn servers_with_added(&self, first: u32) -> u32 {
        Resize::absent_at_start(&self.events).fold(first, u32::max)
    }

    /// The number of sharded servers that have keys at the start, or 1 for other targets.
    pub(crate) fn shards_at_start(&self) -> u64 {
        let all = match (&self.target, self.target.cluster_size()) {
            _ if !matches!(self.deployment().servers, Servers::Sharded(_)) => return 1,
            (Target::Endpoint(endpoint), _) => endpoint.addresses().len(),
            (_, size) => self.servers_with_added(size.map_or(1, |(servers, _)| servers)) as usize,
        };
        all.saturating_sub(Resize::absent_at_start(&self.events).count())
            .max(1) as u64
    }

    /// The number of servers that divide the keys at the start, as far as the plan knows them.
    pub fn masters(&self) -> u64 {
        let size = self.cache_target().cluster_size();
        size.map_or_else(|| self.shards_at_start(), |(masters, _)| masters.into())
    }

    /// One of the target's servers as a target of its own.
    pub fn single_target(&self) -> Target {
        match &self.target {
            Target::EmbeddedCluster { .. } => Target::Embedded {
                clock: ClockKind::Real,
            },
            Target::SpawnCluster { program, .. } => Target::Spawn {
                program: program.clone(),
            },
            Target::Endpoint(endpoint) => {
                let first = endpoint.each_server().into_iter().next();
                first.map_or_else(|| self.target.clone(), Target::Endpoint)
            }
            Target::Embedded { .. } | Target::Spawn { .. } => self.target.clone(),
        }
    }

    /// The plan for `target`, which is one of the sharded servers, with its share of the capacity.
    pub fn on_one_server(&self, target: Target) -> Self {
        Self {
            target,
            servers: Servers::Plain,
            events: Vec::new(),
            capacity: match self.capacity {
                Capacity::AsConfigured => Capacity::AsConfigured,
                Capacity::Keys(keys) => Capacity::Keys(keys.div_ceil(self.shards_at_start())),
                Capacity::Bytes(bytes) => Capacity::Bytes(bytes / self.shards_at_start()),
            },
            ..self.clone()
        }
    }
}
