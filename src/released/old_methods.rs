//! The names that public methods had before they were renamed, so that programs that use them still compile.

#![allow(
    missing_docs,
    reason = "each method is documented under its present name"
)]

#[doc(hidden)]
impl crate::drive::Fault {
    pub fn is_passing(&self) -> bool {
        self.is_transient()
    }
}

#[doc(hidden)]
impl crate::drive::Interrupt {
    pub fn is_pulled(&self) -> bool {
        self.is_stopped()
    }
}

#[doc(hidden)]
impl crate::drive::Known {
    pub fn fresh(&self, count: u64) -> Self {
        self.empty_like(count)
    }
}

#[doc(hidden)]
impl crate::drive::access::Greeting {
    pub fn needed(words: &[&str]) -> Self {
        Self::required(words)
    }
    pub fn wished(words: &[&str]) -> Self {
        Self::optional(words)
    }
}

#[doc(hidden)]
impl crate::drive::cluster::Map {
    pub fn met(&self) -> crate::drive::cluster::Met {
        self.redirect_counts()
    }
}

#[doc(hidden)]
impl crate::drive::ledger::Ledger {
    pub fn doubt(&mut self, key: u64, sent_ns: u64) {
        self.mark_uncertain(key, sent_ns);
    }
    pub fn is_doubtful(&self, key: u64, version: u32) -> bool {
        self.is_uncertain(key, version)
    }
    pub fn leave_out(&mut self, key: u64) {
        self.exclude(key);
    }
    pub fn promise(&self, key: u64) -> crate::drive::ledger::Promise {
        self.expected(key)
    }
}

#[doc(hidden)]
impl crate::drive::pace::Schedule {
    pub fn damage(&self) -> Option<String> {
        self.trace_error()
    }
}

#[doc(hidden)]
impl crate::drive::resp::Scanner {
    pub fn next_seen(
        &mut self,
        bytes: &[u8],
        see: &mut impl FnMut(&[u8]),
    ) -> Result<crate::drive::resp::Step, crate::drive::resp::Malformed> {
        self.next_with_contents(bytes, see)
    }
}

#[doc(hidden)]
impl crate::drive::tally::Tally {
    pub fn anew(&self, now_ns: u64) -> Result<Self, hdrhistogram::CreationError> {
        self.new_like(now_ns)
    }
    pub fn tell_apart(&mut self, keys: &crate::workload::plan::KeySpace) {
        self.count_by_key_space(keys);
    }
    pub fn took(&mut self, operation: u16, due_ns: u64, sent_ns: u64, now_ns: u64) {
        self.record_latency(operation, due_ns, sent_ns, now_ns);
    }
}

#[doc(hidden)]
impl crate::drive::touch::Touches {
    pub fn forget(&mut self, key: u64, now_ns: u64) {
        self.record_deletion(key, now_ns);
    }
    pub fn refuse(&mut self, key: u64, now_ns: u64) {
        self.record_rejected_write(key, now_ns);
    }
    pub fn touch(&mut self, key: u64, now_ns: u64, written: bool) {
        self.record_access(key, now_ns, written);
    }
}

#[doc(hidden)]
impl crate::gate::ab_decision::Decision {
    pub fn is_unfit_for(&self, metric: crate::gate::ab_decision::Metric) -> bool {
        self.is_too_noisy_for(metric)
    }
}

#[doc(hidden)]
impl crate::gate::comparable::Aspect {
    pub fn forbids(self) -> bool {
        self.makes_incomparable()
    }
}

#[doc(hidden)]
impl crate::report::unit::Unit {
    pub fn of(metric: crate::workload::plan::Metric) -> Self {
        metric.unit()
    }
    pub fn say(self, value: f64) -> String {
        self.format(value)
    }
}

#[doc(hidden)]
impl crate::target::Control {
    pub fn watched_info(&mut self) -> Result<crate::target::Info, crate::target::TargetError> {
        self.sampled_info()
    }
}

#[doc(hidden)]
impl crate::target::Running {
    pub fn hand(&self) -> Option<crate::target::Hand> {
        self.cluster_control()
    }
    pub fn met(&self) -> Option<crate::drive::cluster::Met> {
        self.redirect_counts()
    }
    pub fn quiet_memory(&mut self) -> Result<crate::target::Info, crate::target::TargetError> {
        self.idle_memory_info()
    }
}

#[doc(hidden)]
impl crate::workload::plan::ClusterAction {
    pub fn lasts(&self) -> bool {
        self.has_duration()
    }
}

#[doc(hidden)]
impl crate::workload::plan::FanOut {
    pub const STAMP_BYTES: u64 = Self::HEADER_BYTES;
    pub fn hears_all(&self) -> bool {
        self.is_pattern_subscription()
    }
}

#[doc(hidden)]
impl crate::workload::plan::Filler {
    pub const SEAL_BYTES: u64 = Self::CHECKSUM_BYTES;
}

#[doc(hidden)]
impl crate::workload::plan::Measure {
    pub fn is_of_delivery(self) -> bool {
        self.is_delivery()
    }
}

#[doc(hidden)]
impl crate::workload::plan::Plan {
    pub fn length_min(&self) -> std::time::Duration {
        self.min_duration()
    }
    pub fn most_clients(&self) -> u64 {
        self.max_clients()
    }
    pub fn subjects_of<'a>(
        &'a self,
        load: &'a crate::workload::plan::Load,
    ) -> (
        &'a crate::workload::plan::KeySpace,
        &'a crate::workload::plan::Values,
    ) {
        self.keys_and_values(load)
    }
}
