//! Verifies the second factor of a pending login.

use only1mcp_domain::model::{AuthStep, Counter, Method, Sender};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_factors::{FactorError, digits, same_code};
use only1mcp_senders::{SendError, Sms};

use super::challenge::{Challenge, out_of_date};
use super::{Credentials, StepError};
use crate::answer::Answer;
use crate::continue_login::PendingLogin;
use crate::form::Input;

/// How long an SMS code is valid.
const MESSAGE_MS: u64 = 5 * 60_000;

impl PendingLogin<'_> {
    pub(crate) fn factor_page(&self, alert: &str) -> Result<Answer, Answer> {
        let Self { site, provider, asked, .. } = self;
        let holder = self.holder().map_err(|stop| stop.answer(site))?;
        if !holder.credential.has_second_factor() {
            let page =
                site.page("Set up a second factor").text("One of your roles requires it.").alert(alert);
            if !Method::FACTORS.into_iter().any(|method| site.offers(provider, method)) {
                return Ok(page
                    .alert("None of the allowed methods is available. Contact your administrator.")
                    .done());
            }
            return Ok(self.with_new_factors(page, &holder).done());
        }
        let form = |what, method| {
            (holder.secrets.has(method) && site.offers(provider, method))
                .then(|| self.form(what, Some(method)))
        };
        let passkey = form("show", Method::WebAuthn)
            .and_then(|form| site.ask_passkey(form, (provider, asked), &holder.secrets.passkeys));
        let (app, message) = (form("show", Method::Totp), form("send", Method::Sms));
        let (has_passkey, has_app, has_message) = (passkey.is_some(), app.is_some(), message.is_some());
        let page = site
            .page("Verify your second factor")
            .alert(alert)
            .form(passkey.map(|form| form.button("Use your passkey")))
            .alternative(has_passkey && has_app)
            .form(app.map(|form| {
                form.field("Code from your app", Input::Digits).button_of_rank("Continue", !has_passkey)
            }))
            .alternative((has_passkey || has_app) && has_message)
            .form(message.map(|form| form.button_of_rank("Send me a text message", !has_passkey && !has_app)))
            .heading("Lost your device?")
            .form(form("show", Method::BackupCode).map(|form| {
                form.field("Backup code", Input::BackupCode).plain_button("Use the backup code")
            }));
        Ok(page.note("Your administrator can reset your second factors.").done())
    }

    pub(crate) async fn show_factor(&self, method: Method) -> Result<Answer, StepError> {
        let Self { site, request, .. } = self;
        let (mut holder, code) = (self.holder()?, request.get("code"));
        let challenge = Challenge::of(site, &self.asked, request);
        let found = match (method, &challenge, &mut holder.secrets.totp) {
            _ if !site.offers(&self.provider, method) => return Err(out_of_date()),
            (Method::Totp, _, Some(totp)) => totp.verify(code, site.now.0),
            (Method::BackupCode, ..) => holder.secrets.backup_codes.spend(code),
            (Method::WebAuthn, Some(Challenge::Passkey(state)), _) => holder.check_passkey(state),
            // A message that was sent while the person had no factor yet went to any number.
            (Method::Sms, Some(sent @ Challenge::Sent { phone, .. }), _)
                if holder.secrets.phone.as_ref() == Some(phone) =>
            {
                self.check_code(sent)
            }
            _ => return Err(out_of_date()),
        };
        let judged = match found {
            Ok(()) if method == Method::WebAuthn => {
                holder.record_step(AuthStep::Passed, Some(method), None).await
            }
            found => holder.judge(method, Counter::SecondFactor, found).await,
        };
        match (judged, &challenge) {
            (Err(StepError::Message(what)), Some(sent @ Challenge::Sent { .. })) => {
                Ok(self.message_page("show", sent, &what))
            }
            (judged, _) => judged.map(|()| self.again()),
        }
    }

    pub(crate) async fn send_code(&self) -> Result<Answer, StepError> {
        let holder = self.holder()?;
        let phone = holder.secrets.phone.clone().filter(|_| self.site.offers(&self.provider, Method::Sms));
        Ok(self.message_page("show", &holder.send_code(phone.ok_or_else(out_of_date)?).await?, ""))
    }

    pub(super) fn check_code(&self, sent: &Challenge) -> Result<(), FactorError> {
        match sent {
            Challenge::Sent { code, until, .. }
                if self.site.now.0 < *until && same_code(self.request.get("code"), code) =>
            {
                Ok(())
            }
            _ => Err(FactorError::Wrong),
        }
    }

    pub(super) fn message_page(&self, what: &str, sent: &Challenge, alert: &str) -> Answer {
        let form = sent.put_into(self.form(what, Some(Method::Sms)), &self.site, &self.asked);
        let page = self
            .site
            .page("Check your phone")
            .text("We sent you a text message with a code. It expires in five minutes.")
            .alert(alert);
        page.form(form.field("Code from the text message", Input::Digits).button("Continue"))
            .form(self.form("", None).plain_button("Back"))
            .done()
    }
}

impl Credentials<'_> {
    pub(super) async fn send_code(&self, phone: String) -> Result<Challenge, StepError> {
        let site = self.site;
        let sender @ Sender { url, user: account, password: token, from, .. } =
            site.state.sender(&site.tenant.id, Sender::SMS).ok_or_else(out_of_date)?;
        // Messages cost money, so they are counted before they go.
        let counter =
            if self.secrets.phone.as_ref() == Some(&phone) { Counter::Messages } else { Counter::NewNumbers };
        if counter == Counter::NewNumbers
            && site.state.lookup.grants_of(&site.tenant.id, &self.person.id).next().is_none()
        {
            return Err(StepError::message("Text messages are only available to people who have a role."));
        }
        self.record_step(AuthStep::AskedForCode, Some(Method::Sms), Some(counter)).await?;
        let code = digits()?;
        let text = format!("{code} is your code for {}. Do not share it.", site.name());
        let sent = async {
            sender.ensure_resolved().map_err(SendError::Unavailable)?;
            let request = Sms { url, account, token, from }.request(&phone, &text)?;
            let fetch = only1mcp_identity::for_tenant(&self.flow.fetch, &site.tenant.id);
            Sms::outcome(&fetch.send(request).await.map_err(SendError::Unavailable)?)
        };
        sent.await.map_err(|error| {
            tracing::warn!(code = "MESSAGE_NOT_SENT", tenant = %site.tenant.id, %error, "a code was not sent");
            StepError::message("The message could not be sent. Use another method, or contact your administrator.")
        })?;
        Ok(Challenge::Sent { phone, code, until: site.now.0 + MESSAGE_MS })
    }
}
