//! Reads the section `audit_storage` of a file as two sinks. The archive is the bucket's life cycle.
//! Source: specification, `AuditStorageConfig`, and `storage` of `ha-deployment.yaml`.

use crate::integrations::with_scheme;
use crate::read::Reader;
use crate::section::{Draft, items, take};
use crate::tree::Node;

pub(crate) fn read(reader: &mut Reader<'_>, node: &Node, tenant: &str) {
    let Some([primary, secondary, archive]) = take(reader, node, ["primary", "secondary", "archive"]) else {
        return;
    };
    if let Some(primary) = primary {
        let mut draft = Draft::of(reader, &primary);
        draft.turn(reader, "pool", "url", str::to_owned);
        draft.keep_sink(reader, "primary", "postgres", tenant);
    }
    let Some(secondary) = secondary else {
        return archive.iter().for_each(|archive| {
            reader.report(archive.at, "describes a bucket's lifecycle: specify the bucket in `secondary`")
        });
    };
    let mut draft = Draft::of(reader, &secondary);
    let steps = draft.take("lifecycle");
    let steps = items(reader, steps);
    draft.add(reader, steps.iter().chain(&archive));
    for (theirs, ours) in [
        ("transition_to_ia", "infrequent_after_days"),
        ("transition_to_glacier", "glacier_after_days"),
        ("expiration", "retention_days"),
    ] {
        draft.turn(reader, theirs, ours, |days| days.trim_end_matches('d').to_owned());
    }
    if let Some(archive) = archive {
        reader.remark(archive.at, "Glacier is a storage class of the bucket: no vault is used");
        draft.set("glacier_after_days", "90");
    }
    if let Some(versioning) = draft.take("versioning") {
        reader.remark(versioning.at, "versioning is left as the bucket has it: no object is replaced, and `lock` and replication imply it");
    }
    draft.turn(reader, "bucket", "url", |bucket| with_scheme(bucket, "s3"));
    draft.turn(reader, "replication", "replicated", |how| how.replace("cross-region", "true"));
    draft.turn(reader, "encryption", "encryption", |how| how.replace("aws:", "").replace("AES256", "s3"));
    draft.keep_sink(reader, "secondary", "s3", tenant);
}
