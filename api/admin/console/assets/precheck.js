// Has the server read a pasted text before its form is submitted. The server never renders such a text, because it may
// hold secrets, so this keeps it in its field if it has an error.

/** @type {WeakSet<HTMLFormElement>} */
const checked = new WeakSet();

/**
 * @param {HTMLFormElement} form
 * @param {HTMLElement} holder
 */
async function precheck(form, holder) {
  const body = new URLSearchParams();
  new FormData(form).forEach((value, name) => typeof value === 'string' && body.append(name, value));
  const problem = await fetch(holder.dataset.precheck ?? '', { method: 'POST', body, headers: { 'x-fragment': 'true' }, redirect: 'error' })
    .then(async (response) => new DOMParser().parseFromString(await response.text(), 'text/html').body.textContent?.trim())
    .catch(() => 'The gateway did not respond. Try again.');
  const field = holder.querySelector('textarea');
  holder.querySelector('.field-error')?.remove();
  field?.removeAttribute('aria-invalid');
  if (!problem) {
    checked.add(form);
    return form.requestSubmit();
  }
  const error = Object.assign(document.createElement('p'), { className: 'field-error', role: 'alert', textContent: problem });
  holder.querySelector('.field')?.append(error);
  field?.setAttribute('aria-invalid', 'true');
  field?.focus();
}

document.querySelectorAll('[data-precheck]').forEach((holder) => {
  const form = holder.closest('form');
  form?.addEventListener('submit', (event) => {
    if (checked.delete(form) || !(holder instanceof HTMLElement)) return;
    event.preventDefault();
    event.stopPropagation();
    precheck(form, holder);
  });
});

export {};
