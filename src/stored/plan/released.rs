//! The methods of the frozen types of a plan. Those that lend a part of their value cannot convert it.

use std::fmt;
use std::ops::Range;
use std::time::Duration;

use super::frozen::{Action, ClusterAction, Endpoint, Load, Phase, Plan, Target, TraceFormat};
use cachebench_model::plan as own;
use cachebench_model::plan::{
    Address, Application, Client, ClusterNode, KeySpace, Operation, Space, Values, Variant,
};

impl Plan {
    /// The keys and values that `load` uses. For a phase that publishes, they are the channels and the messages.
    #[must_use]
    pub fn keys_and_values<'a>(&'a self, load: &'a Load) -> (&'a KeySpace, &'a Values) {
        match &load.fan_out {
            Some(fan_out) => (&fan_out.channels, &fan_out.messages),
            None => (&self.keys, &self.values),
        }
    }

    /// The [`Load`] of each phase. Pauses are left out.
    pub fn loads(&self) -> impl Iterator<Item = &Load> {
        self.phases.iter().filter_map(Phase::load)
    }

    /// The operations of all phases.
    pub fn operations(&self) -> impl Iterator<Item = &Operation> {
        self.loads().flat_map(|load| &load.operations)
    }

    /// The clients that send the requests in a variant.
    #[must_use]
    pub fn client_of<'a>(&'a self, variant: &'a Variant) -> &'a Client {
        variant.client.as_ref().unwrap_or(&self.client)
    }

    /// The application in a variant. It is none if the requests go to the cache itself.
    #[must_use]
    pub fn application_of<'a>(&'a self, variant: Option<&'a Variant>) -> Option<&'a Application> {
        let own = variant.and_then(|variant| variant.application.as_deref());
        own.or(self.application.as_deref())
    }

    /// Whether the phases insert the keys in the order of their numbers. Random draws and misses insert them in another
    /// order.
    #[must_use]
    pub fn inserts_in_order(&self) -> bool {
        own::Plan::from(self).inserts_in_order()
    }

    /// Whether any phase may send reads to replicas.
    #[must_use]
    pub fn reads_from_replicas(&self) -> bool {
        own::Plan::from(self).reads_from_replicas()
    }

    /// The minimum duration of one repetition: the sum of all phases that end after a fixed time. Of phases that run in
    /// parallel, only the first counts.
    #[must_use]
    pub fn min_duration(&self) -> Duration {
        own::Plan::from(self).min_duration()
    }

    /// Whether the run changes the configuration of the server.
    #[must_use]
    pub fn sets_directives(&self) -> bool {
        own::Plan::from(self).sets_directives()
    }

    /// The target of a variant, which may have its own number of masters and replicas.
    #[must_use]
    pub fn target_of(&self, variant: Option<&Variant>) -> Target {
        (&own::Plan::from(self).target_of(variant)).into()
    }

    /// The maximum number of connections that are open at the same time. Subscribers count, and so do all phases that
    /// run in parallel.
    #[must_use]
    pub fn max_clients(&self) -> u64 {
        own::Plan::from(self).max_clients()
    }
}

impl Phase {
    /// The settings of the requests that the phase sends. The result is none for a pause.
    #[must_use]
    pub fn load(&self) -> Option<&Load> {
        match &self.action {
            Action::Load(load) => Some(load),
            Action::Pause(_) => None,
        }
    }

    /// Whether the phase publishes messages to subscribers.
    #[must_use]
    pub fn publishes(&self) -> bool {
        self.load().is_some_and(|load| load.fan_out.is_some())
    }
}

impl Load {
    /// A load that requests each of `keys` once in order, over one connection that waits for each reply.
    #[must_use]
    pub fn of(operations: Vec<Operation>, keys: Range<u64>) -> Self {
        (&own::Load::of(operations, keys)).into()
    }

    /// The key spaces from which the load chooses by weight before it draws a key. The result is empty unless the load
    /// draws from all keys at random.
    #[must_use]
    pub fn weighted_spaces<'a>(&self, keys: &'a KeySpace) -> &'a [Space] {
        own::Load::from(self).weighted_spaces(keys)
    }

    /// Whether an operation of the load creates or changes keys.
    #[must_use]
    pub fn writes(&self) -> bool {
        own::Load::from(self).writes()
    }

    /// Whether the load contains an operation that reads keys, so that its replies count as hits or misses.
    #[must_use]
    pub fn reads(&self) -> bool {
        own::Load::from(self).reads()
    }

    /// Whether the load reads whole values that cachebench generated, so that they can be verified.
    #[must_use]
    pub fn reads_values(&self) -> bool {
        own::Load::from(self).reads_values()
    }

    /// Whether requests have scheduled times and are sent without waiting for earlier replies (open loop).
    #[must_use]
    pub fn is_open_loop(&self) -> bool {
        own::Load::from(self).is_open_loop()
    }
}

impl TraceFormat {
    /// Whether the format can record the time of each request.
    #[must_use]
    pub fn has_times(&self) -> bool {
        own::TraceFormat::from(self).has_times()
    }
}

impl ClusterAction {
    /// Whether the action lasts for some time, as a partition does. Other actions, such as stopping a node, are
    /// complete at once.
    #[must_use]
    pub fn has_duration(&self) -> bool {
        own::ClusterAction::from(self).has_duration()
    }

    /// Returns the nodes that the action stops or isolates from others.
    #[must_use]
    pub fn stopped(&self) -> &[ClusterNode] {
        match self {
            Self::Kill(node) | Self::Pause { node, .. } => std::slice::from_ref(node),
            Self::Partition { nodes, .. } => nodes,
            Self::Restart(_) | Self::Failover(_) | Self::MigrateSlots(_) => &[],
        }
    }
}

impl Target {
    /// Whether the target is a cluster, whose nodes share the keys.
    #[must_use]
    pub fn is_cluster(&self) -> bool {
        own::Target::from(self).is_cluster()
    }

    /// The numbers of masters, and of replicas per master, of a cluster that cachebench starts. The result is none for
    /// any other target.
    #[must_use]
    pub fn cluster_size(&self) -> Option<(u32, u32)> {
        own::Target::from(self).cluster_size()
    }

    /// A cluster with these numbers of masters, and of replicas per master. It has the servers of this target, if cachebench
    /// starts them. Other targets stay as they are.
    #[must_use]
    pub fn into_cluster(self, masters: u32, replicas: u32) -> Self {
        (&own::Target::from(&self).into_cluster(masters, replicas)).into()
    }

    /// Whether the target is the embedded server or a cluster of embedded servers.
    #[must_use]
    pub fn is_embedded(&self) -> bool {
        own::Target::from(self).is_embedded()
    }
}

impl Endpoint {
    /// A server at `address` without a password, TLS or any permission.
    #[must_use]
    pub fn at(address: Address) -> Self {
        (&own::Endpoint::at(address)).into()
    }
}

impl fmt::Display for ClusterAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        own::ClusterAction::from(self).fmt(f)
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        own::Endpoint::from(self).fmt(f)
    }
}

#[doc(hidden)]
impl ClusterAction {
    pub fn lasts(&self) -> bool {
        self.has_duration()
    }
}

#[doc(hidden)]
impl Plan {
    pub fn length_min(&self) -> std::time::Duration {
        self.min_duration()
    }
    pub fn most_clients(&self) -> u64 {
        self.max_clients()
    }
    pub fn subjects_of<'a>(&'a self, load: &'a Load) -> (&'a KeySpace, &'a Values) {
        self.keys_and_values(load)
    }
}
