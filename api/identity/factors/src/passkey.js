// Browsers offer passkeys to scripts only. This one serves each form with data-passkey (create or get), data-options,
// a hidden input named answer and an element with the role alert.
(() => {
  const bytes = (text) => Uint8Array.from(atob(text.replace(/-/g, "+").replace(/_/g, "/")), (sign) => sign.charCodeAt(0));
  const text = (buffer) =>
    btoa(String.fromCharCode(...new Uint8Array(buffer))).replace(/\+/g, "-").replace(/\//g, "_").replace(/=/g, "");
  const advice = {
    InvalidStateError: "This device already has a passkey for your account. Use another one.",
    NotAllowedError: "No passkey was confirmed. Try again, or choose another way.",
    SecurityError: "Passkeys do not work at this address. Use the one that your administrator gave you.",
  };

  async function ceremony(kind, publicKey) {
    publicKey.challenge = bytes(publicKey.challenge);
    const named = kind === "create" ? [publicKey.user, ...publicKey.excludeCredentials] : publicKey.allowCredentials;
    for (const one of named) one.id = bytes(one.id);
    const key = await navigator.credentials[kind]({ publicKey });
    const response = { transports: key.response.getTransports?.() };
    for (const part of ["clientDataJSON", "attestationObject", "authenticatorData", "signature", "userHandle"]) {
      if (key.response[part]) response[part] = text(key.response[part]);
    }
    return JSON.stringify({ id: key.id, rawId: text(key.rawId), type: key.type, response });
  }

  // A browser runs one ceremony at a time: a second click would only fail.
  let asking = false;
  for (const form of document.querySelectorAll("form[data-passkey]")) {
    form.addEventListener("submit", async (event) => {
      event.preventDefault();
      if (asking) return;
      asking = true;
      const notice = form.querySelector("[role=alert]") ?? {};
      notice.textContent = "";
      try {
        form.elements.answer.value = await ceremony(form.dataset.passkey, JSON.parse(form.dataset.options));
        form.submit();
      } catch (error) {
        notice.hidden = false;
        notice.textContent = advice[error.name] ?? "This browser could not use a passkey. Try another, or choose another way.";
      } finally {
        asking = false;
      }
    });
  }
})();
