//! The kinds of records without a table of their own, and their secrets.

use only1mcp_domain::model::*;

use super::error::DecodeError;
use super::messages::messages;
use super::parts::required;
use crate::model;
use crate::model::plain_record::Kind;

/// Converts between a record of any plain kind and `PlainRecord`, which boxes the largest messages.
macro_rules! plain_records {
    (tables $_tables:tt plain { $($(#[$_doc:meta])* $kind:ident($_type:ty) in $_map:ident;)* }) => {
        /// Returns the record's message, with its secrets; `None` for kinds with a message of their own in log and rows.
        pub fn write_plain(record: &AnyRecord) -> Option<model::PlainRecord> {
            let kind = match record {
                $(AnyRecord::$kind(record) => Kind::$kind(model::$kind::from(record).into()),)*
                _ => return None,
            };
            Some(model::PlainRecord { kind: Some(kind) })
        }

        impl model::PlainRecord {
            /// Puts a record that names no tenant into `tenant`.
            pub fn within(mut self, tenant: &str) -> Self {
                match &mut self.kind {
                    $(Some(Kind::$kind(record)) if record.tenant.is_empty() => {
                        tenant.clone_into(&mut record.tenant);
                    })*
                    _ => {}
                }
                self
            }
        }

        impl TryFrom<model::PlainRecord> for AnyRecord {
            type Error = DecodeError;

            fn try_from(wire: model::PlainRecord) -> Result<Self, DecodeError> {
                Ok(match required("PlainRecord.kind", wire.kind)? {
                    $(Kind::$kind(record) => Self::$kind((*Box::<model::$kind>::from(record)).try_into()?),)*
                })
            }
        }
    };
}

only1mcp_domain::for_all_kinds!(plain_records);

// The kinds that are missing here are in the files of their subjects.
messages! {
    Project <=> model::Project { tenant: text, id: text, environment: text, description }
    Attribution <=> model::Attribution {
        tenant: text, id: text, cost_center, team, cost_center_attribute, team_attribute, group,
    }
    EvidenceDocument <=> model::EvidenceDocument {
        tenant: text, id: text, title, controls, reference, sha256, issuer, expires_at_ms,
    }
    ModelAlias <=> model::ModelAlias { tenant: text, id: text, description, targets, weights, priorities }
    Note <=> model::Note { tenant: text, id: text, title, description, link }
    ProcessingActivity <=> model::ProcessingActivity {
        tenant: text, id: text, purpose, legal_basis, controller, contact, upstreams, gateway, data_subjects,
        data_categories, recipients, transfers, retention,
    }
    Provider <=> model::Provider {
        tenant: text, id: text, title, issuer, client_id, client_secret, scopes, address, groups_claim, roles,
        mail_domains, known_people_only, enabled, session_ms, idle_ms, r#type, preset, attribute_mapping, projects,
        mail_is_verified, mfa_contexts, scim_principal, metadata_url, metadata, entity_id, authorize_url, token_url,
        userinfo_url, server, certificate_authority, bind_dn, bind_password, search_base, search_filter,
        group_search_base, group_search_filter, audience, service_key, idp_initiated, scope_tools,
    }
    Link <=> model::Link { tenant: text, id: text, provider: text, principal: text }
    LoginPolicy <=> model::LoginPolicy {
        tenant: text, id: text, jwt_secret, access_token_ms, refresh_token_ms, session_ms, idle_ms,
        administrator_idle_ms, mfa_roles, mfa_methods, backup_codes, colour, client_documents, logo, own_keys_max,
        own_key_lifetime_ms, runs_disabled, device_login_disabled,
    }
    Sender <=> model::Sender {
        tenant: text, id: text, url, certificate_authority, user, password, from, token_url, client_id, scope,
    }
    Checker <=> model::Checker {
        tenant: text, id: text, r#type, url, secret, timeout_ms, fail_open, language, entities, score_percent_min,
        description,
    }
    Credential <=> model::Credential {
        tenant: text, id: text, methods, names, version, invitation, invited_at_ms, failures, locked_until,
        secrets: message_or_empty, issued_by: boxed_message, open_invitation: boxed_message,
        accepted_invitation: boxed_message,
    }
    Lease <=> model::Lease {
        tenant: text, id: text, principal: text, provider: text, status as state: text, secrets: message_or_empty,
        logged_in_at_ms, checked_at_ms, ends_at_ms, claim, is_failing, projects: text_list, was_disabled,
    }
    ScimUser <=> model::ScimUser {
        tenant: text, id: text, provider: text, names, groups, active, deleted, profile: message_or_empty,
    }
    ScimGroup <=> model::ScimGroup {
        tenant: text, id: text, provider: text, name, external_id, created_at_ms, updated_at_ms, former_names,
    }
    Stop <=> model::Stop {
        tenant: text, id: text, created_at as created_at_ms: number, created_by, principal: optional_text,
        role: optional_text, from_provider, disabled, tools, links: text_list, person: optional_message,
    }
    VirtualServer <=> model::VirtualServer {
        tenant: text, id: text, title, description, upstream, items, names, descriptions, tools_max, most_used,
    }
    Catalog <=> model::Catalog {
        tenant: text, id: text, address, namespace, published, tools_max, most_used, pin_tools, unpinned,
        sessions_only,
    }
    ToolPin <=> model::ToolPin {
        tenant: text, id: text, upstream: text, kind: text, tool, approved, seen, marks, holds_marked,
    }
    UpstreamLogin <=> model::UpstreamLogin {
        tenant: text, id: text, principal: text, upstream: text, claimed_at_ms, secrets: message_or_empty,
    }
    Schedule <=> model::Schedule {
        tenant: text, id: text, enabled, frequency, day, at, zone, start_at_ms, period, sinks, run_as, run_as_tenant,
        report, title, format, by, focus_version, layout, query, params, dashboard, tables, fiscal_year_start,
    }
    ScheduleState <=> model::ScheduleState {
        tenant: text, id: text, request, requested_at_ms, request_from_ms, request_to_ms, deliveries: message_list,
    }
    AccessReview <=> model::AccessReview {
        tenant: text, id: text, title, frequency, roles, principal_kind, reviewers, team_reviewers, duration_days,
        reminder_days, revoke_unreviewed, next_at_ms,
    }
    ReviewCampaign <=> model::ReviewCampaign {
        tenant: text, id: text, review: text, title, roles, principal_kind, revoke_unreviewed, revision, opened_at_ms,
        deadline_ms, ends_at_ms, remind_at_ms, closed_at_ms, expires_at_ms, grants, outcomes, cursor, first_index,
        last_index,
    }
    Dashboard <=> model::Dashboard { tenant: text, id: text, title, params, widgets: message_list }
    Framework <=> model::Framework {
        tenant: text, id: text, standard, schedules, queries, reporting_frequency, auditor, report_sections,
        controls: message_list,
    }
    RetentionPolicy <=> model::RetentionPolicy {
        tenant: text, id: text, default_days, authentication_days, data_access_days, configuration_days,
        security_days, compliance_days,
    }
    Sink <=> model::Sink {
        tenant: text, id: text, r#type, enabled, url, user, secret, certificate_authority, tenants, filter,
        severity_min, form, ocsf_version, personal, from_start, index, header, acknowledge, query_url, query_secret,
        bytes_max, files_max, table, retention_days, endpoint, region, node_identity, gather_ms, lock, encryption,
        kms_key, infrequent_after_days, glacier_after_days, replicated, account, to, project, fields, closing_fields,
        framing, roles, external_id,
    }
    Alert <=> model::Alert {
        tenant: text, id: text, watch, enabled, sinks, tenants, filter, group_by, threshold, window_ms, severity,
        title, text, repeat_ms, notices_max, created_at_ms, increase_min, revoke_key, learning_ms, bytes_min,
        quiet_hours: message_list,
    }
    Baseline <=> model::Baseline {
        tenant: text, id: text, alert: text, subject, first_at_ms, last_at_ms, last_index, values,
    }
    Decoy <=> model::Decoy { tenant: text, id: text, tool, description, arguments, key_digest }
    Incident <=> model::Incident {
        tenant: text, id: text, title, description, api_key, principal, upstream, since_ms, until_ms, aware_at_ms,
        notified_at_ms, closed_at_ms, resolution, legal_holds, sinks, created_at_ms,
    }
    AlertInstance <=> model::AlertInstance {
        tenant: text, id: text, alert: text, subject, title, text, count, opened_at_ms, last_at_ms, notices,
        told_at_ms, told_count, is_silent,
    }
}

/// The placeholder for a hidden secret. Sending it back keeps the stored secret.
pub const HIDDEN_SECRET: &str = "[hidden]";

impl model::PlainRecord {
    /// The secrets that administrators give, each with the fields that say where it is sent.
    fn secrets(&mut self) -> Vec<(&mut String, Vec<&String>)> {
        match &mut self.kind {
            Some(Kind::Provider(of)) => {
                let issuer = if of.issuer.is_empty() { &of.preset } else { &of.issuer };
                vec![
                    (&mut of.client_secret, vec![issuer, &of.token_url, &of.client_id]),
                    (&mut of.bind_password, vec![&of.server, &of.bind_dn, &of.certificate_authority]),
                    (&mut of.service_key, Vec::new()),
                ]
            }
            Some(Kind::Sender(of)) => {
                vec![(
                    &mut of.password,
                    vec![&of.url, &of.user, &of.certificate_authority, &of.token_url, &of.client_id],
                )]
            }
            Some(Kind::Sink(of)) => {
                let place =
                    [&of.r#type, &of.url, &of.endpoint, &of.table, &of.user, &of.certificate_authority];
                vec![
                    (&mut of.secret, place.into()),
                    (&mut of.query_secret, place.into_iter().chain([&of.query_url]).collect()),
                ]
            }
            Some(Kind::Checker(of)) => vec![(&mut of.secret, vec![&of.url])],
            Some(Kind::InspectionExemption(of)) => vec![(&mut of.value, Vec::new())],
            Some(Kind::LoginPolicy(of)) => vec![(&mut of.jwt_secret, Vec::new())],
            Some(
                Kind::Note(_)
                | Kind::AccessOffer(_)
                | Kind::AccessReview(_)
                | Kind::ReviewCampaign(_)
                | Kind::Approval(_)
                | Kind::Attribution(_)
                | Kind::BudgetOverride(_)
                | Kind::Agreement(_)
                | Kind::DataDeclaration(_)
                | Kind::CheckResult(_)
                | Kind::EvidenceDocument(_)
                | Kind::Mask(_)
                | Kind::ModelAlias(_)
                | Kind::Incident(_)
                | Kind::InspectionRule(_)
                | Kind::ProcessingActivity(_)
                | Kind::Project(_)
                | Kind::NetworkRule(_)
                | Kind::RecordingRule(_)
                | Kind::Lease(_)
                | Kind::Link(_)
                | Kind::Credential(_)
                | Kind::ScimUser(_)
                | Kind::ScimGroup(_)
                | Kind::Group(_)
                | Kind::Schedule(_)
                | Kind::ScheduleState(_)
                | Kind::Dashboard(_)
                | Kind::Framework(_)
                | Kind::RetentionPolicy(_)
                | Kind::VirtualServer(_)
                | Kind::Catalog(_)
                | Kind::ClosedMonth(_)
                | Kind::StatementPolicy(_)
                | Kind::Stop(_)
                | Kind::Alert(_)
                | Kind::Baseline(_)
                | Kind::Decoy(_)
                | Kind::AlertInstance(_)
                | Kind::Exposure(_)
                | Kind::ToolLabel(_)
                | Kind::ToolPin(_)
                | Kind::UpstreamLogin(_),
            )
            | None => Vec::new(),
        }
    }

    /// Replaces the record's secrets by what `shown` returns, and takes out those of people, and issuers.
    pub fn replace_secrets(&mut self, shown: impl Fn(&str) -> String) {
        for (secret, _) in self.secrets().into_iter().filter(|(secret, _)| !secret.is_empty()) {
            *secret = shown(secret);
        }
        match &mut self.kind {
            Some(Kind::Credential(of)) => {
                (of.secrets, of.names, of.invitation, of.issued_by) = Default::default();
                (of.open_invitation, of.accepted_invitation) = (None, None);
            }
            Some(Kind::InspectionExemption(of)) => of.value_digest = None,
            Some(Kind::AccessOffer(of)) => of.issued_by = None,
            Some(Kind::Lease(of)) => of.secrets = None,
            Some(Kind::UpstreamLogin(of)) => of.secrets = None,
            Some(Kind::Approval(of)) => of.secrets = None,
            Some(Kind::Stop(of)) => of.person = None,
            Some(Kind::ScimUser(of)) => (of.profile, of.names) = Default::default(),
            _ => {}
        }
    }

    /// Fills in absent secrets from the stored record. A caller who changes where a secret is sent must supply it.
    pub fn fill_secrets_from(&mut self, stored: Option<&AnyRecord>) {
        let mut stored = stored.and_then(write_plain).unwrap_or_default();
        let mut stored = stored.secrets().into_iter();
        for (secret, sent_to) in self.secrets() {
            let kept = stored.next().filter(|(_, before)| *before == sent_to);
            if ["", HIDDEN_SECRET].contains(&secret.as_str()) {
                *secret = kept.map(|(kept, _)| kept.clone()).unwrap_or_default();
            }
        }
    }
}
