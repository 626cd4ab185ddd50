//! Slow password hashing with limited concurrency, so that a flood of logins cannot exhaust memory or CPU.
//! Source: OWASP, "Password Storage Cheat Sheet", for the costs.

use std::collections::BTreeSet;
use std::sync::Arc;

use argon2::{Algorithm, Argon2, Params, PasswordHash, PasswordHasher as _, PasswordVerifier as _, Version};
use tokio::sync::Semaphore;

use crate::FactorError;
use crate::codes::random;

const MEMORY_KIB: u32 = 19 * 1024;
const PASSES: u32 = 2;
/// A stored hash may use this multiple of the current memory and passes, so that a later version can raise the costs.
const GROWTH_MAX: u32 = 4;
const RUNNING_MAX: usize = 2;
const WAITING_MAX: usize = 32;
const CHARACTERS_MIN: usize = 12;
const DIFFERENT_MIN: usize = 5;
const BYTES_MAX: usize = 256;

/// The queue for all of a node's password work. Clones share it.
#[derive(Debug, Clone)]
pub struct Passwords {
    admitted: Arc<Semaphore>,
    running: Arc<Semaphore>,
}

impl Default for Passwords {
    fn default() -> Self {
        Self {
            admitted: Arc::new(Semaphore::new(RUNNING_MAX + WAITING_MAX)),
            running: Arc::new(Semaphore::new(RUNNING_MAX)),
        }
    }
}

impl Passwords {
    /// What is stored for a new password.
    /// Shape: a PHC string, which names its own costs.
    pub async fn hash(&self, password: &str) -> Result<String, FactorError> {
        fit(password).map_err(FactorError::Invalid)?;
        let password = password.to_owned();
        self.in_turn(move || hashed(&password)).await
    }

    /// Checks a password. Without a usable hash the same work is done, so that timing does not reveal which accounts
    /// exist.
    pub async fn verify(&self, password: &str, hash: Option<&str>) -> Result<(), FactorError> {
        if password.len() > BYTES_MAX {
            return Err(FactorError::Wrong);
        }
        let (password, hash) = (password.to_owned(), hash.and_then(usable));
        self.in_turn(move || match hash {
            Some(hash) => {
                Argon2::default().verify_password(password.as_bytes(), &hash).map_err(|_| FactorError::Wrong)
            }
            None => std::hint::black_box(hashed(&password)).and(Err(FactorError::Wrong)),
        })
        .await
    }

    async fn in_turn<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, FactorError> + Send + 'static,
    ) -> Result<T, FactorError> {
        let admitted = Arc::clone(&self.admitted).try_acquire_owned().map_err(|_| FactorError::Busy)?;
        let running = Arc::clone(&self.running).acquire_owned().await.map_err(|_| FactorError::Busy)?;
        let done = tokio::task::spawn_blocking(move || {
            // Hashing continues if the caller disconnects, so the hashing task holds the permits.
            let _places = (admitted, running);
            work()
        });
        done.await.map_err(|_| FactorError::Busy)?
    }
}

fn hashed(password: &str) -> Result<String, FactorError> {
    let costs = Params::new(MEMORY_KIB, PASSES, 1, None).map_err(|_| FactorError::Busy)?;
    Argon2::new(Algorithm::Argon2id, Version::V0x13, costs)
        .hash_password_with_salt(password.as_bytes(), &random::<16>()?)
        .map(|hash| hash.to_string())
        .map_err(|_| FactorError::Busy)
}

fn usable(stored: &str) -> Option<PasswordHash> {
    let hash = PasswordHash::new(stored).ok()?;
    let costs = Params::try_from(&hash).ok()?;
    let bounded = costs.m_cost() <= MEMORY_KIB * GROWTH_MAX && costs.t_cost() <= PASSES * GROWTH_MAX;
    (bounded && hash.algorithm == argon2::ARGON2ID_IDENT && hash.hash.is_some()).then_some(hash)
}

fn fit(password: &str) -> Result<(), String> {
    if password.len() > BYTES_MAX {
        return Err(format!("Choose a shorter password: at most {BYTES_MAX} bytes are allowed."));
    }
    if password.chars().count() < CHARACTERS_MIN {
        return Err(format!("Choose a password of at least {CHARACTERS_MIN} characters."));
    }
    let signs: Vec<char> = password.to_lowercase().chars().collect();
    // Repeating a short password does not make it stronger.
    let repeats = |length: usize| {
        length * 2 <= signs.len()
            && signs.iter().zip(signs.iter().skip(length)).all(|(one, next)| one == next)
    };
    if BTreeSet::from_iter(&signs).len() < DIFFERENT_MIN || (1..CHARACTERS_MIN).any(repeats) {
        return Err("Choose a less repetitive password, such as a few unrelated words.".to_owned());
    }
    Ok(())
}
