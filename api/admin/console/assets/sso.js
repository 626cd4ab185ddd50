// Keeps the URLs for an identity provider in step with the address and ID in their form.

document.addEventListener('input', ({ target }) => {
  if (!(target instanceof HTMLInputElement) || !target.form || !['address', 'id'].includes(target.name)) return;
  const fields = new FormData(target.form);
  const address = String(fields.get('address') ?? '').trim();
  const origin = /^https?:/i.test(address) && URL.canParse(address) ? new URL(address).origin : 'https://GATEWAY';
  const id = String(fields.get('id') ?? '').trim() || 'ID';
  target.form.querySelectorAll('[data-sso-url]').forEach((code) => {
    const template = code.getAttribute('data-sso-url') ?? '';
    code.textContent = template.replace('{address}', () => origin).replace('{id}', () => id);
  });
});
