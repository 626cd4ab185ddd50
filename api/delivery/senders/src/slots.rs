//! Limits the connections that this process has to one account at a mail server.
//! Source: Microsoft, "Message storage and concurrent connection throttling".

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Duration, timeout};

use crate::SendError;

/// Exchange Online answers further connections of a mailbox with 432.
pub const CONNECTIONS_MAX: usize = 3;

/// Host, port and user. Tenants that have their own accounts at one service do not wait for each other.
type Account = (String, u16, String);

static IN_USE: Mutex<BTreeMap<Account, Weak<Semaphore>>> = Mutex::new(BTreeMap::new());

/// Slots are granted in the order of the requests.
pub(crate) async fn take(account: Account, wait_max: Duration) -> Result<OwnedSemaphorePermit, SendError> {
    let slot = timeout(wait_max, slots_of(account).acquire_owned()).await.ok().and_then(Result::ok);
    slot.ok_or_else(|| SendError::Unavailable("the mail server is busy with earlier mail".to_owned()))
}

fn slots_of(account: Account) -> Arc<Semaphore> {
    let mut all = IN_USE.lock();
    if let Some(slots) = all.get(&account).and_then(Weak::upgrade) {
        return slots;
    }
    all.retain(|_, slots| slots.strong_count() > 0);
    let slots = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    all.insert(account, Arc::downgrade(&slots));
    slots
}
