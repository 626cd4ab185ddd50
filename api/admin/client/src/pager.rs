//! Pagination of list RPCs. [`AdminClient::list_all`] collects a whole list; [`Pager`] is for callers that process each page
//! as it arrives or stop early.

use only1mcp_proto::admin::{self as pb, Rpc};
use tonic::Status;

use crate::AdminClient;

/// The number of records that a client requests per page.
pub const PAGE_SIZE: u32 = 500;

/// A response that is one page of a list.
pub trait Page {
    /// Empty on the last page.
    fn next_page_token(&self) -> &str;
}

/// The request for a list whose pages hold nothing but records.
pub trait ListRequest: Rpc<Response: Page> {
    type Record;

    fn page(&self, consistency: Option<pb::Consistency>, page_token: String) -> Self;
    fn records(page: Self::Response) -> Vec<Self::Record>;
}

macro_rules! pages {
    ($($response:ident),*) => {$(
        impl Page for pb::$response {
            fn next_page_token(&self) -> &str {
                &self.next_page_token
            }
        }
    )*};
}

macro_rules! lists {
    ($($request:ident => $response:ident { $field:ident: $record:ident },)*) => {$(
        pages!($response);

        impl ListRequest for pb::$request {
            type Record = pb::$record;

            fn page(&self, consistency: Option<pb::Consistency>, page_token: String) -> Self {
                let page_size = if self.page_size == 0 { PAGE_SIZE } else { self.page_size };
                Self { consistency, page_size, page_token, ..self.clone() }
            }

            fn records(page: pb::$response) -> Vec<pb::$record> {
                page.$field
            }
        }
    )*};
}

pages!(ListToolsResponse, QueryAuditResponse, ReadKeyTableResponse, WhatCanResponse, WhoCanResponse);

lists! {
    ListAccountsRequest => ListAccountsResponse { accounts: Account },
    ListApprovalsRequest => ListApprovalsResponse { approvals: ApprovalInfo },
    ListBudgetsRequest => ListBudgetsResponse { records: BudgetRecord },
    ListDeniesRequest => ListDeniesResponse { records: DenyRecord },
    ListDiscountsRequest => ListDiscountsResponse { records: DiscountRecord },
    ListExchangeRatesRequest => ListExchangeRatesResponse { records: ExchangeRateRecord },
    ListGrantsRequest => ListGrantsResponse { records: GrantRecord },
    ListGroupsRequest => ListGroupsResponse { groups: GroupInfo },
    ListKeysRequest => ListKeysResponse { records: KeyRecord },
    ListMeteringsRequest => ListMeteringsResponse { records: MeteringRecord },
    ListPricesRequest => ListPricesResponse { records: PriceRecord },
    ListPrincipalsRequest => ListPrincipalsResponse { records: PrincipalRecord },
    ListRecordsRequest => ListRecordsResponse { records: KnownRecord },
    ListRestrictionsRequest => ListRestrictionsResponse { records: RestrictionRecord },
    ListReviewItemsRequest => ListReviewItemsResponse { items: ReviewItem },
    ListRolesRequest => ListRolesResponse { records: RoleRecord },
    ListTenantsRequest => ListTenantsResponse { records: TenantRecord },
    ListUpstreamsRequest => ListUpstreamsResponse { records: UpstreamRecord },
    ListWebhooksRequest => ListWebhooksResponse { records: WebhookRecord },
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

    /// Moves past `page`, and returns it.
    pub fn advance<T: Page>(&mut self, page: T) -> T {
        self.token = Some(page.next_page_token().to_owned()).filter(|token| !token.is_empty());
        page
    }

    pub fn has_more(&self) -> bool {
        self.token.is_some()
    }
}

impl AdminClient {
    /// Fetches every record of a list. It sets the request's consistency and page token, and the page size if that is 0.
    pub async fn list_all<Q: ListRequest>(&self, request: Q) -> Result<Vec<Q::Record>, Status> {
        let (mut records, mut pager) = (Vec::new(), Pager::new());
        while let Some(token) = pager.next_token() {
            let page = self.call_once::<Q>(request.page(self.consistency(), token)).await?;
            records.extend(Q::records(pager.advance(page)));
        }
        Ok(records)
    }
}
