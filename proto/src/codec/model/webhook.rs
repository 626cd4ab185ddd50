//! Webhooks with their keys. Only the log and the rows contain them.

use only1mcp_domain::model::{Disabled, OldKey, Webhook, WebhookEvent};

use crate::codec::messages::messages;
use crate::codec::parts::wire_enum;
use crate::{log, model};

wire_enum!(WebhookEvent, model::WebhookEvent, "WebhookEvent", [BudgetLevel, Overrun]);

messages! {
    OldKey <=> log::OldWebhookKey { key: secret, until as until_ms: number }
    Disabled <=> log::WebhookDisabled { since as since_ms: number, why }
    Webhook <=> log::StoredWebhook {
        tenant: text, id: text, url, key: secret, events: enumeration_list, enabled, description,
        created_at as created_at_ms: number, created_by, old_keys: message_list, disabled: optional_message,
        key_reference,
    }
}
