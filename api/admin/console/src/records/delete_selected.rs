//! Deletes the selected records of a kind. Those that can be deleted go in one atomic change.

use maud::html;
use only1mcp_files::to_complete_value;
use only1mcp_proto::admin as pb;
use tonic::Status;

use super::kind::RecordKind;
use super::values::Values;
use crate::bulk::{self, BulkAction, Item, Progress};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::reply::Outcome;
use crate::task;

/// Followed by a record's name, the field with the revision that the confirmation showed.
const REVISION_PREFIX: &str = "revision.";

pub(super) fn verbs(kind: RecordKind) -> (&'static str, &'static str) {
    if kind.name() == "grant" { ("Revoke", "revoked") } else { ("Delete", "deleted") }
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let kind = RecordKind::of(ctx)?;
    let ((verb, participle), singular, plural) = (verbs(kind), kind.noun(), kind.plural_noun());
    let effect = format!("This takes effect at once, and cannot be undone. {}", kind.info.on_delete);
    let nouns = if kind.name() == "principal" { ("person", "people") } else { (&*singular, &*plural) };
    let action = BulkAction { verb, participle, nouns, effect: &effect, is_destructive: true };
    let (mut items, records) = Box::pin(load(ctx, kind)).await?;
    let mut checked = apply(ctx, ready(&items, &records), None).await;
    if !checked.as_ref().is_ok_and(is_permitted) {
        for (item, record) in items.iter_mut().zip(&records) {
            if item.is_ready() {
                item.progress = match apply(ctx, vec![record], None).await {
                    Ok(response) if is_permitted(&response) => Progress::Ready,
                    Ok(_) => Progress::refused(ConsoleError::Forbidden),
                    Err(status) => Progress::refused(status),
                };
            }
        }
        checked = apply(ctx, ready(&items, &records), None).await;
    }
    let progress = match checked {
        Err(status) => Progress::refused(status),
        Ok(_) if bulk::is_confirmed(ctx) => {
            let options = pb::WriteOptions { wait: true, ..ctx.write_options() };
            let applied = apply(ctx, ready(&items, &records), Some(options)).await;
            Progress::after_write(applied.map(|response| response.result))
        }
        Ok(response) => {
            let mut warnings = response.warnings;
            if records.iter().any(|record| !record.source.is_empty()) {
                warnings.push(
                    "Records that are managed by files return when those files are next applied.".to_owned(),
                );
            }
            let revisions = html! {
                @for (item, record) in items.iter().zip(&records) {
                    input type="hidden" name={ (REVISION_PREFIX) (item.id) } value=(record.revision);
                }
            };
            return action.confirmation(ctx, &items, &warnings, &revisions);
        }
    };
    items.iter_mut().filter(|item| item.is_ready()).for_each(|item| item.progress = progress.clone());
    action.report(ctx, &items)
}

/// Returns the selected items, and the record of each. That of a missing item is empty.
async fn load(
    ctx: &Context,
    kind: RecordKind,
) -> Result<(Vec<Item<'_>>, Vec<pb::KnownRecord>), ConsoleError> {
    let (ids, mut records) = (bulk::selected(ctx)?, Vec::new());
    for id in &ids {
        records.push(task::get(ctx, kind.name(), id).await?.unwrap_or_default());
    }
    let contents: Vec<_> = records
        .iter()
        .map(|known| known.record.as_ref().and_then(to_complete_value).unwrap_or_default())
        .collect();
    let values = Values::load(ctx, kind, &contents).await;
    let items = ids.into_iter().zip(records.iter().zip(&contents)).map(|(id, (known, content))| {
        let progress = match ctx.form.get(&format!("{REVISION_PREFIX}{id}")).parse::<u64>() {
            _ if known.record.is_none() => return Item::missing(id),
            Ok(shown) if shown != known.revision => {
                Progress::Unchanged("Somebody changed it after you selected it.".to_owned())
            }
            _ => Progress::Ready,
        };
        Item { id, name: values.title(id, content), progress }
    });
    Ok((items.collect(), records))
}

fn ready<'r>(items: &[Item<'_>], records: &'r [pb::KnownRecord]) -> Vec<&'r pb::KnownRecord> {
    items.iter().zip(records).filter(|(item, _)| item.is_ready()).map(|(_, record)| record).collect()
}

fn is_permitted(response: &pb::ApplyResponse) -> bool {
    !response.differences.iter().any(|difference| difference.forbidden)
}

/// Without `options`, it is a dry run.
async fn apply(
    ctx: &Context,
    records: Vec<&pb::KnownRecord>,
    options: Option<pb::WriteOptions>,
) -> Result<pb::ApplyResponse, Status> {
    let request = pb::ApplyRequest {
        dry_run: options.is_none(),
        options,
        delete: records.iter().filter_map(|record| record.name.clone()).collect(),
        if_revisions: records.iter().map(|record| record.revision).collect(),
        ..Default::default()
    };
    ctx.admin.call(request).await
}
