//! Installs llama.cpp, a small language model for it, and the official SDKs of OpenAI and Anthropic.

use anyhow::{Context, Result};

use super::kit::Kit;
use super::{Peer, conda, python};
use crate::run::Cmd;

const PYTHON: &str = "models-python";
/// The SDKs, the clouds' libraries for credentials, and what the converter needs.
const PACKAGES: &str = "openai==3.77.0 anthropic==2.25.0 boto3==1.45.11 azure-identity==1.27.1 \
                        google-auth[requests]==2.63.7 gguf==0.19.0 huggingface_hub==2.9.0";
const SERVER: &str = "llama-server";
const SERVER_BUILD: &str = "9222";
const MODEL: &str = "HuggingFaceTB/SmolLM2-135M-Instruct";

/// Installs `bin/models-python`, which can import both SDKs, and the model `smollm/model.gguf`.
pub fn ensure_sdks_and_model(kit: &Kit) -> Result<Peer> {
    let python = python::environment(kit, PYTHON, PACKAGES)?.join("bin/python");
    kit.starter(PYTHON, &python, &[])?;
    kit.install("smollm", MODEL, |dir| {
        let script = dir.join("convert.py");
        std::fs::write(&script, include_str!("models.py")).context("cannot write the converter")?;
        Cmd::new(&python)
            .args([script])
            .args([MODEL])
            .args([dir.join("model.gguf")])
            .quiet()
            .context("cannot download and convert the model: is huggingface.co reachable?")
    })?;
    let origin = format!("PyPI, openai, with anthropic {}", python::version(&python, "anthropic")?);
    Ok(Peer { name: PYTHON, version: python::version(&python, "openai")?, origin })
}

/// Installs `bin/llama-server`.
pub fn ensure_server(kit: &Kit) -> Result<Peer> {
    let conda = conda::program().context("put micromamba on PATH")?;
    let bin = conda::install(kit, &conda, &format!("llama.cpp={SERVER_BUILD}=cpu*"), &[])?;
    kit.starter(SERVER, &bin.join(SERVER), &[])?;
    Ok(Peer { name: SERVER, version: SERVER_BUILD.to_owned(), origin: "conda-forge, llama.cpp".to_owned() })
}
