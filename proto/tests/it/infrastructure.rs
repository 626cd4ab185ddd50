//! The stored forms of the fields that feature level 31 adds to records.

use only1mcp_domain::agent::AgentId;
use only1mcp_domain::command::Command;
use only1mcp_domain::model::{
    AnyRecord, Approval, ApprovalStep, CallConditions, DenyRule, Flow, Handling, OAuth, OAuthOptions,
    PersonalKey, Sandbox, Upstream, UpstreamTls, Webhook,
};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::secret_reference::Template;
use only1mcp_proto::codec::{decode_entry, encode_entry};
use only1mcp_test_support::golden::golden;

use crate::flow::assert_stored;
use crate::random::Gen;

const GROUP: u64 = 1_530;

#[test]
fn upstream_settings_keep_their_bytes() {
    let mut g = Gen::full().separate(GROUP);
    let tls = UpstreamTls {
        certificate_authority: g.text(),
        pins: g.list(Gen::text),
        client_certificate: g.text(),
        client_key: g.text(),
    };
    let options = OAuthOptions {
        client_auth: g.text(),
        authorize_parameters: [(g.text(), g.text())].into(),
        omit_resource: true,
    };
    let key = PersonalKey { header: g.text(), prefix: g.text(), instructions: g.text() };
    let oauth = OAuth { options, key, ..OAuth::new(Flow::PersonalKey) };
    let sandbox = Sandbox { reset_at_ms: g.number(), ..Sandbox::default() };
    for (name, handling) in [
        ("upstream_tls", Handling { tls: Some(Box::new(tls)), ..Handling::default() }),
        ("upstream_replicas", Handling { replicas: g.list(Gen::text), ..Handling::default() }),
        ("upstream_oauth", Handling { oauth: Some(Box::new(oauth)), ..Handling::default() }),
        ("upstream_reset", Handling { sandbox: Some(Box::new(sandbox)), ..Handling::default() }),
    ] {
        assert_stored(name, Upstream { handling, ..g.upstream() });
    }
}

#[test]
fn secret_references_keep_their_bytes() {
    let key_reference = Template::parse("${vault:secret/acme/webhook#key}").unwrap().to_stored();
    assert_stored(
        "webhook_reference",
        Webhook { key_reference, ..Gen::full().separate(GROUP + 1).webhook() },
    );
}

#[test]
fn agents_of_logins_and_conditions_keep_their_bytes() {
    let mut g = Gen::full().separate(GROUP + 2);
    let mut key = g.login_key();
    key.login.as_mut().unwrap().agent = Some(AgentId::named("travel-agent"));
    assert_stored("agent_login", key);
    let (agents, except_agents) = (g.list(Gen::glob), g.list(Gen::glob));
    let when = CallConditions { agents, except_agents, ..CallConditions::default() };
    assert_stored("agent_deny", DenyRule { when: when.shared(), ..g.deny() });
}

#[test]
fn agents_of_approvals_keep_their_bytes() {
    let acting = Some(AgentId::named("travel-agent"));
    let [.., RowValue::Record(last)] = Gen::full().policy_rows() else { panic!("not a record") };
    let AnyRecord::Approval(approval) = last.value else { panic!("not an approval") };
    assert_stored("agent_approval", Approval { agent: acting.clone(), ..approval });

    let mut entry = Gen::full().policy_entries().remove(0);
    let Command::Approval(change) = &mut entry.command else { panic!("not an approval") };
    let ApprovalStep::Park { agent, .. } = &mut change.step else { panic!("not a parked call") };
    *agent = acting;
    let stored = golden("command.agent_approval.v1.hex", &encode_entry(&entry));
    assert_eq!(decode_entry(&stored).unwrap(), entry);
}
