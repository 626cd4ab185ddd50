//! Reads the key table in pages: persons' keys, wrapped by the current generation, erased persons and purged tenants. Like
//! a backup, the reading is recorded in the audit trail before the first page is sent.

use std::ops::Bound;

use only1mcp_domain::State;
use only1mcp_domain::command::{BackupNote, Command};
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::SubjectKey;
use only1mcp_proto::admin as pb;
use only1mcp_proto::codec;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::PersonalPort;

pub(crate) async fn page(
    core: &Core,
    call: &AdminCall,
    message: pb::ReadKeyTableRequest,
) -> Result<pb::ReadKeyTableResponse, AdminError> {
    let mut after = Bound::Unbounded;
    if message.page_token.is_empty() {
        let node = core.ports.cluster.node();
        let command = Command::NoteBackup(BackupNote { node });
        core.write(call, &message, TenantId::system(), |_, _| Ok(command)).await?;
    } else {
        after = Bound::Excluded(parse_token(&message.page_token)?);
    }
    let view = core.read(call, None, &TenantId::system()).await?;
    read_page(&view.state, &*core.ports.personal, &message.recovery_public, after)
}

/// Returns the whole key table of one state, for a scheduled backup.
pub fn key_table_pages(
    state: &State,
    personal: &dyn PersonalPort,
    recovery_public: &str,
) -> Result<Vec<pb::ReadKeyTableResponse>, AdminError> {
    let (mut pages, mut after) = (Vec::new(), Bound::Unbounded);
    loop {
        let page = read_page(state, personal, recovery_public, after)?;
        let token = page.next_page_token.clone();
        pages.push(page);
        if token.is_empty() {
            return Ok(pages);
        }
        after = Bound::Excluded(parse_token(&token)?);
    }
}

fn read_page(
    state: &State,
    personal: &dyn PersonalPort,
    recovery_public: &str,
    after: Bound<(TenantId, PrincipalId)>,
) -> Result<pb::ReadKeyTableResponse, AdminError> {
    let copy = personal.wrap_generation_key(state, recovery_public);
    let copy = copy.map_err(|problem| AdminError::invalid("recovery_public", problem))?;
    let (mut keys, mut erased, mut next_page_token) = (Vec::new(), Vec::new(), String::new());
    for ((tenant, principal), subject) in state.subjects.range((after, Bound::Unbounded)) {
        if let Some(key) = &subject.key {
            let (tenant, principal, key) = (tenant.clone(), principal.clone(), key.clone());
            if key.generation != copy.generation {
                let problem =
                    "keys are being rewrapped: try again when `ctl erasure status` shows none behind";
                return Err(AdminError::invalid("key table", problem));
            }
            keys.push((&SubjectKey { tenant, principal, key }).into());
        }
        erased.extend(subject.erased.map(|at| codec::write_erased(tenant, principal, &at)));
        if keys.len() + erased.len() >= limits::SUBJECT_KEYS_MAX {
            next_page_token = format!("{tenant}/{principal}");
            break;
        }
    }
    let is_last = next_page_token.is_empty();
    let purged = state.purged_tenants().filter(|_| is_last).filter_map(|id| state.tenants.get(id));
    Ok(pb::ReadKeyTableResponse {
        generation: copy.generation,
        check: state.erasure.check.map(|check| check.0.to_vec()).unwrap_or_default().into(),
        wrapped_generation: copy.wrapped.into(),
        keys,
        erased,
        purged_tenants: purged.map(|one| (one.value.id.to_string(), one.value.created_at.0)).collect(),
        next_page_token,
        lineage: state
            .cluster
            .as_ref()
            .map(|cluster| cluster.lineage().0.to_vec())
            .unwrap_or_default()
            .into(),
        epoch: state.cluster.as_ref().map_or(0, |cluster| cluster.epoch),
        log_index: state.last_applied,
        cluster_id: state.cluster.as_ref().map(|cluster| cluster.id.0.to_vec()).unwrap_or_default().into(),
    })
}

fn parse_token(token: &str) -> Result<(TenantId, PrincipalId), AdminError> {
    let (tenant, principal) = token.split_once('/').ok_or(AdminError::PageTokenInvalid)?;
    let tenant = TenantId::new(tenant).map_err(|_| AdminError::PageTokenInvalid)?;
    Ok((tenant, PrincipalId::new(principal).map_err(|_| AdminError::PageTokenInvalid)?))
}
