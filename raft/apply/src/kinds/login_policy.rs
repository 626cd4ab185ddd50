//! Validation and event descriptions of login policies.

use only1mcp_domain::ids::RoleId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{LoginPolicy, Method, Permission};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::state::State;

use crate::json::Object;
use crate::kinds::role;
use crate::records::{Kind, SecretFields};
use crate::validate::{Check, distinct, document, ensure, invalid, list, safe_url};

impl Kind for LoginPolicy {
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SECRETS: SecretFields<Self> = Some(Self::secret_fields);
    const SINCE_LEVEL: u32 = limits::release_17::PEOPLE;

    type Options = ();

    fn since_level(&self) -> u32 {
        if self.device_login_disabled {
            return limits::FEATURE_LEVEL_DEFAULTS;
        }
        if self.runs_disabled {
            return limits::RELEASE_36;
        }
        let is_earlier = self.logo.is_empty() && self.own_keys_max == 0 && self.own_key_lifetime_ms == 0;
        if is_earlier { Self::SINCE_LEVEL } else { limits::release_24::CONSOLE }
    }

    fn describe(&self, _level: u32) -> String {
        let if_set = |number: u64| Some(number).filter(|number| *number > 0);
        Object::new()
            .text("id", &self.id)
            .flag("has_jwt_secret", !self.jwt_secret.is_empty())
            .number("access_token_ms", self.access_token_ms)
            .number("refresh_token_ms", self.refresh_token_ms)
            .number("session_ms", self.session_ms)
            .number("idle_ms", self.idle_ms)
            .number("administrator_idle_ms", self.administrator_idle_ms)
            .texts("mfa_roles", &self.mfa_roles)
            .texts("mfa_methods", &self.mfa_methods)
            .number("backup_codes", self.backup_codes)
            .text("colour", &self.colour)
            .texts("client_documents", self.client_documents.keys())
            .optional_number("logo_bytes", if_set(self.logo.len() as u64))
            .optional_number("own_keys_max", if_set(self.own_keys_max.into()))
            .optional_number("own_key_lifetime_ms", if_set(self.own_key_lifetime_ms))
            .set_flag("runs_disabled", self.runs_disabled)
            .set_flag("device_login_disabled", self.device_login_disabled)
            .bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        use limits::{ACCESS_TOKEN_MS_MAX, ACCESS_TOKEN_MS_MIN, LOGIN_MS_MAX, LOGIN_MS_MIN};
        document("jwt_secret", &self.jwt_secret)?;
        let any = (ACCESS_TOKEN_MS_MIN..=LOGIN_MS_MAX, "a minute and 30 days");
        for (field, value, (range, words)) in [
            (
                "access_token",
                self.access_token_ms,
                (ACCESS_TOKEN_MS_MIN..=ACCESS_TOKEN_MS_MAX, "a minute and an hour"),
            ),
            ("session", self.session_ms, (LOGIN_MS_MIN..=LOGIN_MS_MAX, "15 minutes and 30 days")),
            ("refresh_token", self.refresh_token_ms, any.clone()),
            ("idle", self.idle_ms, any.clone()),
            ("administrator_idle", self.administrator_idle_ms, any),
            (
                "own_key_lifetime",
                self.own_key_lifetime_ms,
                (limits::OWN_KEY_MS_MIN..=limits::OWN_KEY_MS_MAX, "an hour and 366 days"),
            ),
        ] {
            ensure(value == 0 || range.contains(&value), field, &format!("is not between {words}"))?;
        }
        list("mfa_roles", self.mfa_roles.len())?;
        for id in &self.mfa_roles {
            let id = RoleId::new(id).map_err(|error| invalid("mfa_roles", error.to_string()))?;
            role::known(state, &self.tenant, &id)?;
        }
        distinct("mfa_methods", &self.mfa_methods)?;
        let is_factor = |name: &String| Method::FACTORS.iter().any(|method| method.name() == name);
        ensure(
            self.mfa_methods.iter().all(is_factor),
            "mfa_methods",
            "holds another than totp, webauthn and sms",
        )?;
        ensure(self.backup_codes <= limits::BACKUP_CODES_MAX, "backup_codes", "are more than 20")?;
        let digits = self.colour.strip_prefix('#').filter(|digits| digits.len() == 6);
        let is_colour = digits.is_some_and(|digits| digits.chars().all(|c| c.is_ascii_hexdigit()));
        ensure(self.colour.is_empty() || is_colour, "colour", "is not written as '#1f5fbf'")?;
        check_logo(&self.logo)?;
        let problem = format!("is more than {}", limits::OWN_KEYS_MAX);
        ensure(self.own_keys_max <= limits::OWN_KEYS_MAX, "own_keys_max", &problem)?;
        list("client_documents", self.client_documents.len())?;
        self.client_documents.keys().try_for_each(|address| safe_url("client_documents", address))
    }
}

/// Checks the form of the URL. Pages show it only as an image, where an SVG's scripts do not run.
fn check_logo(logo: &str) -> Check {
    ensure(logo.len() <= limits::LOGO_BYTES_MAX, "logo", "is larger than 32 KiB")?;
    let parts = logo.strip_prefix("data:image/").and_then(|rest| rest.split_once(";base64,"));
    let is_image = parts.is_some_and(|(format, data)| {
        let digits = data.trim_end_matches('=');
        ["png", "jpeg", "webp", "svg+xml"].contains(&format)
            && !digits.is_empty()
            && digits.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/'))
    });
    let problem = "is not a PNG, JPEG, WebP or SVG image in the form 'data:image/png;base64,...'";
    ensure(logo.is_empty() || is_image, "logo", problem)
}
