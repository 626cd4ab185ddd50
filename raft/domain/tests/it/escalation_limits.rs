//! P10 for limits that lie outside grants and roles: rules, environments, virtual servers, groups and key durations.

use std::sync::Arc;

use only1mcp_domain::command::{Actor, Command, RecordCommand};
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;

use crate::apply_world::*;
use crate::escalation::*;
use crate::escalation_keys::{rotate, using};
use crate::flow::label;
use crate::logins::{is_good, put, set_level};
use crate::oracle_rule_records::{acme, mask, project};
use crate::survey::deny_rule;

/// At feature level 25, with these further roles for `lena`.
fn lead_with(roles: &[&str]) -> World {
    let mut world = company(release_35::AUTHORITY);
    world.must(put_role("acme", "servers", &["ServerModify", "ServerDelete"], &[]));
    world.must(put_role("acme", "tools", &["ToolAll"], &[]));
    for role in roles {
        world.must(put(role_for("lena", role)));
    }
    world
}

fn upgraded(world: &World) -> World {
    let mut world = world.clone();
    set_level(&mut world, release_35::DELEGATION);
    world
}

/// Level 25 still accepts the command, and so does level 26 from an administrator.
#[track_caller]
fn now_refused(world: &World, actor: &Actor, command: Command, why: &str) {
    allowed(&mut world.clone(), actor, command.clone());
    refused(&upgraded(world), actor, command.clone(), why);
    allowed(&mut upgraded(world), &by("ann"), command);
}

fn within(environment: Environment) -> Option<Arc<CallConditions>> {
    CallConditions { environments: vec![environment], ..CallConditions::default() }.shared()
}

#[test]
fn lead_does_not_escape_a_deny_that_names_them_or_their_role() {
    for subject in [DenySubject::Principal(principal_id("lena")), DenySubject::Role(role_id("on-call"))] {
        let mut world = lead_with(&["payroll", "on-call", "desk"]);
        let rule = || deny_rule("d", "files__*", subject.clone());
        world.must(put(rule()));
        world.must(put(role_for("noor", "payroll")));
        let mut escapes = vec![
            delete("deny", "d"),
            put(DenyRule { observe: true, ..rule() }),
            put(DenyRule { expires_at: hours(1), ..rule() }),
            put(DenyRule { starts_at: hours(1), ..rule() }),
            put(DenyRule { tools: glob("mail__*"), ..rule() }),
            put(DenyRule { subject: DenySubject::Everyone, ..rule() }),
        ];
        if matches!(subject, DenySubject::Role(_)) {
            escapes.push(revoke_grant("lena-on-call"));
            escapes.push(put(Grant { expires_at: hours(1), ..role_for("lena", "on-call") }));
            escapes.push(put(Grant { starts_at: hours(1), ..role_for("lena", "on-call") }));
        }
        for escape in escapes {
            now_refused(&world, &by("lena"), escape, "the deny d limits it for lena");
        }
        now_refused(&world, &by("lena"), create(key("acme", "noor", "new")), "could act as noor");
        allowed(&mut upgraded(&world), &by("lena"), put(DenyRule { description: "why".into(), ..rule() }));
    }
}

#[test]
fn lead_does_not_escape_a_deny_by_issuing_a_credential_first() {
    for credential in [reset("noor", true), create(key("acme", "noor", "seen"))] {
        let mut world = lead_with(&["tools", "on-call", "desk"]);
        world.must(put(deny_rule("d", "files__*", DenySubject::Role(role_id("on-call")))));
        world.must(put(role_for("noor", "approver")));
        allowed(&mut world, &by("lena"), credential);
        let widen = |permission| put_role("acme", "approver", &[permission], &[]);
        for escape in [put(role_for("noor", "payroll")), widen("ToolExecute(files__read)")] {
            now_refused(&world, &by("lena"), escape, "could act as noor");
        }
        let mut world = upgraded(&world);
        let mut by_administrator = world.clone();
        by_administrator.must(put(role_for("noor", "payroll")));
        let seen = by_administrator.state.api_keys.get(&key_id("seen"));
        assert!(seen.is_none_or(|key| key.value.withheld_grants() == [grant_id("noor-payroll")]));
        for covered in [
            widen("ToolExecute(mail__*)"),
            put(role_for("noor", "on-call")),
            put(role_for("noor", "payroll")),
        ] {
            allowed(&mut world, &by("lena"), covered);
        }
        refused(&world, &by("lena"), revoke_grant("noor-on-call"), "could act as noor");
    }
}

#[test]
fn lead_gives_a_part_of_a_pattern() {
    for (held, given, is_part) in [
        ("ToolExecute(files__*)", "ToolExecute(files__read)", true),
        ("ToolExecute(files__*)", "ToolView(files__r*d)", true),
        ("ToolExecute(files__*)", "ToolExecute(files*)", false),
        ("ToolExecute(files__r)", "ToolExecute(files__read)", false),
        ("ToolExecute(files__*.md)", "ToolExecute(files__key#.md)", false),
        ("ToolView(files__*)", "ToolExecute(files__read)", false),
    ] {
        let mut world = lead_with(&["tools"]);
        world.must(put_role("acme", "tools", &[held], &[]));
        world.must(put_role("acme", "payroll", &[given], &[]));
        let give = || put(role_for("noor", "payroll"));
        refused(&world, &by("lena"), give(), given);
        assert_eq!(upgraded(&world).submit(&by("lena"), give()).outcome.is_ok(), is_part, "{held} {given}");
    }
}

#[test]
fn lead_maintains_rules_for_everybody_and_for_others() {
    let mut world = upgraded(&lead_with(&["payroll"]));
    for subject in [DenySubject::Everyone, DenySubject::Role(role_id("desk"))] {
        allowed(&mut world, &by("lena"), put(deny_rule("d", "files__*", subject)));
        allowed(&mut world, &by("lena"), delete("deny", "d"));
    }
}

#[test]
fn lead_takes_no_exemption_from_a_mask_of_their_role() {
    let mut world = lead_with(&["payroll"]);
    let except = |role| Mask {
        roles: vec![role_id("payroll")],
        except_roles: vec![role_id(role)],
        ..mask(&acme(), "m", "files__*")
    };
    world.must(put(except("on-call")));
    for escape in [
        put(except("lead")),
        put(role_for("lena", "on-call")),
        put(Grant { starts_at: hours(1), ..role_for("lena", "on-call") }),
        put_role("acme", "lead", &["RoleAssign"], &["on-call"]),
    ] {
        now_refused(&world, &by("lena"), escape, "the mask m");
    }
    for harmless in [put(except("desk")), put(role_for("noor", "on-call")), revoke_grant("lena-payroll")] {
        allowed(&mut upgraded(&world), &by("lena"), harmless);
    }
}

#[test]
fn environment_is_changed_only_by_those_who_could_give_what_depends_on_it() {
    let mut world = lead_with(&["servers"]);
    let placed = |environment| put_upstream(Upstream { environment, ..upstream("acme", "files") });
    world.must(placed(Environment::Production));
    let conditions = Constraints { calls: within(Environment::Development), ..Constraints::default() };
    world.must(put(Grant { conditions, ..role_for("lena", "tools") }));
    for relabel in
        [placed(Environment::Development), put(project(&acme(), "billing", Environment::Development))]
    {
        now_refused(&world, &by("lena"), relabel, "depend on the environment");
    }
    allowed(&mut upgraded(&world), &by("lena"), placed(Environment::Staging));

    world.must(put(role_for("lena", "tools")));
    world.must(put(DenyRule {
        when: within(Environment::Production),
        ..deny_rule("d", "*", DenySubject::Everyone)
    }));
    allowed(&mut upgraded(&world), &by("lena"), placed(Environment::Staging));
    world.must(revoke_grant("lena-lead"));
    now_refused(&world, &by("lena"), placed(Environment::Staging), "RoleAssign");
}

#[test]
fn lead_does_not_change_what_their_own_deny_tests() {
    let mut world = upgraded(&lead_with(&["servers", "tools"]));
    let placed = |environment| put_upstream(Upstream { environment, ..upstream("acme", "files") });
    let outward = || label("outward", "files__*");
    let own = |id, when| put(DenyRule { when, ..deny_rule(id, "*", DenySubject::Role(role_id("lead"))) });
    world.must(placed(Environment::Production));
    world.must(put(outward()));
    world.must(put(label("private", "files__*")));
    world.must(own("in-production", within(Environment::Production)));
    world.must(own(
        "sends",
        CallConditions { labels: outward().labels, ..CallConditions::default() }.shared(),
    ));
    let mut newest = world.clone();
    set_level(&mut newest, release_35::SUCCESSION);
    for escape in [
        placed(Environment::Staging),
        Command::Record(RecordCommand::DeleteUpstream { tenant: acme(), upstream: upstream_id("files") }),
        delete("tool_label", "outward"),
        put(label("outward", "mail__*")),
        put(ToolLabel { except_tools: vec![glob("files__send")], ..outward() }),
        put(ToolLabel { labels: FlowLabels::SOURCES, ..outward() }),
    ] {
        allowed(&mut world.clone(), &by("lena"), escape.clone());
        refused(&newest, &by("lena"), escape.clone(), "limits it for lena and depends on this");
        allowed(&mut newest.clone(), &by("ann"), escape);
    }
    let wider = ToolLabel { tools: vec![glob("mail__*"), glob("files__*")], ..outward() };
    for harmless in [put(wider), delete("tool_label", "private")] {
        allowed(&mut newest, &by("lena"), harmless);
    }
}

#[test]
fn member_of_a_virtual_server_adds_nothing_to_it() {
    let id = RecordId::new("sales").unwrap();
    let server = |items: &[&str]| {
        let (title, description, upstream, names, descriptions, tools_max, most_used) = Default::default();
        let (tenant, id, items) = (acme(), id.clone(), items.iter().map(ToString::to_string).collect());
        put(VirtualServer {
            tenant,
            id,
            title,
            description,
            upstream,
            items,
            names,
            descriptions,
            tools_max,
            most_used,
        })
    };
    let mut world = lead_with(&["servers"]);
    world.must(server(&["files__list", "files__stat"]));
    allowed(&mut upgraded(&world), &by("lena"), server(&["files__*"]));
    let conditions = Constraints { allowed_servers: Some(vec![id.clone()]), ..Constraints::default() };
    world.must(put(Grant { conditions, ..role_for("lena", "tools") }));
    now_refused(&world, &by("lena"), server(&["files__*"]), "limited to this virtual server");
    allowed(&mut upgraded(&world), &by("lena"), server(&["files__list"]));
}

#[test]
fn role_from_a_group_is_not_copied_into_a_direct_grant() {
    for role in ["payroll", "admin"] {
        let mut world = lead_with(&[]);
        let mapped = |digit: &str| put(grant("acme", &format!("login-{}", digit.repeat(32)), "lena", role));
        world.must(mapped("0"));
        now_refused(&world, &by("lena"), mapped("1"), "directory group");
        now_refused(&world, &by("lena"), put(role_for("lena", role)), "directory group");
        now_refused(
            &world,
            &by("lena"),
            put_role("acme", "lead", &["RoleAssign"], &[role]),
            "directory group",
        );
        allowed(&mut upgraded(&world), &by("lena"), put(role_for("noor", role)));
    }
}

#[test]
fn key_that_manages_keys_does_not_prolong_itself() {
    let mut world = lead_with(&[]);
    let own = |id, expires_at| create(ApiKey { expires_at, ..key("acme", "dana", id) });
    world.must(own("short", hours(1)));
    let short = using(&world, "short");
    for longer in [
        own("new", None),
        own("new", hours(2)),
        rotate(&world, "short", "new", hours(2)),
        rotate(&world, "key-dana", "new", None),
    ] {
        now_refused(&world, &short, longer, "ttl");
    }
    for same in
        [own("new", hours(1)), rotate(&world, "short", "new", hours(1)), create(key("acme", "noor", "new"))]
    {
        allowed(&mut upgraded(&world), &short, same);
    }
}

#[test]
fn temporary_key_ends_when_the_role_of_its_issuer_is_narrowed() {
    let mut world = lead_with(&["desk"]);
    world.must(put(Grant { expires_at: hours(8), ..role_for("lena", "tools") }));
    world.must(put(role_for("noor", "payroll")));
    allowed(&mut world, &by("lena"), create(ApiKey { expires_at: hours(2), ..key("acme", "noor", "short") }));
    for (mut world, left, lasts) in [
        (upgraded(&world), "ToolExecute(files__read)", true),
        (upgraded(&world), "AuditView", false),
        (world, "AuditView", true),
    ] {
        world.must(put_role("acme", "tools", &[left], &[]));
        assert_eq!(is_good(&world, "short"), lasts, "{left}");
        world.assert_mirrored();
    }
}
