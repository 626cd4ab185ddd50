//! Answers `LintPolicy`.

use std::sync::Arc;

use only1mcp_analysis::lint::{CheckerUse, Code, Lint};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_proto::admin as pb;

use super::checkers::checker_warnings;
use super::shared::{authorize, changed_view, off_thread};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::records::name_message;

/// The warnings of one answer.
const WARNINGS_MAX: usize = 1_000;
/// The kinds of records that are looked at.
const KINDS: [&str; 11] = [
    "tenant",
    "role",
    "deny",
    "restriction",
    "mask",
    "inspection_rule",
    "tool_label",
    "access_offer",
    "virtual_server",
    "model_alias",
    "grant",
];

pub(crate) async fn lint(
    core: &Arc<Core>,
    call: &AdminCall,
    message: pb::LintPolicyRequest,
) -> Result<pb::LintPolicyResponse, AdminError> {
    let (core, call) = (core.clone(), call.clone());
    let tenant = call.tenant(&message.tenant)?;
    let view = core.view(&call, None).await?;
    authorize(&core, &call, &view, &tenant)?;
    let read = core.long_reads.begin()?;
    let changed = changed_view(&core, &call, &view, message.change).await?;
    if !changed.state.tenants.contains_key(&tenant) {
        return Err(AdminError::not_found("tenant", tenant));
    }
    // The caller may only be allowed to read, so no address in its change is contacted.
    let stored = of_tenant(&view.state.plain.checkers, &tenant)
        .filter(|checker| changed.state.checker(&tenant, checker.id.as_str()) == Some(*checker))
        .map(|checker| CheckerUse::of(checker, &changed.state, &changed.state))
        .collect();
    let gaps = checker_warnings(&core, &call, stored).await;
    off_thread(move || {
        let _read = read;
        let lint = Lint::new(&*core, &changed, &changed.state, &tenant);
        let gaps = gaps.into_iter().map(|(record, text)| (Code::NotChecked, record, text));
        let found = gaps.chain(lint.of_kinds(&KINDS).map(|one| (one.code, one.record, one.text)));
        let mut all = found.map(|(code, record, text)| pb::lint_policy_response::Warning {
            code: code.name().to_owned(),
            record: Some(name_message(&record)),
            text,
        });
        pb::LintPolicyResponse {
            read: core.read_info(&view),
            warnings: all.by_ref().take(WARNINGS_MAX).collect(),
            incomplete: all.next().is_some() || lint.is_exhausted(),
            unlisted_upstreams: lint.known().unlisted().map(str::to_owned).collect(),
        }
    })
    .await
}
