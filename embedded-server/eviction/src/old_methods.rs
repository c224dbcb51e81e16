//! The names that public methods had before they were renamed, so that programs that use them still compile.

#![allow(
    missing_docs,
    reason = "each method is documented under its present name"
)]

#[doc(hidden)]
impl crate::Evictor {
    pub fn admit(&mut self, key: crate::KeyRef) -> u32 {
        self.on_insert(key)
    }
    pub fn adopt(&mut self, key: crate::KeyRef, history: crate::AccessHistory) -> u32 {
        self.on_import(key, history)
    }
    pub fn bytes(&self) -> usize {
        self.memory_bytes()
    }
    pub fn forget(&mut self, metadata: u32) {
        self.on_remove(metadata);
    }
    pub fn random(&mut self) -> &mut crate::Rng {
        self.rng()
    }
    pub fn rename(&mut self, metadata: u32, key: crate::KeyRef) {
        self.on_rename(metadata, key);
    }
    pub fn touched(&mut self, metadata: u32) -> u32 {
        self.on_access(metadata)
    }
    pub fn victim(&mut self, keys: &dyn crate::KeySource) -> Option<crate::KeyRef> {
        self.evict(keys)
    }
}

#[doc(hidden)]
impl crate::Rng {
    pub fn unit(&mut self) -> f64 {
        self.next_f64()
    }
}
