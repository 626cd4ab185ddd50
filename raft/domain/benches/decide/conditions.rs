//! All conditions at once, and calls of which most meet them. Every role has each kind, so a call by an inherited
//! permission meets each several times; every grant starts and ends; every deny asks about an argument.

use std::net::IpAddr;

use only1mcp_domain::decide::{Arguments, CallContext, Context, Hints};
use only1mcp_domain::ids::{ProjectId, RecordId, UpstreamId};
use only1mcp_domain::model::{
    ArgumentCondition, CallConditions, Constraints, DenyRule, Environment, Grant, Pattern, TimeWindow,
    Weekdays,
};
use only1mcp_domain::time::{LocalTime, TimestampMs, Zones};

use crate::world::Lcg;

/// Grants and denies count between these moments. Units: minutes of the week in which all calls are made.
pub const STARTS: i32 = 100;
pub const ENDS: i32 = 9_900;
/// The hours of the roles. Units: minutes of the day.
pub const OPENS: u16 = 30;
pub const CLOSES: u16 = 1_410;
/// Its clocks show UTC, by which the peers go.
const ZONE: &str = "Africa/Abidjan";
pub const NETWORK: &str = "10.0.0.0/8";
pub const REFERENCE: &str = "^INV-[0-9]+$";

/// What a call comes with.
#[derive(Clone, Debug)]
pub struct Circumstances {
    pub minute: i32,
    pub ip: IpAddr,
    pub mfa: bool,
    pub project: ProjectId,
    pub server: RecordId,
    pub destructive: bool,
    /// As JSON.
    pub arguments: String,
}

/// Looks a zone up as a node does.
struct SystemZones;

impl Zones for SystemZones {
    fn local(&self, zone: &str, at: TimestampMs) -> Option<LocalTime> {
        let at = jiff::Timestamp::from_millisecond(at.0.try_into().ok()?).ok()?;
        let local = at.to_zoned_datetime(jiff::tz::TimeZone::get(zone).ok()?);
        let weekday = local.weekday().to_monday_one_offset().unsigned_abs();
        let minute_of_day = (i16::from(local.hour()) * 60 + i16::from(local.minute())).unsigned_abs();
        Some(LocalTime { weekday, minute_of_day })
    }
}

fn at(minute: i32) -> TimestampMs {
    TimestampMs(minute as u64 * 60_000)
}

pub fn project() -> ProjectId {
    ProjectId::new("billing").unwrap()
}

impl Circumstances {
    /// Each fact is wrong in one call of fifty.
    pub fn random(rng: &mut Lcg) -> Self {
        let (minute, amount) = (rng.below(7 * 1_440) as i32, rng.below(1_020));
        let mut or =
            |right: &'static str, wrong: &'static str| if rng.below(50) == 0 { wrong } else { right };
        let arguments = serde_json::json!({
            "account": or("main", "other"),
            "currency": or("EUR", "XAU"),
            "path": or("/invoices/2026/0042.pdf", "/payroll/2026/0042.pdf"),
            "amount": amount,
            "memo": or("Chairs for the second floor", ""),
            "reference": or("INV-20260042", "INV-2026004x"),
        });
        Self {
            minute,
            ip: or("10.1.2.3", "192.0.2.1").parse().unwrap(),
            mfa: or("shown", "") == "shown",
            project: project(),
            server: RecordId::new(or("desk", "shop")).unwrap(),
            destructive: or("", "destroys") == "destroys",
            arguments: arguments.to_string(),
        }
    }

    /// The arguments are parsed anew for each decision, if a condition asks about them.
    pub fn as_context<T>(&self, has_conditions: bool, decide: impl FnOnce(Context<'_>) -> T) -> T {
        let arguments = Arguments::new(&self.arguments);
        let hints = Hints { read_only: false, destructive: self.destructive, open_world: false };
        decide(Context {
            now: at(self.minute),
            ip: Some(self.ip),
            mfa: self.mfa,
            project: has_conditions.then_some(&self.project),
            server: Some(&self.server),
            zones: &SystemZones,
            call: CallContext { arguments: Some(&arguments), hints: Some(hints), ..CallContext::default() },
        })
    }
}

fn field(pointer: &str) -> ArgumentCondition {
    ArgumentCondition { pointer: pointer.to_owned(), ..ArgumentCondition::default() }
}

/// `upstreams`: those of the role's tools, the inherited ones included.
pub fn of_roles(upstreams: Vec<UpstreamId>) -> Constraints {
    let text = |text: &str| Some(text.to_owned());
    let calls = CallConditions {
        upstreams,
        servers: vec![RecordId::new("desk").unwrap()],
        environments: vec![Environment::Production],
        read_only: Some(false),
        destructive: Some(false),
        open_world: Some(false),
        labels: Default::default(),
        exposed_to: Default::default(),
        arguments: vec![
            ArgumentCondition { equals: text("main"), ..field("/account") },
            ArgumentCondition { one_of: vec!["USD".to_owned(), "EUR".to_owned()], ..field("/currency") },
            ArgumentCondition { prefix: text("/invoices/"), ..field("/path") },
            ArgumentCondition { min: text("0"), max: text("1000"), ..field("/amount") },
            ArgumentCondition { length_min: Some(1), length_max: Some(140), ..field("/memo") },
            ArgumentCondition { pattern: Some(Pattern::new(REFERENCE)), ..field("/reference") },
        ],
        agents: Vec::new(),
        except_agents: Vec::new(),
    };
    let zone = ZONE.to_owned();
    Constraints {
        time_window: Some(TimeWindow { zone, days: Weekdays::ALL, start_minute: OPENS, end_minute: CLOSES }),
        ip_allowlist: Some(vec![NETWORK.parse().unwrap()]),
        mfa_required: true,
        allowed_projects: Some(vec![project()]),
        calls: calls.shared(),
        ..Constraints::default()
    }
}

pub fn add_to_grant(grant: &mut Grant) {
    (grant.starts_at, grant.expires_at) = (Some(at(STARTS)), Some(at(ENDS)));
}

pub fn add_to_deny(deny: &mut DenyRule) {
    let large = ArgumentCondition { min: Some("500".to_owned()), ..field("/amount") };
    deny.when = CallConditions { arguments: vec![large], ..CallConditions::default() }.shared();
    (deny.starts_at, deny.expires_at) = (Some(at(STARTS)), Some(at(ENDS)));
}
