//! Webhooks from feature level 8 on: disabled when their receiver is gone, and replaced secrets that stay valid for a
//! while.

use only1mcp_domain::Rejection;
use only1mcp_domain::audit::Severity;
use only1mcp_domain::command::{Command, RecordCommand, Secret32};
use only1mcp_domain::ids::*;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::limits::letters;
use crate::singleton_jobs::{assign, job_of, put, webhook};

fn world(feature_level: u32) -> World {
    let mut world = crate::singleton_jobs::world();
    let settings = ClusterSettings { feature_level, ..ClusterSettings::new("test") };
    world.must(Command::SetSettings { settings, if_revision: None });
    world
}

fn stored(world: &World) -> (u64, Webhook) {
    let record = &world.state.webhooks[&(tenant_id("acme"), WebhookId::new("w").unwrap())];
    (record.revision, record.value.clone())
}

fn disable(world: &World, fence: u64, why: &str) -> Command {
    let (tenant, webhook) = (tenant_id("acme"), WebhookId::new("w").unwrap());
    Command::DisableWebhook { tenant, webhook, fence, revision: stored(world).0, why: why.to_owned() }
}

/// Replaces the key of webhook `w` by one of this byte. `None` keeps the key.
fn rekey(key: Option<u8>, overlap_ms: Option<u64>) -> Command {
    let webhook = Webhook { key: Secret32([key.unwrap_or_default(); 32]), ..webhook("w") };
    Command::Record(RecordCommand::PutWebhook {
        webhook: Box::new(webhook),
        keep_key: key.is_none(),
        if_revision: None,
        overlap_ms,
    })
}

/// The first byte of each key that signs at `after_ms` after log time.
fn signing(world: &World, after_ms: u64) -> Vec<u8> {
    let at = world.state.log_time.plus_ms(after_ms);
    stored(world).1.signing_keys(at).map(|key| key.0[0]).collect()
}

#[test]
fn only_the_duty_holder_disables_a_webhook() {
    let mut world = world(release_17::STANDARD_WEBHOOKS);
    let fence = assign(&mut world, "w", 1);
    let command = disable(&world, fence, "gone");
    assert!(
        matches!(world.refused(command.clone()), Rejection::Forbidden { .. }),
        "only nodes disable webhooks for their receiver"
    );
    let fenced = Err(Rejection::JobFenced { assigned_at: fence });
    assert_eq!(world.submit(&node(2), command.clone()).outcome, fenced);
    let cursor = job_of(&world, "w").cursor;
    world.submit(&node(1), command.clone()).outcome.unwrap();
    world.assert_mirrored();
    let now = stored(&world).1;
    assert!(!now.enabled && job_of(&world, "w").cursor == cursor);
    assert_eq!(now.disabled, Some(Disabled { since: world.state.log_time, why: "gone".into() }));
    let event = world.last_event();
    assert_eq!((event.action.as_str(), event.severity), ("webhook.disable", Severity::Warning));
    assert_eq!((event.tenant.as_str(), &event.details[0].1), ("acme", &"gone".to_owned()));

    // Changes to the disabled webhook keep the cause. Enabling it clears the cause.
    world.must(put(Webhook { enabled: false, ..webhook("w") }));
    assert_eq!(stored(&world).1.disabled, now.disabled);
    world.must(put(webhook("w")));
    assert_eq!((stored(&world).1.disabled, job_of(&world, "w").cursor), (None, cursor));
    let late = world.submit(&node(1), command).outcome;
    assert!(
        matches!(late, Err(Rejection::RevisionMismatch { .. })),
        "the receiver answered before the webhook was changed"
    );
    world.must(put(Webhook { enabled: false, ..webhook("w") }));
    assert_eq!(stored(&world).1.disabled.unwrap().why, "an administrator disabled it");
}

/// release_17::STANDARD_WEBHOOKS: below it, nodes of older versions must reach the same state from every entry.
#[test]
fn disabling_and_old_secrets_need_feature_level_8() {
    let mut world = world(release_17::STANDARD_WEBHOOKS - 1);
    let fence = assign(&mut world, "w", 1);
    let command = disable(&world, fence, "gone");
    let refused = world.submit(&node(1), command).outcome;
    assert!(
        matches!(refused, Err(Rejection::Invalid { ref field, .. }) if field == "feature_level"),
        "{refused:?}"
    );
    let refused = world.refused(rekey(Some(8), Some(0)));
    assert!(
        matches!(refused, Rejection::Invalid { ref field, .. } if field == "feature_level"),
        "{refused:?}"
    );
    world.must(rekey(Some(8), None));
    world.must(put(Webhook { enabled: false, ..webhook("w") }));
    let now = stored(&world).1;
    assert!(now.old_keys.is_empty() && now.disabled.is_none());
}

#[test]
fn replaced_secrets_sign_until_they_expire() {
    let mut world = world(release_17::STANDARD_WEBHOOKS);
    world.must(rekey(Some(8), Some(2_000)));
    assert_eq!((signing(&world, 1_999), signing(&world, 2_000)), (vec![8, 7], vec![8]));
    // A second rotation, for instance after the new secret was lost. The receiver still has the first one.
    world.must(rekey(Some(9), Some(3_000)));
    assert_eq!((signing(&world, 0), signing(&world, 2_500)), (vec![9, 8, 7], vec![9, 8]));
    world.must(rekey(None, None));
    assert_eq!(signing(&world, 0), [9, 8, 7], "an unrelated change ends no secret");
    world.must(rekey(None, Some(1_000)));
    assert_eq!((signing(&world, 999), signing(&world, 1_000)), (vec![9, 8, 7], vec![9]));
    world.must(rekey(None, Some(0)));
    assert!(stored(&world).1.old_keys.is_empty(), "old secrets end and are deleted at once");
    world.must(rekey(Some(6), Some(0)));
    assert_eq!(signing(&world, 0), [6]);
    world.must(rekey(Some(5), Some(1_000)));
    world.now_ms += 1_000;
    world.tick();
    world.must(rekey(None, None));
    assert!(stored(&world).1.old_keys.is_empty(), "expired secrets are deleted by the next change");
    world.assert_mirrored();
}

#[test]
fn old_secrets_come_only_from_rotation() {
    let mut world = world(release_17::STANDARD_WEBHOOKS);
    let old_keys = vec![OldKey { key: Secret32([1; 32]), until: TimestampMs(u64::MAX) }];
    let disabled = Some(Disabled { since: TimestampMs(0), why: String::new() });
    world.must(put(Webhook { old_keys, disabled, ..webhook("w") }));
    let now = stored(&world).1;
    assert!(now.old_keys.is_empty() && now.disabled.is_none());
}

#[test]
fn webhook_old_secrets_max_and_webhook_overlap_ms_max() {
    let mut world = world(release_17::STANDARD_WEBHOOKS);
    for key in 0..WEBHOOK_OLD_SECRETS_MAX {
        world.must(rekey(Some(10 + key as u8), Some(WEBHOOK_OVERLAP_MS_MAX)));
    }
    let over = world.refused(rekey(Some(9), Some(1)));
    assert!(matches!(over, Rejection::LimitReached { .. }), "{over:?}");
    world.must(rekey(Some(9), Some(0)));
    let over = world.refused(rekey(Some(8), Some(WEBHOOK_OVERLAP_MS_MAX + 1)));
    assert!(matches!(over, Rejection::Invalid { .. }), "{over:?}");
}

#[test]
fn job_error_bytes_max_of_a_cause() {
    let mut world = world(release_17::STANDARD_WEBHOOKS);
    let fence = assign(&mut world, "w", 1);
    let of = |len| disable(&world, fence, &letters(len));
    let (most, over) = (of(JOB_ERROR_BYTES_MAX), of(JOB_ERROR_BYTES_MAX + 1));
    assert!(matches!(world.submit(&node(1), over).outcome, Err(Rejection::Invalid { .. })));
    world.submit(&node(1), most).outcome.unwrap();
}
