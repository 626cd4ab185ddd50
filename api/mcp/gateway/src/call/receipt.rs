//! Writes a call's receipt into its result.

use only1mcp_mcp_protocol::json::RawObject;

use crate::ports::Receipt;

const RECEIPT: &str = "only1mcp/receipt";

/// Sets the receipt in `_meta`, in place of any that the upstream has sent.
pub(super) fn add_receipt(result: &mut RawObject, receipt: &Receipt) {
    let mut json = String::with_capacity(288);
    if let Some(mut meta) = result.object("_meta") {
        receipt.push_json(&mut json);
        meta.set_json(RECEIPT, json.into());
        result.set("_meta", meta.to_raw());
    } else {
        json.extend(["{\"", RECEIPT, "\":"]);
        receipt.push_json(&mut json);
        json.push('}');
        result.set_json("_meta", json.into());
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::{AuditIndex, CallId, Digest, NodeId, Revision};
    use only1mcp_domain::model::SealMode;
    use serde_json::{Value, json};

    use super::*;

    fn meta_after(result: &str, audit: Option<(AuditIndex, Digest)>) -> Value {
        let (call, mode) = (CallId([0xab; 16]), SealMode::Journaled);
        let mut result = RawObject::parse(result).unwrap();
        add_receipt(
            &mut result,
            &Receipt { call, node: NodeId(2), epoch: 0, revision: Revision(7), mode, audit },
        );
        serde_json::from_str(result.source("_meta").unwrap()).unwrap()
    }

    #[test]
    fn a_receipt_joins_or_replaces_what_the_upstream_has_sent() {
        let mut receipt = json!({
            "call": "ab".repeat(16), "node": 2, "epoch": 0, "revision": 7, "mode": "journaled", "state": "pending"
        });
        for result in ["{}", r#"{"_meta":7}"#, r#"{"_meta":{"only1mcp/receipt":"forged"}}"#] {
            assert_eq!(meta_after(result, None), json!({RECEIPT: receipt}));
        }
        (receipt["audit_index"], receipt["event_hash"]) = (9.into(), "01".repeat(32).into());
        receipt["state"] = "sealed".into();
        let sealed = meta_after(r#"{"_meta":{"a":1}}"#, Some((AuditIndex(9), Digest([1; 32]))));
        assert_eq!(sealed, json!({"a": 1, RECEIPT: receipt}));
    }
}
