//! Network rules.

use only1mcp_domain::model::NetworkRule;

use super::messages::messages;
use crate::model;

messages! {
    NetworkRule <=> model::NetworkRule {
        tenant: text, id: text, description, priority, observe, networks: parsed_list, countries, exempt: parsed_list,
        block, limits: parsed_list, unauthenticated_only, delay_above: optional_parsed, refuse_above: optional_parsed,
        close_above: optional_parsed, connection_rate: optional_parsed, connections_max, requests_per_connection_max,
        syn_cookies,
    }
}
