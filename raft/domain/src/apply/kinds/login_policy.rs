//! Validation and event descriptions of login policies.

use crate::apply::json::Object;
use crate::apply::kinds::role;
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, distinct, document, ensure, invalid, list, safe_url};
use crate::ids::{RecordId, RoleId, TenantId};
use crate::limits;
use crate::model::{LoginPolicy, Method, Permission};
use crate::state::State;

impl Kind for LoginPolicy {
    const NAME: &'static str = "login_policy";
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: CountBound = (|_| 1, "login policies in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_PEOPLE;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.jwt_secret, &self.colour]),
            texts(self.mfa_roles.iter().chain(&self.mfa_methods)),
            texts(self.client_documents.iter().flat_map(|(address, text)| [address, text])),
        ])
    }

    fn describe(&self, _level: u32) -> String {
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
        list("client_documents", self.client_documents.len())?;
        self.client_documents.keys().try_for_each(|address| safe_url("client_documents", address))
    }
}
