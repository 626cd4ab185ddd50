//! The bounds that [`release_24::GROWTH`] raised, sized for 50,000 people and 5,000 upstreams over seven years. Each has
//! a constant for its current value, one for its earlier value, and a function that chooses by feature level. `apply`
//! must use the function.

use super::release_24;

macro_rules! raised {
    ($($(#[$doc:meta])* $at_level:ident: $max:ident = $value:expr, $earlier:ident = $earlier_value:expr;)*) => {$(
        $(#[$doc])*
        pub const $max: usize = $value;
        #[doc = concat!("[`", stringify!($max), "`] below [`release_24::GROWTH`].")]
        pub const $earlier: usize = $earlier_value;

        #[doc = concat!("Returns [`", stringify!($max), "`] or its earlier value, whichever the level has.")]
        pub const fn $at_level(feature_level: u32) -> usize {
            if feature_level >= release_24::GROWTH { $max } else { $earlier }
        }
    )*};
}

raised! {
    /// Principals of one tenant. From the same level on, users that SCIM deleted are not counted.
    principals_per_tenant_max: PRINCIPALS_PER_TENANT_MAX = 500_000,
        EARLIER_PRINCIPALS_PER_TENANT_MAX = 100_000;
    /// Users of one tenant, including those who were deleted or erased: an erased id must be remembered so that it is never
    /// reused. Beyond it no new user can be created. Existing principals can still get a key, and be held and erased.
    subjects_per_tenant_max: SUBJECTS_PER_TENANT_MAX = 2_000_000,
        EARLIER_SUBJECTS_PER_TENANT_MAX = 200_000;
    /// Links between a tenant's users and their accounts at identity providers.
    links_per_tenant_max: LINKS_PER_TENANT_MAX = 4_000_000,
        EARLIER_LINKS_PER_TENANT_MAX = 200_000;
    /// Groups that SCIM keeps in a tenant.
    scim_groups_per_tenant_max: SCIM_GROUPS_PER_TENANT_MAX = 100_000,
        EARLIER_SCIM_GROUPS_PER_TENANT_MAX = 10_000;
    /// Roles of one tenant.
    roles_per_tenant_max: ROLES_PER_TENANT_MAX = 100_000,
        EARLIER_ROLES_PER_TENANT_MAX = 20_000;
    /// Grants of one principal. From the same level on, expired grants are deleted to make room for new ones.
    grants_per_principal_max: GRANTS_PER_PRINCIPAL_MAX = 256,
        EARLIER_GRANTS_PER_PRINCIPAL_MAX = 64;
    /// Tool restrictions, explicit denies, masks and access offers of one tenant, each counted separately.
    rules_per_tenant_max: RULES_PER_TENANT_MAX = 20_000,
        EARLIER_RULES_PER_TENANT_MAX = 1_000;
    /// Unexpired approvals of one tenant, whatever their status.
    approvals_per_tenant_max: APPROVALS_PER_TENANT_MAX = 200_000,
        EARLIER_APPROVALS_PER_TENANT_MAX = 1_000;
    /// Projects of one tenant.
    projects_per_tenant_max: PROJECTS_PER_TENANT_MAX = 50_000,
        EARLIER_PROJECTS_PER_TENANT_MAX = 1_000;
    /// Upstreams of one tenant.
    upstreams_per_tenant_max: UPSTREAMS_PER_TENANT_MAX = 20_000,
        EARLIER_UPSTREAMS_PER_TENANT_MAX = 500;
    /// Virtual servers of one tenant.
    virtual_servers_per_tenant_max: VIRTUAL_SERVERS_PER_TENANT_MAX = 20_000,
        EARLIER_VIRTUAL_SERVERS_PER_TENANT_MAX = 1_000;
    /// Entries of a list that grows with the organization: a provider's group mappings, a tenant's shared upstreams, the
    /// items of a virtual server. The record must still fit into a row.
    long_list_max: LONG_LIST_MAX = 2_048,
        EARLIER_LONG_LIST_MAX = 256;
    /// Budgets of one tenant.
    budgets_per_tenant_max: BUDGETS_PER_TENANT_MAX = 100_000,
        EARLIER_BUDGETS_PER_TENANT_MAX = 1_000;
    /// Accounts of the ledger at one time.
    accounts_max: ACCOUNTS_MAX = 4_000_000,
        EARLIER_ACCOUNTS_MAX = 1_000_000;
    /// Accounts of one tenant.
    accounts_per_tenant_max: ACCOUNTS_PER_TENANT_MAX = 1_000_000,
        EARLIER_ACCOUNTS_PER_TENANT_MAX = 100_000;
    /// Up to this number of accounts in a tenant, one may be opened for a single principal, tool and the like. The rest is
    /// for accounts of the whole tenant.
    accounts_of_each_per_tenant_max: ACCOUNTS_OF_EACH_PER_TENANT_MAX = 900_000,
        EARLIER_ACCOUNTS_OF_EACH_PER_TENANT_MAX = 90_000;
    /// Prices of one tenant. `system` holds a whole imported list.
    prices_per_tenant_max: PRICES_PER_TENANT_MAX = 200_000,
        EARLIER_PRICES_PER_TENANT_MAX = 10_000;
    /// Meterings of one tenant.
    meterings_per_tenant_max: METERINGS_PER_TENANT_MAX = 20_000,
        EARLIER_METERINGS_PER_TENANT_MAX = 1_000;
    /// Exchange rates, of all currencies together.
    rates_max: RATES_MAX = 20_000,
        EARLIER_RATES_MAX = 1_000;
    /// Closed MCP sessions that are remembered.
    closed_sessions_max: CLOSED_SESSIONS_MAX = 8_000_000,
        EARLIER_CLOSED_SESSIONS_MAX = 1_000_000;
    /// Uses that one first-use alert remembers.
    first_uses_max: FIRST_USES_MAX = 2_000_000,
        EARLIER_FIRST_USES_MAX = 20_000;
    /// The earlier versions of one tenant's policy, in bytes. Beyond it the oldest are dropped.
    past_bytes_per_tenant_max: PAST_BYTES_PER_TENANT_MAX = 1 << 30,
        EARLIER_PAST_BYTES_PER_TENANT_MAX = 64 << 20;
}
