//! Tests that this version reads what the releases stored. `tests/fixtures/level-N` is a node's directory as a build of
//! that feature level left it: the Raft log and the closed segments unchanged, and the rows as text, because sled's files
//! are large and depend on its version. `state.txt` has the last index, the digest of the state, the hash of the chain and
//! the number of dropped payloads.
//!
//! There is one fixture per release, and it never changes. That of the unreleased level is written again whenever the
//! level changes:
//!
//! ```console
//! $ UPDATE_GOLDEN=1 cargo xtask test -p only1mcp-consensus newest_level
//! ```

use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures_util::future::join_all;
use only1mcp_consensus::{Consensus, Handle, Stores};
use only1mcp_domain::Outcome;
use only1mcp_domain::activity::{
    Admission, Batch, CallOutcome, Caller, Completion, ItemKind, NoticeKind, Record, Refusal,
};
use only1mcp_domain::audit::{ChainedEvent, Expired, RetentionClass, Verifier};
use only1mcp_domain::command::{
    Changes, Command, Entry, RecordChange, RecordCommand, RecordWrite, Secret32, Via,
};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{
    AuditIndex, BudgetId, CallId, CommandId, DecisionId, Digest, GrantId, NodeId, PrincipalId, PublicKey,
    RecordId, Revision, RoleId, RuleId, SourceId, SubjectKeyId, TenantId, UpstreamId, WebhookId,
};
use only1mcp_domain::ledger::{AccountKey, Ask, AskPart, Charge, LimitId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    AnyRecord, Budget, BudgetScope, EncryptedSlot, GenerationOffer, Glob, HeldGenerations, JobId, Measure,
    Note, PeriodKind, Personal, Principal, PrincipalKind, RetentionDays, SealMode, TenantKey,
    ToolRestriction, Webhook, WebhookEvent, WrappedKey,
};
use only1mcp_domain::time::TimestampMs;
use only1mcp_storage::{Engine, FileRaftLog, FileSegments, RaftLogOptions, SledEngine, stores};

use crate::retention;
use crate::spender::read_costs;
use crate::world::{PlainConnector, START_MS, World, name, soon};

fn fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures")
}

fn newest_fixture() -> String {
    format!("level-{}", limits::FEATURE_LEVEL_MAX)
}

/// A release records a replay of its level.
fn is_released(fixture: &str) -> bool {
    let replays = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../proto/tests/it/released");
    replays.join(format!("{fixture}.hashes")).exists()
}

fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy(&entry.path(), &target);
        } else {
            std::fs::copy(entry.path(), target).unwrap();
        }
    }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn unhex(text: &str) -> Vec<u8> {
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap()).collect()
}

pub fn principal(id: &str) -> Command {
    Command::Record(RecordCommand::CreatePrincipal(Principal {
        tenant: TenantId::system(),
        id: PrincipalId::new(id).unwrap(),
        kind: PrincipalKind::Person,
        display_name: id.to_owned(),
        email: format!("{id}@example.com"),
        personal: None,
        projects: Vec::new(),
        attributes: [("team".to_owned(), "blue".to_owned())].into(),
        enabled: true,
        created_at: TimestampMs(START_MS),
        updated_at: TimestampMs(START_MS),
    }))
}

/// Each fixture is opened with its rows and without them. Both must give the state that its release had.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stored_data_of_earlier_releases_is_readable() {
    let names = std::fs::read_dir(fixtures()).unwrap().map(|entry| entry.unwrap().file_name());
    let earlier: Vec<String> =
        names.map(|name| name.into_string().unwrap()).filter(|name| *name != newest_fixture()).collect();
    for version in &earlier {
        assert!(is_released(version), "{version} has no replay: open a new level only after a release");
    }
    // Each node waits for its election, so they run concurrently.
    for with_rows in [true, false] {
        join_all(earlier.iter().map(|version| open_fixture(version, with_rows))).await;
    }
}

/// If this fails after a change of the unreleased level, write its fixture again, as the top of this file says.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stored_data_of_the_newest_level_is_readable() {
    let version = newest_fixture();
    if std::env::var_os("UPDATE_GOLDEN").is_some() && !is_released(&version) {
        write(&fixtures().join(&version)).await;
    }
    join_all([true, false].map(|with_rows| open_fixture(&version, with_rows))).await;
}

/// Raises the feature level to the newest, which moves the cost records out of the rows.
async fn assert_cost_records_survive_the_upgrade(world: &mut World, handle: &Handle, version: &str) {
    let acme = TenantId::new("acme").unwrap();
    let records = async || read_costs(handle, &acme, TimestampMs(0), TimestampMs(u64::MAX)).await.unwrap();
    let before = records().await;
    assert_eq!(before.is_empty(), !handle.state().tenants.contains_key(&acme), "{version}");
    let mut settings = handle.state().cluster.as_ref().unwrap().settings.value.clone();
    settings.feature_level = limits::FEATURE_LEVEL_MAX;
    let upgrade = world.entry(Command::SetSettings { settings, if_revision: None }, Via::ApiKey);
    handle
        .propose(Entry { command_id: Some(CommandId([0xee; 16])), ..upgrade }, soon())
        .await
        .unwrap()
        .outcome
        .unwrap();
    retention::until("the cost records have moved", || handle.history().costs_in_rows == 0).await;
    assert_eq!(records().await, before, "{version}");
}

/// Checks that the node has what each release up to its level added to the fixture.
async fn assert_present(handle: &Handle) {
    let level = handle.state().feature_level();
    if level >= 24 {
        crate::fixture_protection::assert_present(handle);
        crate::fixture_compliance::assert_present(handle);
    }
    if level >= 35 {
        crate::fixture_content::assert_present(handle);
        crate::fixture_costs::assert_present(handle).await;
        crate::fixture_infrastructure::assert_present(handle);
        crate::fixture_models::assert_present(handle).await;
        crate::fixture_sessions::assert_present(handle).await;
        crate::fixture_held_calls::assert_present(handle);
    }
    if level >= 36 {
        crate::fixture_homes::assert_present(handle);
        crate::fixture_runs::assert_present(handle);
    }
    if level >= 37 {
        crate::fixture_stops::assert_present(handle);
    }
}

async fn open_fixture(version: &str, with_rows: bool) {
    let fixture = fixtures().join(version);
    let expected = std::fs::read_to_string(fixture.join("state.txt")).unwrap();
    let expected: Vec<&str> = expected.lines().collect();
    let directory = tempfile::tempdir().unwrap();
    copy(&fixture.join("log"), &directory.path().join("log"));
    copy(&fixture.join("segments"), &directory.path().join("segments"));
    let engine = SledEngine::open(directory.path().join("state")).unwrap();
    if with_rows {
        let rows = std::fs::read_to_string(fixture.join("rows.txt")).unwrap();
        let rows = rows.lines().map(|line| line.split_once(' ').unwrap());
        engine.replace_all(Box::new(rows.map(|(key, value)| (unhex(key), unhex(value))))).unwrap();
    }
    let stores = Stores {
        log: Arc::new(FileRaftLog::open(directory.path().join("log"), RaftLogOptions::default()).unwrap()),
        engine: Arc::new(engine),
        segments: stores::segments(FileSegments::open(directory.path().join("segments")).unwrap(), None),
    };
    let mut world = World::new(1).await;
    let connector = Arc::new(PlainConnector { name: name(1) });
    let consensus = Consensus::start(world.options(1), stores, connector).await.unwrap();
    let handle = consensus.handle();
    let index: u64 = expected[0].parse().unwrap();
    handle.wait_applied(index, soon()).await.unwrap();
    assert_eq!(hex(&handle.state_digest().digest.0), expected[1], "{version}, rows kept: {with_rows}");
    let dropped: usize = expected[3].parse().unwrap();
    let is_dropped = |event: &ChainedEvent| Expired::parse(&event.bytes).is_some();
    let all = || handle.audit_events(AuditIndex(1), 1_000).unwrap();
    let as_before = || all().into_iter().filter(is_dropped).count() == dropped;
    retention::until("the same payloads are dropped", as_before).await;
    let mut verifier = Verifier::default();
    for event in all() {
        match is_dropped(&event) {
            true => verifier.push_without_content(event.index, event.digest, event.hash).unwrap(),
            false => verifier.push(&event).unwrap(),
        }
    }
    assert_eq!(verifier.head(), handle.state().chain);
    assert_eq!(hex(&handle.state().chain.hash.0), expected[2]);
    assert_present(&handle).await;
    // The node can go on from there.
    let read = handle.read_index(soon()).await.unwrap();
    assert!(read >= index);
    assert_cost_records_survive_the_upgrade(&mut world, &handle, version).await;
    handle.shutdown().await.unwrap();
}

/// Adds what feature level 3 introduced: signing keys, generations, and persons whose names are encrypted, erased or on
/// hold.
async fn add_sealed_persons(world: &mut World) {
    let (node, check) = (NodeId(1), Digest([0xc1; 32]));
    let own = Via::Node(node);
    world.command(1, Command::SetSigningKey { node, key: PublicKey([0x51; 32]) }, own).await;
    world.command(1, Command::OfferGeneration(GenerationOffer { generation: 1, check, node }), own).await;
    let held = HeldGenerations { oldest: 1, newest: 1, check, destroyed_at: TimestampMs(0) };
    world.command(1, Command::ReportGenerations { node, held }, own).await;
    world.command(1, Command::BeginGeneration { generation: 1 }, own).await;
    for number in 0..4_u8 {
        let id = SubjectKeyId([number; 16]);
        let slot = EncryptedSlot { key: id, commitment: Digest([0xab; 32]), ciphertext: vec![number; 60] };
        let key = Some(WrappedKey { id, generation: 1, bytes: vec![number; 60] });
        let Command::Record(RecordCommand::CreatePrincipal(open)) = principal(&format!("sealed-{number}"))
        else {
            panic!()
        };
        let personal = Some(Personal { slot, key, ends_invitation: false });
        let sealed = Principal { display_name: String::new(), email: String::new(), personal, ..open };
        world.command(1, Command::Record(RecordCommand::CreatePrincipal(sealed)), Via::ApiKey).await;
    }
    let (tenant, one) = (TenantId::system(), |id| PrincipalId::new(id).unwrap());
    let erase = Command::EraseSubject { tenant: tenant.clone(), principal: one("sealed-1") };
    world.command(1, erase, Via::ApiKey).await;
    let hold = "a case".to_owned();
    world.command(1, Command::HoldSubject { tenant, principal: one("sealed-2"), hold }, Via::ApiKey).await;
}

/// Adds what feature levels 6 and 7 introduced: a tenant whose data stays in its region, calls that used more than was
/// held for them, refusals that name their limit, and changed data keys.
async fn add_spending(world: &mut World) {
    let (node, acme, end) = (NodeId(1), TenantId::new("acme").unwrap(), TimestampMs(u64::MAX));
    let mut tenant = world.handle(1).state().tenants[&TenantId::system()].value.clone();
    (tenant.id, tenant.name, tenant.data_region) = (acme.clone(), "Acme".to_owned(), "eu".to_owned());
    tenant.encryption_key_id = "acme".to_owned();
    let key = TenantKey { id: SubjectKeyId([0x77; 16]), by: "acme".to_owned(), bytes: vec![0x78; 60] };
    tenant.key = Some(key);
    world.command(1, Command::Record(RecordCommand::CreateTenant(Box::new(tenant))), Via::ApiKey).await;
    let budget = Budget {
        tenant: acme.clone(),
        id: BudgetId::new("money").unwrap(),
        scope: BudgetScope::default(),
        per: None,
        measure: Measure::Cost,
        period: PeriodKind::Total,
        zone: String::new(),
        amount: 100,
        hard: true,
        description: String::new(),
        created_at: TimestampMs(START_MS),
        created_by: "test".to_owned(),
        earlier: None,
        is_tier: false,
    };
    let limit = LimitId::Budget(budget.id.clone());
    let account = AccountKey { tenant: acme.clone(), limit, subject: "".into(), start: TimestampMs(0) };
    world
        .command(
            1,
            Command::Record(RecordCommand::PutBudget { budget: Box::new(budget), if_revision: None }),
            Via::ApiKey,
        )
        .await;
    let opened = world.command(1, Command::OpenIncarnation { node }, Via::Node(node)).await;
    let Outcome::IncarnationOpened { incarnation, .. } = opened else { panic!("{opened:?}") };
    let (call, observed_at) = (CallId([1; 16]), TimestampMs(START_MS));
    let parts = vec![AskPart { account: account.clone(), end, need: 10, want: 10 }];
    let ended = Completion {
        call,
        tenant: acme.clone(),
        outcome: CallOutcome::Success,
        result_digest: Digest([0x79; 32]),
        result_bytes: 7,
        duration_ms: 8,
        observed_at,
        charges: vec![Charge { account: account.clone(), end, amount: 9, held: true, beyond: 2 }],
        cost: None,
        taken_out: Vec::new(),
        tokens: None,
        findings: Vec::new(),
        data: None,
        model: None,
    };
    let refusal = Refusal {
        decision: DecisionId([2; 16]),
        caller: Caller {
            request_id: "r-1".to_owned(),
            ..Caller::new(acme.clone(), PrincipalId::new("ann").unwrap())
        },
        tenant: acme,
        kind: ItemKind::Tool,
        item: "files__read".to_owned(),
        reason: Reason::BudgetExceeded,
        limit: Some((account, end)),
        revision: Revision(1),
        count: 1,
        first_at: observed_at,
        last_at: observed_at,
        findings: Vec::new(),
    };
    let open = admission(refusal.caller.clone());
    let records = [
        Record::Ask(Box::new(Ask {
            call,
            direct: false,
            until: TimestampMs(0),
            parts,
            low_priority: false,
            replaces: false,
        })),
        Record::Completion(ended),
        Record::Refusal(Box::new(refusal)),
        Record::NodeNotice { kind: NoticeKind::Keys, detail: "data key 2 in place of 1".to_owned() },
    ];
    let alone = vec![Record::Alone { journaled: false }, open];
    for (sequence, records) in (1..).zip(records.map(|record| vec![record]).into_iter().chain([alone])) {
        let digest = Digest([u8::try_from(sequence).unwrap(); 32]);
        let batch = Batch { node, incarnation, sequence, digest, records };
        world.command(1, Command::Activity(batch), Via::Node(node)).await;
    }
    let spent = world.handle(1).state().ledger.accounts.values().map(|account| account.posted).sum::<i128>();
    assert_eq!((spent, world.handle(1).state().open_calls.len()), (9, 1));
}

/// A call that stays open in the state, from feature level 12 on.
fn admission(caller: Caller) -> Record {
    Record::Admission(Box::new(Admission {
        call: CallId([3; 16]),
        tenant: caller.tenant.clone(),
        caller,
        kind: ItemKind::Tool,
        item: "files__read".to_owned(),
        upstream: UpstreamId::new("files").unwrap(),
        argument_digest: Digest([4; 32]),
        decision: DecisionId([5; 16]),
        grant: GrantId::new("g").unwrap(),
        role_path: vec![RoleId::new("admin").unwrap()],
        revision: Revision(1),
        mode: SealMode::Sealed,
        observed_at: TimestampMs(START_MS),
        holds: Vec::new(),
        quote: None,
        counts: Vec::new(),
        tags: Default::default(),
        owner: None,
        rules: Default::default(),
    }))
}

/// Adds what feature level 8 introduced: addresses without secrets in events, old secrets of webhooks beside a new one,
/// and webhooks that their receiver ended.
async fn add_disabled_webhook(world: &mut World) {
    let (node, tenant) = (NodeId(1), TenantId::new("acme").unwrap());
    let webhook = |key: u8| Webhook {
        tenant: tenant.clone(),
        id: WebhookId::new("told").unwrap(),
        url: "https://hooks.example.com/T0/B0/key".to_owned(),
        key: Secret32([key; 32]),
        events: WebhookEvent::ALL.to_vec(),
        enabled: true,
        description: String::new(),
        created_at: TimestampMs(START_MS),
        created_by: "test".to_owned(),
        key_reference: String::new(),
        old_keys: Vec::new(),
        disabled: None,
    };
    for (key, overlap_ms) in [(1, None), (2, Some(limits::WEBHOOK_OVERLAP_MS_MAX))] {
        let webhook = Box::new(webhook(key));
        let put = Command::Record(RecordCommand::PutWebhook {
            webhook,
            keep_key: false,
            if_revision: None,
            overlap_ms,
        });
        world.command(1, put, Via::ApiKey).await;
    }
    let job = JobId::Webhook { tenant: tenant.clone(), webhook: webhook(1).id };
    let after = world.handle(1).state().singleton_jobs[&job].assigned_at;
    world.command(1, Command::AssignJob { job: job.clone(), node, after }, Via::Node(node)).await;
    let state = world.handle(1).state();
    let fence = state.singleton_jobs[&job].assigned_at;
    let record = &state.webhooks[&(tenant.clone(), webhook(1).id)];
    assert_eq!(record.value.old_keys.len(), 1);
    let (webhook, revision, why) = (webhook(1).id, record.revision, "answered HTTP 410".to_owned());
    let disable = Command::DisableWebhook { tenant, webhook, fence, revision, why };
    world.command(1, disable, Via::Node(node)).await;
}

/// Adds what feature level 9 introduced: several changes as one, the source of records, notes, and approvals.
async fn add_changes(world: &mut World) {
    let tenant = TenantId::new("acme").unwrap();
    let note = |id: &str| Note {
        tenant: tenant.clone(),
        id: RecordId::new(id).unwrap(),
        title: "Whom to ask".to_owned(),
        description: "The platform team".to_owned(),
        link: String::new(),
    };
    let restriction = ToolRestriction {
        tenant: tenant.clone(),
        id: RuleId::new("writes").unwrap(),
        tools: Glob::new("files__write").unwrap(),
        allowed_roles: vec![RoleId::new("admin").unwrap()],
        rate_limit: None,
        require_approval: true,
        description: String::new(),
        when: None,
        everyone: false,
        approvers: Default::default(),
        approval_ms: 0,
        observe: false,
    };
    let put = |record: AnyRecord| RecordWrite::Put { record: Box::new(record), if_revision: Some(0) };
    let writes = [put(note("kept").into()), put(note("gone").into()), put(restriction.into())];
    let delete = RecordWrite::Delete {
        kind: "note".to_owned(),
        tenant: tenant.clone(),
        name: "gone".to_owned(),
        if_revision: None,
    };
    for list in [writes.to_vec(), vec![delete]] {
        let list = list.into_iter().map(|write| RecordChange { write, signature: None }).collect();
        let source = Some(SourceId::new("repository").unwrap());
        world.command(1, Command::Change(Changes { source, take_over: false, list }), Via::ApiKey).await;
    }
    let state = world.handle(1).state();
    assert_eq!((state.plain.notes.len(), state.sources.len(), state.restrictions.len()), (1, 2, 1));
}

/// Replaces the fixture in `to` with one of the newest level.
async fn write(to: &Path) {
    let directory = tempfile::tempdir().unwrap();
    let mut world = World::new(1).await;
    world.snapshot_every = 20;
    world.keep = 1_000;
    world.directories.insert(1, directory.path().to_owned());
    // From the next feature level on a drop must be signed, which these tests do not do.
    world.level = limits::release_7::RETENTION;
    world.form().await;
    add_sealed_persons(&mut world).await;
    for number in 0..24 {
        world.command(1, principal(&format!("person-{number}")), Via::ApiKey).await;
    }
    let gone = PrincipalId::new("person-3").unwrap();
    let delete = Command::Record(RecordCommand::DeletePrincipal {
        tenant: TenantId::system(),
        principal: gone,
        if_revision: None,
    });
    world.command(1, delete, Via::ApiKey).await;
    world.command(1, Command::OpenIncarnation { node: NodeId(1) }, Via::Node(NodeId(1))).await;
    world.set(1, |settings| settings.leader_region = "eu".to_owned()).await;
    let mut days = RetentionDays::default();
    days.set(RetentionClass::Configuration, 400);
    world.command(1, Command::SetRetention { days, if_revision: None }, Via::ApiKey).await;
    retention::add_droppable_event(&mut world).await;
    retention::pass_retention_days(&mut world, 1).await;
    let due = retention::drop_due_payloads(&mut world).await;
    let dropped: u64 = due.iter().map(|due| u64::from(due.drop.dropped)).sum();
    assert!(dropped > 0);
    world.set(1, |settings| settings.feature_level = limits::FEATURE_LEVEL_MAX).await;
    crate::fixture_redating::add(&mut world).await;
    crate::fixture_compliance::add_history(&mut world).await;
    add_spending(&mut world).await;
    crate::fixture_upstreams::add(&mut world).await;
    crate::fixture_sinks::add(&mut world).await;
    add_disabled_webhook(&mut world).await;
    add_changes(&mut world).await;
    crate::fixture_logins::add_tokens(&mut world).await;
    crate::fixture_logins::add_people(&mut world).await;
    crate::fixture_listed::add(&mut world).await;
    crate::fixture_policy::add(&mut world).await;
    crate::fixture_interop::add(&mut world).await;
    crate::fixture_growth::add(&mut world).await;
    crate::fixture_analytics::add(&mut world).await;
    crate::fixture_console::add(&mut world).await;
    crate::fixture_protection::add(&mut world).await;
    crate::fixture_compliance::add(&mut world).await;
    crate::fixture_group_roles::add(&mut world).await;
    crate::fixture_identity::add(&mut world).await;
    crate::fixture_authority::add(&mut world).await;
    crate::fixture_delegation::add(&mut world).await;
    crate::fixture_succession::add(&mut world).await;
    crate::fixture_content::add(&mut world).await;
    crate::fixture_costs::add(&mut world).await;
    crate::fixture_infrastructure::add(&mut world).await;
    crate::fixture_models::add(&mut world).await;
    crate::fixture_sessions::add(&mut world).await;
    crate::fixture_held_calls::add(&mut world).await;
    crate::fixture_homes::add(&mut world).await;
    crate::fixture_runs::add(&mut world).await;
    crate::fixture_stops::add(&mut world).await;
    let index = world.tick(1).await;
    let handle = world.handle(1);
    handle.wait_applied(index, soon()).await.unwrap();
    retention::until("dropped", || handle.payloads_dropped() == dropped).await;
    retention::wait_until_closed(&world, 1).await;
    assert_present(&handle).await;
    let (digest, chain) = (handle.state_digest().digest, handle.state().chain);
    drop(handle);
    world.kill(1).await;
    let engine = loop {
        // A task of the stopped node may still hold the database for a moment.
        match SledEngine::open(directory.path().join("state")) {
            Ok(engine) => break engine,
            Err(_) => tokio::time::sleep(std::time::Duration::from_millis(50)).await,
        }
    };
    let rows = engine.scan(&[], &[0xff; 64], usize::MAX).unwrap();
    let rows: Vec<String> =
        rows.iter().map(|(key, value)| format!("{} {}\n", hex(key), hex(value))).collect();
    if to.exists() {
        std::fs::remove_dir_all(to).unwrap();
    }
    copy(&directory.path().join("log"), &to.join("log"));
    copy(&directory.path().join("segments"), &to.join("segments"));
    std::fs::write(to.join("rows.txt"), rows.concat()).unwrap();
    let text = format!("{index}\n{}\n{}\n{dropped}\n", hex(&digest.0), hex(&chain.hash.0));
    std::fs::write(to.join("state.txt"), text).unwrap();
}
