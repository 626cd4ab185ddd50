//! Authentication factors of local users: passwords, codes and passkeys.
//!
//! It stores nothing, reads no clock and counts no failures. A check that takes `&mut` modifies the factor: the caller
//! must store that change before completing the login, or the proof can be replayed. Each factor is one file; for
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
