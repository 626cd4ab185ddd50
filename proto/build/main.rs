//! Compiles the `.proto` files with protox, so that a build needs no `protoc`.

mod markers;
mod rust_names;
mod services;
mod write_paths;

use std::path::PathBuf;

use prost::Message as _;

/// Messages with secrets. Their `Debug` is written by hand in `src/redacted.rs` and leaves the secrets out.
const SECRET: &[&str] = &[
    ".envoy.service.auth.v3.HeaderValue",
    ".envoy.service.auth.v3.HttpRequest",
    ".only1mcp.admin.v1.CreateBackupResponse",
    ".only1mcp.admin.v1.CreateJoinTokenResponse",
    ".only1mcp.admin.v1.CreateKeyResponse",
    ".only1mcp.admin.v1.ExportSubjectResponse",
    ".only1mcp.admin.v1.GetApprovalResponse",
    ".only1mcp.admin.v1.ListDataAccessRequest",
    ".only1mcp.admin.v1.PutWebhookResponse",
    ".only1mcp.admin.v1.RecordDifference",
    ".only1mcp.admin.v1.RecordedContent",
    ".only1mcp.admin.v1.ResetCredentialResponse",
    ".only1mcp.admin.v1.RotateKeyResponse",
    ".only1mcp.admin.v1.RunAsResponse",
    ".only1mcp.admin.v1.Webhook",
    ".only1mcp.log.v1.FormCluster",
    ".only1mcp.log.v1.MetaRow",
    ".only1mcp.log.v1.ArchiveKey",
    ".only1mcp.log.v1.RotateArchiveKey",
    ".only1mcp.log.v1.OldWebhookKey",
    ".only1mcp.log.v1.Payload",
    ".only1mcp.log.v1.Renewal",
    ".only1mcp.log.v1.ResetCredential",
    ".only1mcp.log.v1.Restored",
    ".only1mcp.log.v1.StoredApiKey",
    ".only1mcp.log.v1.StoredJoinToken",
    ".only1mcp.log.v1.StoredWebhook",
    ".only1mcp.model.v1.Checker",
    ".only1mcp.model.v1.Confidential",
    ".only1mcp.model.v1.Credential",
    ".only1mcp.model.v1.EnvironmentVariable",
    ".only1mcp.model.v1.HeaderSecret",
    ".only1mcp.model.v1.HttpTransport",
    ".only1mcp.model.v1.InspectionExemption",
    ".only1mcp.model.v1.LoginPolicy",
    ".only1mcp.model.v1.Provider",
    ".only1mcp.model.v1.Sender",
    ".only1mcp.model.v1.Sink",
    ".only1mcp.model.v1.StdioTransport",
    ".only1mcp.model.v1.UpstreamOauth",
    ".only1mcp.model.v1.Upstream",
    ".only1mcp.model.v1.UpstreamTls",
    ".only1mcp.peer.v1.FetchGenerationResponse",
    ".only1mcp.peer.v1.ForwardMcpRequest",
    ".only1mcp.peer.v1.Header",
    ".only1mcp.peer.v1.InstallSnapshotRequest",
    ".only1mcp.peer.v1.JoinRequest",
    ".only1mcp.peer.v1.ProposeRequest",
    ".only1mcp.peer.v1.SnapshotPart",
    ".only1mcp.snapshot.v1.Row",
];

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let root = PathBuf::from(std::env::var("CARGO_MANIFEST_DIR")?).join("proto");
    let out = PathBuf::from(std::env::var("OUT_DIR")?);
    println!("cargo:rerun-if-changed=proto");
    let mut files = Vec::new();
    for entry in std::fs::read_dir(&root)? {
        let path = entry?.path();
        if path.extension().is_some_and(|e| e == "proto") {
            files.push(path);
        }
    }
    files.sort();
    let mut set = protox::compile(&files, [&root])?;
    std::fs::write(out.join("markers.rs"), markers::take(&mut set)?)?;
    let mut embedded = set.clone();
    // Nodes and `ctl` decode these at startup. Most of that time would go to source positions without a comment.
    for info in embedded.file.iter_mut().filter_map(|file| file.source_code_info.as_mut()) {
        info.location.retain(|at| {
            at.leading_comments.is_some()
                || at.trailing_comments.is_some()
                || !at.leading_detached_comments.is_empty()
        });
    }
    std::fs::write(out.join("descriptors.bin"), embedded.encode_to_vec())?;
    let constants = write_paths::constant(&set);
    rust_names::rename(&mut set);
    let tonic = tonic_prost_build::configure().service_generator();
    let services = services::Services { tonic, constants, rpc_names: Vec::new() };
    prost_build::Config::new()
        .service_generator(Box::new(services))
        .bytes(["."])
        .btree_map(["."])
        .boxed(".only1mcp.log.v1.Record.kind.admission")
        .boxed(".only1mcp.log.v1.Record.kind.refusal")
        .boxed(".only1mcp.log.v1.Record.kind.delivered")
        .boxed(".only1mcp.log.v1.Provision.what.user")
        .boxed(".only1mcp.model.v1.PlainRecord.kind.provider")
        .boxed(".only1mcp.model.v1.PlainRecord.kind.sink")
        .boxed(".only1mcp.log.v1.Actor.conditions_met")
        .boxed(".only1mcp.model.v1.AccessOffer.issued_by")
        .boxed(".only1mcp.model.v1.ApiKeyInfo.terms")
        .boxed(".only1mcp.model.v1.SelfService.run")
        .boxed(".only1mcp.model.v1.Credential.issued_by")
        .boxed(".only1mcp.model.v1.Credential.open_invitation")
        .boxed(".only1mcp.model.v1.Credential.accepted_invitation")
        .boxed(".only1mcp.model.v1.Constraints.calls")
        .boxed(".only1mcp.model.v1.DenyRule.when")
        .boxed(".only1mcp.model.v1.ToolRestriction.when")
        .boxed(".only1mcp.model.v1.Upstream.models")
        .boxed(".only1mcp.model.v1.Upstream.oauth")
        .boxed(".only1mcp.model.v1.Upstream.tls")
        .boxed(".only1mcp.model.v1.Upstream.sandbox")
        .skip_debug(SECRET)
        .compile_fds(set)?;
    Ok(())
}
