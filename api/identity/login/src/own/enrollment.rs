//! Enrollment and removal of second factors, and password changes.

use only1mcp_design::Tone;
use only1mcp_domain::limits;
use only1mcp_domain::model::{AuthStep, Counter, Method, Protocol};
use only1mcp_factors::{BackupCodes, Totp};
use only1mcp_senders::phone_number;

use super::challenge::{Challenge, out_of_date};
use super::{Credentials, StepError};
use crate::answer::Answer;
use crate::continue_login::PendingLogin;
use crate::form::Input;
use crate::page::Page;

impl PendingLogin<'_> {
    /// Adds the part of the account's page that is about second factors and the password.
    pub(crate) fn with_factors<'s>(&self, mut page: Page<'s>, holder: &Credentials<'_>) -> Page<'s> {
        let secrets = &holder.secrets;
        if self.site.offers(&self.provider, Method::BackupCode) {
            page = page.heading("Second factors");
            if !holder.credential.has_second_factor() {
                page = page.note("You have none yet. Add one to protect your account.");
            }
            let remove = |method| self.form("remove", Some(method));
            for (number, passkey) in (1..).zip(&secrets.passkeys) {
                let form = remove(Method::WebAuthn).hidden("passkey", passkey.id());
                let form = form.row_button("Remove", &format!("passkey {number}"));
                page = page.row(&format!("Passkey {number}"), "A security key or device", form);
            }
            if secrets.totp.is_some() {
                let form = remove(Method::Totp).row_button("Remove", "the authenticator app");
                page = page.row("Authenticator app", "Time-based codes", form);
            }
            if let Some(phone) = &secrets.phone {
                page = page.row("Text messages", phone, remove(Method::Sms).row_button("Remove", phone));
            }
            if holder.credential.has_second_factor() {
                let form =
                    self.form("change", Some(Method::BackupCode)).row_button("Replace", "backup codes");
                page = page.row("Backup codes", format!("{} left", secrets.backup_codes.left()), form);
            }
            page = self.with_new_factors(page, holder);
        }
        if self.provider.protocol() != Protocol::Password {
            return page;
        }
        let form = self.form("change", Some(Method::Password)).field("New password", Input::NewPassword);
        page.heading("Password")
            .note("Changing it ends your other logins.")
            .form(form.plain_button("Change password"))
    }

    pub(super) fn with_new_factors<'s>(&self, page: Page<'s>, holder: &Credentials<'_>) -> Page<'s> {
        let begin = |method| {
            (self.site.offers(&self.provider, method) && !holder.secrets.has(method))
                .then(|| self.form("begin", Some(method)))
        };
        let passkey = holder.ask_new_passkey(self.form("add", Some(Method::WebAuthn)), &self.asked);
        page.form(passkey.map(|form| form.plain_button("Add a passkey")))
            .form(begin(Method::Totp).map(|form| form.plain_button("Add an authenticator app")))
            .form(
                begin(Method::Sms)
                    .map(|form| form.field("Mobile number", Input::Phone).plain_button("Add the number")),
            )
    }

    pub(crate) async fn begin_factor(&self, method: Method) -> Result<Answer, StepError> {
        let holder = self.holder()?;
        match Some(method).filter(|method| self.site.offers(&self.provider, *method)) {
            Some(Method::Totp) => Ok(self.app_page(&holder, Totp::new()?, "")),
            Some(Method::Sms) => {
                let phone = phone_number(self.request.get("phone"));
                let phone = phone
                    .ok_or_else(|| StepError::message("Enter the number with + and its country code."))?;
                Ok(self.message_page("add", &holder.send_code(phone).await?, ""))
            }
            _ => Err(out_of_date()),
        }
    }

    fn app_page(&self, holder: &Credentials<'_>, totp: Totp, alert: &str) -> Answer {
        let site = &self.site;
        let page = site
            .page("Add an authenticator app")
            .text("Scan the QR code with your app, or enter the key.")
            .alert(alert);
        let page = page
            .markup(maud::PreEscaped(totp.picture(site.name(), holder.name())))
            .codes(&[totp.secret_text()]);
        let form = Challenge::NewTotp(totp).put_into(self.form("add", Some(Method::Totp)), site, &self.asked);
        page.form(form.field("Code from your app", Input::Digits).button("Continue"))
            .form(self.form("", None).plain_button("Back"))
            .done()
    }

    pub(crate) async fn add_factor(&self, method: Method) -> Result<Answer, StepError> {
        let Self { site, request, .. } = self;
        let mut holder = self.holder()?;
        let challenge =
            Challenge::of(site, &self.asked, request).filter(|_| site.offers(&self.provider, method));
        // The code of a message could be guessed, for a number that is somebody else's.
        let counter = (method == Method::Sms).then_some(Counter::SecondFactor);
        match (method, challenge.ok_or_else(out_of_date)?) {
            (Method::WebAuthn, Challenge::NewPasskey(state)) => holder.add_passkey(&state)?,
            (Method::Totp, Challenge::NewTotp(mut totp)) => {
                if totp.verify(request.get("code"), site.now.0).is_err() {
                    return Ok(self.app_page(
                        &holder,
                        totp,
                        "That code is incorrect. Check your phone's clock.",
                    ));
                }
                holder.secrets.totp = Some(totp);
            }
            (Method::Sms, ref sent @ Challenge::Sent { ref phone, .. }) => {
                if self.check_code(sent).is_err() {
                    holder.record_step(AuthStep::Failed, Some(method), counter).await?;
                    return Ok(self.message_page("add", sent, "That code is incorrect or has expired."));
                }
                holder.secrets.phone = Some(phone.clone());
            }
            _ => return Err(out_of_date()),
        }
        let answer =
            if holder.secrets.has(Method::BackupCode) { self.again() } else { self.new_codes(&mut holder)? };
        holder.record_step(AuthStep::Added, Some(method), counter).await.map(|()| answer)
    }

    /// Replaces the backup codes. Returns the page that shows them.
    fn new_codes(&self, holder: &mut Credentials<'_>) -> Result<Answer, StepError> {
        let count = self.site.state.login_setting(&self.key.tenant, |policy| policy.backup_codes.into());
        let count = usize::try_from(count.unwrap_or(limits::BACKUP_CODES_DEFAULT.into()))
            .map_err(|_| StepError::Unavailable)?;
        let (stored, codes) = BackupCodes::new(count)?;
        holder.secrets.backup_codes = stored;
        let page = self
            .site
            .page("Save your backup codes")
            .text("Each code works once in place of your second factor. They will not be shown again.");
        Ok(page.codes(&codes).form(self.form("", None).button("I have saved them")).done())
    }

    pub(crate) async fn change(&self, method: Method) -> Result<Answer, StepError> {
        let mut holder = self.holder()?;
        let answer = match method {
            Method::BackupCode if holder.credential.has_second_factor() => self.new_codes(&mut holder)?,
            Method::Password if self.provider.protocol() == Protocol::Password => {
                holder.secrets.password = Some(self.flow.passwords.hash(self.request.get("password")).await?);
                holder.remember_browser(
                    self.site
                        .page("Password changed")
                        .outcome(Tone::Success)
                        .form(self.form("", None).button("Continue"))
                        .done(),
                )
            }
            _ => return Err(out_of_date()),
        };
        holder.record_step(AuthStep::Changed, Some(method), None).await.map(|()| answer)
    }

    pub(crate) async fn remove(&self, method: Method) -> Result<Answer, StepError> {
        let mut holder = self.holder()?;
        let secrets = &mut holder.secrets;
        match method {
            Method::WebAuthn => {
                secrets.passkeys.retain(|passkey| passkey.id() != self.request.get("passkey"))
            }
            Method::Totp | Method::Sms => secrets.remove(method),
            Method::Password | Method::BackupCode => return Err(out_of_date()),
        }
        if self.provider.protocol() == Protocol::Password
            && !secrets.has(Method::Password)
            && !secrets.has(Method::WebAuthn)
        {
            return Err(StepError::message(
                "This is your only way to log in. Set a password or add another passkey first.",
            ));
        }
        if !Method::FACTORS.into_iter().any(|method| secrets.has(method)) {
            secrets.remove(Method::BackupCode);
        }
        holder.record_step(AuthStep::Removed, Some(method), None).await.map(|()| self.again())
    }
}
