//! Tests of creating KMS keys: KMS does not know the key yet, its answer was lost, or it refused.

use only1mcp_keys::{AwsKms, KeyProvider as _, KeyRing};
use only1mcp_keys_test_support::moto::{Fault, Moto, Proxy, REGION, SETTLES_IN, provider};
use only1mcp_storage::{DataDirectory, Key32};
use tempfile::TempDir;

use crate::owner;

const SETTLES_MS: u64 = SETTLES_IN.as_millis() as u64;

/// Returns when the tests began, by the KMS' clock. Units: milliseconds since the epoch.
fn began_ms() -> u64 {
    static BEGAN_MS: std::sync::LazyLock<u64> =
        std::sync::LazyLock::new(|| std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as u64);
    *BEGAN_MS
}

fn key(byte: u8) -> Key32 {
    Key32::take(&mut [byte; 32])
}

/// A ring under a KMS key, with a proxy between it and the KMS.
struct Bench {
    moto: Moto,
    proxy: Proxy,
    kms: AwsKms,
    arn: String,
    directory: DataDirectory,
    _root: TempDir,
}

impl Bench {
    async fn start() -> Self {
        let moto = Moto::start().await;
        let proxy = Proxy::start(&moto).await;
        let arn = moto.key(REGION).await;
        let kms = provider(vec![proxy.place(REGION, &arn)]).await;
        let root = tempfile::tempdir().unwrap();
        let directory = DataDirectory::open(root.path()).unwrap();
        KeyRing::create(&directory, &kms, &owner(), None, began_ms()).await.unwrap();
        Self { moto, proxy, kms, arn, directory, _root: root }
    }

    /// Reads the ring, as a new process does.
    fn ring(&self) -> KeyRing {
        KeyRing::read(&self.directory).unwrap().unwrap()
    }

    async fn keep(&self, generation: u32, now_ms: u64) -> Result<(), String> {
        let kept =
            self.ring().keep_generation(&self.directory, &self.kms, (generation, &key(1)), now_ms).await;
        kept.map_err(|error| error.to_string())
    }

    /// Lists all keys except the one that wraps data keys, with their states.
    async fn made(&self) -> Vec<(String, String)> {
        let client = self.moto.client(REGION);
        let listed = client.list_keys().send().await.unwrap();
        let mut made = Vec::new();
        for arn in listed.keys().iter().filter_map(|key| key.key_arn()).filter(|arn| *arn != self.arn) {
            let state = client.describe_key().key_id(arn).send().await.unwrap();
            let state = state.key_metadata().unwrap().key_state().unwrap().as_str().to_owned();
            made.push((arn.to_owned(), state));
        }
        made
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unusable_new_key_is_retried_and_not_replaced() {
    let bench = Bench::start().await;
    let refusals =
        ["NotFoundException", "KMSInvalidStateException", "AccessDeniedException", "DisabledException"];
    let faults = refusals.map(|code| Fault::Answers(400, code)).into_iter();
    for fault in faults.chain([Fault::Drops, Fault::Answers(400, "ThrottlingException")]) {
        for operation in ["Encrypt", "Decrypt"] {
            bench.proxy.set(fault.clone().at(operation));
            let error = bench.keep(1, began_ms()).await.unwrap_err();
            let made = bench.made().await;
            assert!(made.len() == 1 && made[0].1 == "Enabled", "{fault:?} of {operation}: {made:?}, {error}");
        }
    }
    // The search for orphaned keys leaves it alone.
    bench.proxy.set(Fault::None);
    let ring = bench.ring();
    let found = ring.list_dedicated_keys(&bench.kms).await.unwrap();
    assert_eq!(found.len(), 1);
    ring.destroy_orphaned_keys(&bench.kms, found).await.unwrap();
    bench.keep(1, began_ms()).await.unwrap();
    assert_eq!(bench.proxy.count("CreateKey"), 1);
    let ring = bench.ring();
    assert_eq!(ring.open(&bench.kms).await.unwrap().generations, [(1, key(1))].into());
    assert!(ring.uses().contains_key(&bench.made().await[0].0));
    let text = String::from_utf8(bench.directory.key_ring().unwrap().unwrap()).unwrap();
    assert!(!text.contains("making"), "older programs read it: {text}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn key_with_a_lost_answer_is_found_by_its_tags() {
    let bench = Bench::start().await;
    bench.proxy.set(Fault::LosesAnswer.at("CreateKey"));
    bench.keep(1, began_ms()).await.unwrap_err();
    assert_eq!(bench.made().await.len(), 1);
    // It is not listed yet.
    bench.proxy.set(Fault::Answers(200, "none").at("ListKeys"));
    let error = bench.keep(1, began_ms() + SETTLES_MS - 1).await.unwrap_err();
    assert!(error.contains("is looked for"), "{error}");
    assert_eq!(bench.proxy.count("CreateKey"), 1);
    bench.proxy.set(Fault::None);
    bench.keep(1, began_ms() + SETTLES_MS - 1).await.unwrap();
    assert_eq!((bench.proxy.count("CreateKey"), bench.made().await.len()), (1, 1));

    // A key that is still not listed after the settling time was never created.
    bench.proxy.set(Fault::Drops.at("CreateKey"));
    bench.keep(2, began_ms()).await.unwrap_err();
    bench.proxy.set(Fault::None);
    bench.keep(2, began_ms() + SETTLES_MS - 1).await.unwrap_err();
    assert_eq!(bench.made().await.len(), 1);
    bench.keep(2, began_ms() + SETTLES_MS).await.unwrap();
    assert_eq!(bench.made().await.len(), 2);
    assert_eq!(bench.ring().open(&bench.kms).await.unwrap().generations.len(), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refused_key_creation_can_be_retried_at_once() {
    let bench = Bench::start().await;
    let refusals =
        [(400, "AccessDeniedException"), (400, "ThrottlingException"), (500, "KMSInternalException")];
    for (status, code) in refusals {
        bench.proxy.set(Fault::Answers(status, code).at("CreateKey"));
        let asked = bench.proxy.count("CreateKey");
        let error = bench.keep(1, began_ms()).await.unwrap_err();
        assert!(error.contains(code), "{error}");
        assert_eq!(error.contains("allow kms:CreateKey"), code == "AccessDeniedException", "{error}");
        assert_eq!(bench.proxy.count("CreateKey"), asked + 1, "no second request by itself");
    }
    assert!(bench.made().await.is_empty());
    bench.proxy.set(Fault::None);
    bench.keep(1, began_ms()).await.unwrap();
    assert_eq!(bench.made().await.len(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deleted_new_key_is_replaced_after_the_settling_time() {
    let bench = Bench::start().await;
    bench.proxy.set(Fault::unknown_key().at("Encrypt"));
    bench.keep(1, began_ms()).await.unwrap_err();
    let first = bench.made().await[0].0.clone();
    let id = first.rsplit('/').next().unwrap();
    bench.moto.client(REGION).schedule_key_deletion().key_id(id).send().await.unwrap();
    let sure_ms = began_ms() + 12 * SETTLES_MS;
    bench.keep(1, sure_ms - 1).await.unwrap_err();
    bench.keep(1, sure_ms - 1).await.unwrap_err();
    assert_eq!(bench.made().await.len(), 1);
    bench.keep(1, sure_ms).await.unwrap_err();
    bench.proxy.set(Fault::None);
    bench.keep(1, sure_ms).await.unwrap();
    let made = bench.made().await;
    assert!(made.len() == 2 && !bench.ring().uses().contains_key(&first), "{made:?}");
}

/// A generation may be replaced right after it was stored. KMS may not know its key yet when the key has to be deleted.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unknown_new_key_is_deleted_later() {
    let bench = Bench::start().await;
    bench.keep(1, began_ms()).await.unwrap();
    let first = bench.made().await[0].0.clone();
    bench.proxy.set(Fault::unknown_key().at("ScheduleKeyDeletion"));
    bench.keep(1, began_ms()).await.unwrap();
    let mut ring = bench.ring();
    assert!(
        ring.has_keys_to_destroy() && ring.forget_generations(&bench.directory, &bench.kms, 0).await.is_err()
    );
    bench.proxy.set(Fault::None);
    ring.forget_generations(&bench.directory, &bench.kms, 0).await.unwrap();
    let made = bench.made().await;
    let state = |arn: &str| made.iter().find(|(made, _)| made == arn).unwrap().1.clone();
    assert!(made.len() == 2 && state(&first) == "PendingDeletion", "{made:?}");
    assert!(!bench.ring().has_keys_to_destroy());
    // Repeating it does no harm, because the deletion is already scheduled.
    assert!(bench.kms.destroy(&first).await.unwrap() > 0);
}

/// If a generation were given up because its key could not be unwrapped for a moment, all persons' names would be lost.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rewrap_keeps_generations_while_kms_is_unavailable() {
    let bench = Bench::start().await;
    bench.keep(1, began_ms()).await.unwrap();
    let mut ring = bench.ring();
    let mut opened = ring.open(&bench.kms).await.unwrap();
    opened.generations.clear();
    // After the data key and the key for names.
    let late = Fault::After(2, Box::new(Fault::Answers(400, "ThrottlingException")));
    bench.proxy.set(late.at("Decrypt"));
    assert!(ring.rewrap(&bench.directory, &opened, &bench.kms, None, began_ms()).await.is_err());
    // The same holds while KMS does not know the new key yet.
    bench.proxy.set(Fault::After(2, Box::new(Fault::unknown_key())).at("Decrypt"));
    let new_ms = began_ms() + SETTLES_MS - 1;
    assert!(ring.rewrap(&bench.directory, &opened, &bench.kms, None, new_ms).await.is_err());
    bench.proxy.set(Fault::None);
    ring.rewrap(&bench.directory, &opened, &bench.kms, None, began_ms()).await.unwrap();
    assert_eq!(bench.ring().open(&bench.kms).await.unwrap().generations, [(1, key(1))].into());
    assert_eq!(bench.made().await.len(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_recovery_keeps_a_generation_whose_key_is_denied() {
    let bench = Bench::start().await;
    let recovered = bench.ring().open(&bench.kms).await.unwrap();
    bench.keep(1, began_ms()).await.unwrap();
    // The data key and the key for names come first.
    bench.proxy.set(Fault::After(2, Box::new(Fault::Answers(400, "AccessDeniedException"))).at("Decrypt"));
    let settled_ms = began_ms() + SETTLES_MS;
    let error =
        bench.ring().rewrap(&bench.directory, &recovered, &bench.kms, None, settled_ms).await.unwrap_err();
    assert!(error.to_string().contains("exists, but does not unwrap"), "{error}");
    bench.proxy.set(Fault::None);
    assert_eq!(bench.ring().open(&bench.kms).await.unwrap().generations, [(1, key(1))].into());
}
