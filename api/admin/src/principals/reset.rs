//! Helps a person in: lifts locks, invites it to choose a password, takes lost second factors away.

use only1mcp_apply::check_address_change;
use only1mcp_domain::Rejection;
use only1mcp_domain::command::Command;
use only1mcp_domain::hex;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::{Permission, Protocol, Reset, Sender};
use only1mcp_domain::secret;
use only1mcp_proto::admin as pb;

use super::keys::disabled_warning;
use super::mail;
use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::subjects::open_principal;
use crate::wire;
use crate::write::derive_secret_id;

pub(crate) async fn reset(
    core: &Core,
    call: &AdminCall,
    message: pb::ResetCredentialRequest,
) -> Result<pb::ResetCredentialResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let principal: PrincipalId = wire::id("principal", &message.principal)?;
    let (factors, text) = (message.factors, hex::encode(&core.random::<32>()));
    let (mut link, mut is_unseen, mut not_by_mail) = (String::new(), false, None);
    let write = core.write(call, &message, tenant.clone(), |draft, view| {
        if factors && !may_take_factors(call, view, &tenant) {
            let problem =
                "can be reset only by a caller who logged in with a second factor: run `ctl login`, or ask an operator";
            return Err(AdminError::invalid("factors", problem));
        }
        let state = &*view.state;
        let person = state.principals.get(&(tenant.clone(), principal.clone()));
        let email = person.map(|person| open_principal(core, state, &person.value).email).unwrap_or_default();
        let address = if message.invite { state.login_name(&tenant, &email) } else { String::new() };
        // The holder of the link enrolls the second factor, and must not gain privileges that their own key lacks.
        let gives_factor = message.invite && state.is_asked_second_factor(&tenant, &principal) && !may_take_factors(call, view, &tenant);
        let may_see_link = || {
            check_address_change(state, &core.actor_in_context(call, view), &tenant, &principal).is_ok()
                && (!gives_factor || core.decide(call, view, &tenant, &Permission::GlobalAdmin).is_allow())
        };
        if message.invite && !factors && !may_see_link() {
            if email.is_empty() || state.sender(&tenant, Sender::MAIL).is_none() {
                not_by_mail = Some("that needs their email address and a mail sender");
            } else if !state.credential(&tenant, &principal).is_confirmed(&address) {
                not_by_mail = Some("they have not set a password under their present address");
            }
            is_unseen = not_by_mail.is_none();
        }
        if gives_factor && !is_unseen {
            core.authorize_need(call, view, &tenant, &RequiredAuthority::InTenant(Permission::GlobalAdmin))?;
        }
        if !message.invite_to_provider.is_empty() {
            link = provider_link(view, &tenant, &message)?;
        }
        let mut invitation = None;
        if let Some(cluster) = view.state.cluster.as_ref().filter(|_| message.invite) {
            let provider =
                view.state.login_providers(&tenant).find(|one| one.protocol() == Protocol::Password);
            let none =
                || AdminError::invalid("invite", "needs an identity provider with `type: password` in the tenant");
            let person = principal.as_str().replace('+', "%2B");
            link = format!(
                "{}/invitation?person={person}&secret={text}",
                provider.ok_or_else(none)?.own_issuer()
            );
            let id = secret::token_id(derive_secret_id(draft.command_id));
            invitation = Some((id, secret::mac(&cluster.key_hash_key, &text)));
        }
        Ok(Command::ResetCredential(Reset {
            tenant: tenant.clone(),
            principal: principal.clone(),
            factors,
            invitation,
            address,
            is_unseen,
        }))
    });
    let mut result = write.await.map_err(|error| match (error, not_by_mail) {
        (AdminError::Rejected(Rejection::Escalation { permission }), Some(why)) => {
            let problem = format!(
                "{principal} has it, so the link can only be mailed, but {why}; ask an administrator"
            );
            Rejection::BeyondEntitlement { permission, problem }.into()
        }
        (other, _) => other,
    })?;
    if let Some(result) = result.as_mut().filter(|_| !link.is_empty()) {
        result.warnings.extend(disabled_warning(core, &tenant, &principal));
    }
    let by = &call.identity.principal;
    let taken = format!(
        "{by} has removed your second factors. If you did not ask for that, contact your security team.\n"
    );
    let invited = format!(
        "{by} invites you to choose a password. This link works once, within three days:\n\n{link}\n"
    );
    let letter = match (factors, message.invite) {
        (false, false) if link.is_empty() => None,
        (false, false) => Some((
            "You are invited",
            format!("{by} invites you to log in with your company account:\n\n{link}\n"),
        )),
        (false, true) => Some(("Choose your password", invited)),
        (true, false) => Some(("Your second factors were reset", taken)),
        (true, true) => Some(("Your second factors were reset", format!("{taken}\n{invited}"))),
    };
    let not_mailed = match letter {
        Some((subject, text)) => mail::notify(core, call, (tenant, principal), subject, text).await,
        None => String::new(),
    };
    Ok(pb::ResetCredentialResponse {
        result,
        invitation: if is_unseen { String::new() } else { link },
        not_mailed,
    })
}

/// Returns where a person who is invited to an identity provider logs in.
fn provider_link(
    view: &View,
    tenant: &TenantId,
    message: &pb::ResetCredentialRequest,
) -> Result<String, AdminError> {
    let invalid = |problem: &'static str| AdminError::invalid("invite_to_provider", problem);
    if message.invite || message.factors {
        return Err(invalid("cannot be combined with `invite` or `factors`"));
    }
    let mut providers =
        view.state.browser_providers(tenant).filter(|one| one.protocol() != Protocol::Password);
    let provider = providers.find(|one| one.id.as_str() == message.invite_to_provider);
    let provider =
        provider.ok_or_else(|| invalid("is not an enabled identity provider for single sign-on"))?;
    Ok(format!("{}/account", provider.own_issuer()))
}

/// One factor must not be enough to take a second one away. Operators help a tenant whose only administrator lost it.
fn may_take_factors(call: &AdminCall, view: &View, tenant: &TenantId) -> bool {
    let key = call.identity.key.as_ref().and_then(|id| view.state.api_keys.get(id));
    call.identity.mfa
        || key.is_some_and(|key| key.value.shows_second_factor())
        || call.identity.tenant != *tenant
}
