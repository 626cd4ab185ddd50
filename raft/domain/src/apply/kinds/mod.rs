//! The record kinds, one file each: name, wording, replay impact, validation, permission, limit and event description.
//! The types are in `model`; the shared mechanism is in `apply/records/`.

mod access_offer;
mod access_review;
pub(in crate::apply) mod agreement;
mod alert;
pub(in crate::apply) mod alert_instance;
mod alert_intrusion;
mod alert_revocation;
pub(in crate::apply) mod api_key;
mod approval;
mod attribution;
mod attribution_authority;
mod baseline;
mod budget;
mod caller_headers;
mod catalog;
pub(in crate::apply) mod check_result;
mod checker;
pub(in crate::apply) mod closed_month;
mod credential;
mod dashboard;
mod data_declaration;
mod decoy;
mod deny;
mod discount;
mod evidence_document;
mod exchange_rate;
pub(in crate::apply) mod exposure;
mod framework;
pub(in crate::apply) mod grant;
mod incident;
pub(in crate::apply) mod incident_holds;
mod inspection_exemption;
pub(in crate::apply) mod inspection_rule;
mod link;
mod login_policy;
mod mask;
mod metering;
mod model_alias;
mod network_rule;
mod note;
pub(in crate::apply) mod price;
pub(in crate::apply) mod principal;
mod processing_activity;
mod project;
mod provider;
mod recording_rule;
mod residency;
mod restriction;
mod retention_policy;
mod review_campaign;
pub(in crate::apply) mod role;
mod role_graph;
mod schedule;
pub(in crate::apply) mod schedule_state;
mod scim_group;
mod scim_user;
mod sender;
mod sink;
mod statement_policy;
pub(in crate::apply) mod tenant;
mod token_rule;
mod tool_label;
pub(in crate::apply) mod tool_pin;
pub(in crate::apply) mod upstream;
pub(in crate::apply) mod upstream_login;
mod upstream_models;
mod upstream_oauth;
mod upstream_oauth_options;
mod upstream_replicas;
mod upstream_sandbox;
mod upstream_tls;
mod virtual_server;
pub(in crate::apply) mod webhook;

use std::sync::Arc;

use imbl::OrdMap;

use crate::apply::records::{EachKind, Kind, KindVisitor, RecordVisitor, Stored, kinds, rows};
use crate::ids::{
    ApiKeyId, BudgetId, DiscountId, GrantId, MeteringId, PriceId, PrincipalId, RecordId, RoleId, RuleId,
    TenantId, UpstreamId, WebhookId,
};
use crate::model::Checker;
use crate::model::Incident;
use crate::model::ModelAlias;
use crate::model::ProcessingActivity;
use crate::model::{
    AccessOffer, Alert, AlertInstance, AnyRecord, ApiKey, Approval, Attribution, Budget, Catalog,
    ClosedMonth, Credential, DenyRule, Grant, KindInfo, Link, LoginPolicy, Mask, Note, Principal, Project,
    Provider, Role, ScimGroup, ScimUser, Sender, Sink, StatementPolicy, Tenant, ToolPin, ToolRestriction,
    Upstream, UpstreamLogin, VirtualServer, Webhook, for_all_kinds,
};
use crate::model::{AccessReview, ReviewCampaign};
use crate::model::{Agreement, DataDeclaration};
use crate::model::{Baseline, Decoy};
use crate::model::{CheckResult, EvidenceDocument};
use crate::model::{Dashboard, NetworkRule, RecordingRule, Schedule, ScheduleState};
use crate::model::{Exposure, ToolLabel};
use crate::model::{Framework, RetentionPolicy};
use crate::model::{InspectionExemption, InspectionRule};
use crate::price::{Currency, Discount, ExchangeRate, Metering, PriceEntry};
use crate::row::{RowValue, Table};
use crate::state::{State, Versioned};
use crate::time::TimestampMs;

for_all_kinds!(kinds);
