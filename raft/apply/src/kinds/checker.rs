//! Validation and event descriptions of external checkers.

use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Checker, CheckerType, Permission};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::state::State;
use only1mcp_domain::{limits, redact};

use crate::json::Object;
use crate::records::{Kind, SecretFields};
use crate::validate::{Check, description, distinct, ensure, filled, invalid, list, safe_url, text, url};

impl Kind for Checker {
    /// A checker receives the content of calls.
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SECRETS: SecretFields<Self> = Some(Self::secret_fields);
    const SINCE_LEVEL: u32 = limits::release_24::PROTECTION;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .text("type", &self.r#type)
            .text("url", redact::address(&self.url))
            .number("timeout_ms", self.effective_timeout_ms())
            .flag("fail_open", self.fail_open)
            .optional("language", Some(&self.language).filter(|language| !language.is_empty()))
            .some_texts("entities", &self.entities)
            .optional_number("score_percent_min", Some(self.score_percent_min).filter(|score| *score > 0))
            .text("description", &self.description)
            .bounded()
    }

    fn redacted_changes(&self, old: &Self) -> Vec<(&'static str, bool)> {
        vec![("url", self.url != old.url), ("secret", self.secret != old.secret)]
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        url("url", &self.url)?;
        if !self.secret.is_empty() {
            safe_url("url", &self.url)?;
            text("secret", &self.secret, limits::URL_BYTES_MAX)?;
            let fits_header = self.secret.bytes().all(|byte| byte.is_ascii_graphic());
            ensure(fits_header, "secret", "may have only visible ASCII characters, without spaces")?;
        }
        ensure(self.timeout_ms <= limits::CHECKER_TIMEOUT_MS_MAX, "timeout", "is more than a minute")?;
        description(&self.description)?;
        match CheckerType::parse(&self.r#type) {
            Some(CheckerType::Presidio) => check_presidio(self),
            Some(CheckerType::Webhook) => {
                ensure(self.language.is_empty(), "language", "applies to presidio only")?;
                ensure(self.entities.is_empty(), "entities", "applies to presidio only")?;
                ensure(self.score_percent_min == 0, "score_percent_min", "applies to presidio only")
            }
            None => Err(invalid("type", "must be presidio or webhook")),
        }
    }

    fn check_unused(&self, state: &State) -> Check {
        let mut rules = of_tenant(&state.plain.inspection_rules, &self.tenant);
        rules.find(|rule| rule.checker == self.id.as_str()).map_or(Ok(()), |rule| {
            Err(invalid("checker", format!("is used by the inspection rule {}: change that first", rule.id)))
        })
    }
}

fn check_presidio(checker: &Checker) -> Check {
    text("language", &checker.language, limits::NAME_BYTES_MAX)?;
    list("entities", checker.entities.len())?;
    distinct("entities", &checker.entities)?;
    checker.entities.iter().try_for_each(|entity| filled("entities", entity, limits::NAME_BYTES_MAX))?;
    ensure(checker.score_percent_min <= 100, "score_percent_min", "is more than 100")
}
