//! Content of an upstream that may not leave the node yet.

use std::marker::PhantomData;

/// A message that only the pipeline can unwrap. A transport wraps all that it receives. `Kind` selects the checks.
pub struct Held<T, Kind> {
    pub(crate) message: T,
    kind: PhantomData<Kind>,
}

impl<T, Kind> Held<T, Kind> {
    pub fn new(message: T) -> Self {
        Self { message, kind: PhantomData }
    }
}

/// A call's answer, for [`crate::Admitted::release`].
pub enum Final {}

/// A part of a streamed answer, for [`crate::OpenStream::pass`].
pub enum Chunk {}

/// A message before the answer, for [`crate::CallHandle::release_interim`].
pub enum Interim {}

/// Content of an earlier call, for [`crate::Clearance::open`].
pub enum Later {}
