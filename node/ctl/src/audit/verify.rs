//! `only1mcp audit verify`: checks exported files, proofs, statements, evidence packs and checkpoints without a server.

use std::fs::File;
use std::io::BufReader;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context as _;
use clap::{Args, Subcommand};
use only1mcp_packs::Pack;
use only1mcp_proofs::exported::{ExportError, Head, Report, Verification, VerifyOptions, readable};
use only1mcp_proofs::{
    Bundle, Consistency, Origin, Pinned, Proven, Receipt, Signed, SignerHistory, VerifierKey,
};
use only1mcp_statements::StatementProof;
use serde_json::{Value, json};

use super::progress::{Progress, cannot_resume, read_state, remove_state, write_state};
use super::prove::read_receipt;
use super::verify_pack::{self, Directory};
use crate::{output, statement};

/// Events between two looks at the clock.
pub(super) const STEP_EVENTS: u64 = 4_096;
pub(super) const READ_BUFFER_BYTES: usize = 256 << 10;

/// Exported audit files.
#[derive(Args, Debug)]
pub struct AuditArgs {
    #[command(subcommand)]
    command: AuditCommand,
}

#[derive(Subcommand, Debug)]
enum AuditCommand {
    /// Checks an exported file, a proof, a statement, an evidence pack, or that one checkpoint continues another. Needs no cluster.
    Verify(Box<VerifyArgs>),
}

#[derive(Args, Debug)]
struct VerifyArgs {
    /// The file, as `only1mcp ctl audit export` writes it.
    #[arg(long, required_unless_present_any = ["proof", "consistency", "statement", "pack"])]
    file: Option<PathBuf>,
    /// A proof, as `only1mcp ctl audit prove` writes it.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["file", "consistency"], requires = "keys")]
    proof: Option<PathBuf>,
    /// A PDF, HTML or CSV file, as `only1mcp ctl statement get` writes it. Its proof is beside it, or given by --proof.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["file", "consistency", "receipt"], requires = "keys")]
    statement: Option<PathBuf>,
    /// The directory of an evidence pack. With --file, its event tables are also recomputed from that export.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["proof", "statement", "consistency"], requires = "keys")]
    pack: Option<PathBuf>,
    /// Two checkpoints, as `only1mcp ctl audit checkpoint --since` writes them.
    #[arg(long, value_name = "FILE", conflicts_with = "file", requires = "keys")]
    consistency: Option<PathBuf>,
    /// The trusted signing keys, as `only1mcp ctl audit keys` wrote them.
    #[arg(long, value_name = "FILE")]
    keys: Option<PathBuf>,
    /// An exported file of all tenants that links --keys to the present signers. Needed after a restore or a recovery,
    /// or if voters or their keys have changed.
    #[arg(long, value_name = "FILE", requires = "keys", conflicts_with = "file")]
    since: Option<PathBuf>,
    /// A receipt, or an answer that contains one. May be repeated for an exported file.
    #[arg(long, value_name = "FILE")]
    receipt: Vec<PathBuf>,
    /// A checkpoint that must agree with the exported file. May be repeated.
    #[arg(long, value_name = "FILE", requires = "keys", requires = "file")]
    checkpoint: Vec<PathBuf>,
    /// A witness that must have signed, as NAME+HASH+KEY. May be repeated.
    #[arg(long, value_name = "KEY", requires = "keys")]
    witness: Vec<VerifierKey>,
    /// An event that the chain must contain, from `ctl audit head`, or by audit index and event hash of a receipt. May
    /// be repeated.
    #[arg(long, value_name = "INDEX:HASH", requires = "file")]
    head: Vec<Head>,
    /// The event after which the file must start. Without it, the start of a file that begins within the chain is not
    /// checked.
    #[arg(long, value_name = "INDEX:HASH", requires = "file")]
    start: Option<Head>,
    /// Save the progress in this file, and continue from it if it exists. It is removed once the file is found valid. Keep it
    /// where nobody else can change it.
    #[arg(long, value_name = "FILE", requires = "file")]
    state: Option<PathBuf>,
    /// Output format.
    #[arg(short, long, value_parser = ["table", "json"], default_value = "table", conflicts_with = "json")]
    output: String,
    /// The same as `--output json`.
    #[arg(long)]
    json: bool,
}

/// A verification failure, or an error that prevented verification.
pub(super) enum Failure {
    Fault { code: &'static str, detail: String },
    Other(anyhow::Error),
}

impl From<anyhow::Error> for Failure {
    fn from(error: anyhow::Error) -> Self {
        Self::Other(error)
    }
}

impl From<only1mcp_proofs::ProofError> for Failure {
    fn from(fault: only1mcp_proofs::ProofError) -> Self {
        Self::Fault { code: fault.code, detail: fault.detail }
    }
}

impl From<ExportError> for Failure {
    fn from(error: ExportError) -> Self {
        match error {
            ExportError::Proof(error) => error.into(),
            error => Self::Fault { code: error.code(), detail: error.to_string() },
        }
    }
}

/// Runs the check, and returns success only if verification passed.
pub fn run(args: AuditArgs) -> ExitCode {
    let AuditCommand::Verify(args) = args.command;
    let json = args.json || args.output == "json";
    let printed = check(*args)
        .and_then(|(record, words)| Ok(output::line(&if json { record.to_string() } else { words })?));
    match printed {
        Ok(()) => ExitCode::SUCCESS,
        Err(Failure::Fault { code, detail }) => {
            if json {
                // The exit code reports a failure either way.
                _ = output::line(&json!({"valid": false, "code": code, "fault": detail}).to_string());
            }
            eprintln!("not valid: {detail} ({code})");
            ExitCode::FAILURE
        }
        Err(Failure::Other(error)) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn text(path: &Path) -> anyhow::Result<String> {
    Ok(only1mcp_text::read_large_file(path)?.to_string())
}

fn check(args: VerifyArgs) -> Result<(Value, String), Failure> {
    let keys = match &args.keys {
        Some(path) => Some(Pinned::parse(&text(path)?)?),
        None => None,
    };
    let receipts = args.receipt.iter().map(|path| read_receipt(path));
    let receipts = receipts.collect::<anyhow::Result<Vec<Receipt>>>()?;
    let followed = match (&keys, &args.since) {
        (Some(keys), None) => Some(SignerHistory::new(keys.clone())),
        (Some(_), Some(export)) => {
            exported(export, &VerifyOptions { keys: keys.clone(), ..VerifyOptions::default() }, None)?
                .followed
        }
        (None, _) => None,
    };
    if let (Some(path), Some(followed)) = (&args.statement, &followed) {
        let (document, proof) = statement::verify::read(path, args.proof.as_deref())?;
        let verified = StatementProof::parse(&proof)?.verify(&document, followed, &args.witness)?;
        let (record, words) = statement::verify::describe(&verified);
        return Ok((record, format!("{words}\n{}", by(&verified.proven.signed))));
    }
    if let (Some(path), Some(followed)) = (&args.proof, &followed) {
        let proven = Bundle::parse(&text(path)?)?.verify(followed, &args.witness, receipts.first())?;
        return Ok(describe_proof(&proven));
    }
    if let (Some(path), Some(followed)) = (&args.consistency, &followed) {
        let (old, new) = Consistency::parse(&text(path)?)?.verify(followed, &args.witness)?;
        let (before, after) = (old.checkpoint.tree.size, new.checkpoint.tree.size);
        let record = json!({"valid": true, "old_size": before, "size": after, "signers": signers(&new)});
        return Ok((record, format!("valid: {before} events are a prefix of {after}\n{}", by(&new))));
    }
    let checkpoints = args.checkpoint.iter().map(|path| text(path)).collect::<anyhow::Result<_>>()?;
    let mut asked = VerifyOptions {
        start: args.start,
        heads: args.head,
        receipts,
        keys,
        checkpoints,
        witnesses: args.witness,
    };
    if let (Some(path), Some(mut followed)) = (&args.pack, followed) {
        if args.file.is_none() && !asked.receipts.is_empty() {
            return Err(anyhow::anyhow!("a receipt is checked against an export: add --file").into());
        }
        let directory = Directory::read(path)?;
        let pack = Pack::open(&directory)?;
        // A witness's signature on the proof also vouches for the manifest's earlier checkpoint.
        let witnesses = std::mem::take(&mut asked.witnesses);
        if let Some(export) = &args.file {
            asked.checkpoints.extend(pack.checkpoints());
            followed = exported(export, &asked, args.state.as_deref())?.followed.unwrap_or(followed);
        }
        let proven = pack.verify(&followed, &witnesses)?;
        let recomputed =
            args.file.as_deref().map(|export| verify_pack::recompute(&pack, export)).transpose()?;
        return Ok(verify_pack::describe(&pack.manifest, &proven, recomputed));
    }
    let Some(path) = args.file else {
        return Err(anyhow::anyhow!("name a file, a proof, or two checkpoints").into());
    };
    let report = exported(&path, &asked, args.state.as_deref())?;
    Ok((as_json(&report), in_words(&report, asked.keys.is_some())))
}

fn exported(path: &Path, asked: &VerifyOptions, state: Option<&Path>) -> Result<Report, Failure> {
    let cannot_read = || format!("cannot read {}", path.display());
    let file = File::open(path).with_context(cannot_read)?;
    let metadata = file.metadata().with_context(cannot_read)?;
    // Unlike the modification time, the change time cannot be set back.
    let version = format!("{} {} {}", metadata.len(), metadata.ctime(), metadata.ctime_nsec());
    let mut verification = Verification::open(BufReader::with_capacity(READ_BUFFER_BYTES, file), asked)?;
    if let Some(state) = state
        && let Some(saved) = read_state(state)?
        && !verification.resume(&saved, &version)?
    {
        return Err(cannot_resume(state, "it is damaged, or the file or the options have changed").into());
    }
    let mut progress = Progress::new("verifying", verification.index(), verification.header().end_index);
    while verification.advance(STEP_EVENTS)? {
        progress.show(verification.index());
        if let Some(state) = state.filter(|_| progress.is_save_due()) {
            write_state(state, &verification.save(&version))?;
        }
    }
    let report = verification.finish()?;
    state.map(remove_state).transpose()?;
    Ok(report)
}

pub(super) fn signers(signed: &Signed) -> Vec<u64> {
    signed.by.iter().map(|node| node.0).collect()
}

pub(super) fn by(signed: &Signed) -> String {
    let nodes: Vec<String> = signed.by.iter().map(ToString::to_string).collect();
    format!(
        "signed by {} {} of {} {}, in epoch {}",
        if nodes.len() == 1 { "node" } else { "nodes" },
        nodes.join(", "),
        signed.of,
        if signed.of == 1 { "signer" } else { "signers" },
        signed.checkpoint.origin.epoch
    )
}

fn describe_proof(proven: &Proven) -> (Value, String) {
    let Proven { index, digest, event, signed, witnessed } = proven;
    let size = signed.checkpoint.tree.size;
    let record = json!({
        "valid": true, "index": index, "digest": digest.to_string(), "size": size, "signers": signers(signed),
        "witnessed_at": witnessed, "event": event.as_ref().map(readable),
    });
    let mut words = format!("valid: event {index} is included in the chain of {size} events\n{}", by(signed));
    if let Some(event) = event {
        let actor = &event.actor;
        words.push_str(&format!(
            "\n{} of {}/{}: {} {}",
            event.kind.name(),
            actor.tenant,
            actor.id,
            event.action,
            event.resource.id
        ));
    }
    (record, words)
}

fn as_json(report: &Report) -> Value {
    let Report { events, places, start, end, tenant, cluster_id, epoch, heads, .. } = report;
    let begun = epochs(report).into_iter().map(|(index, origin)| {
        json!({"index": index, "epoch": origin.epoch, "cluster_id": origin.cluster.to_string()})
    });
    let epochs: Vec<Value> = begun.collect();
    json!({
        "valid": true, "events": events, "places": places, "start": start, "end": end, "tenant": tenant,
        "cluster_id": cluster_id, "epoch": epoch, "heads_found": heads, "checkpoints": report.checkpoints,
        "signed_events": report.signed_events, "unsigned_events": report.unsigned_events, "missing_signatures": report.missing_signatures, "epochs": epochs, "expired": report.expired, "exported_by": report.exported_by,
    })
}

/// Returns the epochs that began after the pinned keys, each with its first event.
fn epochs(report: &Report) -> Vec<(u64, Origin)> {
    report.followed.iter().flat_map(SignerHistory::epochs).collect()
}

fn in_words(report: &Report, keyed: bool) -> String {
    let mut text = format!("valid: {} events", report.events);
    if report.expired > 0 {
        text.push_str(&format!(
            ", {} whose payload was dropped (the trail records the drop)",
            report.expired
        ));
    }
    let others = report.places.saturating_sub(report.expired);
    if others > 0 {
        text.push_str(&format!(", {others} as hashes only (other tenants')"));
    }
    if report.start.index > 0 {
        text.push_str(&format!("\nstarts after {}", report.start));
    }
    text.push_str(&format!("\nends at {}", report.end));
    if report.epoch > 1 {
        let epoch = report.epoch;
        text.push_str(&format!(
            "\nepoch {epoch}: the cluster was restored or recovered; its events say when"
        ));
    }
    for (index, origin) in epochs(report) {
        text.push_str(&format!(
            "\nepoch {} began with event {index}, according to that event alone: confirm this with the operators",
            origin.epoch
        ));
    }
    if let Some(node) = report.exported_by {
        let (signed, missing) = (report.signed_events, report.missing_signatures);
        text.push_str(&format!(
            "\nexported and signed by node {node}; {signed} events have their proposer's signature"
        ));
        if let early @ 1.. = report.unsigned_events - missing {
            text.push_str(&format!(", {early} are from before the cluster had a key to sign them"));
        }
        if missing > 0 {
            text.push_str(&format!(
                "\n{missing} critical or administrative events lack a signature: their node had no key yet, or it was \
                 removed, which a checkpoint shows"
            ));
        }
    }
    match report.checkpoints.as_slice() {
        [] if keyed => text.push_str("\nthe file contains no checkpoint, and none was given"),
        [] => text.push_str("\nno --keys were given: signatures were not checked"),
        sizes => {
            let sizes: Vec<String> = sizes.iter().map(ToString::to_string).collect();
            text.push_str(&format!("\nholds the signed checkpoint of {} events", sizes.join(", ")));
        }
    }
    match report.heads {
        0 if report.checkpoints.is_empty() => {
            text.push_str("\nno --head was given: events missing after the end would not be noticed");
        }
        0 => {}
        heads => text.push_str(&format!("\ncontains all {heads} expected chain heads")),
    }
    text
}
