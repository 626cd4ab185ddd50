//! Asks external checkers whether they can find what their records ask for.

use futures_util::future::join_all;
use only1mcp_analysis::lint::CheckerUse;
use only1mcp_domain::limits;
use only1mcp_domain::model::{AnyRecord, Checker, CheckerType, RecordName};
use only1mcp_domain::secret_reference::HasSecrets as _;
use tokio::time::{Duration, Instant};

use crate::call::AdminCall;
use crate::core::Core;

/// A checker that is down must not hold up the change that replaces it.
const WAIT_MAX: Duration = Duration::from_secs(2);

const CONSEQUENCE: &str = "While it fails, the calls that it inspects will be refused with inspection_failed";
const UNVERIFIED: &str = "it has not been verified. Try it first under a rule that observes";

/// Returns a warning for each checker that lacks something or does not say, and for each that calls begin to depend on
/// although it cannot be asked.
pub(crate) async fn checker_warnings(
    core: &Core,
    call: &AdminCall,
    checkers: Vec<CheckerUse>,
) -> Vec<(RecordName, String)> {
    let wait = WAIT_MAX.min(call.deadline.saturating_duration_since(Instant::now()) / 4);
    let timeout_ms = u64::try_from(wait.as_millis()).unwrap_or(u64::MAX).max(1);
    let (mut names, mut questions, mut found) = (Vec::new(), Vec::new(), Vec::new());
    let stored = core.ports.cluster.view().state;
    let resolved = core.ports.secrets.with_values(&stored);
    for CheckerUse { checker, is_required, is_new } in
        checkers.into_iter().take(limits::CHECKERS_PER_TENANT_MAX)
    {
        // A referenced secret goes only to a checker that is stored as it is.
        let (tenant, id) = (&checker.tenant, checker.id.as_str());
        let same = resolved.checker(tenant, id).filter(|_| stored.checker(tenant, id) == Some(&checker));
        let checker = same.unwrap_or(&checker).clone();
        let name = AnyRecord::from(checker.clone()).name();
        // The webhook protocol has no request without content.
        if checker.ensure_resolved().is_err() || checker.r#type == CheckerType::Webhook.name() {
            let problem = match core.ports.gateway.checker_works(&checker) {
                Some(false) if is_required => "it failed its last check on this node",
                None if is_required && is_new => UNVERIFIED,
                _ => continue,
            };
            found.push((name, format!("{problem}. {CONSEQUENCE}")));
            continue;
        }
        names.push((name, is_required));
        questions.push(core.ports.gateway.checker_gap(Checker { timeout_ms, ..checker }));
    }
    let gaps = join_all(questions).await;
    for ((name, is_required), gap) in names.into_iter().zip(gaps) {
        found.extend(gap.map(|gap| (name, if is_required { format!("{gap}. {CONSEQUENCE}") } else { gap })));
    }
    found
}
