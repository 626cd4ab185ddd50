//! Divides a resource of this node between owners. INVARIANT: P7

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::time::timeout;

#[derive(Clone, Copy)]
pub enum Bound {
    /// A total, of which no owner takes more than it leaves free. So one owner gets half at most.
    Fair(usize),
    PerOwner(usize),
}

#[derive(Default)]
pub struct Shares {
    used: Mutex<Used>,
    released: Notify,
}

#[derive(Default)]
struct Used {
    total: usize,
    by_owner: BTreeMap<String, usize>,
}

/// An amount that is returned on drop.
pub struct Share {
    shares: Arc<Shares>,
    owner: String,
    bound: Bound,
    amount: usize,
}

impl Shares {
    /// Returns a share of nothing.
    pub fn open(self: &Arc<Self>, owner: String, bound: Bound) -> Share {
        Share { shares: self.clone(), owner, bound, amount: 0 }
    }

    fn lock(&self) -> MutexGuard<'_, Used> {
        self.used.lock()
    }
}

impl Share {
    pub fn amount(&self) -> usize {
        self.amount
    }

    #[must_use]
    pub fn try_grow(&mut self, more: usize) -> bool {
        let mut used = self.shares.lock();
        let own = used.by_owner.get(&self.owner).copied().unwrap_or_default() + more;
        let fits = match self.bound {
            Bound::Fair(total) => own + used.total + more <= total,
            Bound::PerOwner(max) => own <= max,
        };
        if fits {
            used.total += more;
            used.by_owner.insert(self.owner.clone(), own);
            self.amount += more;
        }
        fits
    }

    /// Returns false if there was no room within `wait`.
    pub async fn grow(&mut self, more: usize, wait: Duration) -> bool {
        let shares = self.shares.clone();
        let grown = async {
            loop {
                let released = shares.released.notified();
                if self.try_grow(more) {
                    return;
                }
                released.await;
            }
        };
        timeout(wait, grown).await.is_ok()
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        let mut used = self.shares.lock();
        used.total -= self.amount;
        match used.by_owner.get_mut(&self.owner) {
            Some(own) if *own > self.amount => *own -= self.amount,
            _ => {
                used.by_owner.remove(&self.owner);
            }
        }
        drop(used);
        if self.amount > 0 {
            self.shares.released.notify_waiters();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_owner_leaves_as_much_as_it_takes() {
        let shares = Arc::<Shares>::default();
        let [mut a, mut b] = ["a", "b"].map(|owner| shares.open(owner.to_owned(), Bound::Fair(100)));
        assert_eq!(
            [a.try_grow(50), a.try_grow(1), b.try_grow(26), b.try_grow(25)],
            [true, false, false, true]
        );
        drop((a, b));
        let used = shares.lock();
        assert_eq!((used.total, used.by_owner.len()), (0, 0));
    }

    #[tokio::test(start_paused = true)]
    async fn a_waiter_gets_what_is_released() {
        let (shares, wait) = (Arc::<Shares>::default(), Duration::from_secs(1));
        let [mut first, mut second] = ["a"; 2].map(|owner| shares.open(owner.to_owned(), Bound::PerOwner(1)));
        assert!(first.grow(1, wait).await && !second.grow(1, wait).await);
        assert!(tokio::join!(second.grow(1, wait), async { drop(first) }).0);
    }
}
