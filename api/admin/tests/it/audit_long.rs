//! Verification and export of a trail that has several batches, and exports that resume.

use std::io::Cursor;

use bytes::Bytes;
use only1mcp_domain::audit::{ChainHead, ChainedEvent, Signers};
use only1mcp_domain::command::Command;
use only1mcp_domain::hex;
use only1mcp_domain::ids::{AuditIndex, Digest, NodeId};
use only1mcp_domain::model::NodeRole;
use only1mcp_proofs::exported::{ExportSigned, FORMAT, Head, Header, Line, Trailer, VerifyOptions, verify};
use only1mcp_proofs::{Origin, Pinned, SigningKey};
use only1mcp_proto::admin as pb;
use pb::export_audit_response::Part;

use crate::proofs::key;
use crate::world::World;

const EVENTS: u64 = 2_500;

fn by_node(world: &World, command: Command) {
    world.memory.apply(&crate::budgets::by_node(command)).outcome.unwrap();
}

async fn long_trail() -> World {
    trail_of(EVENTS).await
}

async fn trail_of(events: u64) -> World {
    let world = World::new().await;
    by_node(&world, Command::SetSigningKey { node: NodeId(1), key: key().public() });
    for _ in world.memory.state().chain.index.0..events {
        by_node(&world, Command::SetNodeRole { node: NodeId(1), role: NodeRole::Voter });
    }
    assert_eq!(world.memory.state().chain.index.0, events);
    world
}

#[tokio::test]
async fn extended_verification_finds_the_first_edit_in_any_batch() {
    const BATCH: u64 = 8_192;
    const LAST: u64 = BATCH + 100;
    let world = trail_of(LAST).await;
    let verify = async |from_index| {
        let request = pb::VerifyAuditRequest { from_index, to_index: 0 };
        let answer = world.audit(&world.root_key).verify_audit(request).await.unwrap().into_inner();
        (answer.valid, answer.fault_index, answer.events)
    };
    assert_eq!((verify(0).await, verify(BATCH).await), ((true, 0, LAST), (true, 0, 101)));
    for index in [LAST, BATCH + 2, BATCH + 1, BATCH, 1] {
        world.memory.tamper(index as usize - 1);
        assert_eq!(verify(0).await, (false, index, index - 1));
    }
}

async fn export(
    world: &World,
    key: &str,
    tenant: &str,
    token: &[u8],
) -> Result<Vec<pb::ExportAuditResponse>, tonic::Status> {
    let resume_token = Bytes::copy_from_slice(token);
    let request = pb::ExportAuditRequest { tenant: tenant.into(), resume_token, ..Default::default() };
    let mut stream = world.audit(key).export_audit(request).await?.into_inner();
    let mut messages = Vec::new();
    while let Some(message) = stream.message().await? {
        messages.push(message);
    }
    Ok(messages)
}

fn line(message: &pb::ExportAuditResponse) -> String {
    let digest = |bytes: &[u8]| Digest(bytes.try_into().unwrap());
    let line = match message.part.clone().unwrap() {
        Part::Header(header) => serde_json::to_string(&Header {
            format: FORMAT.into(),
            cluster_id: hex::encode(&header.cluster_id),
            tenant: header.tenant,
            start: Head::of(ChainHead {
                index: AuditIndex(header.start_index),
                hash: digest(&header.start_hash),
            }),
            end_index: header.end_index,
            log_time_ms: header.log_time_ms,
            epoch: header.epoch,
            frontier: Vec::new(),
        }),
        Part::Record(record) => {
            let event = record.sealed.unwrap();
            let (index, bytes) = (AuditIndex(event.index), event.canonical.to_vec());
            let event =
                ChainedEvent { index, bytes, digest: digest(&event.digest), hash: digest(&event.hash) };
            serde_json::to_string(&Line::of(&event, None, None))
        }
        Part::Signature(last) => {
            let signed = ExportSigned {
                node: last.node,
                key: hex::encode(&last.key),
                signature: hex::encode(&last.signature),
            };
            serde_json::to_string(&Trailer { signed, checkpoint: None })
        }
    };
    line.unwrap() + "\n"
}

#[tokio::test]
async fn export_has_a_checkpoint_although_the_chain_grows_meanwhile() {
    let world = long_trail().await;
    let request = pb::ExportAuditRequest { tenant: "*".into(), ..Default::default() };
    let mut stream = world.audit(&world.root_key).export_audit(request).await.unwrap().into_inner();
    let mut checkpoint = String::new();
    while let Some(message) = stream.message().await.unwrap() {
        match message.part.unwrap() {
            Part::Record(record) if record.sealed.as_ref().unwrap().index == 1 => {
                by_node(&world, Command::SetNodeRole { node: NodeId(1), role: NodeRole::Voter });
            }
            Part::Signature(last) => checkpoint = last.checkpoint,
            Part::Header(_) | Part::Record(_) => {}
        }
    }
    assert_eq!(checkpoint.lines().nth(1), Some(EVENTS.to_string().as_str()), "{checkpoint}");
}

#[tokio::test]
async fn extended_resumed_export_is_one_signed_file() {
    let world = long_trail().await;
    let first = export(&world, &world.root_key, "*", b"").await.unwrap();
    let with_token: Vec<usize> = (0..first.len()).filter(|at| !first[*at].resume_token.is_empty()).collect();
    assert_eq!(with_token, [1_024, 2_048, EVENTS as usize]);
    by_node(&world, Command::SetNodeRole { node: NodeId(1), role: NodeRole::Voter });

    let signers = Signers([(NodeId(1), Some(key().public()))].into());
    let keys = Pinned { origin: Origin { cluster: Digest([9; 32]), epoch: 1 }, index: 0, signers };
    let asked = VerifyOptions { keys: Some(keys), ..VerifyOptions::default() };
    for sent in [2_048, EVENTS as usize] {
        let rest = export(&world, &world.root_key, "*", &first[sent].resume_token).await.unwrap();
        assert!(matches!(&rest[0].part, Some(Part::Header(header)) if header.resumed_after == sent as u64));
        assert_eq!(line(&rest[0]), line(&first[0]));
        let file: String = first[..=sent].iter().chain(&rest[1..]).map(line).collect();
        let report = verify(Cursor::new(file), &asked).unwrap();
        assert_eq!((report.events, report.exported_by), (EVENTS, Some(1)));
    }
    let recorded = world.memory.audit_reads.lock()[1].clone();
    assert_eq!((recorded.asked.as_str(), recorded.events), ("index 2049 to 2500", 452));
}

#[tokio::test]
async fn token_resumes_only_its_own_export() {
    let world = long_trail().await;
    let (root, admin) = (world.root_key.as_str(), world.key("acme/admin"));
    let token = export(&world, root, "other", b"").await.unwrap()[2_048].resume_token.to_vec();
    let refusal = async |key, tenant, token: &[u8]| export(&world, key, tenant, token).await.unwrap_err();
    assert!(refusal(admin, "", &token).await.message().contains("another tenant"));
    assert_eq!(refusal(admin, "other", &token).await.code(), tonic::Code::PermissionDenied);
    let mut edited = token.clone();
    edited[token.len() - 5] ^= 1;
    for damaged in [&edited[..], &token[..40]] {
        assert!(refusal(root, "other", damaged).await.message().contains("not signed"));
    }
    export(&world, root, "other", &token).await.unwrap();
    by_node(&world, Command::SetSigningKey { node: NodeId(1), key: SigningKey::from_seed([4; 32]).public() });
    assert!(refusal(root, "other", &token).await.message().contains("not signed by a current member"));
}
