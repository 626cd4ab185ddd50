//! Conditions on calls, environments, and lists of approvers.

use only1mcp_domain::model::{
    Approvers, ArgumentCondition, CallConditions, Environment, IfAbsent, Pattern, Quantifier,
};

use crate::codec::messages::messages;
use crate::codec::parts::{Text, named_texts};
use crate::model;

/// No text means production.
impl Text for Environment {
    fn read(text: &str) -> Result<Self, String> {
        let named = if text.is_empty() { Some(Self::Production) } else { Self::named(text) };
        named.ok_or_else(|| "is not one of development, staging, production".to_owned())
    }

    fn to_wire(&self) -> String {
        self.name().to_owned()
    }
}

named_texts! {
    Quantifier: "is neither every nor any",
    IfAbsent: "is neither match nor no_match",
}

impl Text for Pattern {
    fn read(text: &str) -> Result<Self, String> {
        Ok(Self::new(text.to_owned()))
    }

    fn to_wire(&self) -> String {
        self.as_str().to_owned()
    }
}

messages! {
    ArgumentCondition <=> model::ArgumentCondition {
        tools: optional_text, pointer, equals, one_of, prefix, min, max, length_min, length_max,
        pattern: optional_text, not, within, hosts, elements: optional_text, if_absent: optional_text,
    }
    CallConditions <=> model::CallConditions {
        upstreams: text_list, servers: text_list, environments: text_list, read_only, destructive, open_world,
        labels: flow_labels, exposed_to: flow_labels, agents: text_list, except_agents: text_list,
        arguments: message_list,
    }
    Approvers <=> model::Approvers { roles: text_list, principals: text_list, relays: text_list }
}
