//! A value for each numbered key.

/// Keys after the last one with another value than the default take no memory.
#[derive(Debug, Default)]
pub(super) struct ByKey<T>(Vec<T>);

impl<T: Copy + Default + PartialEq> ByKey<T> {
    #[inline]
    pub(super) fn get(&self, key: u32) -> T {
        self.0.get(key as usize).copied().unwrap_or_default()
    }

    /// All keys from this number on have the default value.
    pub(super) fn len(&self) -> u32 {
        self.0.len() as u32
    }

    /// Returns the previous value.
    #[inline]
    pub(super) fn set(&mut self, key: u32, value: T) -> T {
        if key as usize >= self.0.len() && value != T::default() {
            self.0.resize(key as usize + 1, T::default());
        }
        let place = self.0.get_mut(key as usize);
        place.map_or_else(T::default, |place| std::mem::replace(place, value))
    }
}
