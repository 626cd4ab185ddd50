//! The specification's `oauth-providers.yaml` is applied as it stands. None of its providers is asked anything.

use super::office::has;
use crate::cluster::Cluster;

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../proto/files/tests/it/files/oauth-providers.yaml");
const VARIABLES: [(&str, &str); 6] = [
    ("AZURE_CLIENT_ID", "id"),
    ("AZURE_CLIENT_SECRET", "hunter2"),
    ("GITHUB_CLIENT_ID", "id"),
    ("GITHUB_CLIENT_SECRET", "hunter2"),
    ("LDAP_BIND_PASSWORD", "hunter2"),
    ("JWT_SECRET", "hunter2"),
];

pub async fn file_is_taken_once_somebody_can_go_on(cluster: &Cluster) {
    let admin = cluster.key("admin");
    let ctl =
        async |key: &str, words: &str| cluster.try_ctl(1, key, &words.split(' ').collect::<Vec<_>>()).await;
    let apply =
        async |key: &str| cluster.try_ctl_in(1, key, &["apply", "-f", FILE, "--wait"], &VARIABLES).await;
    has(apply(&admin).await.unwrap_err(), &["no administrator who can work", "--waive-mfa"]);
    ctl(&admin, "principal create pipeline --kind service").await.unwrap();
    ctl(&admin, "grant create --principal pipeline --role admin --waive-mfa").await.unwrap();
    let pipeline = ctl(&admin, "key create --principal pipeline --wait").await.unwrap()["key"]
        .as_str()
        .unwrap()
        .to_owned();
    let output = apply(&admin).await.unwrap();
    has(&output, &["AZURE_TENANT_ID"]);
    has(ctl(&admin, "principal list").await.unwrap_err(), &["MFA_REQUIRED"]);
    assert_eq!(apply(&pipeline).await.unwrap()["unchanged"], 5);
    has(ctl(&pipeline, "provider test azure_ad").await.unwrap_err(), &["{tenant}"]);
    let (exported, trail) =
        (ctl(&pipeline, "export").await.unwrap(), ctl(&pipeline, "audit query").await.unwrap());
    has(&exported, &["${CORPORATE_AD_BIND_PASSWORD}", "${DEFAULT_JWT_SECRET}"]);
    assert!(!format!("{output}{exported}{trail}").contains("hunter2"));
}
