//! Conditions on calls, environments, and lists of approvers.

use std::sync::Arc;

use only1mcp_domain::model::{
    Approvers, ArgumentCondition, CallConditions, Environment, IfAbsent, Pattern, Quantifier,
};

use crate::codec::flow::{read_labels, write_labels};
use crate::codec::parts::{Decoded, Text, optional_text, text_list, write_list, write_text};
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

impl Text for Quantifier {
    fn read(text: &str) -> Result<Self, String> {
        Self::parse(text).ok_or_else(|| "is neither every nor any".to_owned())
    }

    fn to_wire(&self) -> String {
        self.name().to_owned()
    }
}

impl Text for IfAbsent {
    fn read(text: &str) -> Result<Self, String> {
        Self::parse(text).ok_or_else(|| "is neither match nor no_match".to_owned())
    }

    fn to_wire(&self) -> String {
        self.name().to_owned()
    }
}

pub(crate) fn write_conditions(conditions: Option<&CallConditions>) -> Option<Box<model::CallConditions>> {
    let argument = |one: &ArgumentCondition| model::ArgumentCondition {
        tools: write_text(one.tools.as_ref()),
        pointer: one.pointer.clone(),
        equals: one.equals.clone(),
        one_of: one.one_of.clone(),
        prefix: one.prefix.clone(),
        min: one.min.clone(),
        max: one.max.clone(),
        length_min: one.length_min,
        length_max: one.length_max,
        pattern: one.pattern.as_ref().map(|pattern| pattern.as_str().to_owned()),
        not: one.not,
        within: one.within.clone(),
        hosts: one.hosts.clone(),
        elements: write_text(one.elements.as_ref()),
        if_absent: write_text(one.if_absent.as_ref()),
    };
    let conditions = conditions?;
    Some(Box::new(model::CallConditions {
        upstreams: write_list(&conditions.upstreams),
        servers: write_list(&conditions.servers),
        environments: write_list(&conditions.environments),
        read_only: conditions.read_only,
        destructive: conditions.destructive,
        open_world: conditions.open_world,
        arguments: conditions.arguments.iter().map(argument).collect(),
        labels: write_labels(conditions.labels),
        exposed_to: write_labels(conditions.exposed_to),
        agents: write_list(&conditions.agents),
        except_agents: write_list(&conditions.except_agents),
    }))
}

pub(crate) fn read_conditions(
    wire: Option<Box<model::CallConditions>>,
) -> Decoded<Option<Arc<CallConditions>>> {
    let argument = |one: model::ArgumentCondition| {
        Ok(ArgumentCondition {
            tools: optional_text("ArgumentCondition.tools", one.tools.as_deref())?,
            pointer: one.pointer,
            equals: one.equals,
            one_of: one.one_of,
            prefix: one.prefix,
            min: one.min,
            max: one.max,
            length_min: one.length_min,
            length_max: one.length_max,
            pattern: one.pattern.map(Pattern::new),
            not: one.not,
            within: one.within,
            hosts: one.hosts,
            elements: optional_text("ArgumentCondition.elements", one.elements.as_deref())?,
            if_absent: optional_text("ArgumentCondition.if_absent", one.if_absent.as_deref())?,
        })
    };
    let Some(wire) = wire else { return Ok(None) };
    let conditions = CallConditions {
        upstreams: text_list("CallConditions.upstreams", &wire.upstreams)?,
        servers: text_list("CallConditions.servers", &wire.servers)?,
        environments: text_list("CallConditions.environments", &wire.environments)?,
        read_only: wire.read_only,
        destructive: wire.destructive,
        open_world: wire.open_world,
        labels: read_labels("CallConditions.labels", &wire.labels)?,
        exposed_to: read_labels("CallConditions.exposed_to", &wire.exposed_to)?,
        agents: text_list("CallConditions.agents", &wire.agents)?,
        except_agents: text_list("CallConditions.except_agents", &wire.except_agents)?,
        arguments: wire.arguments.into_iter().map(argument).collect::<Decoded<_>>()?,
    };
    Ok(conditions.shared())
}

pub(crate) fn write_approvers(approvers: &Approvers) -> Option<model::Approvers> {
    (*approvers != Approvers::default()).then(|| model::Approvers {
        roles: write_list(&approvers.roles),
        principals: write_list(&approvers.principals),
        relays: write_list(&approvers.relays),
    })
}

pub(crate) fn read_approvers(wire: Option<model::Approvers>) -> Decoded<Approvers> {
    let wire = wire.unwrap_or_default();
    Ok(Approvers {
        roles: text_list("Approvers.roles", &wire.roles)?,
        principals: text_list("Approvers.principals", &wire.principals)?,
        relays: text_list("Approvers.relays", &wire.relays)?,
    })
}
