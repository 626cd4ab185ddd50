//! A signed file in the format of `ctl audit export`, with personal data left encrypted, so that erasing a user's key
//! also covers a locked archive. Other tenants' events appear only as chain links. INVARIANT: P7

use only1mcp_domain::audit::ChainHead;
use only1mcp_domain::hex;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_proofs::exported::{Expired, FORMAT, Head, Header, Line, Trailer, readable};
use only1mcp_proofs::{ExportSigner, ExportStatement, Origin};
use serde_json::json;

use crate::batch::{Batch, page};
use crate::receiver::Connector;

/// `whole`: the batch has all selected events of its range.
pub(crate) async fn file(link: &Connector, whole: &Batch) -> Result<String, String> {
    let (port, state) = (&*link.shared.port, link.shared.port.state());
    let cluster = state.cluster.as_ref().ok_or("the cluster is not formed")?;
    let before = if whole.after == 0 { None } else { page(port, whole.after - 1, whole.after).await?.pop() };
    let statement = ExportStatement {
        origin: Origin { cluster: cluster.id, epoch: cluster.epoch },
        tenant: link.sink.tenants.first().cloned().unwrap_or_else(|| link.sink.tenant.to_string()),
        start: before.map(|event| ChainHead { index: event.index, hash: event.hash }).unwrap_or_default(),
        end: AuditIndex(whole.to),
        log_time_ms: state.log_time.0,
    };
    let header = Header {
        format: FORMAT.to_owned(),
        cluster_id: cluster.id.to_string(),
        tenant: statement.tenant.clone(),
        start: Head::of(statement.start),
        end_index: whole.to,
        log_time_ms: statement.log_time_ms,
        epoch: cluster.epoch,
        frontier: link
            .shared
            .node
            .frontier(whole.after)
            .await?
            .peaks()
            .iter()
            .map(ToString::to_string)
            .collect(),
    };
    let (mut out, mut signer) = (format!("{}\n", json!(header)), ExportSigner::default());
    let (mut at, mut items) = (whole.after, whole.items.iter().peekable());
    while at < whole.to {
        for sealed in page(port, at, whole.to).await? {
            at = sealed.index.0;
            let item = items.next_if(|item| item.sealed.index == sealed.index);
            let expired = state.expired(&sealed).filter(|_| item.is_none() && statement.tenant == "*");
            signer.add(sealed.index, sealed.digest, sealed.hash, item.is_some());
            let line = Line {
                index: at,
                digest: sealed.digest.to_string(),
                hash: sealed.hash.to_string(),
                bytes: item.map(|item| hex::encode(&item.sealed.bytes)),
                expired: expired
                    .map(|(mark, record)| Expired { record: record.0, class: mark.class.name().to_owned() }),
                event: item.map(|item| readable(&item.event)),
                personal: None,
            };
            out += &serde_json::to_string(&line).map_err(|error| error.to_string())?;
            out.push('\n');
        }
    }
    let trailer =
        Trailer { signed: link.shared.node.sign_export(&signer.message(&statement)), checkpoint: None };
    Ok(format!("{out}{}\n", json!(trailer)))
}
