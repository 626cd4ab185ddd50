// Keeps unsaved input in the browser's local storage, per person, page and form, and never with secrets.
//
// A draft holds only the fields that the person changed, each with its earlier value, so it cannot revert what somebody
// else has saved since. The record editor adds a snapshot, from which the server renders its form again (snapshot.rs).

/** @typedef {HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement} Control */
/** @typedef {{ at: number, changes: Record<string, [string, string]>, snapshot: Record<string, string>, omitted?: Record<string, string> }} Draft */

const PREFIX = 'only1mcp-draft ';
/** In the tab's storage: the drafts that end if the submitted form succeeds. */
const SUBMITTED = 'only1mcp-submitted';
const LIFETIME_MS = 24 * 3_600_000;
const FORMS = ':is(main, #panel) form[method=post]';
/** The server refuses YAML with this variable. */
const REMOVED = '${ENTER_SECRET_AGAIN}';
const SECRET_NAME = /(secret|password|passphrase|token|api.?key|authorization)$/i;
/** The only text that is kept of a field that may hold secrets. */
const PLAIN_URL = /^https?:\/\/[\w.:-]+(\/(api|mcp|sse|v\d))*\/?$/;
/** Secrets that were pasted into an ordinary field. */
const SECRET_TEXT = new RegExp([
  /-----BEGIN [A-Z ]*PRIVATE KEY[^]*?(-----END [A-Z ]*-----|$)/,
  /\b(o1_|whsec_|sk-|gh[pousr]_|github_pat_|glpat-|xox[a-z]-|AKIA|eyJ|Bearer )[\w.+/=-]{12,}/,
  /(?<=:\/\/)[^\s/@]+(?=@)|(?<=hooks\.slack\.com\/)\S+/,
  /(key|token|secret|password|sig)(=|"\s*:\s*")[^\s&"']+/,
].map((pattern) => pattern.source).join('|'), 'gi');

const session = document.getElementById('session')?.dataset;
const postedStatus = Number(session?.posted ?? 0);
/** @type {WeakSet<Element>} */
const known = new WeakSet();

function pageKey() {
  const query = new URLSearchParams(location.search);
  ['return', 'focus', 'sort'].forEach((name) => query.delete(name));
  return `${PREFIX}${session?.owner} ${location.pathname}?${query} `;
}

/** @param {HTMLFormElement} form */
const formKey = (form) => `${pageKey()}${form.getAttribute('action')} ${form.closest('dialog')?.getAttribute('aria-label') ?? ''};`;

/** @param {string} prefix */
const keys = (prefix) => Object.keys(localStorage).filter((key) => key.startsWith(prefix));

/** @param {string} prefix */
const discard = (prefix) => keys(prefix).forEach((key) => localStorage.removeItem(key));

/**
 * @param {string} key
 * @returns {Draft | null}
 */
function read(key) {
  try {
    const draft = JSON.parse(localStorage.getItem(key) ?? '');
    return Date.now() - draft.at < LIFETIME_MS ? draft : null;
  } catch {
    return null;
  }
}

/** @param {HTMLFormElement} form */
const snapshotOf = (form) => form.querySelector('[name=_snapshot]');

/**
 * Returns the controls that a draft covers, by name. Each checkbox counts by itself, and a confirmation never does.
 * @param {HTMLFormElement} form
 */
function fields(form) {
  const exempt = '[type=hidden], [type=password], [type=file], [type=checkbox][required], [readonly], .masked, '
    + '[data-no-draft], [data-no-draft] *, [name^=_]:not([name=_yaml]), [name^=confirm]';
  /** @type {Map<string, Control[]>} */
  const all = new Map();
  for (const element of Array.from(form.elements).filter((one) => one.matches(`:is(input, select, textarea)[name]:not(${exempt})`))) {
    const control = /** @type {Control} */ (element);
    let name = control.type === 'checkbox' && control.value !== 'true' ? `${control.name}=${control.value}` : control.name;
    while (control.type !== 'radio' && all.has(name)) name += '+';
    if (!(control.type.startsWith('text') && SECRET_NAME.test(control.name))) all.set(name, [...all.get(name) ?? [], control]);
  }
  return all;
}

/**
 * @param {Control[]} controls
 * @param {boolean} [asRendered] Whether to return the value that the server sent.
 */
const valueOf = (controls, asRendered) => controls.map((control) => {
  if (control instanceof HTMLSelectElement) {
    const chosen = Array.from(control.options).filter((option) => (asRendered ? option.defaultSelected : option.selected));
    return chosen.length || control.multiple ? chosen.map((option) => option.value).join('\n') : control.options[0]?.value;
  }
  if (control instanceof HTMLInputElement && ['checkbox', 'radio'].includes(control.type)) {
    return (asRendered ? control.defaultChecked : control.checked) ? control.value : '';
  }
  return asRendered ? control.defaultValue : control.value;
}).join('');

/**
 * @param {Control} control
 * @param {string} value
 */
function setValue(control, value) {
  if (control instanceof HTMLSelectElement) Array.from(control.options).forEach((option) => (option.selected = value.split('\n').includes(option.value)));
  else if (control instanceof HTMLInputElement && ['checkbox', 'radio'].includes(control.type)) control.checked = control.value === value;
  else control.value = value;
  control.closest('details')?.setAttribute('open', '');
}

/**
 * Replaces the secrets in YAML, which may be invalid. In doubt it removes the rest of a line, and what is nested in it.
 * @param {string} yaml
 * @param {string} names The fields that hold secrets, as alternatives of a pattern.
 */
function withoutSecrets(yaml, names) {
  const field = new RegExp(`^((?:[\\s#-]*|[^']*?[{,]\\s*)["']?(?:${names || '(?!)'})["']?\\s*:)(.*)`);
  const isHarmless = (/** @type {string} */ value) => /^\s*(null|~|['"]?(Bearer )?\$\{[^}]*\}['"]?)?\s*$/.test(value);
  let outer = Infinity, rows = 0, inside = '';
  return yaml.split('\n').flatMap((line) => {
    const indent = line.search(/[^\s-]/);
    if (indent >= 0 && indent <= outer) inside = '';
    if (indent < 0 || inside === 'document') return line;
    if (inside === 'secret' || (inside === 'map' && indent > (rows ||= indent))) return [];
    const [, head, value] = (inside ? /^(\s*["']?[\w.-]+["']?:(?=\s|$)|\s*)(.*)/ : field).exec(line) ?? [];
    if (!inside) {
      [outer, rows] = [indent, 0];
      if (head) inside = value.trim() ? 'secret' : 'map';
      else if (/: [|>][-+\d]*$/.test(line)) inside = 'document';
    }
    return head === undefined || isHarmless(value) ? line : `${head} ${REMOVED}`;
  }).join('\n').replace(SECRET_TEXT, () => REMOVED);
}

/** @param {Control} control */
const labelOf = (control) => (control.getAttribute('aria-label') ?? control.labels?.[0]?.firstChild?.textContent)?.trim() || control.name;

/** @param {HTMLFormElement} form */
function save(form) {
  const key = formKey(form), editor = snapshotOf(form), controls = fields(form);
  // A review has no input of its own, and leaves the draft of its form alone.
  if (!controls.size) return;
  /** @type {Record<string, string>} The labels of changed fields that are not kept. */
  const omitted = {};
  const earlier = read(key);
  /** @type {Draft} */
  const draft = { at: Date.now(), changes: (!editor && earlier?.changes) || {}, snapshot: {}, omitted };
  form.querySelectorAll(editor ? '[data-draft]' : ':not(*)').forEach((input) => {
    draft.snapshot[input.getAttribute('name') ?? ''] = input.getAttribute('value') ?? '';
  });
  for (const [name, group] of controls) {
    // After a rejected submission, the server renders what was entered.
    const before = (postedStatus ? draft.changes[name]?.[0] : undefined) ?? valueOf(group, true), now = valueOf(group);
    const isSecret = 'sensitive' in group[0].dataset ? !PLAIN_URL.test(before + now) : `${editor ? '' : before} ${now}`.search(SECRET_TEXT) >= 0;
    if (name === '_yaml') draft.changes[name] = ['', withoutSecrets(now, editor?.getAttribute('data-secrets') ?? '')];
    else if (now === before || isSecret) delete draft.changes[name];
    else draft.changes[name] = [editor ? '' : before, now];
    if (name !== '_yaml' && isSecret && now && (now !== before || earlier?.omitted?.[name])) omitted[name] = labelOf(group[0]);
    // A local time is read in the zone that this field names.
    const zone = name in draft.changes && form.elements.namedItem(`_time.${name}`);
    if (zone instanceof HTMLInputElement) draft.snapshot[zone.name] = zone.value;
  }
  try {
    if (editor || Object.keys({ ...draft.changes, ...omitted }).length) localStorage.setItem(key, JSON.stringify(draft));
    else discard(key);
  } catch {
    discard(key);
    note(form, 'This browser has no room for a draft. Save before you leave the page.');
  }
}

/**
 * @param {HTMLFormElement} form
 * @param {string} text
 */
function note(form, text) {
  const callout = Object.assign(document.createElement('div'), { className: 'callout info draft-note', role: 'status' });
  const button = Object.assign(document.createElement('button'), { className: 'button small', type: 'button', textContent: 'Discard draft' });
  button.addEventListener('click', () => {
    discard(formKey(form));
    location.reload();
  });
  callout.append(Object.assign(document.createElement('div'), { textContent: text }), button);
  form.querySelector('.draft-note')?.remove();
  form.prepend(callout);
}

/** @param {HTMLFormElement} form */
const restoredText = (form) => `Your unsaved input was restored.${
  form.querySelector('[data-sensitive], [data-secrets]:not([data-secrets=""])') ? ' Drafts keep no secrets: if you had entered one, enter it again.' : ''}`;

/** @param {Draft} draft */
const omittedText = (draft) => Object.values(draft.omitted ?? {})
  .map((label) => ` Your input in “${label}” was not kept, because it may contain a secret.`).join('');

/**
 * @param {HTMLFormElement} form
 * @param {Draft} draft
 */
function restoreFields(form, draft) {
  const restored = [];
  let skipped = omittedText(draft);
  for (const [name, group] of fields(form)) {
    const [before, now] = draft.changes[name] ?? [], current = valueOf(group, true);
    if (now === undefined || now === current) continue;
    if (before === current) {
      group.forEach((control) => setValue(control, now));
      restored.push(group[0]);
    } else {
      skipped += ` ${labelOf(group[0])} has changed since, and shows its current value instead of your “${now}”.`;
    }
  }
  if (restored.length || skipped) note(form, (restored.length ? restoredText(form) : '') + skipped);
  restored.forEach((control) => control.dispatchEvent(new Event('input', { bubbles: true })));
}

/**
 * @param {HTMLFormElement} form
 * @param {Draft} draft
 */
async function restoreEditor(form, draft) {
  const body = new URLSearchParams({ ...draft.snapshot, _op: 'restore' });
  for (const name of ['_csrf', '_return']) body.set(name, String(new FormData(form).get(name)));
  for (const [name, [, now]] of Object.entries(draft.changes)) body.set(name, now);
  form.hidden = true;
  const html = await fetch(form.getAttribute('action') ?? '', { method: 'POST', body }).then((response) => response.text()).catch(() => '');
  const restored = new DOMParser().parseFromString(html, 'text/html').querySelector('[name=_snapshot]')?.closest('form');
  if (restored) form.replaceChildren(...Array.from(restored.childNodes));
  form.hidden = false;
  note(form, restored ? restoredText(form) + omittedText(draft) : 'Your draft could not be restored. Reload the page to try again.');
}

function restoreAll() {
  for (const form of Array.from(document.querySelectorAll(FORMS))) {
    if (known.has(form) || !(form instanceof HTMLFormElement)) continue;
    known.add(form);
    const draft = read(formKey(form));
    if (draft && postedStatus) save(form);
    else if (draft) (snapshotOf(form) ? restoreEditor : restoreFields)(form, draft);
  }
}

/** @param {Event} event */
function formOf({ target }) {
  const start = (target instanceof HTMLInputElement && target.form) || target;
  return /** @type {HTMLFormElement | null} */ (start instanceof Element ? start.closest(FORMS) : null);
}

/** @param {HTMLFormElement} form A later step also ends the drafts of the steps before it. */
const scope = (form) => (postedStatus ? pageKey() : formKey(form));

/** @param {ClipboardEvent} event An `input` would join the pasted lines, so a text area takes its place. */
function pasteLines(event) {
  const input = event.target, text = event.clipboardData?.getData('text/plain') ?? '';
  if (!(input instanceof HTMLInputElement) || !input.matches('[type=text]:not([readonly])') || !formOf(event) || !text.trim().includes('\n')) return;
  event.preventDefault();
  const area = Object.assign(document.createElement('textarea'), { rows: 4, defaultValue: input.defaultValue, value: input.value });
  for (const { name, value } of Array.from(input.attributes)) if (!['type', 'value', 'list'].includes(name)) area.setAttribute(name, value);
  area.setRangeText(text, input.selectionStart ?? 0, input.selectionEnd ?? 0, 'end');
  input.replaceWith(area);
  area.focus();
  area.dispatchEvent(new Event('input', { bubbles: true }));
}

function listen() {
  for (const type of ['input', 'change']) {
    addEventListener(type, (event) => {
      const form = formOf(event);
      if (form) save(form);
    });
  }
  addEventListener('paste', pasteLines);
  addEventListener('click', (event) => {
    const form = formOf(event), button = event.target instanceof Element ? event.target.closest('.button') : null;
    if (form && button?.textContent?.trim() === 'Cancel') discard(scope(form));
  });
  addEventListener('submit', (event) => {
    if (event.target instanceof Element && event.target.matches('[action$="/-/logout"]')) discard(`${PREFIX}${session?.owner} `);
    const form = formOf(event);
    if (!form) return;
    if (event.submitter?.matches('[value^="add:"], [value^="remove:"]')) save(form);
    if (event.submitter?.hasAttribute('data-download')) discard(formKey(form));
    else sessionStorage.setItem(SUBMITTED, scope(form));
  });
  new MutationObserver(restoreAll).observe(document.body, { childList: true, subtree: true });
}

// Back, Reload and a new login then request the form's page. After an unknown outcome, Reload must repeat the write.
if (postedStatus && postedStatus < 500) {
  history.replaceState(null, '', document.referrer.startsWith(`${location.origin}/console/`) ? document.referrer : location.href);
}
const submitted = sessionStorage.getItem(SUBMITTED);
if (postedStatus < 500) sessionStorage.removeItem(SUBMITTED);
keys(PREFIX).filter((key) => !read(key)).forEach(discard);
if (session) {
  const [navigation] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType('navigation'));
  const isResult = postedStatus === 200 && !document.querySelector(`${FORMS}:not(dialog *)`);
  if (submitted && (isResult || (!postedStatus && navigation?.redirectCount))) discard(submitted);
  listen();
  restoreAll();
}

export {};
