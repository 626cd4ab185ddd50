//! Authorizes the export of a pack, and streams its files as they are completed.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{Framework, Permission};
use only1mcp_packs::{Contents, Manifest, PACK_FORMAT, PackFile, scope_gaps};
use only1mcp_proto::admin as pb;
use pb::export_evidence_pack_response::{Chunk, Part};
use tokio::task::spawn_blocking;
use tokio::time::Instant;

use super::{events, records, sign};
use crate::audit::prove::signed_checkpoint;
use crate::audit::read_record::record_read;
use crate::authority::RequiredAuthority::InTenant;
use crate::call::AdminCall;
use crate::controls::status::{report, standard_named};
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::{ResponseSender, ResponseStream};
use crate::ports::View;

const BUFFERED: usize = 8;
const CHUNK_BYTES: usize = 1 << 20;
/// How long a step may wait for the cluster. An export outlasts the deadline of its request.
const STEP_TIME: Duration = Duration::from_secs(30);

/// An authorized export in progress.
pub(super) struct Export {
    pub(super) core: Arc<Core>,
    pub(super) call: AdminCall,
    pub(super) tenant: TenantId,
    pub(super) view: View,
    pub(super) manifest: Manifest,
    pub(super) outlet: ResponseSender<pb::ExportEvidencePackResponse>,
}

pub(crate) async fn export(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::ExportEvidencePackRequest,
) -> Result<ResponseStream<pb::ExportEvidencePackResponse>, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.view(&call, None).await?;
    authorize(&core, &call, &view, &tenant)?;
    let record = view.state.tenants.get(&tenant).ok_or_else(|| AdminError::not_found("tenant", &tenant))?;
    let calendar = crate::reporting_calendar::of(&record.value)?;
    let framework = standard_named(&view.state, &tenant, &message.framework)?;
    let created_ms = view.state.log_time.0;
    let period =
        calendar.parse(&message.period, created_ms).map_err(|error| AdminError::invalid("period", error))?;
    let name = calendar.name(period);
    if period.from_ms > created_ms {
        return Err(AdminError::invalid("period", format!("{name} has not begun")));
    }
    let read = core.long_reads.begin()?;
    let asked = format!("evidence pack framework={framework} period={name}");
    record_read(&core, &call, AuditReadKind::Export, (tenant.clone(), false), asked, 0)?;
    let manifest = Manifest {
        format: PACK_FORMAT.to_owned(),
        tenant: tenant.to_string(),
        framework,
        period: name,
        from_ms: period.from_ms,
        to_ms: period.to_ms,
        created_ms,
        author: format!("{}/{}", call.identity.tenant, call.identity.principal),
        has_calls: !message.without_calls,
        ..Manifest::default()
    }
    .with_days(&calendar);
    Ok(read.stream(BUFFERED, |outlet| Export { core, call, tenant, view, manifest, outlet }.run()))
}

fn authorize(core: &Core, call: &AdminCall, view: &View, tenant: &TenantId) -> Result<(), AdminError> {
    core.authorize(call, view, tenant)?;
    core.authorize_need(call, view, tenant, &InTenant(Permission::GlobalRead))
}

pub(super) fn step_deadline() -> Instant {
    Instant::now() + STEP_TIME
}

/// Replaces what an id may have and the name of a file may not.
pub(super) fn file_name(text: &str) -> String {
    text.replace(|c: char| !c.is_ascii_alphanumeric() && !"-_.".contains(c), "_")
}

pub(super) fn response(part: Part) -> pb::ExportEvidencePackResponse {
    pb::ExportEvidencePackResponse { part: Some(part) }
}

impl Export {
    async fn run(mut self) -> Result<(), AdminError> {
        let (core, state) = (self.core.clone(), self.view.state.clone());
        let (tenant, framework) = (self.tenant.clone(), self.manifest.framework.clone());
        let name = file_name(&format!(
            "{tenant}-{framework}-{}",
            self.manifest.period.replace("..=", "..").replace("..", "-to-")
        ));
        self.outlet.send(response(Part::Name(name))).await?;
        let status = Box::pin(report(&core, &self.view, &tenant, &framework)).await?;
        let frameworks: Vec<Framework> = state.frameworks_of(&tenant, &framework).cloned().collect();

        Box::pin(events::find_range(&mut self)).await?;
        self.manifest.gaps = scope_gaps(&self.manifest, &state);
        self.manifest.checkpoint =
            signed_checkpoint(&core, self.manifest.last_index, step_deadline()).await?.0;
        Box::pin(records::write(&mut self, &frameworks)).await?;
        let summary = Box::pin(events::write(&mut self)).await?;

        let contents = Contents { manifest: self.manifest.clone(), frameworks, status, summary };
        let files = spawn_blocking(move || contents.files()).await.map_err(|_| AdminError::Stopped)?;
        self.add(
            files.map_err(|_| AdminError::Internal { detail: "the font of a report cannot be embedded" })?,
        )
        .await?;
        let manifest = self.manifest.file();
        let proof = Box::pin(sign::prove(&self, &manifest.entry().sha256)).await?;
        self.send(manifest).await?;
        self.send(proof).await
    }

    /// Lists files in the manifest, and sends them.
    pub(super) async fn add(&mut self, files: Vec<PackFile>) -> Result<(), AdminError> {
        for file in files {
            let (entry, file) =
                spawn_blocking(move || (file.entry(), file)).await.map_err(|_| AdminError::Stopped)?;
            self.manifest.files.push(entry);
            self.send(file).await?;
        }
        Ok(())
    }

    /// The stream stops when the caller loses a permission.
    async fn send(&self, file: PackFile) -> Result<(), AdminError> {
        let mut rest = Bytes::from(file.content);
        while !rest.is_empty() {
            authorize(&self.core, &self.call, &self.core.ports.cluster.view(), &self.tenant)?;
            let content = rest.split_to(rest.len().min(CHUNK_BYTES));
            self.outlet.send(response(Part::Chunk(Chunk { file: file.name.clone(), content }))).await?;
        }
        Ok(())
    }
}
