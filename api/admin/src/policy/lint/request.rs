//! Answers `LintPolicy`.

use std::sync::Arc;

use only1mcp_proto::admin as pb;

use super::check::Lint;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::policy::shared::{authorize, changed_view, off_thread};
use crate::records::name_message;

/// The warnings of one answer.
const WARNINGS_MAX: usize = 1_000;
/// The kinds of records that are looked at.
const KINDS: [&str; 10] = [
    "tenant",
    "role",
    "deny",
    "restriction",
    "mask",
    "inspection_rule",
    "tool_label",
    "access_offer",
    "virtual_server",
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
    off_thread(move || {
        let _read = read;
        let lint = Lint::new(&core, &changed, &changed.state, &tenant);
        let mut all = lint.of_kinds(&KINDS).map(|one| pb::lint_policy_response::Warning {
            code: one.code.name().to_owned(),
            record: Some(name_message(&one.record)),
            text: one.text,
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
