//! What the `.proto` files declare about a field beyond its type, in a comment after it:
//! `repeated string roles = 3; // +required +ref=role`.
//!
//! They are comments and not options, so that clients can generate code without importing anything.

/// The markers of one field or oneof.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Markers {
    /// `+required`: the server refuses every request that lacks it. `node/tests/it/peers/api/required.mjs` checks this.
    pub is_required: bool,
    /// `+ref=KIND` or `+names=TARGET`: what its text, the items of its list or the values of its map name.
    pub target: Option<Target>,
    /// `+keys=TARGET`: what the keys of its map name.
    pub key_target: Option<Target>,
    /// Whether the policy linter looks `target` up. `+unchecked` is for names that `apply` checks, that the gateway
    /// writes, or that the field itself defines.
    pub is_checked: bool,
    /// `+existing`: a write other than `Apply` fails if the field holds an email address that nobody has.
    pub must_exist: bool,
    /// What becomes of the stored value if a write does not mention the field.
    pub omitted: Omitted,
    /// `+while=FIELD` or `+while=FIELD:A,B`: a guard is only kept while that earlier field is set, or has such a value.
    pub kept_while: &'static str,
    /// `+not_blank`: a file may omit it but not leave it blank, because the record would silently do something else.
    pub is_never_blank: bool,
}

/// What becomes of a stored field that a write does not mention.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Omitted {
    /// It gets its default.
    Reset,
    /// `+kept`: it stays. The field is a setting that always has a value, so it can be changed but not removed.
    Kept,
    /// `+guard`: it stays, unless the write clears it. The field is a stop, condition or limit.
    Guard,
    /// `+guards`: each field of its message is a guard of its own.
    Guards,
}

/// What a field names.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Target {
    /// A record of this kind. It is in the message's tenant, unless a field `NAME_tenant` names another.
    Record(&'static str),
    /// A principal of the tenant, or an operator.
    Actor,
    /// The principal that wrote or decided something. Only the server sets it.
    Author,
    /// A grant. The grants of a file are named `PRINCIPAL/ROLE`.
    GrantId,
    /// `principal/ID`, `project/ID` and so on.
    AttributionId,
    /// A record of the kind in the field `kind`.
    RecordName,
    /// A value of the cost dimension in the field `dimension`.
    CostValue,
    /// A map from fields of audit events to patterns: alternatives separated by `|`, which may begin with `!`.
    EventFilter,
    SharedUpstream,
    UpstreamOrServer,
    /// A pattern of tools.
    Tool,
    /// Patterns of tools, separated by spaces.
    ToolList,
    /// A tool of this upstream, without the prefix.
    OwnTool,
    /// A tool that does not exist, with the prefix of an upstream that does.
    NewTool,
    /// A permission, which may contain a pattern of tools.
    Permission,
    /// A model, with or without its provider.
    Model,
    /// `UPSTREAM__MODEL`.
    DeclaredModel,
    CostCenter,
    Team,
    /// A group of this identity provider.
    Group,
    /// Nothing to resolve or check, although the field's name suggests a reference.
    Nothing,
}

static TABLE: &[(&str, Markers)] = &include!(concat!(env!("OUT_DIR"), "/markers.rs"));

impl Markers {
    const NONE: Self = Self {
        is_required: false,
        target: None,
        key_target: None,
        is_checked: true,
        must_exist: false,
        omitted: Omitted::Reset,
        kept_while: "",
        is_never_blank: false,
    };

    /// Returns the markers of the field or oneof with this full name.
    pub fn of(full_name: &str) -> Self {
        let found =
            TABLE.binary_search_by_key(&full_name, |(name, _)| name).ok().and_then(|at| TABLE.get(at));
        found.map_or(Self::NONE, |(_, markers)| *markers)
    }
}
