//! Tells serde which settings of a plan need not be written.

/// Files leave out the settings that most plans do not use.
pub(super) fn is_default<T: Default + PartialEq>(setting: &T) -> bool {
    *setting == T::default()
}
