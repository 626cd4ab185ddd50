//! Bounds the memory that a node uses to inspect the large bodies of model calls. INVARIANT: P7

use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use bytestring::ByteString;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::inspection::Objection;
use only1mcp_domain::model::{InspectionRule, Place};
use parking_lot::Mutex;

use super::examine::{CallInspection, SCAN_IN_PLACE_BYTES_MAX};
use crate::shares::{Bound, Share, Shares};

const WORKING_BYTES_MAX: usize = 1 << 30;
const MASKED_BYTES_MAX: usize = 512 << 20;
/// A node fits one reservation of this size at a time, and its tenant still has room for small ones.
const RESERVATION_BYTES_MAX: usize = 384 << 20;
const MEMORY_WAIT: Duration = Duration::from_secs(20);
/// The copies of a text that exist together: without media, for another thread, unescaped, decoded and masked.
const COPIES: usize = 6;
/// Each delimiter or escape can become a node of a tree, a label, or an entry in a map of offsets.
const BYTES_PER_DELIMITER: usize = 128;

/// The pools of a node. They are separate, so that queued requests cannot block the answers that they wait for.
#[derive(Clone, Default)]
pub(crate) struct InspectionMemory {
    working: Arc<Shares>,
    masked: Arc<Shares>,
}

pub(super) struct CallMemory {
    node: InspectionMemory,
    reserved: Mutex<Weak<Share>>,
}

struct MaskedCopy {
    json: Box<str>,
    _share: Share,
}

impl InspectionMemory {
    pub(super) fn of_call(&self) -> CallMemory {
        CallMemory { node: self.clone(), reserved: Mutex::default() }
    }
}

impl CallInspection {
    /// Waits for the memory to inspect `json`. While the result lives, it also covers the inspection of parts of `json`.
    /// Errors: `Overloaded`.
    pub async fn reserve(&self, place: Place, json: &str) -> Result<Option<Arc<Share>>, Objection> {
        let Some(memory) = self.memory.as_ref().filter(|_| json.len() > SCAN_IN_PLACE_BYTES_MAX) else {
            return Ok(None);
        };
        let Some(rule) = self.scanning_rule(place) else { return Ok(None) };
        if let Some(share) = self.reservation() {
            return Ok(Some(share));
        }
        let mut share = memory.node.working.open(self.tenant.to_string(), Bound::Fair(WORKING_BYTES_MAX));
        Box::pin(grow(&mut share, working_bytes(json), rule)).await?;
        let share = Arc::new(share);
        *memory.reserved.lock() = Arc::downgrade(&share);
        Ok(Some(share))
    }

    /// Work on another thread keeps this, because it continues if the call is abandoned.
    pub(super) fn reservation(&self) -> Option<Arc<Share>> {
        self.memory.as_ref()?.reserved.lock().upgrade()
    }

    /// Counts masked arguments against the tenant's share until their last slice is dropped.
    pub(super) async fn keep_masked(&self, json: String) -> Result<ByteString, Objection> {
        let Some((memory, rule)) = self.memory.as_ref().zip(self.scanning_rule(Place::Arguments)) else {
            return Ok(json.into());
        };
        let mut share = memory.node.masked.open(self.tenant.to_string(), Bound::Fair(MASKED_BYTES_MAX));
        Box::pin(grow(&mut share, json.len(), rule)).await?;
        // The owner is a string, so the conversion succeeds.
        Ok(ByteString::try_from(Bytes::from_owner(MaskedCopy { json: json.into(), _share: share }))
            .unwrap_or_default())
    }
}

impl AsRef<[u8]> for MaskedCopy {
    fn as_ref(&self) -> &[u8] {
        self.json.as_bytes()
    }
}

async fn grow(share: &mut Share, bytes: usize, rule: &InspectionRule) -> Result<(), Objection> {
    share.grow(bytes, MEMORY_WAIT).await.then_some(()).ok_or_else(|| Objection {
        rule: InspectionRule::rule_id(&rule.id),
        reason: Reason::Overloaded,
        detail: "too many large bodies are being inspected".to_owned(),
    })
}

fn working_bytes(json: &str) -> usize {
    // Without branches, and with sums of one byte, so that the compiler can use vector instructions.
    let is_delimiter =
        |byte: u8| br#""%&,:;<=[\{|"#.iter().fold(byte >= 0xc0, |is_any, sign| is_any | (byte == *sign));
    let count =
        |block: &[u8]| block.iter().fold(0_u8, |sum, byte| sum.wrapping_add(u8::from(is_delimiter(*byte))));
    let delimiters: usize = json.as_bytes().chunks(128).map(|block| usize::from(count(block))).sum();
    (COPIES * json.len())
        .saturating_add(delimiters.saturating_mul(BYTES_PER_DELIMITER))
        .min(RESERVATION_BYTES_MAX)
}
