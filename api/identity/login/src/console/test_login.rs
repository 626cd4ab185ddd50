//! An administrator's test login. It takes the steps of a real login until the provider's answer is verified and the
//! person's record is looked up. Then it returns an encrypted report to the console, and proposes nothing.

use std::sync::Arc;

use axum::extract::{Path, State};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Protocol, Provider};
use only1mcp_identity::Person;
use serde::{Deserialize, Serialize};

use super::ConsoleLogins;
use crate::answer::{Answer, see_other};
use crate::auth_request::{AuthRequest, short};
use crate::browser::BrowserFlow;
use crate::cipher::{Cipher, Purpose};
use crate::complete_login::{LoginError, recorded_groups};
use crate::http_request::HttpRequest;
use crate::site::Site;

/// The group names in a report. Encrypted, they must fit into a URL, which proxies commonly limit to 8 KiB.
const REPORT_GROUPS_BYTES: usize = 3_500;
/// Each other text of a report is cut to this length.
const REPORT_TEXT_BYTES: usize = 400;
/// How long the console shows a report.
const REPORT_MS: u64 = 60 * 60_000;

/// Who tests which provider.
#[derive(Clone, Copy)]
pub struct Tester<'a> {
    pub tenant: &'a str,
    pub provider: &'a str,
    /// Identifies the administrator's session. No other can read the report.
    pub session: &'a str,
}

/// A test in progress.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct TestLogin {
    provider: String,
    /// The digest of [`Tester::session`].
    session: String,
    /// The console's page that gets the report.
    page: String,
    until: u64,
}

/// What a real login would have found.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct TestReport {
    /// Why it would have failed; empty if it would not.
    pub problem: String,
    /// Empty if the provider named nobody.
    pub subject: String,
    pub name: String,
    /// Empty unless the provider has verified it.
    pub email: String,
    pub second_factor: bool,
    /// Those that are mapped come first.
    pub groups: Vec<String>,
    /// The number of groups that did not fit.
    pub groups_omitted: usize,
    /// The person's record; `None` if there is none yet.
    pub principal: Option<String>,
}

impl ConsoleLogins {
    fn tenant_cipher(&self, tenant: &str) -> Option<Cipher> {
        Cipher::new(&self.issuer.port.state().0.cluster.as_ref()?.session_key, tenant)
    }

    /// Returns the URL that begins a test, for a caller whom the admin services have allowed to test the provider.
    /// `address` is that of the provider's record. The URL `page` gets the report as its parameter `test`.
    pub fn test_url(&self, tester: Tester<'_>, address: &str, page: String) -> Option<String> {
        let until = self.issuer.port.state().1.0 + limits::LOGIN_STEPS_MS;
        let test =
            TestLogin { provider: tester.provider.to_owned(), session: short(tester.session), page, until };
        let start = self.tenant_cipher(tester.tenant)?.seal(Purpose::TestStart, &test)?;
        Some(format!("{address}/t/{}/test-login?start={start}", tester.tenant))
    }

    /// Returns `None` if the report has expired, or is of another session or provider.
    pub fn test_report(&self, tester: Tester<'_>, encrypted: &str) -> Option<TestReport> {
        let (test, report): (TestLogin, TestReport) =
            self.tenant_cipher(tester.tenant)?.open(Purpose::TestReport, encrypted)?;
        let is_own = test.provider == tester.provider && test.session == short(tester.session);
        (is_own && self.issuer.port.state().1.0 < test.until).then_some(report)
    }
}

/// Begins the test that [`ConsoleLogins::test_url`] describes.
pub(crate) async fn begin_test(
    State(flow): State<Arc<BrowserFlow>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let cipher =
        flow.port.state().0.cluster.as_ref().and_then(|cluster| Cipher::new(&cluster.session_key, &tenant));
    let test: Option<TestLogin> =
        cipher.and_then(|cipher| cipher.open(Purpose::TestStart, request.get("start")));
    // The provider was saved a moment ago, perhaps through another node.
    let is_current = test.is_some() && flow.port.catch_up().await;
    let site = flow.store.active_site(&tenant, &request)?;
    let test = test.filter(|test| site.now.0 < test.until).ok_or_else(|| site.expired())?;
    if !is_current {
        return Err(site.unavailable());
    }
    let provider = site.provider(&test.provider).filter(|provider| provider.protocol() != Protocol::Password);
    let asked = AuthRequest { test: Some(test.clone()), ..AuthRequest::new(&site)? };
    let Some(provider) = provider else {
        return Err(test.finish(
            &site,
            &asked,
            TestReport::failed("the identity provider is not enabled at this address"),
        ));
    };
    Ok(asked.keep(&site, flow.authenticate_at(&site, &asked, provider, &request).await?))
}

fn shortened(text: &str) -> String {
    text.get(..text.floor_char_boundary(REPORT_TEXT_BYTES)).unwrap_or_default().to_owned()
}

impl TestReport {
    fn failed(problem: &str) -> Self {
        Self { problem: shortened(problem), ..Self::default() }
    }

    fn of(state: &only1mcp_domain::State, provider: &Provider, person: &Person) -> Self {
        let (mapped, mut groups) = (recorded_groups(state, provider, &person.groups), person.groups.clone());
        groups.sort_by_cached_key(|group| {
            mapped.iter().position(|one| one == group).ok_or_else(|| group.clone())
        });
        groups.dedup();
        let (count, mut bytes) = (groups.len(), 0);
        groups.retain(|group| {
            bytes += serde_json::Value::from(group.as_str()).to_string().len() + 1;
            bytes <= REPORT_GROUPS_BYTES
        });
        Self {
            subject: shortened(&person.subject),
            name: shortened(&person.name),
            email: shortened(person.email.as_deref().unwrap_or_default()),
            second_factor: person.second_factor,
            groups_omitted: count - groups.len(),
            groups,
            ..Self::default()
        }
    }
}

impl TestLogin {
    fn finish(&self, site: &Site, asked: &AuthRequest, report: TestReport) -> Answer {
        let test = Self { page: String::new(), until: site.now.0 + REPORT_MS, ..self.clone() };
        match site.cipher.seal(Purpose::TestReport, &(test, report)) {
            Some(encrypted) => asked.forget(site, see_other(&format!("{}?test={encrypted}", self.page))),
            None => site.unavailable(),
        }
    }
}

impl AuthRequest {
    /// If this is a test, ends it with the cause that a real login only records.
    pub(crate) fn fail_test(&self, site: &Site, cause: &str) -> Option<Answer> {
        Some(self.test.as_ref()?.finish(site, self, TestReport::failed(cause)))
    }
}

impl BrowserFlow {
    /// If this is a test, ends it with what the provider has said about the person.
    pub(crate) fn finish_test(
        &self,
        site: &Site,
        asked: &AuthRequest,
        (provider, person): (&Provider, &Person),
    ) -> Option<Answer> {
        let test = asked.test.as_ref()?;
        if provider.id.as_str() != test.provider {
            return asked.fail_test(site, "the response came from another identity provider");
        }
        let (state, now) = self.port.state();
        let mut report = TestReport::of(&state, provider, person);
        match self.store.owner(&state, provider, person, now) {
            Ok((id, _)) => {
                let known = state.principals.get(&(provider.tenant.clone(), id)).map(|record| &record.value);
                report.principal = known.map(|known| known.id.to_string());
                if known.is_some_and(|known| !known.enabled) {
                    report.problem = "this person is disabled".to_owned();
                }
            }
            Err(LoginError::Refused(why)) => {
                report.problem = shortened(&format!("this person would be refused with “{why}”"))
            }
            Err(LoginError::Unavailable) => return Some(site.unavailable()),
        }
        Some(test.finish(site, asked, report))
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::{RecordId, TenantId};

    use super::*;

    #[test]
    fn a_report_keeps_mapped_groups_and_counts_the_rest() {
        let mut provider = Provider::new(TenantId::system(), RecordId::new("sso").unwrap());
        for (count, omitted) in [(100, 0), (101, 1)] {
            let groups: Vec<String> = (0..count).map(|number| format!("{number:032}")).collect();
            let last = groups[count - 1].clone();
            provider.roles = [(last.clone(), "viewer".to_owned())].into();
            let report = TestReport::of(
                &only1mcp_domain::State::default(),
                &provider,
                &Person { groups, ..Person::default() },
            );
            assert_eq!(
                (&report.groups[0], report.groups.len(), report.groups_omitted),
                (&last, 100, omitted)
            );
        }
    }
}
