//! One thread for each vendor library. Its calls block, and its initialization and logins apply to the whole process.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use cryptoki::context::{CInitializeArgs, CInitializeFlags, Pkcs11};
use cryptoki::error::{Error, RvError};
use cryptoki::session::{Session, SessionState};
use cryptoki::slot::{Slot, TokenInfo};
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;
use zeroize::Zeroizing;

use super::config::Pkcs11Config;
use super::error::{refused, unavailable};
use super::pin::{Pin, PinGuard};
use crate::provider::KeyError;

const TIMEOUT: Duration = Duration::from_secs(30);

type Job = Box<dyn FnOnce(&mut Module) + Send>;

static THREADS: Mutex<BTreeMap<PathBuf, mpsc::Sender<Job>>> = Mutex::new(BTreeMap::new());

/// Runs `operation` in a logged-in session. If the session is lost, it runs once more in a new one.
pub(super) async fn run<T: Send + 'static>(
    config: Arc<Pkcs11Config>,
    operation: impl Fn(&Session) -> Result<T, KeyError> + Send + 'static,
) -> Result<T, KeyError> {
    let (jobs, (reply, result)) = (thread_of(&config.library)?, oneshot::channel());
    let job: Job = Box::new(move |module| {
        if reply.is_closed() {
            return;
        }
        let mut outcome = module.session(&config).and_then(&operation);
        if matches!(outcome, Err(KeyError::Unavailable { .. })) {
            module.disconnect();
            outcome = module.session(&config).and_then(&operation);
        }
        drop(reply.send(outcome));
    });
    let done = async {
        jobs.send(job).await.ok()?;
        result.await.ok()
    };
    timeout(TIMEOUT, done)
        .await
        .ok()
        .flatten()
        .unwrap_or_else(|| Err(unavailable("its library does not respond")))
}

fn thread_of(library: &Path) -> Result<mpsc::Sender<Job>, KeyError> {
    let path =
        library.canonicalize().map_err(|error| unavailable(format!("{}: {error}", library.display())))?;
    let mut threads = THREADS.lock();
    if let Some(jobs) = threads.get(&path).filter(|jobs| !jobs.is_closed()) {
        return Ok(jobs.clone());
    }
    let (jobs, mut queue) = mpsc::channel::<Job>(1);
    let serve = move || {
        let mut module = Module::default();
        while let Some(job) = queue.blocking_recv() {
            job(&mut module);
        }
    };
    std::thread::Builder::new().name("pkcs11".into()).spawn(serve).map_err(unavailable)?;
    threads.insert(path, jobs.clone());
    Ok(jobs)
}

#[derive(Default)]
struct Module {
    /// Never unloaded, because the library may have threads of its own.
    library: Option<Pkcs11>,
    is_initialized: bool,
    /// By slot, with the PIN that opened each.
    sessions: BTreeMap<u64, (Session, Zeroizing<String>)>,
    pins: PinGuard,
}

impl Module {
    fn initialized(&mut self, path: &Path) -> Result<Pkcs11, KeyError> {
        let library = self.library.clone().map_or_else(|| Pkcs11::new(path), Ok);
        let library =
            library.map_err(|error| unavailable(format!("cannot load {}: {error}", path.display())))?;
        self.library = Some(library.clone());
        if !self.is_initialized {
            match library.initialize(CInitializeArgs::new(CInitializeFlags::OS_LOCKING_OK)) {
                Ok(()) | Err(Error::Pkcs11(RvError::CryptokiAlreadyInitialized, _)) => {
                    self.is_initialized = true
                }
                Err(error) => return Err(error.into()),
            }
        }
        Ok(library)
    }

    fn session(&mut self, config: &Pkcs11Config) -> Result<&Session, KeyError> {
        let (library, pin) = (self.initialized(&config.library)?, Pin::read(&config.pin_file)?);
        let (slot, token) = find_token(&library, config)?;
        // A session that was logged out reports no error, but finds no keys.
        let is_usable = |(session, opened_by): &(Session, Zeroizing<String>)| {
            *opened_by == pin.text
                && session.get_session_info().is_ok_and(|info| info.session_state() == SessionState::RwUser)
        };
        // Closing the only session logs out, so a changed PIN is really checked.
        let open = match self.sessions.remove(&slot.id()).filter(is_usable) {
            Some(open) => open,
            None => {
                let session = library.open_rw_session(slot)?;
                self.pins.log_in(&session, &token, &pin)?;
                (session, pin.text)
            }
        };
        Ok(&self.sessions.entry(slot.id()).or_insert(open).0)
    }

    /// Many libraries reconnect and look for tokens only when they are initialized.
    fn disconnect(&mut self) {
        self.sessions.clear();
        self.is_initialized = false;
        let _ = self.library.clone().map(Pkcs11::finalize);
    }
}

fn find_token(library: &Pkcs11, config: &Pkcs11Config) -> Result<(Slot, TokenInfo), KeyError> {
    let slots = library.get_slots_with_token()?.into_iter();
    let tokens = slots.filter_map(|slot| Some((slot, library.get_token_info(slot).ok()?)));
    let (mut matching, others): (Vec<_>, Vec<_>) =
        tokens.filter(|(_, token)| token.token_initialized()).partition(|(slot, token)| {
            config.slot.is_none_or(|id| id == slot.id())
                && config.token.as_ref().is_none_or(|label| label == token.label())
        });
    if matching.len() > 1 {
        return Err(refused("several tokens have this label: set keys.pkcs11.slot"));
    }
    matching.pop().ok_or_else(|| {
        let found = Vec::from_iter(
            others.iter().map(|(slot, token)| format!("{:?} in slot {}", token.label(), slot.id())),
        );
        unavailable(format!("no token matches keys.pkcs11; the library has [{}]", found.join(", ")))
    })
}
