//! The command of alerts.

use only1mcp_domain::model::{AlertEvaluation, AlertInstance, AlertStep, KeyRevocation};

use super::messages::{codecs, messages, pairs};
use super::parts::record;
use crate::log::findings;
use crate::{log, model};

codecs! {
    instance[] AlertInstance => Option<model::AlertInstance>,
        |value| Some(value.into()),
        |_, wire| record("PlainRecord.kind", wire);
}

pairs! {
    (AlertStep, AlertInstance): findings::Notice { step: text, matter: instance }
}

messages! {
    KeyRevocation <=> findings::Revocation { tenant: text, key: text, cause: number, evidence }
    AlertEvaluation <=> log::Findings {
        tenant: text, alert: text, fence, cursor: number, open: message_list, forgotten: text_list,
        notice: optional_message, baselines: message_list, forgotten_baselines: text_list, revocation: optional_message,
    }
}
