//! Random sequences of all administrative commands lift no stop, except by the commands that are meant to (P12). The
//! oracle keeps its own list of stops, and never reads the records in which `apply` keeps them.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::State;
use only1mcp_domain::command::*;
use only1mcp_domain::cost::CorrectCosts;
use only1mcp_domain::ids::*;
use only1mcp_domain::ledger::{EarlierUsage, OpeningBalances, Period};
use only1mcp_domain::limits::FEATURE_LEVEL_MAX;
use only1mcp_domain::model::*;
use only1mcp_domain::price::Meter;
use only1mcp_domain::time::TimestampMs;

use crate::apply_random::{self, Dice};
use crate::apply_world::*;
use crate::approvals::{self, HOUR_MS, answer, by, delete, id, through_node};
use crate::escalation::{reset, revoke_grant, role_for};
use crate::login_policy::pass_ms;
use crate::logins::{login, put, set_level};
use crate::stops::set_enabled;
use crate::{ledger, prices, scim};

/// Both matches are exhaustive, so a new command must be listed, and the test fails unless it generates it.
macro_rules! commands {
    (administrative: $($name:ident)*; of_records: $($record:ident)*; of_nodes: $($other:ident)*;) => {
        const ADMINISTRATIVE: &[&str] = &[$(stringify!($name),)* $(stringify!($record),)*];

        fn name(command: &Command) -> &'static str {
            match command {
                Command::Record(command) => match command {
                    $(RecordCommand::$record { .. } => stringify!($record),)*
                },
                $(Command::$name { .. } => stringify!($name),)*
                $(Command::$other { .. } => stringify!($other),)*
            }
        }
    };
}

commands! {
    administrative:
        SetSettings CreateJoinToken BeginEpoch NoteBackup RotateArchiveKey RegisterNode SetNodeRole RemoveNode AdjustClock
        Change SetTenantStatus RotateApiKey RevokeApiKey RevokeWithSuccessors RevokeLeakedKey RecoverAdmin LogIn RenewLogin
        ResetCredential Provision EndSessions RequestRun Approval Review ForceClose CorrectCost CorrectCosts
        PostOpeningBalances CloseMonth SetUpstreamEnabled ResetUpstream SetToolEnabled DeleteHomes EraseSubject HoldSubject
        WantGeneration AdoptKeys SetRetention RunRetention PurgeTenant UpdateLease;
    of_records:
        CreateTenant UpdateTenant CreatePrincipal UpdatePrincipal DeletePrincipal CreateApiKey PutRole DeleteRole CreateGrant
        RevokeGrant PutRestriction DeleteRestriction PutDeny DeleteDeny PutBudget DeleteBudget PutPrice ImportPrice DeletePrice
        PutMetering DeleteMetering PutDiscount DeleteDiscount PutExchangeRate DeleteExchangeRate PutUpstream DeleteUpstream
        PutWebhook DeleteWebhook;
    of_nodes:
        FormCluster RecordBackup AdmitListed UpdateNode SetSigningKey Tick OpenIncarnation Activity CloseJournal Prove
        RecordTools KeepTokens ReportAlertEvaluation RecordRun RecordChecks ClaimHome DisableWebhook AssignJob AdvanceJob
        AddSubjectKeys OfferGeneration BeginGeneration ReportGenerations RewrapSubjects DropPayloads CloseMcpSession;
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Stopped {
    /// The kind and name of a disabled record.
    Record(String, String),
    Tool(String, String),
    Tenant,
    /// A person, and a role that an identity provider gave.
    Role(PrincipalId, RoleId),
    Key(ApiKeyId),
    Call(RecordId),
}

fn acme() -> TenantId {
    tenant_id("acme")
}

/// Returns whether a record of `acme` is enabled; `None` if there is none, or it cannot be disabled.
fn is_enabled(state: &State, kind: &str, name: &str) -> Option<bool> {
    let name = RecordName { kind: kind.to_owned(), tenant: acme(), name: name.to_owned() };
    state.record(&name)?.value.is_enabled()
}

/// Returns the record that a command writes or deletes.
fn target(command: &Command) -> Option<(RecordName, Option<AnyRecord>)> {
    let record: AnyRecord = match command {
        Command::Change(changes) => match &changes.list[0].write {
            RecordWrite::Put { record, .. } => (**record).clone(),
            RecordWrite::Delete { kind, tenant, name, .. } => {
                return Some((
                    RecordName { kind: kind.clone(), tenant: tenant.clone(), name: name.clone() },
                    None,
                ));
            }
        },
        Command::Record(RecordCommand::UpdatePrincipal { principal, .. }) => principal.clone().into(),
        Command::Record(RecordCommand::PutUpstream { upstream, .. }) => (**upstream).clone().into(),
        Command::Record(RecordCommand::PutWebhook { webhook, .. }) => (**webhook).clone().into(),
        _ => return None,
    };
    Some((record.name(), Some(record)))
}

#[derive(Default)]
struct Oracle {
    stops: BTreeSet<Stopped>,
    /// Each key's predecessor.
    rotated_from: BTreeMap<ApiKeyId, ApiKeyId>,
    /// The person whom each account at the identity provider has last logged in as.
    accounts: BTreeMap<RecordId, PrincipalId>,
}

impl Oracle {
    fn is_lifted_by(stop: &Stopped, before: &State, command: &Command) -> bool {
        let target = target(command).filter(|(name, _)| name.tenant == acme());
        let deletes =
            |id: String| target.as_ref().is_some_and(|(name, _)| name.kind == "stop" && name.name == id);
        // A value that is written over a stored one is explicit; the admin API fills in those that a request omits.
        let overwrites = |kind: &str, of: &str| {
            target.as_ref().is_some_and(|(name, new)| {
                (&*name.kind, &*name.name) == (kind, of) && new.is_some() && before.record(name).is_some()
            })
        };
        let erases = |who: &str| matches!(command, Command::EraseSubject { principal, .. } if principal.as_str() == who);
        match (stop, command) {
            (Stopped::Record(kind, name), Command::SetUpstreamEnabled { upstream, enabled, .. }) => {
                *enabled && kind == "upstream" && name == upstream.as_str()
            }
            (Stopped::Record(kind, name), _) => {
                overwrites(kind, name) || deletes(format!("{kind}/{name}")) || erases(name)
            }
            (Stopped::Tool(_, name), Command::SetToolEnabled { tool, enabled, .. }) => {
                *enabled && tool == name
            }
            (Stopped::Tool(of, _), _) => overwrites("upstream", of) || deletes(format!("upstream/{of}")),
            (Stopped::Tenant, _) => matches!(command, Command::SetTenantStatus { .. }),
            (Stopped::Role(who, role), _) => deletes(format!("grant/{who}/{role}")) || erases(who.as_str()),
            // Only tests reuse the ids of deleted keys.
            (Stopped::Key(id), _) => !before.api_keys.contains_key(id),
            (Stopped::Call(id), Command::Approval(request)) => {
                request.id == *id && request.step == ApprovalStep::End
            }
            (Stopped::Call(_), _) => false,
        }
    }

    /// Returns the stop that the command has passed, if any.
    fn follow(&mut self, before: &State, command: &Command, after: &State) -> Option<Stopped> {
        let was_in_force = self.stops.clone();
        self.stops.retain(|stop| !Self::is_lifted_by(stop, before, command));
        // No run lasts as long as a request, so only its requester's deletion ends one.
        if !after.principals.contains_key(&(acme(), principal_id("ann"))) {
            self.stops.retain(|stop| !matches!(stop, Stopped::Call(_)));
        }
        let written = target(command).map(|(name, _)| name);
        for name in after.records_changed_since(before).into_iter().map(|(name, _)| name).chain(written) {
            let (was, is) =
                (is_enabled(before, &name.kind, &name.name), is_enabled(after, &name.kind, &name.name));
            let stop = Stopped::Record(name.kind, name.name);
            let is_by_directory = matches!(command, Command::Provision(_));
            let is_meant = was != Some(false) || updates_principal(command) || was_in_force.contains(&stop);
            if name.tenant == acme() && is == Some(false) && is_meant && !is_by_directory {
                self.stops.insert(stop);
            }
        }
        for one in after.upstreams.values().map(|record| &record.value).filter(|one| one.tenant == acme()) {
            self.stops.extend(
                one.disabled_tools.iter().map(|tool| Stopped::Tool(one.id.to_string(), tool.clone())),
            );
        }
        if after.is_active(&acme()) == Some(false) {
            self.stops.insert(Stopped::Tenant);
        }
        let revoked = match command {
            Command::Record(RecordCommand::RevokeGrant { grant, .. }) => vec![grant.clone()],
            Command::Review(review) if review.step == ReviewStep::Revoke => review.grants.clone(),
            _ => Vec::new(),
        };
        let revoked = revoked.into_iter().filter_map(|id| Some(&before.grants.get(&(acme(), id))?.value));
        for grant in
            revoked.filter(|grant| grant.is_from_group() && !has_role(after, &grant.principal, &grant.role))
        {
            self.stops.insert(Stopped::Role(grant.principal.clone(), grant.role.clone()));
        }
        self.follow_keys(command, after);
        match command {
            Command::LogIn(login) => {
                let earlier = self.accounts.insert(login.link.clone(), login.key.principal.clone());
                let stop = earlier.map(|id| Stopped::Record("principal".to_owned(), id.to_string()));
                if let Some(stop) = stop.filter(|stop| self.stops.contains(stop)) {
                    return Some(stop);
                }
            }
            Command::Approval(request) if request.step.name() == "refuse" => {
                self.stops.insert(Stopped::Call(request.id.clone()));
            }
            _ => {}
        }
        // The account of somebody who was deleted while enabled is free.
        let is_stopped =
            |id: &PrincipalId| self.stops.contains(&Stopped::Record("principal".to_owned(), id.to_string()));
        self.accounts.retain(|link, id| after.linked_person(&acme(), link) == Some(id) || is_stopped(id));
        None
    }

    fn follow_keys(&mut self, command: &Command, after: &State) {
        self.rotated_from
            .retain(|id, old| after.api_keys.contains_key(id) && after.api_keys.contains_key(old));
        match command {
            Command::RotateApiKey { old, new, .. } => {
                let [until, next] = [old, &new.id].map(|id| after.api_keys[id].value.renewable_until());
                assert!(
                    until.is_none() || (next.is_some() && next <= until),
                    "a successor outlasts the end date"
                );
                self.rotated_from.insert(new.id.clone(), old.clone());
            }
            Command::RevokeWithSuccessors { key, .. } => {
                let descends = |id: &&ApiKeyId| {
                    std::iter::successors(Some(*id), |id| self.rotated_from.get(*id)).any(|one| one == key)
                };
                self.stops.extend(self.rotated_from.keys().filter(descends).cloned().map(Stopped::Key));
            }
            _ => {}
        }
        let keys = after.api_keys.values().map(|record| &record.value);
        let ended = keys.filter(|key| key.revoked_at.is_some_and(|at| at <= after.log_time));
        self.stops.extend(ended.map(|key| Stopped::Key(key.id.clone())));
    }

    fn check(&self, after: &State) -> Option<Stopped> {
        let holds = |stop: &&Stopped| match stop {
            Stopped::Record(kind, name) => is_enabled(after, kind, name) != Some(true),
            Stopped::Tool(of, tool) => after
                .upstreams
                .get(&(acme(), upstream_id(of)))
                .is_none_or(|one| one.value.disabled_tools.contains(tool)),
            Stopped::Tenant => after.is_active(&acme()) != Some(true),
            Stopped::Role(who, role) => !has_role(after, who, role),
            Stopped::Key(id) => {
                after.api_keys.get(id).is_none_or(|key| key.value.check(after.log_time).is_err())
            }
            Stopped::Call(id) => {
                after.approval(&acme(), id).is_some_and(|one| one.status == ApprovalStatus::Refused)
                    || after.is_active(&acme()) != Some(true)
            }
        };
        self.stops.iter().find(|stop| !holds(stop)).cloned()
    }
}

/// Whether the command says that a principal is disabled, even if its directory has done that already.
fn updates_principal(command: &Command) -> bool {
    matches!(command, Command::Record(RecordCommand::UpdatePrincipal { .. }))
}

fn has_role(state: &State, who: &PrincipalId, role: &RoleId) -> bool {
    let mut grants = state.grants.values().map(|record| &record.value);
    grants.any(|one| one.is_from_group() && (&one.tenant, &one.principal, &one.role) == (&acme(), who, role))
}

/// A command that sets a stop, or could lift one by mistake.
fn near_a_stop(dice: &mut Dice<'_>, world: &World, step: usize) -> (Actor, Command) {
    let (state, tenant, who) = (&world.state, acme(), dice.pick(&["eve", "eve", "pat", "dev"]));
    let any_key = |dice: &mut Dice<'_>| {
        let keys = Vec::from_iter(
            state.api_keys.values().map(|key| &key.value).filter(|key| key.principal.as_str() == who),
        );
        if keys.is_empty() { key("acme", who, "none") } else { dice.pick(&keys).clone() }
    };
    let grants =
        Vec::from_iter(state.grants.values().map(|one| &one.value).filter(|one| one.is_from_group()));
    let grant = if grants.is_empty() { grant_id("g-dev") } else { dice.pick(&grants).id.clone() };
    let (fresh, enabled) = (format!("n{step}"), dice.chance());
    let approval = |of: &str, step| {
        Command::Approval(Box::new(ApprovalChange { tenant: acme(), id: id(of), encrypted_item: None, step }))
    };
    let review = |of: RecordId, step, grants| {
        Command::Review(ReviewCommand { tenant: acme(), id: of, step, grants, reason: String::new() })
    };
    let command = match dice.roll(27) {
        0 | 1 => set_enabled(world, who, dice.roll(3) == 0),
        2 => delete("principal", who),
        3 => put(principal("acme", who)),
        4 | 5 => {
            let link = id(&format!("l-{who}"));
            let known = state.linked_person(&tenant, &link).map(ToString::to_string);
            let owner = known.clone().unwrap_or_else(|| if enabled { who.to_owned() } else { fresh.clone() });
            let is_new = !state.principals.contains_key(&(acme(), principal_id(&owner)));
            let mut new = login(link.as_str(), &owner, &fresh, &["engineering"], is_new);
            new.key.expires_at = Some(state.log_time.plus_ms(HOUR_MS));
            return (node(1), Command::LogIn(Box::new(new)));
        }
        6 if dice.roll(2) == 0 => {
            let (provider, principal) = (crate::logins::provider(), principal_id(who));
            let fence = state.lease(&provider, &principal).map_or(0, |lease| lease.revision);
            let step = if enabled { LeaseStep::Confirmed } else { LeaseStep::Refused };
            let (provider, groups) = (provider.id, vec!["engineering".to_owned()]);
            let update = LeaseUpdate { tenant, provider, principal, fence, step, groups, secrets: None };
            return (node(1), Command::UpdateLease(Box::new(update)));
        }
        6 => {
            let key = any_key(dice);
            let renewals = key.login.as_ref().map_or(0, |login| login.renewals);
            let groups = Some(vec!["engineering".to_owned()]);
            let renewal =
                Renewal { tenant, key: key.id, renewals, groups, refused: false, provider_token: Vec::new() };
            return (node(1), Command::RenewLogin(Box::new(renewal)));
        }
        7 | 8 => return (by("bot"), scim::command(world, "eve", scim::user("eve", enabled))),
        9 => return (by("bot"), scim::command(world, "g1", scim::group("engineering", &["eve"], &[]))),
        10 => revoke_grant(grant.as_str()),
        11 => review(id("all"), ReviewStep::Start, Vec::new()),
        12 => {
            let open = state.review_campaigns(&tenant).last().map_or(id("none"), |one| one.id.clone());
            return (by("boss"), review(open, ReviewStep::Revoke, vec![grant]));
        }
        13 => {
            let until = Some(state.log_time.plus_ms(HOUR_MS)).filter(|_| enabled);
            let terms = KeyTerms { renewable_until: until, ..KeyTerms::default() }.boxed();
            put(ApiKey { expires_at: until, terms, ..key("acme", who, &fresh) })
        }
        14 | 15 => {
            let old = any_key(dice);
            let new =
                ApiKey { expires_at: old.expires_at, created_at: state.log_time, ..key("acme", who, &fresh) };
            Command::RotateApiKey { old: old.id, new, overlap_until: state.log_time.plus_ms(HOUR_MS) }
        }
        16 => Command::RevokeWithSuccessors { tenant, key: any_key(dice).id },
        17 => Command::RevokeLeakedKey { tenant, key: any_key(dice).id, since: TimestampMs(0) },
        18 => {
            let (item, digest) = ("files__read".to_owned(), Digest([dice.roll(2) as u8; 32]));
            let park = ApprovalStep::Park {
                item,
                digest,
                rule: rule_id("careful"),
                secrets: Default::default(),
                agent: None,
            };
            return (through_node("ann"), approval(dice.pick(&["a", "b"]), park));
        }
        19 => return (by("boss"), approval(dice.pick(&["a", "b"]), answer(enabled, "why", HOUR_MS, None))),
        20 if enabled => put(ToolRestriction { description: fresh, ..approvals::rule() }),
        20 => delete("restriction", "careful"),
        21 => put(Provider { enabled: dice.roll(4) > 0, title: fresh, ..scim::company() }),
        22 => put(Alert { enabled, ..Alert::new(tenant, id("watch"), AlertSource::Events) }),
        23 => {
            let (kind, name) =
                dice.pick(&[("alert", "watch"), ("upstream", "files"), ("provider", "company")]);
            delete(kind, name)
        }
        24 => put_upstream(upstream("acme", "files")),
        25 if enabled => {
            Command::SetUpstreamEnabled { tenant, upstream: upstream_id("files"), enabled: false }
        }
        25 => {
            Command::SetToolEnabled { tenant, upstream: upstream_id("files"), tool: "wipe".into(), enabled }
        }
        _ => delete(
            "stop",
            &dice.pick(&[&format!("principal/{who}"), &format!("grant/{who}/developer")]).clone(),
        ),
    };
    (operator(), command)
}

/// The commands that neither [`near_a_stop`] nor `apply_random.rs` has.
fn other(dice: &mut Dice<'_>, state: &State) -> Command {
    let (tenant, who, node) = (acme(), dice.pick(&["eve", "pat", "dev"]), NodeId(1));
    let (principal, upstream, budget) =
        (principal_id(who), upstream_id("files"), BudgetId::new("b").unwrap());
    match dice.roll(22) {
        0 => Command::BeginEpoch(Box::new(BeginEpoch { epoch: 2, cause: EpochCause::MajorityLost { node } })),
        1 => Command::NoteBackup(BackupNote { node }),
        2 => Command::RotateArchiveKey { number: 1, key: Secret32([1; 32]) },
        3 => Command::AdjustClock(dice.pick(&[ClockAdjustment::Return, ClockAdjustment::Repair])),
        4 => reset(who, dice.chance()),
        5 => Command::EndSessions { tenant, principal },
        6 => Command::RequestRun(RunRequest { tenant, schedule: id("s"), from_ms: 0, to_ms: 1 }),
        7 => Command::ForceClose { node, account: None },
        8 => {
            let reason = "wrong".to_owned();
            Command::CorrectCosts(Box::new(CorrectCosts {
                tenant,
                if_revision: 0,
                corrections: Vec::new(),
                reason,
            }))
        }
        9 => {
            let period = Period { start: TimestampMs(0), end: state.log_time };
            let earlier =
                EarlierUsage { period, through: AuditIndex(1), balances_posted: 0, is_counted: false };
            let (balances, shares) = Default::default();
            Command::PostOpeningBalances(Box::new(OpeningBalances {
                tenant,
                budget,
                earlier,
                balances,
                is_last: true,
                shares,
            }))
        }
        10 => Command::CloseMonth(Box::new(empty_month())),
        11 => Command::ResetUpstream { tenant, upstream },
        12 => Command::DeleteHomes(Box::new(DeleteHomes {
            tenant,
            upstream,
            owner: None,
            node: Some("n".into()),
        })),
        13 => Command::EraseSubject { tenant, principal },
        14 => Command::HoldSubject { tenant, principal, hold: dice.pick(&["", "case"]).to_owned() },
        15 => Command::WantGeneration,
        16 => {
            let (keys, erased) = Default::default();
            Command::AdoptKeys(Box::new(AdoptKeys { generation: 1, check: Digest::default(), keys, erased }))
        }
        17 if dice.chance() => Command::RunRetention,
        17 => Command::SetRetention { days: RetentionDays::default(), if_revision: None },
        18 => Command::PurgeTenant { tenant },
        19 => Command::Record(RecordCommand::PutBudget {
            budget: Box::new(ledger::budget("b", 9)),
            if_revision: None,
        }),
        20 => Command::Record(RecordCommand::DeleteBudget { tenant, budget }),
        _ => {
            let price = Box::new(prices::price("acme", "x", "*", Meter::ORIGINAL[0], "1"));
            Command::Record(RecordCommand::ImportPrice { price, if_revision: None })
        }
    }
}

fn empty_month() -> CloseMonth {
    let text = str::to_owned;
    let month = ClosedMonth {
        tenant: acme(),
        id: id("2026-11"),
        starts_at_ms: 1_793_491_200_000,
        ends_at_ms: 1_796_083_200_000,
        closed_at_ms: START_MS,
        currency: text("USD"),
        usd_per_unit: text("1"),
        markup_percent: text("0"),
        cost_usd: text("0"),
        total: text("0"),
        statements: 0,
        issued_usd: text("0"),
        part_starts: Vec::new(),
        part_sizes: Vec::new(),
        template_events: 0,
        corrections_through: 0,
    };
    CloseMonth { month, issued_before: 0, template: String::new(), statements: Vec::new() }
}

fn start() -> World {
    let mut world = scim::with_eve();
    set_level(&mut world, FEATURE_LEVEL_MAX);
    world.must(put_role("acme", "lead", &[], &[]));
    approvals::add_person(&mut world, "boss", Some("lead"));
    world.must(put(role_for("boss", "viewer")));
    world.must(put(approvals::rule()));
    world.must(put(AccessReview::new(acme(), id("all"), vec!["boss".to_owned(), "ann".to_owned()])));
    world
}

/// Source: SplitMix64.
fn rolls(seed: u64) -> Vec<u64> {
    let mix = |step: u64| {
        let value = (seed << 32 | step).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let value = (value ^ value >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let value = (value ^ value >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        value ^ value >> 31
    };
    (0..1_500).map(mix).collect()
}

fn check_seeds(seeds: std::ops::Range<u64>) {
    let (start, mut generated, mut met) = (start(), BTreeSet::new(), BTreeSet::new());
    for seed in seeds {
        let (rolls, mut world, mut oracle, mut history) =
            (rolls(seed), start.clone(), Oracle::default(), Vec::new());
        let mut dice = Dice { rolls: &rolls, at: 0 };
        while dice.at < rolls.len() {
            pass_ms(&mut world, dice.pick(&[0, 1_000, 1_000, 100_000]));
            let (actor, command) = match dice.roll(8) {
                0 | 1 => (
                    dice.pick(&[operator, operator, operator, local])(),
                    apply_random::command(&mut dice, &world.state),
                ),
                2 => (operator(), other(&mut dice, &world.state)),
                _ => {
                    let step = dice.at;
                    near_a_stop(&mut dice, &world, step)
                }
            };
            generated.insert(name(&command));
            let before = world.state.clone();
            let mut passed = None;
            if world.submit(&actor, command.clone()).outcome.is_ok() {
                passed = oracle.follow(&before, &command, &world.state);
                history.push(format!("{command:?}"));
            }
            let lifted = passed.or_else(|| oracle.check(&world.state));
            assert_eq!(lifted, None, "seed {seed}:\n{}", history.join("\n"));
            met.extend(
                oracle.stops.iter().map(|stop| format!("{stop:?}").chars().take(3).collect::<String>()),
            );
        }
        world.assert_mirrored();
    }
    let missing = Vec::from_iter(ADMINISTRATIVE.iter().filter(|name| !generated.contains(*name)));
    assert!(missing.is_empty(), "generate these commands too: {missing:?}");
    assert_eq!(met.len(), 6, "each kind of stop occurs: {met:?}");
}

#[test]
fn extended_first_seeds_lift_no_stop_by_mistake() {
    check_seeds(0..100);
}

#[test]
fn extended_no_sequence_of_commands_lifts_a_stop_by_mistake() {
    check_seeds(100..2_000);
}
