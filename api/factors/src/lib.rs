//! What people of the gateway's own prove themselves with: passwords, codes and passkeys.
//!
//! It stores nothing, reads no clock and counts no failures. A check that takes `&mut` changes what it checks: the
//! caller stores that change before it lets anybody in, or the proof counts twice. Each factor is one file; for
//! passkeys start at [`RelyingParty`].

mod backup;
mod codes;
mod error;
mod passkey;
mod passwords;
mod picture;
mod relying_party;
mod totp;

pub use backup::BackupCodes;
pub use codes::{digits, same_code};
pub use error::FactorError;
pub use passkey::Passkey;
pub use passwords::Passwords;
pub use relying_party::{Ceremony, PASSKEY_SCRIPT, RelyingParty};
pub use totp::Totp;
