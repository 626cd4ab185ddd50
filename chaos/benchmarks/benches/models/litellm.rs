//! LiteLLM's proxy for comparison: one worker with a master key and a price. It has no database, so no budget or spend log.

use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::json;

use super::namespace::LoopbackOnly;
use super::prompt::MODEL;
use crate::common::{Guard, pick_ports, program};

pub const KEY: &str = "sk-only-for-this-benchmark-on-loopback";
/// The first start compiles its modules.
const READY: Duration = Duration::from_secs(300);
const SETTINGS: [(&str, &str); 5] = [
    ("LITELLM_MODE", "PRODUCTION"),
    ("LITELLM_LOG", "ERROR"),
    ("LITELLM_LOCAL_MODEL_COST_MAP", "True"),
    // Its default limits are below the number of open streams.
    ("AIOHTTP_CONNECTOR_LIMIT", "100000"),
    ("AIOHTTP_CONNECTOR_LIMIT_PER_HOST", "100000"),
];

pub async fn start(_: &LoopbackOnly, directory: &Path, provider: SocketAddr) -> (SocketAddr, Guard) {
    let (home, config, log) =
        (directory.join("home"), directory.join("litellm.yaml"), directory.join("litellm.log"));
    std::fs::create_dir(&home).unwrap();
    let deployment = json!({
        "model": format!("openai/{MODEL}"),
        "api_base": format!("http://{provider}/v1"),
        "api_key": "unused",
        "input_cost_per_token": 0.0001,
        "output_cost_per_token": 0.001,
    });
    let settings = json!({
        "model_list": [{"model_name": MODEL, "litellm_params": deployment}],
        "general_settings": {"master_key": KEY},
    });
    std::fs::write(&config, settings.to_string()).unwrap();
    let address = SocketAddr::from(([127, 0, 0, 1], pick_ports(1)));
    let mut process = Guard::start(
        Command::new(program("litellm"))
            .args(["--host", "127.0.0.1", "--port", &address.port().to_string(), "--config"])
            .arg(config)
            .env_clear()
            .env("HOME", &home)
            .envs(SETTINGS)
            .current_dir(&home)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(std::fs::File::create(&log).unwrap()),
    );
    let until = Instant::now() + READY;
    while tokio::net::TcpStream::connect(address).await.is_err() {
        let is_starting = !process.ended() && Instant::now() < until;
        assert!(is_starting, "LiteLLM does not start: {}", std::fs::read_to_string(&log).unwrap());
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    (address, process)
}
