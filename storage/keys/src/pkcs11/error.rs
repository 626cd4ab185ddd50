//! The meaning of a module's return values. `Unavailable` causes a reconnection.

use cryptoki::context::Function;
use cryptoki::error::{Error, RvError};

use crate::provider::KeyError;

pub(super) const NAME: &str = "the PKCS#11 token";

pub(super) fn refused(detail: impl ToString) -> KeyError {
    KeyError::Refused { provider: NAME, detail: detail.to_string() }
}

pub(super) fn unavailable(detail: impl ToString) -> KeyError {
    KeyError::Unavailable { provider: NAME, detail: detail.to_string() }
}

pub(super) fn wrong(detail: impl ToString) -> KeyError {
    KeyError::Wrong { provider: NAME, detail: detail.to_string() }
}

/// Whether the connection to the token was lost.
pub(super) fn is_disconnected(value: RvError) -> bool {
    matches!(
        value,
        RvError::CryptokiNotInitialized
            | RvError::DeviceError
            | RvError::DeviceRemoved
            | RvError::KeyHandleInvalid
            | RvError::ObjectHandleInvalid
            | RvError::OperationActive
            | RvError::SessionClosed
            | RvError::SessionCount
            | RvError::SessionHandleInvalid
            | RvError::SlotIdInvalid
            | RvError::TokenNotPresent
            | RvError::UserNotLoggedIn
    )
}

impl From<Error> for KeyError {
    fn from(error: Error) -> Self {
        let Error::Pkcs11(value, function) = error else { return refused(error) };
        let detail = format!("C_{function:?} returned {value:?}");
        match (value, function) {
            _ if is_disconnected(value) => unavailable(detail),
            (RvError::DeviceMemory | RvError::HostMemory | RvError::VendorDefined(_), _) => {
                unavailable(detail)
            }
            // Modules disagree on the value for a wrong tag.
            (_, Function::Decrypt) => wrong(detail),
            (RvError::GeneralError | RvError::FunctionFailed, _) => unavailable(detail),
            (RvError::MechanismParamInvalid, _) => refused(format!("{detail}: check keys.pkcs11.iv")),
            _ => refused(detail),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outage_during_decryption_is_not_taken_for_a_wrong_key() {
        let is_wrong =
            |value| matches!(Error::Pkcs11(value, Function::Decrypt).into(), KeyError::Wrong { .. });
        let values =
            [RvError::EncryptedDataInvalid, RvError::DeviceMemory, RvError::VendorDefined(0x8000_0001)];
        assert_eq!(values.map(is_wrong), [true, false, false]);
    }
}
