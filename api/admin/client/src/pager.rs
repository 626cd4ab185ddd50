//! Pagination of list RPCs. [`AdminClient::pages`] collects a whole list; [`Pager`] is for callers that process each page
//! as it arrives or stop early.

use only1mcp_proto::admin as pb;
use tonic::{Response, Status};

use crate::AdminClient;

/// The number of records that a client requests per page.
pub const PAGE_SIZE: u32 = 500;

/// A response that is one page of a list.
pub trait Page {
    /// Empty on the last page.
    fn next_page_token(&self) -> &str;
}

/// A page whose content is a single list of records.
pub trait RecordPage: Page {
    type Record;

    fn into_records(self) -> Vec<Self::Record>;
}

macro_rules! pages {
    ($($response:ident $({ $field:ident: $record:ident })?,)*) => {$(
        impl Page for pb::$response {
            fn next_page_token(&self) -> &str {
                &self.next_page_token
            }
        }

        $(impl RecordPage for pb::$response {
            type Record = pb::$record;

            fn into_records(self) -> Vec<pb::$record> {
                self.$field
            }
        })?
    )*};
}

pages! {
    ListAccountsResponse { accounts: Account },
    ListApprovalsResponse { approvals: ApprovalInfo },
    ListBudgetsResponse { records: BudgetRecord },
    ListDeniesResponse { records: DenyRecord },
    ListDiscountsResponse { records: DiscountRecord },
    ListExchangeRatesResponse { records: ExchangeRateRecord },
    ListGrantsResponse { records: GrantRecord },
    ListGroupsResponse { groups: GroupInfo },
    ListKeysResponse { records: KeyRecord },
    ListMeteringsResponse { records: MeteringRecord },
    ListPricesResponse { records: PriceRecord },
    ListPrincipalsResponse { records: PrincipalRecord },
    ListRecordsResponse { records: KnownRecord },
    ListRestrictionsResponse { records: RestrictionRecord },
    ListReviewItemsResponse { items: ReviewItem },
    ListRolesResponse { records: RoleRecord },
    ListTenantsResponse { records: TenantRecord },
    ListToolsResponse,
    ListUpstreamsResponse { records: UpstreamRecord },
    ListWebhooksResponse { records: WebhookRecord },
    QueryAuditResponse,
    ReadKeyTableResponse,
    WhatCanResponse,
    WhoCanResponse,
}

/// The position in a list.
pub struct Pager {
    /// `None` after the last page.
    token: Option<String>,
}

impl Default for Pager {
    fn default() -> Self {
        Self::new()
    }
}

impl Pager {
    pub fn new() -> Self {
        Self { token: Some(String::new()) }
    }

    /// Returns the token of the page to request next, or `None` at the end of the list.
    pub fn next_token(&mut self) -> Option<String> {
        self.token.take()
    }

    /// Moves past the page in `response`, and returns that page.
    pub fn advance<T: Page>(&mut self, response: Response<T>) -> T {
        let page = response.into_inner();
        self.token = Some(page.next_page_token().to_owned()).filter(|token| !token.is_empty());
        page
    }

    pub fn has_more(&self) -> bool {
        self.token.is_some()
    }
}

impl AdminClient {
    /// Fetches every record of a list. `fetch` requests the page with the given token.
    pub async fn pages<T: RecordPage, F>(&self, fetch: impl Fn(String) -> F) -> Result<Vec<T::Record>, Status>
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        let (mut records, mut pager) = (Vec::new(), Pager::new());
        while let Some(token) = pager.next_token() {
            records.extend(pager.advance(fetch(token).await?).into_records());
        }
        Ok(records)
    }
}
