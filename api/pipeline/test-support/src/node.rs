//! A test double of the pipeline's ports. It logs each step, and can refuse or stall any one of them.

use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_checkers::CheckError;
use only1mcp_domain::State;
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::data_access::{DataAccess, SubjectFinder};
use only1mcp_domain::decide::{ActiveRule, Arguments, Decision, Denial, Evidence, Hints, Reason, RolePath};
use only1mcp_domain::ids::*;
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::{
    CallPart, Checker, Mask, Permission, SealMode, SessionMode, Transport, Upstream,
};
use only1mcp_domain::price::Metering;
use only1mcp_domain::time::TimestampMs;
use only1mcp_pipeline::ports::*;
use only1mcp_pipeline::{CallInspection, Pipeline};
use parking_lot::Mutex;

pub const ITEM: &str = "up__ask";
pub const SEAL_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, Default)]
pub struct Node {
    pub refuses: Option<(&'static str, Reason)>,
    pub stalls: Option<&'static str>,
    pub rules: Vec<Arc<ActiveRule>>,
    pub masks: Vec<Arc<Mask>>,
    pub metering: Option<Metering>,
    pub seal_mode: Option<SealMode>,
    pub recorded_bytes_max: Option<usize>,
    pub recorded_request_bytes_max: Option<usize>,
    pub is_model_provider: bool,
    pub finder: Option<Arc<SubjectFinder>>,
    pub state: Arc<State>,
    /// Returns a checker's response to a request.
    pub checker: Option<fn(&str) -> String>,
    pub log: Arc<Mutex<Vec<String>>>,
    pub completions: Arc<Mutex<Vec<CallCompletion>>>,
}

impl Node {
    pub fn pipeline(&self) -> Pipeline {
        Pipeline::new(Arc::new(self.clone()), Arc::new(self.clone()), self.clone(), SEAL_TIMEOUT)
    }

    pub fn log(&self, line: String) {
        self.log.lock().push(line);
    }

    pub fn steps(&self) -> Vec<String> {
        self.log.lock().clone()
    }

    pub fn logged(&self, text: &str) -> bool {
        self.steps().iter().any(|line| line.contains(text))
    }

    pub fn only_completion(&self) -> CallCompletion {
        let all = self.completions.lock();
        assert_eq!(all.len(), 1);
        all[0].clone()
    }

    async fn step(&self, name: &str) -> Result<(), Refused> {
        self.log(name.to_owned());
        if self.stalls == Some(name) {
            pending::<()>().await;
        }
        self.refusal_of(name).map_or(Ok(()), |reason| Err(refused(reason)))
    }

    fn refusal_of(&self, name: &str) -> Option<Reason> {
        self.refuses.filter(|(step, _)| *step == name).map(|(_, reason)| reason)
    }
}

pub fn tenant() -> TenantId {
    TenantId::new("acme").unwrap()
}

pub fn caller() -> Arc<CallerInfo> {
    let (principal, key) = (PrincipalId::new("ann").unwrap(), ApiKeyId::new("key").unwrap());
    Arc::new(CallerInfo::new(Identity::of_key(tenant(), principal, key)))
}

pub fn upstream() -> Arc<Upstream> {
    Arc::new(Upstream {
        tenant: tenant(),
        id: UpstreamId::new("up").unwrap(),
        description: String::new(),
        transport: Transport::Http { url: String::new() },
        session_mode: SessionMode::SharedStateless,
        headers: Vec::new(),
        secrets: None,
        enabled: true,
        disabled_tools: Vec::new(),
        concurrency_max: 1,
        call_timeout_ms: 20_000,
        handling: Default::default(),
        created_at: TimestampMs(0),
        updated_at: TimestampMs(0),
        environment: Default::default(),
    })
}

fn refused(reason: Reason) -> Refused {
    Refused {
        reason,
        decision: DecisionId([4; 16]),
        revision: Revision(1),
        message: String::new(),
        limit: None,
    }
}

impl Admission for Node {
    type Compiled = ();

    fn route(&self, _: &CallerInfo, _: &UpstreamId, _: &str) -> Option<Route<()>> {
        let mut upstream = upstream();
        Arc::make_mut(&mut upstream).handling.models = self.is_model_provider.then(Default::default);
        self.refusal_of("route").is_none().then_some(Route { upstream, compiled: () })
    }

    fn inspection_rules(&self, (): &(), _: &CallerInfo) -> Vec<Arc<ActiveRule>> {
        self.rules.clone()
    }

    async fn admit(&self, (): (), request: CallRequest<'_>) -> Result<Arc<dyn AdmittedCall>, Refused> {
        let arguments = request.facts.arguments.unwrap();
        assert_eq!(request.argument_digest, only1mcp_domain::hash::Sha3::digest(&*arguments));
        self.log(format!("decide on {arguments}"));
        self.step("hold").await?;
        let call: Arc<dyn AdmittedCall> = Arc::new(OpenCall {
            node: self.clone(),
            inspection: request.inspection,
            is_complete: false.into(),
        });
        Ok(call)
    }
}

struct OpenCall {
    node: Node,
    inspection: Option<Arc<CallInspection>>,
    is_complete: AtomicBool,
}

impl Drop for OpenCall {
    fn drop(&mut self) {
        if !*self.is_complete.get_mut() {
            self.node.log("settle as cancelled".to_owned());
        }
    }
}

impl AdmittedCall for OpenCall {
    fn call(&self) -> CallId {
        CallId([1; 16])
    }

    fn may_dispatch(&self) -> BoxFuture<'_, Result<(), Refused>> {
        Box::pin(self.node.step("dispatch"))
    }

    fn sealed(&self) -> BoxFuture<'_, Result<Receipt, Refused>> {
        Box::pin(async {
            self.node.step("seal").await?;
            let (call, mode) = (self.call(), self.node.seal_mode.unwrap_or(SealMode::Sealed));
            Ok(Receipt { call, node: NodeId(1), epoch: 1, revision: Revision(1), mode, audit: None })
        })
    }

    fn metering(&self) -> Option<&Metering> {
        self.node.metering.as_ref()
    }

    fn exposes(&self) -> bool {
        true
    }

    fn masks(&self) -> &[Arc<Mask>] {
        &self.node.masks
    }

    fn inspection(&self) -> Option<&CallInspection> {
        self.inspection.as_deref()
    }

    fn record_content(&self, part: CallPart, text: &str, _: bool) {
        self.node.log(format!("record {part:?} {text}"));
    }

    fn recorded_bytes_max(&self, part: CallPart) -> Option<usize> {
        match part {
            CallPart::Arguments => self.node.recorded_request_bytes_max,
            CallPart::Result => self.node.recorded_bytes_max,
        }
    }

    fn record_excerpt(&self, _: CallPart, excerpt: &str, bytes: u64, is_masked: bool) {
        self.node.log(format!("record {excerpt} of {bytes}, masked: {is_masked}"));
    }

    fn subject_finder(&self) -> Option<&Arc<SubjectFinder>> {
        self.node.finder.as_ref()
    }

    fn record_subjects(&self, found: DataAccess, _: bool) -> bool {
        self.node.log(format!("record {} subjects", found.subject_count()));
        true
    }

    fn complete(&self, ending: CallCompletion) -> BoxFuture<'_, Result<(), Refused>> {
        self.is_complete.store(true, Ordering::Relaxed);
        self.node.completions.lock().push(ending);
        Box::pin(self.node.step("settle"))
    }
}

impl CallPolicy for Node {
    fn may_view(&self, caller: &CallerInfo, item: &str, hints: Option<Hints>) -> Decision {
        let (reason, revision) = (Reason::NoPermission, Revision(1));
        let denied = Decision::Deny(Denial { reason, revision, rule: None, path: None, clause: None });
        self.may_read(caller, item, None, hints).map_or(denied, Decision::Allow)
    }

    fn may_call(&self, _: &CallerInfo, item: &str) -> bool {
        item == ITEM
    }

    fn may_read(
        &self,
        _: &CallerInfo,
        item: &str,
        _: Option<Arguments<'_>>,
        _: Option<Hints>,
    ) -> Option<Evidence> {
        self.log("check right".to_owned());
        (item == ITEM).then(|| Evidence {
            path: Arc::new(RolePath { grant: GrantId::new("g").unwrap(), roles: Vec::new() }),
            permission: Permission::ToolAll,
            revision: Revision(1),
            seal_mode: SealMode::Sealed,
            mfa_waived: false,
            masks: self.masks.clone(),
            conditional: Vec::new(),
            flow: Default::default(),
            observed: Vec::new(),
            provider_tools: Vec::new(),
            inspection_rules: self.rules.clone(),
        })
    }

    fn expose<'a>(
        &'a self,
        _: &'a CallerInfo,
        _: ItemKind,
        _: &'a str,
    ) -> BoxFuture<'a, Result<(), Refused>> {
        Box::pin(self.step("expose"))
    }

    fn asks_for_hints(&self, _: &CallerInfo) -> bool {
        false
    }

    fn refuse<'a>(
        &'a self,
        _: &'a CallerInfo,
        _: ItemKind,
        _: &'a str,
        reason: Reason,
    ) -> BoxFuture<'a, Refused> {
        Box::pin(async move {
            self.log(format!("record refusal {reason:?}"));
            refused(reason)
        })
    }

    fn refuse_input<'a>(
        &'a self,
        caller: &'a CallerInfo,
        item: &'a str,
        reason: Reason,
        _: Vec<Finding>,
    ) -> BoxFuture<'a, Refused> {
        self.refuse(caller, ItemKind::Tool, item, reason)
    }

    fn pace<'a>(&'a self, _: &'a TenantId, _: u64) -> BoxFuture<'a, ()> {
        Box::pin(async { self.step("pace").await.unwrap() })
    }
}

impl Approvals for Node {
    fn park<'a>(
        &'a self,
        request: ApprovalRequest<'a>,
    ) -> BoxFuture<'a, Result<Option<PendingApproval>, (RuleId, ApprovalError)>> {
        self.log(format!("approve {}", request.arguments));
        Box::pin(async { Ok(None) })
    }

    fn exists(&self, _: &CallerInfo, _: &str, _: only1mcp_domain::ids::Digest) -> bool {
        false
    }

    fn of_call(&self, _: &CallerInfo, _: &RecordId) -> Vec<PendingApproval> {
        Vec::new()
    }

    fn arguments(&self, _: &CallerInfo, _: &RecordId) -> Option<String> {
        None
    }

    fn withdraw<'a>(&'a self, _: &'a CallerInfo, _: &'a RecordId) -> BoxFuture<'a, bool> {
        Box::pin(async { true })
    }
}

impl Host for Node {
    fn secrets_generation(&self) -> u64 {
        0
    }

    fn now_ms(&self) -> u64 {
        0
    }

    fn state(&self) -> Arc<State> {
        self.state.clone()
    }

    fn upstreams(&self, _: &TenantId) -> Vec<Arc<Upstream>> {
        vec![upstream()]
    }

    fn count_findings(&self, _: &TenantId, _: &[Finding]) {
        self.log("inspect".to_owned());
    }

    fn count_check(&self, _: &TenantId, _: &'static str) {}
}

impl CheckerTransport for Node {
    async fn send(&self, _: &Checker, request: http::Request<String>) -> Result<Bytes, CheckError> {
        self.log(format!("checker gets {}", request.body()));
        self.checker.map(|respond| respond(request.body()).into()).ok_or(CheckError::Unknown)
    }
}
