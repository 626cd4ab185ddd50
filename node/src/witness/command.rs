//! The command line of `only1mcp witness`.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::Context as _;
use clap::Args;
use only1mcp_node_protocols::witness::{Serving, Store, router};
use only1mcp_proofs::{Pinned, Witness};
use tokio::net::TcpListener;
use tokio::sync::Mutex;

use crate::serve::signals;

/// Run a witness: an independent process that stores the audit chain's last checkpoint and rejects forks and
/// rollbacks.
#[derive(Args, Debug)]
pub struct WitnessArgs {
    /// The directory for the witness's key and signed checkpoints; created if missing.
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// Its name: a unique URL without scheme.
    #[arg(long, value_name = "NAME")]
    name: String,
    /// The keys of a cluster whose checkpoints it signs, as `only1mcp ctl audit keys` writes them. May be repeated.
    #[arg(long, value_name = "FILE", required = true)]
    keys: Vec<PathBuf>,
    /// The address for plain HTTP. Outside a trusted network, put a TLS proxy in front.
    #[arg(long, default_value = "127.0.0.1:9450")]
    listen: SocketAddr,
    /// Exit when standard input closes, so that the witness does not outlive its parent process.
    #[arg(long, hide = true)]
    until_stdin_closes: bool,
}

/// Prints its address and public key, and serves until shutdown.
pub async fn run(args: WitnessArgs) -> anyhow::Result<ExitCode> {
    let mut logs = Vec::new();
    for path in &args.keys {
        let text = only1mcp_text::read(path)?;
        logs.push(Pinned::parse(&text).with_context(|| path.display().to_string())?);
    }
    let (store, key) = Store::open(&args.dir)?;
    let witness = Witness::new(args.name, key, logs);
    let verifier = witness.verifier();
    anyhow::ensure!(
        verifier.to_string().parse().is_ok_and(|parsed: only1mcp_proofs::VerifierKey| parsed == verifier),
        "the name is empty, or has spaces or a plus sign"
    );
    let listener =
        TcpListener::bind(args.listen).await.with_context(|| format!("cannot listen on {}", args.listen))?;
    println!("http://{}", listener.local_addr()?);
    println!("{verifier}");
    let serving = Arc::new(Serving { witness, store: Mutex::new(store) });
    let ended = async move {
        if args.until_stdin_closes { signals::ended_or_stdin_closed().await } else { signals::ended().await }
    };
    axum::serve(listener, router(serving)).with_graceful_shutdown(ended).await?;
    Ok(ExitCode::SUCCESS)
}
