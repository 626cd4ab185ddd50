//! Webhooks and their singleton jobs: which node may advance a singleton job's cursor, and how far.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::command::{Command, JobProgress, RecordCommand, Secret32};
use only1mcp_domain::ids::*;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{Outcome, Rejection};

use crate::apply_world::*;
use crate::limits::{assert_maximum, letters};

pub fn webhook(id: &str) -> Webhook {
    Webhook {
        tenant: tenant_id("acme"),
        id: WebhookId::new(id).unwrap(),
        url: "https://hooks.example.com/?token=hidden".to_owned(),
        key: Secret32([7; 32]),
        events: WebhookEvent::ALL.to_vec(),
        enabled: true,
        description: String::new(),
        created_at: TimestampMs(START_MS),
        created_by: "root".to_owned(),
        key_reference: String::new(),
        old_keys: Vec::new(),
        disabled: None,
    }
}

pub fn put(webhook: Webhook) -> Command {
    Command::Record(RecordCommand::PutWebhook {
        webhook: Box::new(webhook),
        keep_key: false,
        if_revision: None,
        overlap_ms: None,
    })
}

fn delete(id: &str) -> Command {
    Command::Record(RecordCommand::DeleteWebhook {
        tenant: tenant_id("acme"),
        webhook: WebhookId::new(id).unwrap(),
    })
}

fn job(id: &str) -> JobId {
    JobId::Webhook { tenant: tenant_id("acme"), webhook: WebhookId::new(id).unwrap() }
}

/// The singleton job of the webhook.
pub fn job_of(world: &World, id: &str) -> SingletonJob {
    world.state.singleton_jobs.get(&job(id)).cloned().unwrap()
}

/// Assigns the webhook's singleton job to the node and returns the new fence.
pub fn assign(world: &mut World, id: &str, to: u64) -> u64 {
    let command = Command::AssignJob { job: job(id), node: NodeId(to), after: job_of(world, id).assigned_at };
    world.submit(&node(1), command).outcome.unwrap();
    world.assert_mirrored();
    job_of(world, id).assigned_at
}

fn progress(id: &str, fence: u64, cursor: u64) -> JobProgress {
    JobProgress { job: job(id), fence, cursor: AuditIndex(cursor), attempts: 0, last_error: String::new() }
}

fn advance(world: &mut World, by: u64, progress: JobProgress) -> Result<Outcome, Rejection> {
    let applied = world.submit(&node(by), Command::AdvanceJob(progress));
    assert!(applied.audit.is_empty(), "an event for each delivery would itself have to be delivered");
    world.assert_mirrored();
    applied.outcome
}

/// A world with nodes 1 and 2 and the webhook `w`.
pub fn world() -> World {
    let mut world = World::with_acme();
    world.join("two");
    world.must(put(webhook("w")));
    world
}

#[test]
fn new_webhook_starts_at_the_chain_head() {
    let mut world = World::with_acme();
    let head = world.state.chain.index;
    world.must(put(webhook("w")));
    assert_eq!((job_of(&world, "w").cursor, job_of(&world, "w").node), (head, None));
    let event = world.last_event();
    assert_eq!((event.kind, event.action.as_str()), (EventKind::ConfigurationChange, "webhook.put"));
    assert!(!format!("{event:?}").contains("hidden"), "an address's query may hold a token");
    world.assert_mirrored();
}

#[test]
fn keep_key_keeps_the_webhook_key() {
    let mut world = world();
    let keep = |keep_key| {
        Command::Record(RecordCommand::PutWebhook {
            webhook: Box::new(Webhook { key: Secret32([8; 32]), enabled: false, ..webhook("w") }),
            keep_key,
            if_revision: None,
            overlap_ms: None,
        })
    };
    let key = |world: &World| world.state.webhooks.values().next().unwrap().value.key.clone();
    world.must(keep(true));
    assert_eq!(key(&world), Secret32([7; 32]));
    world.must(keep(false));
    assert_eq!(key(&world), Secret32([8; 32]));
    world.must(delete("w"));
    assert!(
        matches!(world.refused(keep(true)), Rejection::NotFound { .. }),
        "a new webhook has no key to keep"
    );
}

#[test]
fn only_one_of_two_competing_assignments_succeeds() {
    let mut world = world();
    let after = job_of(&world, "w").assigned_at;
    let to = |node, after| Command::AssignJob { job: job("w"), node: NodeId(node), after };
    world.submit(&node(1), to(1, after)).outcome.unwrap();
    let assigned_at = job_of(&world, "w").assigned_at;
    assert_eq!(world.submit(&node(2), to(2, after)).outcome, Err(Rejection::JobFenced { assigned_at }));
    assert_eq!(job_of(&world, "w").node, Some(NodeId(1)));
    assert!(matches!(world.submit(&node(1), to(9, assigned_at)).outcome, Err(Rejection::NotFound { .. })));
    assert!(
        matches!(world.refused(to(1, assigned_at)), Rejection::Forbidden { .. }),
        "only nodes assign duties"
    );
}

#[test]
fn progress_under_an_old_assignment_is_fenced() {
    let mut world = world();
    let first = assign(&mut world, "w", 1);
    let cursor = job_of(&world, "w").cursor.0;
    advance(&mut world, 1, progress("w", first, cursor + 1)).unwrap();
    let second = assign(&mut world, "w", 2);
    let fenced = Err(Rejection::JobFenced { assigned_at: second });
    assert_eq!(advance(&mut world, 1, progress("w", first, cursor + 2)), fenced);
    assert_eq!(
        advance(&mut world, 1, progress("w", second, cursor + 2)),
        fenced,
        "the new fence belongs to node 2"
    );
    assert_eq!(job_of(&world, "w").cursor.0, cursor + 1, "earlier progress is kept");
    advance(&mut world, 2, progress("w", second, cursor + 2)).unwrap();
    // Assigned to node 1 again: its old fence stays invalid.
    let third = assign(&mut world, "w", 1);
    let fenced = Err(Rejection::JobFenced { assigned_at: third });
    assert_eq!(advance(&mut world, 1, progress("w", first, cursor + 3)), fenced);
}

#[test]
fn duty_cursor_moves_forward_up_to_the_chain_head() {
    let mut world = world();
    let fence = assign(&mut world, "w", 1);
    let (start, head) = (job_of(&world, "w").cursor.0, world.state.chain.index.0);
    advance(&mut world, 1, progress("w", fence, head)).unwrap();
    for wrong in [start, head - 1, head + 1, u64::MAX] {
        let refused = advance(&mut world, 1, progress("w", fence, wrong));
        assert!(matches!(refused, Err(Rejection::Invalid { .. })), "{wrong}: {refused:?}");
    }
    let failing =
        JobProgress { attempts: 3, last_error: "answered HTTP 500".to_owned(), ..progress("w", fence, head) };
    advance(&mut world, 1, failing).unwrap();
    let stored = job_of(&world, "w");
    assert_eq!(
        (stored.cursor.0, stored.attempts, stored.last_error.as_str()),
        (head, 3, "answered HTTP 500")
    );
}

#[test]
fn removed_node_loses_its_jobs() {
    let mut world = world();
    world.must(put(webhook("x")));
    let (old, other) = (assign(&mut world, "w", 2), assign(&mut world, "x", 1));
    let cursor = job_of(&world, "w").cursor;
    world.must(Command::RemoveNode { node: NodeId(2), lose_journal: true, voters: 0 });
    world.assert_mirrored();
    let free = job_of(&world, "w");
    assert_eq!((free.node, free.cursor), (None, cursor));
    assert!(free.assigned_at > old, "later progress of the removed node is fenced");
    assert_eq!(job_of(&world, "x").assigned_at, other);
    let barred =
        world.submit(&node(2), Command::AdvanceJob(progress("w", free.assigned_at, cursor.0))).outcome;
    assert!(matches!(barred, Err(Rejection::Forbidden { .. })));
    assign(&mut world, "w", 1);
}

#[test]
fn recreated_webhook_gets_a_new_duty() {
    let mut world = world();
    let fence = assign(&mut world, "w", 1);
    world.must(delete("w"));
    world.assert_mirrored();
    assert!(world.state.singleton_jobs.is_empty() && world.state.webhooks.is_empty());
    let head = world.state.chain.index.0;
    assert!(matches!(advance(&mut world, 1, progress("w", fence, head)), Err(Rejection::NotFound { .. })));
    world.must(put(webhook("w")));
    assert!(job_of(&world, "w").assigned_at > fence && job_of(&world, "w").cursor.0 >= head);
}

#[test]
fn webhook_url_needs_tls_unless_on_loopback() {
    let mut world = world();
    for url in ["https://example.com", "http://localhost:80/x", "http://127.0.0.1:9/?a=b", "http://[::1]/"] {
        world.must(put(Webhook { url: url.to_owned(), ..webhook("w") }));
    }
    for url in
        ["http://example.com", "http://localhost.example.com", "http://10.0.0.1", "ftp://localhost", ""]
    {
        let refused = world.refused(put(Webhook { url: url.to_owned(), ..webhook("w") }));
        assert!(matches!(refused, Rejection::Invalid { .. }), "{url}");
    }
    for events in [vec![], vec![WebhookEvent::Overrun; 2]] {
        assert!(matches!(world.refused(put(Webhook { events, ..webhook("w") })), Rejection::Invalid { .. }));
    }
}

#[test]
fn url_bytes_max_of_a_webhook() {
    let world = world();
    let url = |len: usize| format!("https://h/{}", letters(len - 10));
    assert_maximum(&world, URL_BYTES_MAX, |n| put(Webhook { url: url(n), ..webhook("w") }));
    assert_maximum(&world, DESCRIPTION_BYTES_MAX, |n| {
        put(Webhook { description: letters(n), ..webhook("w") })
    });
}

#[test]
fn webhooks_per_tenant_max() {
    let mut world = World::with_acme();
    for n in 0..WEBHOOKS_PER_TENANT_MAX {
        world.must(put(webhook(&format!("w{n}"))));
    }
    let full = Rejection::LimitReached {
        what: "webhooks in one tenant".to_owned(),
        max: WEBHOOKS_PER_TENANT_MAX as u64,
    };
    assert_eq!(world.refused(put(webhook("more"))), full);
    world.must(put(webhook("w0")));
    world.must(delete("w0"));
    world.must(put(webhook("more")));
}

#[test]
fn job_error_bytes_max() {
    let mut world = world();
    let fence = assign(&mut world, "w", 1);
    let cursor = job_of(&world, "w").cursor.0;
    let of = |len| JobProgress { last_error: letters(len), ..progress("w", fence, cursor) };
    advance(&mut world, 1, of(JOB_ERROR_BYTES_MAX)).unwrap();
    assert!(matches!(advance(&mut world, 1, of(JOB_ERROR_BYTES_MAX + 1)), Err(Rejection::Invalid { .. })));
}
