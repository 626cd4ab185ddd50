//! The progress of a provisioning, stored as a note of `system` until it is finished or undone, so that a run on any
//! machine can complete it. The note's source names the run: the cluster rejects writes of every other run.

use anyhow::{Context as _, anyhow, bail};
use only1mcp_client::provisioning::{find, progress_note, run_source};
use only1mcp_domain::hex;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_tls::host::{HostClock, HostEntropy};
use serde::{Deserialize, Serialize};
use tonic::Status;

use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::error::code;
use crate::parse::time_text;

/// How long a run counts as alive beyond the time of its hook.
const MARGIN_MS: u64 = 30_000;

/// It stands in the audit trail, so it holds no answers of hooks.
#[derive(Serialize, Deserialize, Default)]
pub(super) struct ProvisioningProgress {
    pub(super) template: String,
    /// The hooks that may have done something, in their order.
    pub(super) begun: Vec<String>,
    pub(super) mailed: bool,
    /// Until then the run may be alive.
    until_ms: u64,
}

pub(super) struct Journal<'s> {
    session: &'s Session,
    tenant: String,
    source: String,
    pub(super) progress: ProvisioningProgress,
    /// An earlier run left it.
    pub(super) is_old: bool,
}

fn new_source() -> String {
    run_source(&hex::encode(&HostEntropy.bytes::<8>()))
}

/// Returns the options of a write that every node has applied when it is answered.
pub(super) fn everywhere() -> Option<pb::WriteOptions> {
    WriteArgs::default().options().map(|options| pb::WriteOptions { wait: true, ..options })
}

pub(super) async fn apply(session: &Session, request: pb::ApplyRequest) -> Result<pb::ApplyResponse, Status> {
    let request =
        pb::ApplyRequest { options: request.options.clone().or(WriteArgs::default().options()), ..request };
    let answer = session.send(request).await?;
    crate::output::warn(&answer.warnings);
    Ok(answer)
}

impl<'s> Journal<'s> {
    /// Reads what an earlier run has left. Changes nothing.
    pub(super) async fn read(session: &'s Session, tenant: &str) -> anyhow::Result<Self> {
        let source = new_source();
        let mut journal = Self {
            session,
            tenant: tenant.to_owned(),
            source,
            progress: ProvisioningProgress::default(),
            is_old: false,
        };
        let known = find(session, journal.name()).await?;
        if let Some(pb::record::Kind::Plain(plain)) = known.and_then(|known| known.record?.kind)
            && let Some(m::plain_record::Kind::Note(note)) = plain.kind
        {
            journal.progress = serde_json::from_str(&note.description).ok().with_context(|| {
                format!(
                    "the note {} was changed by hand: `ctl delete note` removes it (PROVISIONING_REFUSED)",
                    note.id
                )
            })?;
            journal.is_old = true;
        }
        Ok(journal)
    }

    fn name(&self) -> pb::RecordName {
        progress_note(&self.tenant)
    }

    /// Makes the provisioning this run's. Errors: another may be alive.
    pub(super) async fn begin(&mut self, take_over: bool) -> anyhow::Result<()> {
        if self.progress.until_ms > HostClock.now_ms() && !take_over {
            bail!(
                "another run is provisioning {}, or was killed while doing so. Repeat this after {}, or now with \
                 --take-over if that run and its hook have ended (PROVISIONING_RUNS)",
                self.tenant,
                time_text(self.progress.until_ms)
            );
        }
        self.progress.until_ms = HostClock.now_ms().saturating_add(MARGIN_MS);
        let request =
            pb::ApplyRequest { take_over: self.is_old, ..self.with_note(self.request(Vec::new()))? };
        self.write(request).await
    }

    /// A request in this run's name that creates what is missing, and changes nothing.
    pub(super) fn request(&self, records: Vec<pb::Record>) -> pb::ApplyRequest {
        let wanted =
            |record| pb::WantedRecord { record: Some(record), only_if_missing: true, ..Default::default() };
        let records = records.into_iter().map(wanted).collect();
        pb::ApplyRequest { source: self.source.clone(), records, ..Default::default() }
    }

    fn with_note(&self, mut request: pb::ApplyRequest) -> anyhow::Result<pb::ApplyRequest> {
        let pb::RecordName { tenant, name, .. } = self.name();
        let title = format!("The provisioning of {} is not finished", self.tenant);
        let description = serde_json::to_string(&self.progress)?;
        let note = m::plain_record::Kind::Note(m::Note {
            tenant,
            id: name,
            title,
            description,
            link: String::new(),
        });
        let record = pb::Record { kind: Some(pb::record::Kind::Plain(m::PlainRecord { kind: Some(note) })) };
        request.records.push(pb::WantedRecord { record: Some(record), ..Default::default() });
        Ok(request)
    }

    /// Writes the progress, for a run that is now busy for so long. Errors: also, another run has taken over.
    pub(super) async fn save(&mut self, busy_ms: u64) -> anyhow::Result<()> {
        self.progress.until_ms = HostClock.now_ms().saturating_add(busy_ms).saturating_add(MARGIN_MS);
        self.write_own(self.with_note(self.request(Vec::new()))?).await
    }

    /// Makes the records in one entry with the note, and so only while the provisioning is this run's.
    pub(super) async fn commit(&mut self, records: Vec<pb::Record>) -> anyhow::Result<()> {
        self.progress.until_ms = HostClock.now_ms().saturating_add(MARGIN_MS);
        self.write_own(pb::ApplyRequest { options: everywhere(), ..self.with_note(self.request(records))? })
            .await
    }

    /// Goes on under another source. A commit whose outcome is unknown has then either made the tenant or is refused.
    pub(super) async fn fence(&mut self) -> anyhow::Result<()> {
        self.check_own().await?;
        (self.source, self.is_old) = (new_source(), true);
        self.begin(true).await
    }

    /// Leaves the rest to the next run, which need not wait.
    pub(super) async fn leave(&mut self) -> anyhow::Result<()> {
        self.progress.until_ms = 0;
        self.write_own(self.with_note(self.request(Vec::new()))?).await
    }

    pub(super) async fn end(&self) -> anyhow::Result<()> {
        self.write_own(pb::ApplyRequest { delete: vec![self.name()], ..self.request(Vec::new()) }).await
    }

    async fn write_own(&self, request: pb::ApplyRequest) -> anyhow::Result<()> {
        self.check_own().await?;
        self.write(request).await
    }

    /// A run that took over may have ended the note, and a write would make it anew.
    async fn check_own(&self) -> anyhow::Result<()> {
        match find(self.session, self.name()).await? {
            Some(known) if known.source.ends_with(&self.source) => Ok(()),
            _ => Err(RunSuperseded(self.tenant.clone()).into()),
        }
    }

    async fn write(&self, request: pb::ApplyRequest) -> anyhow::Result<()> {
        apply(self.session, request).await.map(drop).map_err(|status| match code(&status).as_str() {
            "OTHER_SOURCE" | "REVISION_MISMATCH" => RunSuperseded(self.tenant.clone()).into(),
            _ => anyhow!(status),
        })
    }
}

#[derive(Debug, thiserror::Error)]
#[error("another run has taken over the provisioning of {0}, and will complete it (PROVISIONING_RUNS)")]
pub(super) struct RunSuperseded(String);
