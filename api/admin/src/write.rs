//! The path of an administrative write from request to result. A write is identified by its `command_id`, takes effect
//! once, and is never reported as failed if it may have been committed. INVARIANT: P8

use futures_util::future::{BoxFuture, join};
use only1mcp_domain::command::{Command, Entry, RecordCommand};
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::{ApiKeyId, CommandId, Digest, TenantId};
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use tokio::time::timeout_at;

use crate::authority::RequiredAuthority;
use crate::budgets::earlier::wait_until_counted;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::{self, AdminError};
use crate::policy::warnings;
use crate::ports::{Committed, Consistency, View, WriteFailure};

/// A request that changes something.
pub(crate) trait Write: Sync {
    /// Whether the request supports `if_revision`.
    fn is_conditional(&self) -> bool;

    fn options(&self) -> Option<&pb::WriteOptions>;

    /// Encodes the request with `options` in place of its own.
    fn encode_with(&self, options: Option<pb::WriteOptions>) -> Vec<u8>;

    /// Returns the id of the secret that the answer shows once, if it shows one.
    fn secret_id(&self, _command: CommandId) -> Option<ApiKeyId> {
        None
    }
}

/// Implements [`Write`] for a request. The table in `rpc/table.rs` invokes it.
macro_rules! impl_write {
    (write $message:ident) => { impl_write!(@impl $message false); };
    (conditional $message:ident) => { impl_write!(@impl $message true); };
    (secret $message:ident $id:ident) => { impl_write!(@impl $message false $id); };
    (@impl $message:ident $conditional:literal $($id:ident)?) => {
        impl $crate::write::Write for pb::$message {
            fn is_conditional(&self) -> bool {
                $conditional
            }

            fn options(&self) -> Option<&pb::WriteOptions> {
                self.options.as_ref()
            }

            fn encode_with(&self, options: Option<pb::WriteOptions>) -> Vec<u8> {
                let mut request = self.clone();
                request.options = options;
                prost::Message::encode_to_vec(&request)
            }

            $(fn secret_id(&self, command: CommandId) -> Option<ApiKeyId> {
                Some(only1mcp_domain::secret::$id($crate::write::derive_secret_id(command)))
            })?
        }
    };
}

pub(crate) use impl_write;

/// The values from which a write's command is built.
#[derive(Clone, Debug)]
pub(crate) struct Draft {
    pub(crate) command_id: CommandId,
    pub(crate) if_revision: Option<u64>,
    /// Log time, for the timestamps of records.
    pub(crate) now: TimestampMs,
    wait: bool,
    pub(crate) request_digest: Digest,
}

impl Draft {
    /// Returns an id for a record that the caller did not name. A retried write gets the same one.
    pub(crate) fn generated_id(&self, letter: char) -> String {
        format!("{letter}{}", self.command_id)
    }
}

/// Derives the public id of a secret from the command's id, so that a retry names the same secret.
pub(crate) fn derive_secret_id(command: CommandId) -> [u8; 8] {
    let mut hasher = Sha3::default();
    hasher.update(b"only1mcp secret id");
    hasher.update(command.0);
    let digest = hasher.finish().0;
    let (head, _) = digest.split_at(8);
    head.try_into().unwrap_or_default()
}

/// How a write's entry reaches the log.
#[derive(Clone, Copy)]
pub(crate) enum WriteRoute {
    Propose,
    RemoveNode,
    PromoteNode,
}

/// Builds a write's command from the newest state.
type Build<'a> = Box<dyn FnOnce(&Draft, &View) -> Result<Command, AdminError> + Send + 'a>;

type WriteResult = Result<Option<pb::WriteResult>, AdminError>;

impl Core {
    /// Authorizes the call in `tenant`, builds the command from the newest state, proposes it, and waits for all nodes
    /// if the request asks for that.
    pub(crate) fn write<'a>(
        &'a self,
        call: &'a AdminCall,
        message: &'a dyn Write,
        tenant: TenantId,
        build: impl FnOnce(&Draft, &View) -> Result<Command, AdminError> + Send + 'a,
    ) -> BoxFuture<'a, WriteResult> {
        self.write_by(WriteRoute::Propose, call, message, tenant, build)
    }

    pub(crate) fn write_by<'a>(
        &'a self,
        route: WriteRoute,
        call: &'a AdminCall,
        message: &'a dyn Write,
        tenant: TenantId,
        build: impl FnOnce(&Draft, &View) -> Result<Command, AdminError> + Send + 'a,
    ) -> BoxFuture<'a, WriteResult> {
        Box::pin(self.run_write(route, call, message, tenant, Box::new(build)))
    }

    /// Takes trait objects, so that it is compiled once and not per method.
    async fn run_write(
        &self,
        route: WriteRoute,
        call: &AdminCall,
        message: &dyn Write,
        tenant: TenantId,
        build: Build<'_>,
    ) -> WriteResult {
        // The newest state is needed so that a grant that another node has just confirmed already counts.
        let view = self.ports.cluster.consistent(Consistency::Linearizable, call.deadline).await?;
        let draft = self.draft(call, message, &view)?;
        if let Some(log_index) = self.earlier_outcome(call, message, &draft, &view, &tenant)? {
            return self.finish(call, &draft, log_index).await;
        }
        if !matches!(self.need(call)?, RequiredAuthority::OfCommand(_) | RequiredAuthority::OwnKeyOr(_)) {
            self.authorize(call, &view, &tenant)?;
        }
        let command = match build(&draft, &view) {
            Ok(command) => command,
            // It has been recorded already. INVARIANT: P3
            Err(error @ (AdminError::Denied { .. } | AdminError::AdminPortOnly)) => return Err(error),
            // Only callers who are allowed such a command learn why it cannot be built.
            Err(error) => return self.authorize(call, &view, &tenant).and(Err(error)),
        };
        self.authorize_command(call, &view, &command)?;
        if repeats_rule(&view.state, &command) && !view.state.commands_seen.contains_key(&draft.command_id) {
            return self.finish(call, &draft, self.read_info(&view).unwrap_or_default().log_index).await;
        }
        let entry = Entry {
            actor: self.actor_in_context(call, &view),
            command_id: Some(draft.command_id),
            request_digest: draft.request_digest,
            observed_at: TimestampMs(self.ports.host.now_ms()),
            command,
            signature: None,
            origin: None,
        };
        let is_configuration = matches!(
            entry.command,
            Command::Record(_)
                | Command::Change(_)
                | Command::SetUpstreamEnabled { enabled: true, .. }
                | Command::SetToolEnabled { .. }
        );
        let copy = if is_configuration { self.sealed_copy(call, &entry).await } else { None };
        let committed = self.submit(route, call, entry).await;
        let committed = committed.map_err(|failure| error::proposal(failure, draft.command_id))?;
        let log_index = match committed.outcome.map_err(|refused| AdminError::refused(refused, &tenant))? {
            Outcome::Done { log_index } => log_index,
            Outcome::NodeRegistered { .. }
            | Outcome::IncarnationOpened { .. }
            | Outcome::BatchApplied { .. }
            | Outcome::BatchDuplicate { .. } => committed.log_index,
        };
        let finished = self.finish(call, &draft, log_index);
        if !is_configuration {
            return finished.await;
        }
        // After the commit, so that no revocation waits for its warnings.
        let (result, warnings) = join(finished, Box::pin(warnings::of_entry(self, call, view, copy))).await;
        Ok(result?.map(|result| pb::WriteResult { warnings, ..result }))
    }

    /// Encrypts a copy of the entry for a dry run, with the keys that exist before the write.
    async fn sealed_copy(&self, call: &AdminCall, entry: &Entry) -> Option<Entry> {
        let mut copy = entry.clone();
        timeout_at(call.deadline, self.ports.personal.seal_entry(&mut copy)).await.ok()?.ok()?;
        Some(copy)
    }

    async fn submit(
        &self,
        route: WriteRoute,
        call: &AdminCall,
        entry: Entry,
    ) -> Result<Committed, WriteFailure> {
        let cluster = &self.ports.cluster;
        match route {
            WriteRoute::Propose => cluster.propose(entry, call.deadline).await,
            WriteRoute::RemoveNode => cluster.remove(entry, call.deadline).await,
            WriteRoute::PromoteNode => cluster.promote(entry, call.deadline).await,
        }
    }

    pub(crate) fn draft(
        &self,
        call: &AdminCall,
        message: &dyn Write,
        view: &View,
    ) -> Result<Draft, AdminError> {
        let options = message.options().cloned().unwrap_or_default();
        if options.if_revision.is_some() && !message.is_conditional() {
            return Err(AdminError::invalid("options.if_revision", "does not apply to this write"));
        }
        let command_id = match <[u8; 16]>::try_from(options.command_id.as_ref()) {
            Ok(bytes) => CommandId(bytes),
            Err(_) if options.command_id.is_empty() => self.random_id(),
            Err(_) => return Err(AdminError::invalid("options.command_id", "is not 16 bytes")),
        };
        Ok(Draft {
            command_id,
            if_revision: options.if_revision,
            now: view.now,
            wait: options.wait,
            request_digest: call
                .request_digest
                .unwrap_or_else(|| request_digest(call, message, options.if_revision)),
        })
    }

    /// Returns the log index of an earlier attempt with the same `command_id` and digest, or its rejection as an error.
    /// The digest covers the caller, so nobody else learns the outcome. The same id with another digest is left to
    /// `apply`, which rejects it.
    pub(crate) fn earlier_outcome(
        &self,
        call: &AdminCall,
        message: &dyn Write,
        draft: &Draft,
        view: &View,
        tenant: &TenantId,
    ) -> Result<Option<u64>, AdminError> {
        let seen = view.state.commands_seen.get(&draft.command_id);
        let Some(seen) = seen.filter(|seen| seen.request_digest == draft.request_digest) else {
            return Ok(None);
        };
        self.authorize_need(call, view, &call.identity.tenant, &RequiredAuthority::Authenticated)?;
        seen.outcome.clone().map_err(|refused| AdminError::refused(refused, tenant))?;
        match message.secret_id(draft.command_id) {
            Some(id) => Err(Rejection::SecretNotRecoverable { id: id.to_string() }.into()),
            None => Ok(Some(seen.log_index)),
        }
    }

    pub(crate) async fn finish(&self, call: &AdminCall, draft: &Draft, log_index: u64) -> WriteResult {
        use pb::write_result::Wait;
        let wait = if !draft.wait {
            Wait::NotAsked
        } else if self.ports.cluster.wait_until_applied_by_all(log_index, call.deadline).await {
            if let Some(counted) = wait_until_counted(&self.ports, log_index, call.deadline).await {
                self.ports.cluster.wait_until_applied_by_all(counted, call.deadline).await;
            }
            Wait::Everywhere
        } else {
            Wait::Incomplete
        };
        let command_id = draft.command_id.0.to_vec().into();
        Ok(Some(pb::WriteResult { log_index, command_id, wait: wait.into(), warnings: Vec::new() }))
    }
}

/// Whether the command stores a restriction as it is. A new revision would end the approvals under it.
fn repeats_rule(state: &State, command: &Command) -> bool {
    let Command::Record(RecordCommand::PutRestriction { rule, if_revision }) = command else { return false };
    let stored = state.restrictions.get(&(rule.tenant.clone(), rule.id.clone()));
    stored.is_some_and(|stored| {
        stored.value == *rule && if_revision.is_none_or(|wanted| wanted == stored.revision)
    })
}

/// Returns a digest of the caller, the method and the request's fields. Generated values and the option to wait are not
/// part of it.
pub(crate) fn request_digest(call: &AdminCall, message: &dyn Write, if_revision: Option<u64>) -> Digest {
    let pb::WriteOptions { clear, keep, .. } = message.options().cloned().unwrap_or_default();
    let options = pb::WriteOptions { if_revision, clear, keep, ..Default::default() };
    let options = Some(options).filter(|options| *options != pb::WriteOptions::default());
    let mut hasher = Sha3::default();
    for part in [call.method, call.identity.tenant.as_str(), call.identity.principal.as_str()] {
        hasher.update([0]);
        hasher.update(part.as_bytes());
    }
    hasher.update([0]);
    hasher.update(message.encode_with(options));
    hasher.finish()
}
