//! Released methods and types that only outside programs use. Rust requires them in the crate of
//! their type; all other released items are in `src/released/`.

use super::last_access::AccessTimes;

#[doc(hidden)]
impl AccessTimes {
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
