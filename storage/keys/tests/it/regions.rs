//! Tests of several regions. KMS refuses an ARN that names another region than its own.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use only1mcp_keys::{KeyProvider as _, KmsRegion, Purpose};
use only1mcp_keys_test_support::moto::{Fault, Moto, Proxy, REGION, provider};
use only1mcp_storage::Key32;

use crate::context;

const OTHER: &str = "eu-west-1";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn multi_region_key_uses_each_regions_arn() {
    let moto = Moto::start().await;
    let (first, second) = (Proxy::start(&moto).await, Proxy::start(&moto).await);
    let client = moto.client(REGION);
    let made = client.create_key().multi_region(true).send().await.unwrap();
    let here = made.key_metadata.unwrap().arn.unwrap();
    let id = here.rsplit('/').next().unwrap();
    client.replicate_key().key_id(id).replica_region(OTHER).send().await.unwrap();
    let there = here.replace(REGION, OTHER);
    // A configuration may name the key only once.
    let kms = provider(vec![first.place(REGION, &here), second.place(OTHER, &here)]).await;
    let at_home = kms.generate(&context()).await.unwrap();
    assert_eq!(at_home.wrapped.key, here);
    first.set(Fault::Drops);
    let made = kms.generate(&context()).await.unwrap();
    assert_eq!(made.wrapped.key, there);
    let wrapped = kms.wrap(&made.plain, &context()).await.unwrap();
    assert_eq!(wrapped.key, there);
    // A key wrapped in one region can be unwrapped in the other. The proxy answers instead of moto, which does not
    // support this.
    let opens = |wrapped_by: &str, plain: &Key32| {
        let answer = serde_json::json!({"KeyId": wrapped_by, "Plaintext": STANDARD.encode(plain.bytes())});
        Fault::Swaps(answer.to_string().into_bytes()).at("Decrypt")
    };
    second.set(opens(&there, &at_home.plain));
    assert_eq!(kms.unwrap(&at_home.wrapped, &context()).await.unwrap(), at_home.plain);
    first.set(opens(&here, &made.plain));
    second.set(Fault::Drops);
    assert_eq!(kms.unwrap(&wrapped, &context()).await.unwrap(), made.plain);
}

/// A region that is down cannot have created a key.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_dedicated_key_is_created_in_a_reachable_region() {
    let moto = Moto::start().await;
    let (first, second) = (Proxy::start(&moto).await, Proxy::start(&moto).await);
    let (here, there) = (moto.key(REGION).await, moto.key(OTHER).await);
    let places: Vec<KmsRegion> = vec![first.place(REGION, &here), second.place(OTHER, &there)];
    let kms = provider(places).await;
    let context = only1mcp_keys::KeyContext { purpose: Purpose::Generation, ..context() };
    first.set(Fault::Hangs);
    let made = kms.make_dedicated_key(&context).await.unwrap().unwrap();
    assert!(made.contains(OTHER), "{made}");
    assert_eq!((first.count("CreateKey"), second.count("CreateKey")), (0, 1));
    // A region that accepts the request without answering may have created a key, so no other region is used.
    first.set(Fault::LosesAnswer.at("CreateKey"));
    let lost = kms.make_dedicated_key(&context).await.unwrap_err();
    assert!(lost.may_exist, "{lost:?}");
    assert_eq!((first.count("CreateKey"), second.count("CreateKey")), (1, 1));
}
