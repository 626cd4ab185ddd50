//! Providers in the clouds and behind a translating proxy. The scripts in `peers/clouds/` start their own node and mocks, in a
//! network namespace that has only loopback.

use crate::cluster::BINARY;
use crate::peers::{self, peer};

async fn run_isolated(script: &str) {
    let script = format!("{}/tests/it/peers/clouds/{script}", env!("CARGO_MANIFEST_DIR"));
    let (python, kit) = (peer("models-python").display().to_string(), peers::kit().display().to_string());
    let isolation =
        "--dev-bind / / --proc /proc --unshare-user --unshare-net --unshare-pid --die-with-parent";
    let args: Vec<&str> = isolation.split(' ').chain([&python, "-B", &script, BINARY, &kit]).collect();
    peers::succeed("bwrap", &args).await;
}

#[tokio::test]
async fn extended_clouds_get_the_same_requests_as_from_their_sdks() {
    run_isolated("compare.py").await;
}

#[tokio::test]
async fn extended_litellm_translates_behind_the_gateway() {
    run_isolated("translate.py").await;
}
