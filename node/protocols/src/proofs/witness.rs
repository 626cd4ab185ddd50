//! Sends checkpoints to the configured witnesses for their signatures. Source: C2SP tlog-witness.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::Context as _;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Incoming;
use hyper::{Request, Response};
use only1mcp_config::WitnessConfig;
use only1mcp_consensus::Tree;
use only1mcp_domain::ids::Digest;
use only1mcp_domain::limits;
use only1mcp_proofs::{NoteSignature, VerifierKey, base64};
use parking_lot::Mutex;
use tokio::time::Duration;

use super::gather::{GatherTimeouts, gather};
use super::record::Complete;
use super::witness_answer::{WitnessAnswer, WitnessRequest};

/// How long to wait for the witnesses, which are all asked at once. P3's bound is ten seconds: an event that just
/// missed a checkpoint waits for the rest of that round and for the next one, which is 7.5 s if a node and every
/// witness hang.
const PATIENCE: GatherTimeouts = GatherTimeouts { each: Duration::from_secs(2), rest: Duration::ZERO };
/// The maximum number of requests to one witness for one checkpoint. A witness may first answer with the size it has.
const ATTEMPTS: usize = 2;

struct ConfiguredWitness {
    url: String,
    key: VerifierKey,
    /// The witness signed a different history, and the alarm was raised.
    forked: AtomicBool,
}

/// Raises an alarm for the operators.
pub type Alarm = Box<dyn Fn(String) + Send + Sync>;

/// Sends one HTTP request, without following redirects.
pub type WitnessClient =
    Box<dyn Fn(Request<Full<Bytes>>) -> BoxFuture<'static, Result<Response<Incoming>, String>> + Send + Sync>;

pub struct Witnesses {
    client: WitnessClient,
    known: Vec<ConfiguredWitness>,
    /// The size that each witness signed last, as far as this node knows, by its URL.
    sizes: Mutex<BTreeMap<String, u64>>,
    alarm: Alarm,
}

impl Witnesses {
    pub fn new(client: WitnessClient, configured: &[WitnessConfig], alarm: Alarm) -> anyhow::Result<Self> {
        let known = configured.iter().map(|witness| {
            let key = witness.key.parse::<VerifierKey>().map_err(anyhow::Error::msg);
            let url = witness.url.trim_end_matches('/').to_owned();
            let key = key.with_context(|| format!("witnesses: {url}"))?;
            Ok(ConfiguredWitness { key, url, forked: AtomicBool::new(false) })
        });
        let known = known.collect::<anyhow::Result<_>>()?;
        Ok(Self { client, known, sizes: Mutex::default(), alarm })
    }

    /// Adds the witnesses' signatures to the note. A witness that does not sign is logged and delays nothing.
    pub async fn sign(&self, tree: &Tree, complete: &mut Complete) {
        let path = |old, size| tree.consistency(old, size).map_err(anyhow::Error::from);
        let signed = self.ask_all(|witness| self.ask_one(witness, path, complete)).await;
        complete.note.signatures.extend(signed);
    }

    /// Raises one alarm for each fork. The alarm is an audit event itself, and so leads to the next checkpoint.
    fn forked(&self, witness: &ConfiguredWitness, size: u64) {
        if witness.forked.swap(true, Ordering::Relaxed) {
            return;
        }
        let name = &witness.key.name;
        tracing::error!(
            code = "WITNESS_FORK",
            witness = name,
            size,
            "a witness has signed a different history"
        );
        (self.alarm)(format!(
            "witness {name} has signed another past of the audit chain than this one of {size} events"
        ));
    }

    /// Asks all witnesses. Returns the signatures in the order of the configuration.
    async fn ask_all<'a, F: Future<Output = anyhow::Result<NoteSignature>>>(
        &'a self,
        ask: impl Fn(&'a ConfiguredWitness) -> F,
    ) -> Vec<NoteSignature> {
        let asked = self.known.iter().enumerate().map(|(place, witness)| {
            let answer = ask(witness);
            async move { Some((place, answer.await)) }
        });
        let mut answers: BTreeMap<usize, _> = gather(asked, PATIENCE, |_| false).await.into_iter().collect();
        let signed = self.known.iter().enumerate().filter_map(|(place, witness)| {
            let name = &witness.key.name;
            match answers.remove(&place) {
                Some(Ok(signature)) => return Some(signature),
                Some(Err(error)) => {
                    let error = format!("{error:#}");
                    tracing::warn!(code = "WITNESS", witness = name, error, "a witness did not sign");
                }
                None => tracing::warn!(code = "WITNESS", witness = name, "a witness does not answer"),
            }
            None
        });
        signed.collect()
    }

    /// Asks one witness for its signature. `path` returns the proof that the tree of the second size continues that of
    /// the first.
    async fn ask_one(
        &self,
        witness: &ConfiguredWitness,
        path: impl Fn(u64, u64) -> anyhow::Result<Vec<Digest>>,
        complete: &Complete,
    ) -> anyhow::Result<NoteSignature> {
        let size = complete.checkpoint.tree.size;
        let sizes = || self.sizes.lock();
        for _ in 0..ATTEMPTS {
            // A witness that is asked with size 0 answers with the size it has.
            let old = sizes().get(&witness.url).copied().filter(|old| *old <= size).unwrap_or(0);
            let path = if old == 0 { Vec::new() } else { path(old, size)? };
            let (status, body) = self.ask(witness, old, &path, complete).await?;
            if status == 200 {
                sizes().insert(witness.url.clone(), size);
            }
            match (WitnessRequest { key: &witness.key, text: &complete.note.text, size, old })
                .interpret(status, &body)
            {
                WitnessAnswer::Signed(signature) => {
                    witness.forked.store(false, Ordering::Relaxed);
                    return Ok(signature);
                }
                WitnessAnswer::MovedTo(last) => {
                    sizes().insert(witness.url.clone(), last);
                    anyhow::ensure!(
                        last <= size,
                        "it has signed {last} events, which is more than the {size} there are"
                    );
                }
                WitnessAnswer::Forked => {
                    self.forked(witness, size);
                    anyhow::bail!("it has signed a different history (WITNESS_FORK)");
                }
                WitnessAnswer::Refused(why) => anyhow::bail!(why),
            }
        }
        anyhow::bail!("it has signed another checkpoint meanwhile")
    }

    async fn ask(
        &self,
        witness: &ConfiguredWitness,
        old: u64,
        path: &[Digest],
        complete: &Complete,
    ) -> anyhow::Result<(u16, String)> {
        let path: String = path.iter().map(|hash| base64(&hash.0) + "\n").collect();
        let body = format!("old {old}\n{path}\n{}", complete.note);
        let request =
            Request::post(format!("{}/add-checkpoint", witness.url)).body(Full::new(Bytes::from(body)))?;
        let answer = (self.client)(request).await.map_err(anyhow::Error::msg)?;
        let status = answer.status().as_u16();
        let body = Limited::new(answer.into_body(), limits::NOTE_BYTES_MAX).collect().await;
        let body = body.map_err(|error| anyhow::anyhow!("{error}"))?.to_bytes();
        Ok((status, String::from_utf8_lossy(&body).into_owned()))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use only1mcp_domain::audit::Signers;
    use only1mcp_domain::audit::merkle::{self, TreeHead};
    use only1mcp_domain::ids::{AuditIndex, NodeId, PublicKey};
    use only1mcp_outbound::Outbound;
    use only1mcp_proofs::{Checkpoint, KeyType, Note, Origin, Pinned, SigningKey, Witness};
    use tokio::net::TcpListener;
    use tokio::sync::Barrier;

    use super::*;
    use crate::witness::{Serving, Store, router};

    fn witness_client(outbound: Outbound) -> WitnessClient {
        Box::new(move |request| {
            let outbound = outbound.clone();
            Box::pin(async move { outbound.send(request).await.map_err(|error| error.to_string()) })
        })
    }

    /// The witnesses answer only after all were asked, so asking them one at a time would fail.
    #[tokio::test(start_paused = true)]
    async fn hanging_witness_delays_no_other() {
        let known = ["hangs", "first", "second"].map(|name| {
            let key = VerifierKey { name: name.into(), of: KeyType::Cosignature, key: PublicKey([1; 32]) };
            WitnessConfig { url: format!("http://{name}"), key: key.to_string() }
        });
        let outside = Outbound::new(Duration::from_secs(1), &[]);
        let witnesses = Witnesses::new(witness_client(outside), &known, Box::new(drop)).unwrap();
        let all_asked = Barrier::new(known.len());
        let answer = async |name: &str| {
            all_asked.wait().await;
            if name == "hangs" {
                std::future::pending::<()>().await;
            }
            Ok(NoteSignature { name: name.to_owned(), id: [0; 4], bytes: vec![1] })
        };
        let signed = witnesses.ask_all(|witness| answer(&witness.key.name));
        let names: Vec<String> = signed.await.into_iter().map(|signature| signature.name).collect();
        assert_eq!(names, ["first", "second"]);
    }

    const ORIGIN: Origin = Origin { cluster: Digest([7; 32]), epoch: 1 };

    fn node_key() -> SigningKey {
        SigningKey::from_seed([5; 32])
    }

    /// A checkpoint of one event, signed by the only node. A different `past` gives a different event.
    fn checkpoint(past: u8) -> Complete {
        let root = merkle::leaf(AuditIndex(1), Digest([past; 32]));
        let checkpoint =
            Checkpoint { origin: ORIGIN, tree: TreeHead { size: 1, root }, chain: Digest([past; 32]) };
        let text = checkpoint.text();
        let signature = NoteSignature::ed25519(&ORIGIN.to_string(), &node_key(), &text);
        Complete { checkpoint, note: Note { text, signatures: vec![signature] } }
    }

    /// A real witness on loopback. It works as long as the returned directory exists.
    async fn witness(name: &str) -> (WitnessConfig, tempfile::TempDir) {
        let directory = tempfile::tempdir().unwrap();
        let (store, key) = Store::open(directory.path()).unwrap();
        let signers = Signers([(NodeId(1), Some(node_key().public()))].into_iter().collect());
        let witness = Witness::new(name.to_owned(), key, vec![Pinned { origin: ORIGIN, index: 0, signers }]);
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (url, key) =
            (format!("http://{}", listener.local_addr().unwrap()), witness.verifier().to_string());
        let serving = Arc::new(Serving { witness, store: tokio::sync::Mutex::new(store) });
        tokio::spawn(async move { axum::serve(listener, router(serving)).await });
        (WitnessConfig { url, key }, directory)
    }

    #[tokio::test]
    async fn fork_raises_one_alarm_and_other_witnesses_sign() {
        let ((first, _one), (second, _two)) = (witness("first").await, witness("second").await);
        let alarms = Arc::new(Mutex::new(Vec::new()));
        let of = |configured: &[WitnessConfig]| {
            let (raised, outside) = (alarms.clone(), Outbound::new(Duration::from_secs(5), &[]));
            let alarm = Box::new(move |what| raised.lock().push(what));
            Witnesses::new(witness_client(outside), configured, alarm).unwrap()
        };
        let names = async |witnesses: &Witnesses, complete: &Complete| -> Vec<String> {
            let signed =
                witnesses.ask_all(|witness| witnesses.ask_one(witness, |_, _| Ok(Vec::new()), complete));
            signed.await.into_iter().map(|signature| signature.name).collect()
        };
        assert_eq!(names(&of(std::slice::from_ref(&first)), &checkpoint(1)).await, ["first"]);
        let both = of(&[first, second]);
        for _ in 0..2 {
            assert_eq!(names(&both, &checkpoint(2)).await, ["second"]);
            let raised = alarms.lock().clone();
            assert!(
                raised.len() == 1 && raised[0].contains("witness first has signed another past"),
                "{raised:?}"
            );
        }
    }
}
