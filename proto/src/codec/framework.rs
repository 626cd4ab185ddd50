//! The nested message of frameworks.

use only1mcp_domain::model::FrameworkControl;

use super::messages::messages;
use crate::model::framework;

messages! {
    FrameworkControl <=> framework::Control { id, standard_ids, category, description, implementation, evidence }
}
