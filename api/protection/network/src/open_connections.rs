//! Counts the open connections of each address. The table has no more entries than the port has connections.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::body::{Body, Bytes};
use http_body::{Frame, SizeHint};
use ipnet::IpNet;
use parking_lot::Mutex;

#[derive(Clone, Default, Debug)]
pub(crate) struct OpenConnections(Arc<Mutex<HashMap<IpNet, u32>>>);

/// Counts as one connection until it is dropped.
#[derive(Debug)]
pub(crate) struct Permit {
    open: OpenConnections,
    source: IpNet,
}

impl OpenConnections {
    /// Returns a permit, and the number of connections of the address with this one.
    pub(crate) fn acquire(&self, source: IpNet) -> (Permit, u32) {
        let mut counts = self.0.lock();
        let count = counts.entry(source).or_default();
        *count = count.saturating_add(1);
        (Permit { open: self.clone(), source }, *count)
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let mut counts = self.open.0.lock();
        if let Entry::Occupied(mut count) = counts.entry(self.source) {
            *count.get_mut() = count.get().saturating_sub(1);
            if *count.get() == 0 {
                count.remove();
            }
        }
    }
}

impl Permit {
    /// Keeps the permit until `body` is sent or abandoned.
    pub(crate) fn hold_during(self, body: Body) -> Body {
        Body::new(Holding { body, _permit: self })
    }
}

struct Holding {
    body: Body,
    _permit: Permit,
}

impl http_body::Body for Holding {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        http_body::Body::poll_frame(Pin::new(&mut self.body), cx)
    }

    fn is_end_stream(&self) -> bool {
        http_body::Body::is_end_stream(&self.body)
    }

    fn size_hint(&self) -> SizeHint {
        http_body::Body::size_hint(&self.body)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_permit_removes_the_address() {
        let (open, source) = (OpenConnections::default(), "192.0.2.7/32".parse::<IpNet>().unwrap());
        let ((first, one), (second, two)) = (open.acquire(source), open.acquire(source));
        assert_eq!((one, two), (1, 2));
        drop(first);
        assert_eq!(open.acquire(source).1, 2);
        drop(second);
        assert!(open.0.lock().is_empty());
    }
}
