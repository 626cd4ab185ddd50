//! Tests of a chain whose signers were lost twice: it was first restored from a backup, and later recovered without its
//! majority. Checkpoints of each epoch verify with the keys from before the first loss. Checkpoints of a history that
//! was lost are refused.

use only1mcp_domain::audit::merkle::{self, Complete, TreeHead, leaf};
use only1mcp_domain::audit::{self, AuditEvent, ChainHead, ChainedEvent, EventOutcome};
use only1mcp_domain::hex;
use only1mcp_domain::ids::{Digest, PublicKey};

use super::forged_tests::{All, Case, ORIGIN, export, key, lines, note, system};
use super::tests::event;
use crate::{Bundle, CONSISTENCY_FORMAT, Checkpoint, Consistency, Origin, PROOF_FORMAT};

const RESTORED: Origin = Origin { cluster: Digest([8; 32]), epoch: 2 };
const ALONE: Origin = Origin { epoch: 3, ..RESTORED };
/// Nodes of the second epoch, each with the number of its test key.
const FOURTH: (u64, u8) = (1_001, 4);
const FIFTH: (u64, u8) = (1_002, 5);
const EVENTS: u64 = 12;

/// A falsification of an event.
type Falsify = fn(u64, &mut AuditEvent);

fn content(number: u64) -> AuditEvent {
    let plain = event(number);
    let public = |of: u8| key(of).public().to_string();
    let signer = |(node, of): (u64, u8)| (format!("signer {node}"), public(of));
    let keyed = |(node, of): (u64, u8), mut details: Vec<(String, String)>| {
        details.push(("signing_key".to_owned(), public(of)));
        AuditEvent { details, ..system(plain.clone(), "node.set_signing_key", node) }
    };
    let begins = |action: &str, details: &[(&str, String)], signer: (String, String)| {
        let details = details.iter().map(|(name, value)| ((*name).to_owned(), value.clone()));
        AuditEvent { details: details.chain([signer]).collect(), ..system(plain.clone(), action, 0) }
    };
    match number {
        // No checkpoint covers this event: the node was lost together with the others.
        4 => keyed((3, 3), (1..=3_u8).map(|node| signer((node.into(), node))).collect()),
        6 => {
            let details = [
                ("epoch", "2".to_owned()),
                ("epoch_before", "1".to_owned()),
                ("cluster_id", RESTORED.cluster.to_string()),
                ("cluster_id_before", ORIGIN.cluster.to_string()),
            ];
            begins("cluster.restore", &details, (format!("signer {}", FOURTH.0), "none".to_owned()))
        }
        7 => keyed(FOURTH, vec![signer(FOURTH)]),
        9 => keyed(FIFTH, vec![signer(FOURTH), signer(FIFTH)]),
        10 => {
            let details = [("epoch", "3".to_owned()), ("epoch_before", "2".to_owned())];
            begins("cluster.recover_unsafe", &details, signer(FIFTH))
        }
        _ => plain,
    }
}

struct Chain(Vec<ChainedEvent>);

impl Chain {
    fn new(falsify: Falsify) -> Self {
        let mut head = ChainHead::default();
        let events = (1..=EVENTS).map(|number| {
            let mut event = content(number);
            falsify(number, &mut event);
            head.append(audit::encode(&event))
        });
        Self(events.collect())
    }

    fn at(&self, index: u64) -> &ChainedEvent {
        &self.0[usize::try_from(index).unwrap() - 1]
    }

    fn tree(&self) -> All {
        let mut complete = Complete::default();
        self.0.iter().for_each(|event| complete.push(leaf(event.index, event.digest)));
        All(complete)
    }

    fn signed(&self, origin: Origin, size: u64, keys: &[u8]) -> String {
        let tree = TreeHead { size, root: merkle::root(&mut self.tree(), size).unwrap() };
        note(&Checkpoint { origin, tree, chain: self.at(size).hash }, keys)
    }

    /// Exports the chain, signed by the node that is left at the end.
    fn export(&self, checkpoint: Option<String>) -> Vec<String> {
        export(&self.0, ALONE, ("*", FIFTH.0, FIFTH.1), checkpoint, |_| true)
    }

    fn proof(&self, index: u64, checkpoint: String) -> String {
        let event = self.at(index);
        let path = merkle::prove_inclusion(&mut self.tree(), index - 1, EVENTS).unwrap();
        let bundle = Bundle {
            format: PROOF_FORMAT.into(),
            index,
            previous: self.at(index - 1).hash.to_string(),
            digest: event.digest.to_string(),
            hash: event.hash.to_string(),
            bytes: Some(hex::encode(&event.bytes)),
            checkpoint,
            path: path.iter().map(ToString::to_string).collect(),
        };
        serde_json::to_string(&bundle).unwrap()
    }

    fn consistency(&self, (old, size): (String, u64), new: String) -> String {
        let path = merkle::prove_consistency(&mut self.tree(), size, EVENTS).unwrap();
        let path = path.iter().map(ToString::to_string).collect();
        serde_json::to_string(&Consistency { format: CONSISTENCY_FORMAT.into(), old, new, path }).unwrap()
    }
}

pub(super) fn cases() -> Vec<Case> {
    let chain = Chain::new(|_, _| {});
    // The lost history: from event 5 on it differs from the one that the backup led to.
    let lost_history = Chain::new(|number, event| {
        if number >= 5 {
            event.action = "something else".to_owned();
        }
    });
    let (first, last) = (chain.signed(ORIGIN, 3, &[1, 2]), chain.signed(ALONE, EVENTS, &[5]));
    let good = chain.export(Some(last.clone()));
    let name = |name: &str| format!("epochs: {name}");
    let of =
        |what: &str, code, note: String| Case::of("export", &name(what), code, lines(&good)).checkpoint(note);
    let falsified = |what: &str, code, falsify: Falsify| {
        let chain = Chain::new(falsify);
        let note = chain.signed(RESTORED, 8, &[4]);
        Case::of("export", &name(what), code, lines(&chain.export(None))).checkpoint(note)
    };
    let proof =
        |what: &str, code, note: &str| Case::of("proof", &name(what), code, chain.proof(8, note.to_owned()));
    let both = |what: &str, code, old: String, size: u64| {
        Case::of("consistency", &name(what), code, chain.consistency((old, size), last.clone()))
    };
    vec![
        Case::of("export", &name("sound"), "", lines(&good)),
        of("sound, to a checkpoint of each", "", first.clone()).checkpoint(chain.signed(RESTORED, 8, &[4])),
        of("sound, to the last of the first", "", chain.signed(ORIGIN, 5, &[1, 2])),
        of("rolled back", "ROLLED_BACK", lost_history.signed(ORIGIN, 8, &[1, 2])),
        of("rolled back, by one", "ROLLED_BACK", lost_history.signed(ORIGIN, 6, &[1, 2])),
        of("rolled back in the second", "ROLLED_BACK", lost_history.signed(RESTORED, 11, &[4])),
        of("a forged past", "QUORUM_MISSING", lost_history.signed(ORIGIN, 8, &[1])),
        of("forked before the second began", "FORKED", lost_history.signed(ORIGIN, 5, &[1, 2])),
        of("rewritten, to a receipt", "FORKED", first.clone()).receipt(lost_history.at(5)),
        of("signed by the lost nodes", "QUORUM_MISSING", chain.signed(RESTORED, 8, &[1, 2, 3])),
        of("signed by a node that joined later", "QUORUM_MISSING", chain.signed(RESTORED, 8, &[5])),
        of("signed before the second began", "OTHER_CLUSTER", chain.signed(RESTORED, 5, &[4])),
        of("signed before the third began", "OTHER_EPOCH", chain.signed(ALONE, 9, &[5])),
        falsified("sound, to the second alone", "", |_, _| {}),
        falsified("an epoch whose first event failed", "OTHER_CLUSTER", |number, event| {
            if number == 6 {
                event.outcome = EventOutcome::Failure;
            }
        }),
        falsified("an epoch that a tenant began", "OTHER_CLUSTER", |number, event| {
            if number == 6 {
                event.tenant = only1mcp_domain::ids::TenantId::new("acme").unwrap();
            }
        }),
        falsified("an epoch that does not follow the last", "OTHER_CLUSTER", |number, event| {
            if number == 6 {
                event.details.iter_mut().filter(|(name, _)| name == "epoch_before").for_each(|(_, value)| {
                    *value = "2".to_owned();
                });
            }
        }),
        proof("sound", "", &last).led_by(&good),
        proof("no export leads to the epoch", "OTHER_CLUSTER", &last),
        proof("signed by other nodes", "QUORUM_MISSING", &chain.signed(ALONE, EVENTS, &[4])).led_by(&good),
        both("from the first to the third", "", first.clone(), 3).led_by(&good),
        both("no export leads to the epoch", "OTHER_CLUSTER", first.clone(), 3),
        both("rolled back", "ROLLED_BACK", lost_history.signed(ORIGIN, 8, &[1, 2]), 8).led_by(&good),
        both("forked", "CONSISTENCY_INVALID", lost_history.signed(ORIGIN, 5, &[1, 2]), 5).led_by(&good),
    ]
}

#[test]
fn the_report_lists_where_epochs_began() {
    let chain = Chain::new(|_, _| {});
    let signers =
        [1, 2].map(|node| (only1mcp_domain::ids::NodeId(u64::from(node)), Some(key(node).public())));
    let signers: std::collections::BTreeMap<_, Option<PublicKey>> = signers.into();
    let keys = crate::Pinned { origin: ORIGIN, index: 0, signers: audit::Signers(signers) };
    let asked = super::VerifyOptions { keys: Some(keys), ..super::VerifyOptions::default() };
    let report = super::verify(std::io::Cursor::new(lines(&chain.export(None))), &asked).unwrap();
    assert_eq!(report.followed.unwrap().epochs(), [(6, RESTORED), (10, ALONE)]);
}
