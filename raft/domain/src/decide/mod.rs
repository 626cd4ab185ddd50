//! Decides who may do what. The same evaluator serves calls and lists. It is pure: policy and context in, decision out.
//!
//! Start at `evaluate.rs`; `compiled.rs` is the index it reads; `explain.rs` says why in words.

mod ability;
mod alternatives;
mod arguments;
mod bloom_filter;
mod call_input;
mod calls;
mod changes;
mod clauses;
mod compiled;
mod conditions_met;
mod covering_paths;
mod directory;
mod evaluate;
mod explain;
mod field_check;
mod flow;
mod guard;
mod hints;
mod index;
mod inspections;
mod item_class;
mod items;
mod keys;
mod matched;
mod model_names;
mod path_filter;
mod permissions;
mod provider_tools;
mod reason;
mod remedy;
mod request;
mod resolved_request;
mod roles;
mod rules;
mod scan;
mod smallest;
mod span;
mod survey;
mod tenant;
mod tool_rules;
mod uri;
mod url_host;

pub use ability::{Ability, Answer, ability, best_case, depends_on, with_pinned_hints};
pub use arguments::number;
pub use arguments::{Arguments, folded_name};
pub use call_input::{CallInput, ConditionResults, KeptArguments};
pub use calls::CallDestination;
pub use clauses::failed_clause;
pub use compiled::CompiledPolicy;
pub use directory::Directory;
pub use explain::{Explanation, PathReport, explain};
pub use hints::Hints;
pub use inspections::ActiveRule;
pub use item_class::ItemClass;
pub use items::{split_item, upstream_in};
pub use model_names::{ListedModel, ModelTarget, UnresolvedModel};
pub use provider_tools::provider_tool_item;
pub use reason::Reason;
pub use request::{
    Action, CallContext, Context, Decision, Denial, Evidence, Request, RolePath, UnspecifiedContext,
};
pub use resolved_request::ResolvedRequest;
pub use smallest::{SmallestGrant, smallest_grant};
pub use span::{AccessPeriod, could_during, principals_during};
pub use survey::{HeldPermission, held, known_tools};
pub use tenant::CompiledTenant;
pub use uri::{Matching, coarsest_reading, is_uri};
pub use uri::{ambiguity, decoded_uri, has_dot_segment, normalize_uri};
pub use url_host::HostPattern;
