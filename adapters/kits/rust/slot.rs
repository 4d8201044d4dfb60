//! A helper for the adapter of a Raft library whose methods take `self` by value.
//!
//! The kit calls an adapter's `Node` through `&mut self`, out of which the library's value cannot
//! be moved. Kept in a [`Slot`], it can.

use std::ops::{Deref, DerefMut};

/// Holds a value that its own methods consume, and dereferences to it.
///
/// ```ignore
/// self.raft.update(|raft| raft.step(message).unwrap());
/// ```
#[derive(Debug)]
pub struct Slot<T>(Option<T>);

const EMPTIED: &str = "an earlier update has panicked";

impl<T> Slot<T> {
    /// Returns a slot with this value.
    pub fn new(value: T) -> Self {
        Self(Some(value))
    }

    /// Replaces the value by the function's result.
    pub fn update(&mut self, next: impl FnOnce(T) -> T) {
        self.0 = Some(next(self.0.take().expect(EMPTIED)));
    }
}

impl<T> Deref for Slot<T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.0.as_ref().expect(EMPTIED)
    }
}

impl<T> DerefMut for Slot<T> {
    fn deref_mut(&mut self) -> &mut T {
        self.0.as_mut().expect(EMPTIED)
    }
}
