//! Tests of the Statements service and port: closing, reading and proving statements, through the real `apply`.

use std::sync::atomic::Ordering;

use only1mcp_admin::NodeStatements;
use only1mcp_chargeback::Statement;
use only1mcp_cluster::{StatementFormat, StatementsPort as _};
use only1mcp_domain::audit::{Signers, decode};
use only1mcp_domain::cost::CostRecord;
use only1mcp_domain::hex;
use only1mcp_domain::ids::{Digest, NodeId, TenantId};
use only1mcp_domain::limits::STATEMENT_TEMPLATE_BYTES_MAX;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proofs::{Origin, Pinned};
use only1mcp_proto::{admin as pb, model as m};
use only1mcp_statements::StatementProof;
use pb::statements_client::StatementsClient;
use pb::statements_response::Part;
use tonic::{Response, Status, Streaming};

use crate::cost_repair_world::{self, Books};
use crate::costs::{DAY_MS, call};
use crate::world::{Api, World, code};

/// The start of December 2026, the month before the world's own.
pub const DECEMBER: u64 = 20_788 * DAY_MS;

type Answer = Result<(m::ClosedMonth, Vec<pb::RenderedStatement>), Status>;

/// A world in which each of the cost centers spent one dollar in December.
pub async fn world(cost_centers: &[&str]) -> World {
    let world = World::new().await;
    for (part, cost_center) in (0..).zip(cost_centers) {
        let mut record = CostRecord {
            log_time: TimestampMs(DECEMBER),
            part,
            ..call(1, 0, "ann", "files__read", 1_000_000_000_000)
        };
        record.cost.as_mut().unwrap().cost_center = (*cost_center).to_owned();
        world.memory.put_cost(record);
    }
    world
}

fn client(world: &World) -> StatementsClient<Api> {
    StatementsClient::new(world.api(Some(world.key("acme/admin"))))
}

async fn collect(response: Result<Response<Streaming<pb::StatementsResponse>>, Status>) -> Answer {
    let (mut stream, mut month, mut statements) = (response?.into_inner(), None, Vec::new());
    while let Some(message) = stream.message().await? {
        match message.part.unwrap() {
            Part::RecordsRead(_) => {}
            Part::Month(sent) => month = Some(sent),
            Part::Statement(statement) => statements.push(statement),
        }
    }
    Ok((month.unwrap(), statements))
}

pub async fn close(world: &World, month: &str) -> Answer {
    collect(
        client(world).close_month(pb::CloseMonthRequest { tenant: String::new(), month: month.into() }).await,
    )
    .await
}

fn december(formats: &[pb::StatementFormat]) -> pb::GetStatementsRequest {
    let formats = formats.iter().map(|format| *format as i32).collect();
    pb::GetStatementsRequest { month: "2026-12".into(), formats, ..Default::default() }
}

async fn get(world: &World, request: pb::GetStatementsRequest) -> Answer {
    collect(client(world).get_statements(request).await).await
}

async fn configure(world: &World, policy: m::StatementPolicy) -> Result<(), Status> {
    let kind =
        Some(m::plain_record::Kind::StatementPolicy(m::StatementPolicy { id: "default".into(), ..policy }));
    let record = Some(pb::Record { kind: Some(pb::record::Kind::Plain(m::PlainRecord { kind })) });
    let request = pb::ApplyRequest {
        records: vec![pb::WantedRecord { record, ..Default::default() }],
        ..Default::default()
    };
    world.records(world.key("acme/admin")).apply(request).await.map(drop)
}

fn pinned() -> Pinned {
    let signers = Signers([(NodeId(1), Some(crate::proofs::key().public()))].into());
    Pinned { origin: Origin { cluster: Digest([9; 32]), epoch: 1 }, index: 0, signers }
}

fn issued(world: &World) -> Vec<String> {
    let events = world.memory.events().into_iter().map(|event| decode(&event.bytes).unwrap());
    events.filter(|event| event.action == "statement.issue").map(|event| event.resource.id).collect()
}

#[tokio::test]
async fn closed_month_keeps_its_documents_whatever_changes_later() {
    let world = world(&["sales", "", "research"]).await;
    // It is stored in parts, which must not split a character.
    let template = format!("{{{{total}}}} {}", "é\n".repeat(10_000));
    configure(&world, m::StatementPolicy { markup_percent: "50".into(), template, ..Default::default() })
        .await
        .unwrap();
    let request = || december(&[pb::StatementFormat::Html]);
    assert_eq!(code(&get(&world, request()).await.unwrap_err()), "MONTH_OPEN");
    let (preview, drafts) = collect(client(&world).preview_month(request()).await).await.unwrap();
    assert_eq!((&*preview.total, &*drafts[0].files[0].name), ("4.50", "acme-2026-12-0001-draft.html"));
    assert!(issued(&world).is_empty());

    let closed = close(&world, "last-month").await.unwrap();
    assert_eq!((&*closed.0.total, &*closed.0.cost_usd), ("4.50", "3"));
    let first = get(&world, request()).await.unwrap().1.remove(0).files.remove(0);
    assert_eq!(first.content, drafts[0].files[0].content);
    configure(&world, m::StatementPolicy::default()).await.unwrap();
    assert_eq!(close(&world, "2026-12").await.unwrap(), closed);
    assert_eq!(get(&world, request()).await.unwrap().1[0].files[0], first);
    assert_eq!(issued(&world), ["2026-12-0001", "2026-12-0002", "2026-12-0003"]);
    assert_eq!(
        code(&collect(client(&world).preview_month(request()).await).await.unwrap_err()),
        "MONTH_CLOSED"
    );

    for (cost_center, position) in [("research", 0), ("sales", 1), ("", 2)] {
        let request = pb::GetStatementsRequest { cost_center: Some(cost_center.into()), ..december(&[]) };
        assert_eq!(get(&world, request).await.unwrap().1, [closed.1[position].clone()]);
    }
    for (cost_center, position) in [(Some("legal".to_owned()), 0), (None, 4), (None, u32::MAX)] {
        let missing = get(&world, pb::GetStatementsRequest { cost_center, position, ..december(&[]) }).await;
        assert_eq!(code(&missing.unwrap_err()), "NOT_FOUND");
    }
}

#[tokio::test]
async fn refund_of_a_closed_month_is_credited_once_in_the_open_one() {
    let books = Books(world(&["research", "sales"]).await);
    let policy = m::StatementPolicy { markup_percent: "50".into(), ..Default::default() };
    configure(&books.0, policy).await.unwrap();
    let closed = close(&books.0, "2026-12").await.unwrap();
    configure(&books.0, m::StatementPolicy::default()).await.unwrap();
    for records in [2, 0] {
        let refund = cost_repair_world::request(pb::CostRepair::Refund, &[]);
        let refund = pb::RepairCostsRequest { from_ms: DECEMBER, to_ms: DECEMBER + DAY_MS, ..refund };
        assert_eq!(books.send(refund).await.unwrap().posted.unwrap().records, records);
    }
    assert_eq!(get(&books.0, december(&[])).await.unwrap(), closed);
    let january = pb::GetStatementsRequest { month: "2027-01".into(), ..Default::default() };
    let (open, _) = collect(client(&books.0).preview_month(january).await).await.unwrap();
    assert_eq!((&*open.total, &*open.cost_usd), ("-3.00", "-2"));
}

#[tokio::test]
async fn only_an_unchanged_document_verifies() {
    use pb::StatementFormat::{Csv, Html, Pdf};
    let world = world(&["research", "sales"]).await;
    configure(&world, m::StatementPolicy { template: "{{total}}".into(), ..Default::default() })
        .await
        .unwrap();
    close(&world, "2026-12").await.unwrap();
    let statements = get(&world, december(&[Csv, Html, Pdf])).await.unwrap().1;
    let (proof, documents) = statements[0].files.split_last().unwrap();
    let proof = StatementProof::parse(std::str::from_utf8(&proof.content).unwrap()).unwrap();
    let check = |proof: &StatementProof, file: &[u8]| {
        proof
            .verify(file, &pinned(), &[])
            .map(|verified| verified.statement.total)
            .map_err(|error| error.code)
    };
    for document in documents {
        assert_eq!(check(&proof, &document.content), Ok("1.00".to_owned()));
        let mut changed = document.content.to_vec();
        changed[document.content.len() / 2] ^= 1;
        assert_eq!(check(&proof, &changed), Err("STATEMENT_EDITED"));
    }
    assert_eq!(check(&proof, &statements[1].files[0].content), Err("STATEMENT_EDITED"));

    let cheaper = String::from_utf8_lossy(&documents[1].content).replace("1.00", "0.10");
    let template = StatementProof { template: "0.10".into(), ..proof.clone() };
    assert_eq!(check(&template, cheaper.as_bytes()), Err("STATEMENT_EDITED"));
    let mut event = proof.clone();
    event.event.bytes =
        proof.event.bytes.as_ref().map(|bytes| bytes.replace(&hex::encode(b"1.00"), &hex::encode(b"0.10")));
    assert_eq!(check(&event, cheaper.as_bytes()), Err("EDITED"));
    event.event.bytes = None;
    assert_eq!(check(&event, &documents[1].content), Err("NOT_A_STATEMENT"));
}

#[tokio::test]
async fn interrupted_closing_continues_with_its_first_terms() {
    let names: Vec<String> = (0..700).map(|number| format!("center {number:03}")).collect();
    let world = world(&names.iter().map(String::as_str).collect::<Vec<_>>()).await;
    let policy =
        m::StatementPolicy { markup_percent: "10".into(), note: "\"".repeat(1_000), ..Default::default() };
    configure(&world, policy).await.unwrap();
    world.memory.lose_answer.store(true, Ordering::SeqCst);
    assert_eq!(code(&close(&world, "2026-12").await.unwrap_err()), "OUTCOME_UNKNOWN");
    assert!((1..700).contains(&issued(&world).len()));
    assert_eq!(code(&get(&world, december(&[])).await.unwrap_err()), "MONTH_OPEN");

    configure(&world, m::StatementPolicy::default()).await.unwrap();
    // Two callers continue at once.
    let (one, other) = tokio::join!(close(&world, "2026-12"), close(&world, "2026-12"));
    let (month, statements) = one.unwrap();
    assert_eq!(month, other.unwrap().0);
    assert_eq!((&*month.total, &*month.issued_usd, month.part_sizes.len()), ("770.00", "700", 2));
    let statements: Vec<Statement> =
        statements.iter().map(|one| Statement::parse(&one.content).unwrap()).collect();
    assert!(statements.iter().zip(&names).all(|(one, name)| one.cost_center == *name && one.total == "1.10"));
    assert_eq!(issued(&world), statements.into_iter().map(|one| one.number).collect::<Vec<_>>());
}

#[tokio::test]
async fn port_closes_the_open_months_in_order_and_renders() {
    let world = world(&["research"]).await;
    let (port, acme) = (NodeStatements::new(world.ports.clone()), TenantId::new("acme").unwrap());
    assert_eq!(port.close_month(&acme, "2026-10").await.unwrap().statements, 0);
    assert_eq!(code(&close(&world, "2026-12").await.unwrap_err()), "MONTH_OUT_OF_ORDER");
    for _ in 0..2 {
        assert_eq!(port.close_month(&acme, "2026-12").await.unwrap().statements, 1);
    }
    assert_eq!(world.memory.state().closed_months(&acme).count(), 3);
    let early = port.close_month(&acme, "2027-01").await.unwrap_err();
    assert_eq!(early.code, "MONTH_NOT_ENDED");
    let document = port.render(&acme, "2026-12", 1, StatementFormat::Csv).await.unwrap();
    assert_eq!((&*document.total, &*document.proof_file_name), ("USD 1.00", "acme-2026-12-0001.proof.json"));
    StatementProof::parse(&document.proof).unwrap().verify(&document.content, &pinned(), &[]).unwrap();
}

#[tokio::test]
async fn policy_is_checked_when_it_is_written() {
    let world = world(&[]).await;
    let longest = "x".repeat(STATEMENT_TEMPLATE_BYTES_MAX);
    type Field = fn(&mut m::StatementPolicy) -> &mut String;
    let cases: [(Field, &str, &str); 6] = [
        (|policy| &mut policy.zone, "Europe/Berlin", "Mars/Olympus"),
        (|policy| &mut policy.currency, "EUR", "euro"),
        (|policy| &mut policy.markup_percent, "1000", "1000.0001"),
        (|policy| &mut policy.markup_percent, "0.0001", "0.00001"),
        (|policy| &mut policy.template, "{{total}}", "{{totl}}"),
        (|policy| &mut policy.template, &longest, &format!("{longest}x")),
    ];
    for (field, good, bad) in cases {
        let mut policy = m::StatementPolicy::default();
        *field(&mut policy) = good.to_owned();
        configure(&world, policy.clone()).await.unwrap();
        *field(&mut policy) = bad.to_owned();
        assert_eq!(code(&configure(&world, policy).await.unwrap_err()), "INVALID");
    }
}
