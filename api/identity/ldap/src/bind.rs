//! Interprets a rejected bind. A reason is shown only if the server gives it after checking the password, so that it
//! cannot reveal which accounts exist.

use ldap3::LdapResult;

use crate::error::LdapError;

/// Source: draft-behera-ldap-password-policy, section 6.
pub(crate) const PASSWORD_POLICY: &str = "1.3.6.1.4.1.42.2.27.8.5.1";
/// 389 Directory Server reports a lockout with it.
const CONSTRAINT_VIOLATION: u32 = 19;
/// Also: no such object, inappropriate authentication, invalid credentials, insufficient rights, unwilling to perform.
const REJECTIONS: [u32; 6] = [CONSTRAINT_VIOLATION, 32, 48, 49, 50, 53];
const PASSWORD_EXPIRED: &str = "the password has expired; change it in the directory, then log in again";
pub(crate) const DISABLED: &str = "the account is disabled or has expired";

/// Returns the error for a bind that the server rejects. `None` for success and for failures of the server.
pub(crate) fn rejection(result: &LdapResult) -> Option<LdapError> {
    if !REJECTIONS.contains(&result.rc) {
        return None;
    }
    let reason = match (windows_code(&result.text), policy_error(result)) {
        (Some("532"), _) | (_, Some(0)) => PASSWORD_EXPIRED,
        (Some("773"), _) => "the password must be changed; change it in the directory, then log in again",
        (Some("530"), _) => "the account may not log in at this time",
        (Some("531"), _) => "the account may only log in from certain computers",
        (Some("533" | "701"), _) => DISABLED,
        (Some("775"), _) | (_, Some(1)) => return Some(LdapError::Locked),
        _ if result.rc == CONSTRAINT_VIOLATION => return Some(LdapError::Locked),
        _ => return Some(LdapError::Unknown),
    };
    Some(LdapError::Refused(reason.to_owned()))
}

/// Active Directory puts a Windows error code into its message, in hexadecimal: `…, data 532, v4563`.
fn windows_code(message: &str) -> Option<&str> {
    message.split_once(", data ")?.1.split(|c: char| !c.is_ascii_hexdigit()).next()
}

/// The control's value is a BER sequence of an optional warning and an optional error.
fn policy_error(result: &LdapResult) -> Option<u8> {
    let control = result.ctrls.iter().find(|control| control.1.ctype == PASSWORD_POLICY)?;
    let error = match control.1.val.as_deref()? {
        [0x30, _, 0xa0, length, rest @ ..] => rest.get(usize::from(*length)..)?,
        [0x30, _, rest @ ..] => rest,
        _ => return None,
    };
    if let [0x81, 1, code] = error { Some(*code) } else { None }
}
