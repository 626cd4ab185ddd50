//! What a signed export does with events that name patients. Other sinks are tested with real nodes.

use only1mcp_cluster::{Resend, SinksPort as _};
use only1mcp_domain::activity::{CallOutcome, Completion, Record};
use only1mcp_domain::data_access::{DataAccess, SubjectHash};
use only1mcp_domain::ids::{CallId, Digest, TenantId};
use only1mcp_domain::model::{DataClass, Sink, SinkType};
use only1mcp_domain::time::TimestampMs;

use crate::memory::{Memory, NOW_MS};
use crate::node::sink;
use crate::receiver::{Answer, Receiver};

#[tokio::test]
async fn signed_export_without_an_agreement_pauses_and_loses_no_event() {
    let store = Receiver::with(|_| Answer::Status(404)).await;
    let sink = Sink {
        url: "s3://bucket".into(),
        endpoint: store.origin.clone(),
        node_identity: true,
        ..sink(SinkType::S3)
    };
    let memory = Memory::with_sink(&sink);
    let classes = [(DataClass::Health, [SubjectHash([7; 16])].into())].into();
    memory.record(vec![Record::Completion(Completion {
        call: CallId([1; 16]),
        tenant: TenantId::system(),
        outcome: CallOutcome::Success,
        result_digest: Digest::default(),
        result_bytes: 0,
        duration_ms: 0,
        observed_at: TimestampMs(NOW_MS),
        charges: Vec::new(),
        cost: None,
        taken_out: Vec::new(),
        tokens: None,
        findings: Vec::new(),
        data: Some(Box::new(DataAccess { classes, ..DataAccess::default() })),
        model: None,
    })]);

    let (runner, head) = (memory.runner(0), memory.state().chain.index.0);
    let error = runner.reconcile(&sink, 1..=head, 0, Resend::All).await.map(drop).unwrap_err();
    assert!(error.contains("record an agreement"), "{error}");
    assert!(store.received().iter().all(|request| !request.route.contains(".jsonl")));
}
