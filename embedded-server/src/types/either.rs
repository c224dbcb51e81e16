//! A choice between two types.

/// One of two things, for a collection with two encodings. If both are iterators, so is this.
pub(super) enum Either<A, B> {
    /// The value for the compact encoding.
    Left(A),
    /// The value for the other encoding.
    Right(B),
}

impl<A: Iterator, B: Iterator<Item = A::Item>> Iterator for Either<A, B> {
    type Item = A::Item;

    #[inline]
    fn next(&mut self) -> Option<A::Item> {
        match self {
            Either::Left(items) => items.next(),
            Either::Right(items) => items.next(),
        }
    }

    #[inline]
    fn fold<T, F: FnMut(T, A::Item) -> T>(self, first: T, combine: F) -> T {
        match self {
            Either::Left(items) => items.fold(first, combine),
            Either::Right(items) => items.fold(first, combine),
        }
    }
}
