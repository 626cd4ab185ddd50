//! Logs in without locking the token, which may erase its keys after a few wrong PINs.
//!
//! A process tries a wrong PIN once. A marker beside the PIN file extends that to later processes. Other hosts count
//! against the same limit, so the token's last attempt is left to a person.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use cryptoki::error::{Error, RvError};
use cryptoki::session::{Session, UserType};
use cryptoki::slot::TokenInfo;
use cryptoki::types::AuthPin;
use zeroize::Zeroizing;

use super::error::{is_disconnected, refused, unavailable};
use crate::provider::KeyError;

pub(super) struct Pin {
    pub text: Zeroizing<String>,
    marker: PathBuf,
    /// Identifies this version of the file. A hash would reveal a short PIN.
    version: String,
}

impl Pin {
    pub fn read(file: &Path) -> Result<Self, KeyError> {
        let about = file.metadata().map_err(|error| unavailable(format!("{}: {error}", file.display())))?;
        let text = only1mcp_text::read(file).map_err(unavailable)?;
        let text = Zeroizing::new(text.trim_end_matches(['\r', '\n']).to_owned());
        if text.is_empty() {
            return Err(refused(format!("{} is empty", file.display())));
        }
        let mut marker = file.as_os_str().to_owned();
        marker.push(".rejected");
        let version = format!("{} {}.{}", about.ino(), about.mtime(), about.mtime_nsec());
        Ok(Self { text, marker: marker.into(), version })
    }
}

/// The PINs that were rejected, each with its token's serial number and label.
#[derive(Default)]
pub(super) struct PinGuard(Vec<(String, Zeroizing<String>)>);

impl PinGuard {
    pub fn log_in(&mut self, session: &Session, token: &TokenInfo, pin: &Pin) -> Result<(), KeyError> {
        let attempt = (format!("{} {}", token.serial_number(), token.label()), pin.text.clone());
        let record = format!("{} {}\n", attempt.0, pin.version);
        let advice = "correct keys.pkcs11.pin_file (PIN_REJECTED)";
        if self.0.contains(&attempt)
            || std::fs::read(&pin.marker).is_ok_and(|found| found == record.as_bytes())
        {
            return Err(refused(format!("it rejected this PIN before, so it is not tried again: {advice}")));
        }
        if token.user_pin_locked() || token.user_pin_final_try() {
            return Err(refused(
                "the PIN is locked or has one attempt left: unlock it or log in with the vendor's tool (PIN_LOCKED)",
            ));
        }
        match session.login(UserType::User, Some(&AuthPin::from(pin.text.as_str()))) {
            Ok(()) | Err(Error::Pkcs11(RvError::UserAlreadyLoggedIn, _)) => {
                let _ = std::fs::remove_file(&pin.marker);
                Ok(())
            }
            Err(Error::Pkcs11(value, _)) if may_count_as_attempt(value) => {
                self.0.push(attempt);
                // The directory may be read-only.
                let _ = std::fs::write(&pin.marker, record);
                Err(refused(format!("C_Login returned {value:?}: {advice}")))
            }
            Err(error) => Err(error.into()),
        }
    }
}

fn may_count_as_attempt(value: RvError) -> bool {
    !is_disconnected(value)
        && !matches!(value, RvError::GeneralError | RvError::FunctionFailed | RvError::PinLocked)
}
