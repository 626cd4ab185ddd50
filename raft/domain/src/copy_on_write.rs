//! A value that its clones share until one of them is changed.

use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

/// The state is cloned for each applied batch. A group of maps that calls do not change then costs one reference count,
/// and not one for each map.
#[derive(Clone, PartialEq, Default)]
pub struct CopyOnWrite<T>(Arc<T>);

impl<T> Deref for CopyOnWrite<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T: Clone> DerefMut for CopyOnWrite<T> {
    fn deref_mut(&mut self) -> &mut T {
        Arc::make_mut(&mut self.0)
    }
}

impl<T: fmt::Debug> fmt::Debug for CopyOnWrite<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clone_is_shared_until_it_is_changed() {
        let original = CopyOnWrite::<Vec<u8>>::default();
        let mut clone = original.clone();
        assert!(std::ptr::eq(&*original, &*clone));
        clone.push(1);
        assert_eq!((original.len(), clone.len()), (0, 1));
    }
}
