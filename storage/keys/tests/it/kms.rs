//! Tests of AWS KMS against a simulated endpoint: wrong contexts, failures, other regions, and answers to other
//! requests.

use only1mcp_keys::{KeyContext, KeyError, KeyProvider as _, KeyRing, NewKey, Purpose, RingError};
use only1mcp_keys_test_support::moto::{Fault, Moto, Proxy, REGION, provider};
use only1mcp_storage::DataDirectory;

use crate::{context, other_contexts, owner};

/// Checks that an error contains neither the key nor the secret that signs requests.
fn assert_reveals_nothing(error: &KeyError, plain: &only1mcp_storage::Key32) {
    use base64::Engine as _;
    let text = format!("{error} {error:?}");
    let key = base64::engine::general_purpose::STANDARD.encode(plain.bytes());
    assert!(!text.contains(&key) && !text.contains("the-secret-of-the-test"), "{text}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_key_opens_only_for_its_context_despite_failures() {
    let moto = Moto::start().await;
    let proxy = Proxy::start(&moto).await;
    let arn = moto.key(REGION).await;
    let kms = provider(vec![proxy.place(REGION, &arn)]).await;
    let NewKey { plain, wrapped } = kms.generate(&context()).await.unwrap();
    assert_eq!(wrapped.key, arn);
    assert_eq!(kms.unwrap(&wrapped, &context()).await.unwrap(), plain);
    let again = kms.wrap(&plain, &context()).await.unwrap();
    assert_eq!(kms.unwrap(&again, &context()).await.unwrap(), plain);
    for other in other_contexts() {
        let error = kms.unwrap(&wrapped, &other).await.unwrap_err();
        assert!(matches!(error, KeyError::Wrong { .. }), "{other:?}: {error}");
    }
    let bad_days = [
        (Fault::Answers(400, "DisabledException"), false),
        (Fault::Answers(400, "AccessDeniedException"), false),
        (Fault::Answers(400, "KMSInvalidStateException"), false),
        (Fault::Answers(400, "ThrottlingException"), true),
        (Fault::Answers(500, "KMSInternalException"), true),
        (Fault::Answers(503, "ServiceUnavailable"), true),
        (Fault::Hangs, true),
        (Fault::Drops, true),
        (Fault::Garbage, true),
    ];
    for (fault, unavailable) in bad_days {
        proxy.set(fault.clone());
        for error in [kms.unwrap(&wrapped, &context()).await.err(), kms.wrap(&plain, &context()).await.err()]
        {
            let error = error.unwrap();
            assert_eq!(matches!(error, KeyError::Unavailable { .. }), unavailable, "{fault:?}: {error}");
            assert_eq!(matches!(error, KeyError::Refused { .. }), !unavailable, "{fault:?}: {error}");
            assert_reveals_nothing(&error, &plain);
        }
    }
    proxy.set(Fault::Throttles(1));
    assert_eq!(kms.unwrap(&wrapped, &context()).await.unwrap(), plain, "asked again");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn answer_for_another_key_is_refused() {
    let moto = Moto::start().await;
    let proxy = Proxy::start(&moto).await;
    let (arn, other) = (moto.key(REGION).await, moto.key(REGION).await);
    let kms = provider(vec![proxy.place(REGION, &arn)]).await;
    let others = provider(vec![proxy.place(REGION, &other)]).await;
    let wrapped = kms.generate(&context()).await.unwrap().wrapped;
    let theirs = others.generate(&context()).await.unwrap();
    let generated = proxy.passed.lock().last().unwrap().clone();
    others.unwrap(&theirs.wrapped, &context()).await.unwrap();
    let decrypted = proxy.passed.lock().last().unwrap().clone();
    proxy.set(Fault::Swaps(generated));
    assert!(matches!(kms.generate(&context()).await, Err(KeyError::Wrong { .. })));
    proxy.set(Fault::Swaps(decrypted));
    assert!(matches!(kms.unwrap(&wrapped, &context()).await, Err(KeyError::Wrong { .. })));
    // The KMS key is right, but the answer has another data key. The ring notices it.
    proxy.set(Fault::None);
    let directory = tempfile::tempdir().unwrap();
    let directory = DataDirectory::open(directory.path()).unwrap();
    let (ring, _) = KeyRing::create(&directory, &kms, &owner(), None, 1).await.unwrap();
    let own = kms.generate(&context()).await.unwrap();
    kms.unwrap(&own.wrapped, &context()).await.unwrap();
    let decrypted = proxy.passed.lock().last().unwrap().clone();
    proxy.set(Fault::Swaps(decrypted));
    let opened = ring.open(&kms).await;
    assert!(matches!(opened, Err(RingError::Key(KeyError::Wrong { .. }))), "{opened:?}");
    // No ring is created with a key that cannot be unwrapped.
    let fresh = tempfile::tempdir().unwrap();
    let fresh = DataDirectory::open(fresh.path()).unwrap();
    assert!(KeyRing::create(&fresh, &kms, &owner(), None, 1).await.is_err());
    assert!(KeyRing::read(&fresh).unwrap().is_none());
    proxy.set(Fault::None);
    ring.open(&kms).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn next_region_is_used_when_one_is_down() {
    let moto = Moto::start().await;
    let (first, second) = (Proxy::start(&moto).await, Proxy::start(&moto).await);
    let (here, there) = (moto.key(REGION).await, moto.key("eu-west-1").await);
    let kms = provider(vec![first.place(REGION, &here), second.place("eu-west-1", &there)]).await;
    let at_home = kms.generate(&context()).await.unwrap();
    assert_eq!(*second.asked.lock(), 0);
    first.set(Fault::Drops);
    let made = kms.generate(&context()).await.unwrap();
    assert_eq!(made.wrapped.key, there);
    assert_eq!(kms.unwrap(&made.wrapped, &context()).await.unwrap(), made.plain);
    // A key that exists in one region needs that region.
    let error = kms.unwrap(&at_home.wrapped, &context()).await.unwrap_err();
    assert!(matches!(error, KeyError::Unavailable { .. }), "{error}");
    second.set(Fault::Answers(400, "DisabledException"));
    let error = kms.generate(&context()).await.unwrap_err();
    assert!(matches!(error, KeyError::Unavailable { .. }), "one of them may come back: {error}");
    first.set(Fault::None);
    assert_eq!(kms.unwrap(&at_home.wrapped, &context()).await.unwrap(), at_home.plain);
    kms.generate(&context()).await.unwrap();
    let nowhere = provider(vec![second.place("us-east-1", "k")]).await;
    let error = nowhere.unwrap(&at_home.wrapped, &context()).await.unwrap_err();
    assert!(matches!(error, KeyError::Refused { .. }), "{error}");
}

/// A generation has a dedicated KMS key. Its deletion takes a week, during which it cannot be used.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn generations_kms_key_is_created_and_deleted_with_it() {
    let moto = Moto::start().await;
    let proxy = Proxy::start(&moto).await;
    let arn = moto.key(REGION).await;
    let kms = provider(vec![proxy.place(REGION, &arn)]).await;
    let directory = tempfile::tempdir().unwrap();
    let directory = DataDirectory::open(directory.path()).unwrap();
    let (mut ring, _) = KeyRing::create(&directory, &kms, &owner(), None, 1).await.unwrap();
    let key = |byte: u8| only1mcp_storage::Key32::take(&mut [byte; 32]);
    ring.keep_generation(&directory, &kms, (1, &key(1)), 2).await.unwrap();
    ring.keep_generation(&directory, &kms, (2, &key(2)), 3).await.unwrap();
    let uses = ring.uses();
    let own =
        |generation: &str| uses.iter().find(|(_, uses)| uses.as_slice() == [generation]).unwrap().0.clone();
    let (first, second) = (own("generation 1"), own("generation 2"));
    assert_eq!((uses.len(), uses[&arn].len()), (3, 2), "{uses:?}");
    let client = moto.client(REGION);
    let tags = client.list_resource_tags().key_id(&first).send().await.unwrap();
    let tagged = |name: &str| tags.tags().iter().any(|tag| tag.tag_key() == name);
    assert!(tagged("only1mcp:node") && tagged("only1mcp:ring"), "{tags:?}");

    let stolen = ring.clone();
    proxy.set(Fault::Answers(400, "AccessDeniedException"));
    assert!(ring.forget_generations(&directory, &kms, 2).await.is_err());
    let kept = KeyRing::read(&directory).unwrap().unwrap();
    assert!(
        kept.has_keys_to_destroy() && kept.uses().len() == 2,
        "it is to be done yet, by the next process too"
    );
    proxy.set(Fault::None);
    kept.open(&kms).await.unwrap();
    let mut ring = kept;
    ring.forget_generations(&directory, &kms, 2).await.unwrap();
    assert!(!KeyRing::read(&directory).unwrap().unwrap().has_keys_to_destroy());
    let now_ms = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as u64;
    let days = ring.destroyed_at_ms().saturating_sub(now_ms) / 3_600_000;
    assert!((6 * 24..=7 * 24).contains(&days), "{days} hours");
    let again = kms.destroy(&first).await.unwrap();
    assert!(again.abs_diff(ring.destroyed_at_ms()) < 600_000, "a repeated request returns the same date");
    let described = client.describe_key().key_id(&first).send().await.unwrap();
    assert_eq!(described.key_metadata().unwrap().key_state().unwrap().as_str(), "PendingDeletion");
    // This is KMS' answer for such a key; moto would still use it.
    proxy.set(Fault::Answers(400, "KMSInvalidStateException"));
    let refused = stolen.open(&kms).await.unwrap_err();
    assert!(matches!(&refused, RingError::Lacks { .. }) && refused.to_string().contains(&first), "{refused}");
    proxy.set(Fault::None);
    ring.open(&kms).await.unwrap();
    for never in [arn.as_str(), "alias/only1mcp"] {
        assert!(matches!(kms.destroy(never).await, Err(KeyError::Refused { .. })), "{never}");
    }
    let state = client.describe_key().key_id(&arn).send().await.unwrap();
    assert_eq!(state.key_metadata().unwrap().key_state().unwrap().as_str(), "Enabled");
    let state = client.describe_key().key_id(&second).send().await.unwrap();
    assert_eq!(state.key_metadata().unwrap().key_state().unwrap().as_str(), "Enabled");
}

/// A crash, a late answer or a failed write between creating the KMS key and storing the ring leaves an orphaned key.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_orphaned_kms_keys_are_deleted() {
    let moto = Moto::start().await;
    let proxy = Proxy::start(&moto).await;
    let arn = moto.key(REGION).await;
    let kms = provider(vec![proxy.place(REGION, &arn)]).await;
    let directory = tempfile::tempdir().unwrap();
    let directory = DataDirectory::open(directory.path()).unwrap();
    let (mut ring, keys) = KeyRing::create(&directory, &kms, &owner(), None, 1).await.unwrap();
    let key = |byte: u8| only1mcp_storage::Key32::take(&mut [byte; 32]);
    ring.keep_generation(&directory, &kms, (1, &key(1)), 2).await.unwrap();
    let named = ring.uses().into_keys().find(|name| *name != arn).unwrap();
    // Creates a key as an attempt does that ends before the ring is stored.
    let orphan = async |ring: [u8; 16], id: u32| {
        let context = KeyContext { ring, id, purpose: Purpose::Generation, ..context() };
        kms.make_dedicated_key(&context).await.unwrap().unwrap()
    };
    let (left, newer) = (orphan(keys.ring, 3).await, orphan(keys.ring, 4).await);
    let others = orphan([9; 16], 3).await;
    let client = moto.client(REGION);
    let state = async |key: &str| {
        let described = client.describe_key().key_id(key).send().await.unwrap();
        described.key_metadata().unwrap().key_state().unwrap().as_str().to_owned()
    };
    let sweep = async |ring: &KeyRing| {
        let made = ring.list_dedicated_keys(&kms).await?;
        Ok::<_, RingError>(ring.destroy_orphaned_keys(&kms, made).await?)
    };

    // Without the permissions only this operation fails, and nothing is deleted.
    proxy.set(Fault::Answers(400, "AccessDeniedException"));
    let refused = sweep(&ring).await.unwrap_err();
    assert!(matches!(refused, RingError::Key(KeyError::Refused { .. })), "{refused}");
    proxy.set(Fault::None);
    assert_eq!(state(&left).await, "Enabled");

    // A key for an id above this ring's newest one may belong to a newer copy of the ring.
    assert_eq!(sweep(&ring).await.unwrap(), Some(4));
    assert_eq!(state(&left).await, "PendingDeletion");
    for stays in [&newer, &others, &named, &arn] {
        assert_eq!(state(stays).await, "Enabled", "{stays}");
    }
    assert!(
        ring.list_dedicated_keys(&kms).await.unwrap().iter().all(|made| made.key != left),
        "a destroyed key is still listed"
    );
    ring.keep_generation(&directory, &kms, (2, &key(2)), 3).await.unwrap();
    assert_eq!(sweep(&ring).await.unwrap(), None);
    assert_eq!(state(&newer).await, "PendingDeletion");
    for stays in [&others, &named, &arn] {
        assert_eq!(state(stays).await, "Enabled", "{stays}");
    }
    assert_eq!(ring.open(&kms).await.unwrap().generations.len(), 2);
}
