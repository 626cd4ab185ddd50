//! Codes of an authenticator app, with the only settings that all apps know: SHA-1, six digits, thirty seconds.
//! Source: RFC 6238.

use serde::{Deserialize, Serialize};
use totp_rs::{Algorithm, Builder, Secret};

use crate::codes::random;
use crate::{FactorError, picture, same_code};

const STEP_S: u64 = 30;
const STEP_MS: u64 = STEP_S * 1000;
const SECRET_TEXT_BYTES_MAX: usize = 256;

/// A secret shared with an app. Its JSON holds that secret in the clear.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Totp {
    secret: String,
    last_step: Option<u64>,
}

impl Totp {
    pub fn new() -> Result<Self, FactorError> {
        Ok(Self { secret: Secret::new_stack(random()?).to_base32(), last_step: None })
    }

    /// The secret in base 32, for users who cannot scan the QR code.
    pub fn secret_text(&self) -> String {
        self.secret.clone()
    }

    /// The QR code that an app scans, as an `<svg>` element. Long names are cut.
    pub fn picture(&self, issuer: &str, account: &str) -> String {
        picture::for_app(&self.secret, issuer, account)
    }

    /// Accepts the code of the current or an adjacent time step, if it is later than the last accepted one.
    /// Errors: `Wrong`, and nothing changes.
    pub fn verify(&mut self, code: &str, now_ms: u64) -> Result<(), FactorError> {
        let shown =
            |at_ms: &u64| Self::code_at(&self.secret, *at_ms).is_some_and(|shown| same_code(code, &shown));
        // The latest first: a code that two steps happen to share is spent for both.
        let times_ms = [now_ms.saturating_add(STEP_MS), now_ms, now_ms.saturating_sub(STEP_MS)];
        let step = times_ms.into_iter().find(shown).ok_or(FactorError::Wrong)? / STEP_MS;
        if self.last_step.is_some_and(|last| step <= last) {
            return Err(FactorError::Wrong);
        }
        self.last_step = Some(step);
        Ok(())
    }

    /// What an app would show. `None` if the text is not base 32 of at least 128 bits.
    pub fn code_at(secret_text: &str, now_ms: u64) -> Option<String> {
        if secret_text.len() > SECRET_TEXT_BYTES_MAX {
            return None;
        }
        let text = secret_text.split_whitespace().collect::<String>().to_ascii_uppercase();
        let app = Builder::new()
            .with_algorithm(Algorithm::SHA1)
            .with_digits(6)
            .with_step_duration(STEP_S)
            .with_secret(Secret::try_from_base32(text).ok()?);
        Some(app.build().ok()?.generate(now_ms / 1000).to_string())
    }
}

impl std::fmt::Debug for Totp {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Totp").field("last_step", &self.last_step).finish_non_exhaustive()
    }
}
