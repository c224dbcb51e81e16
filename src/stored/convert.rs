//! Converts arguments and results between released types and those that the code works with.

pub fn converted<'a, A, B: From<&'a A>>(all: &'a [A]) -> Vec<B> {
    all.iter().map(B::from).collect()
}

pub fn named<'a, A, B: From<&'a A>>(all: &'a [(String, A)]) -> Vec<(String, B)> {
    all.iter()
        .map(|(name, one)| (name.clone(), one.into()))
        .collect()
}

/// Lets `change` work on the converted `value`, and converts the outcome back.
pub fn changed<Old, Own, T>(value: &mut Old, change: impl FnOnce(&mut Own) -> T) -> T
where
    Own: for<'a> From<&'a Old>,
    Old: for<'a> From<&'a Own>,
{
    let mut own = Own::from(value);
    let result = change(&mut own);
    *value = Old::from(&own);
    result
}
