//! The company's people and its one agent, with their teams, cost centers, projects and roles.

use std::net::IpAddr;

use anyhow::Result;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{Digest, PrincipalId, ProjectId, RecordId, RoleId, TenantId};
use only1mcp_domain::model::{
    ApiKey, Attribution, Constraints, Glob, LoginPolicy, Permission, Principal, PrincipalKind, Role,
};
use only1mcp_domain::time::TimestampMs;
use rand::RngExt as _;
use rand::rngs::StdRng;

use crate::tools::TOOLS;
use crate::{CREATOR, defaults};

/// The service account that causes the spike.
pub const AGENT: &str = "sample-agent";
/// The project whose budget runs out.
pub const ALPHA: &str = "alpha";

const ROLES: [(&str, &str); 5] = [
    ("employee", "Employee"),
    ("engineer", "Engineer"),
    ("analyst", "Analyst"),
    ("account-manager", "Account manager"),
    (UNUSED_ROLE, "Release manager"),
];
/// The first member of each engineering team holds it, and nobody calls its tool.
const UNUSED_ROLE: &str = "release-manager";
const CLIENTS: [&str; 3] = ["sample-desktop/2.14", "sample-editor/1.8", "sample-sdk/0.9"];

struct Team {
    name: &'static str,
    cost_center: &'static str,
    people: u8,
    /// In addition to `employee`.
    role: Option<&'static str>,
    projects: &'static [&'static str],
}

const fn team(
    name: &'static str,
    cost_center: &'static str,
    people: u8,
    role: Option<&'static str>,
    projects: &'static [&'static str],
) -> Team {
    Team { name, cost_center, people, role, projects }
}

const TEAMS: [Team; 10] = [
    team("platform", "engineering", 26, Some("engineer"), &["beta", "delta"]),
    team("web", "engineering", 30, Some("engineer"), &[ALPHA, "beta"]),
    team("mobile", "engineering", 18, Some("engineer"), &[ALPHA]),
    team("data-science", "research", 16, Some("analyst"), &[ALPHA, "gamma"]),
    team("product", "research", 14, None, &[ALPHA, "beta"]),
    team("accounts", "sales", 28, Some("account-manager"), &["delta"]),
    team("campaigns", "marketing", 16, Some("account-manager"), &["gamma"]),
    team("helpdesk", "support", 30, None, &["delta"]),
    team("controlling", "finance", 12, Some("analyst"), &[]),
    team("payroll", "finance", 10, None, &[]),
];
/// Its calls count against its own cost center, whoever makes them.
const FUNDED_PROJECT: (&str, &str) = ("gamma", "marketing");

pub struct Member {
    pub principal: Principal,
    pub key: ApiKey,
    pub roles: Vec<&'static str>,
    pub ip: IpAddr,
    pub user_agent: &'static str,
    /// How often the member calls, relative to the others.
    pub weight: u32,
    team: &'static str,
    cost_center: &'static str,
}

/// Returns the people, and then the agent.
pub fn members(tenant: &TenantId, now: TimestampMs, random: &mut StdRng) -> Result<Vec<Member>> {
    let seats = TEAMS.iter().flat_map(|team| (0..team.people).map(move |seat| (team, seat)));
    let mut members = Vec::new();
    for (((team, seat), number), user_agent) in seats.zip(1..u8::MAX).zip(CLIENTS.into_iter().cycle()) {
        let id = PrincipalId::new(format!("sample-user-{number:03}"))?;
        let principal = defaults::principal(tenant, &id, PrincipalKind::Person, now);
        let mut member = Member::new(principal, team, number, user_agent, random)?;
        if seat == 0 && team.role == Some("engineer") {
            member.roles.push(UNUSED_ROLE);
        }
        members.push(member);
    }
    let ([platform, ..], [.., sdk]) = (&TEAMS, CLIENTS);
    let principal = defaults::principal(tenant, &PrincipalId::new(AGENT)?, PrincipalKind::Service, now);
    members.push(Member { weight: 100, ..Member::new(principal, platform, u8::MAX, sdk, random)? });
    Ok(members)
}

impl Member {
    fn new(
        mut principal: Principal,
        team: &Team,
        number: u8,
        user_agent: &'static str,
        random: &mut StdRng,
    ) -> Result<Self> {
        for project in team.projects {
            principal.projects.push(ProjectId::new(project)?);
        }
        let (id, mac) = (random.random(), Digest(random.random()));
        let key = defaults::key(&principal.tenant, &principal.id, id, mac, principal.created_at);
        // A few people make most of the calls, and some make none.
        let weight = match random.random_range(0..100_u32) {
            0..5 => 0,
            5..55 => random.random_range(2..12),
            55..90 => random.random_range(12..50),
            _ => random.random_range(50..200),
        };
        Ok(Self {
            principal,
            key,
            roles: std::iter::once("employee").chain(team.role).collect(),
            ip: IpAddr::from([10, 20, 0, number]),
            user_agent,
            weight,
            team: team.name,
            cost_center: team.cost_center,
        })
    }

    pub fn create(&self) -> Command {
        Command::Record(RecordCommand::CreatePrincipal(self.principal.clone()))
    }

    pub fn key_grants_and_attribution(&self) -> Result<Vec<Command>> {
        let Principal { tenant, id, created_at, .. } = &self.principal;
        let mut commands = vec![
            Command::Record(RecordCommand::CreateApiKey(self.key.clone())),
            attribution(tenant, &format!("principal/{id}"), self.cost_center, self.team)?,
        ];
        for role in &self.roles {
            commands.push(defaults::grant(tenant, id, role, *created_at)?);
        }
        Ok(commands)
    }
}

/// Returns the commands that create the roles and attribute projects. The roles have no hard limits, which would refuse
/// unpriced calls.
pub fn roles_and_projects(tenant: &TenantId, now: TimestampMs) -> Result<Vec<Command>> {
    let (project, cost_center) = FUNDED_PROJECT;
    let mut commands = vec![attribution(tenant, &format!("project/{project}"), cost_center, "")?];
    for (id, name) in ROLES {
        let mut permissions = if id == "employee" { vec![Permission::CostViewOwn] } else { Vec::new() };
        for tool in TOOLS.iter().filter(|tool| tool.role == id) {
            permissions.push(Permission::ToolExecute(Glob::new(tool.name)?));
        }
        commands.push(defaults::put(Role {
            tenant: tenant.clone(),
            id: RoleId::new(id)?,
            name: name.to_owned(),
            description: "Sample data".to_owned(),
            permissions,
            inherits_from: Vec::new(),
            constraints: Constraints::default(),
            created_at: now,
            created_by: CREATOR.to_owned(),
        }));
    }
    Ok(commands)
}

/// Returns the command that lets people create their own keys.
pub fn login_policy(tenant: &TenantId) -> Result<Command> {
    let policy = LoginPolicy::new(tenant.clone(), RecordId::new("default")?);
    Ok(defaults::put(LoginPolicy { own_keys_max: 5, ..policy }))
}

fn attribution(tenant: &TenantId, id: &str, cost_center: &str, team: &str) -> Result<Command> {
    Ok(defaults::put(Attribution {
        tenant: tenant.clone(),
        id: RecordId::new(id)?,
        cost_center: cost_center.to_owned(),
        team: team.to_owned(),
        cost_center_attribute: String::new(),
        team_attribute: String::new(),
        group: String::new(),
    }))
}
