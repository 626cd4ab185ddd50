//! The digests of a call cannot be guessed from the trail, and can be checked by whoever holds the values.

use aws_lc_rs::digest::{SHA3_256, digest};
use serde_json::json;

use crate::cluster::{Cluster, eventually};
use crate::mail_addresses::{create_caller, in_acme};

pub async fn digests_are_keyed_and_checkable_until_erasure(cluster: &Cluster) {
    let [id, _, key] = create_caller(cluster, "pin.holder@example.com").await;
    let arguments = json!({"text": "4711"});
    let exchange = cluster.client(2, &key).await.call_until_sealed("demo__echo", arguments.clone()).await;
    let call = exchange.receipt().unwrap().call;
    let events =
        async || in_acme(cluster, &format!("audit query --where call={call}")).await.unwrap().to_string();
    eventually("the call has ended", async || events().await.contains("result_digest")).await;
    let mut result = exchange.answer["result"].clone();
    result.as_object_mut().unwrap().remove("_meta");
    let recorded = events().await;
    for value in [&arguments, &result] {
        let plain: String = digest(&SHA3_256, value.to_string().as_bytes())
            .as_ref()
            .iter()
            .map(|byte| format!("{byte:02x}"))
            .collect();
        assert!(recorded.contains("argument_digest") && !recorded.contains(&plain), "{recorded}");
    }

    let file = cluster.path("value.json");
    let check = async |key: &str, option: &str, text: String| {
        std::fs::write(&file, text).unwrap();
        let args = ["audit", "check", "--tenant", "acme", "--call", &call, option, file.to_str().unwrap()];
        cluster.try_ctl(3, key, &args).await
    };
    let admin = cluster.key("admin");
    assert_eq!(check(&admin, "--arguments", format!("{arguments:#}\n")).await.unwrap()["matches"], true);
    assert_eq!(check(&admin, "--result", result.to_string()).await.unwrap()["matches"], true);
    for option in ["--arguments", "--result"] {
        let refused = check(&admin, option, json!({"text": "4712"}).to_string()).await.unwrap_err();
        assert!(refused.contains("DIGEST_DIFFERS"), "{refused}");
    }
    let refused = check(&key, "--arguments", arguments.to_string()).await.unwrap_err();
    assert!(refused.contains("NO_PERMISSION"), "{refused}");

    in_acme(cluster, &format!("subject erase {id} --wait")).await.unwrap();
    let refused = check(&admin, "--arguments", arguments.to_string()).await.unwrap_err();
    assert!(refused.contains("DIGEST_KEY_UNAVAILABLE") && refused.contains("erased"), "{refused}");
}
