// Enhances the console's pages: dialogs, search, copy buttons, deferred content, live rows and keyboard navigation.
// All markup comes from the server; nothing here builds HTML from data.

const LIVE_ROWS_MAX = 500;
const REFRESH_INTERVAL_MS = 3000;
/** Follows each notice of progress that comes before a response's content. */
const NOTICE_END = '<!--progress-->';

/**
 * @param {string} selector
 * @param {ParentNode} [root]
 * @returns {HTMLElement[]}
 */
const all = (selector, root = document) => /** @type {HTMLElement[]} */ (Array.from(root.querySelectorAll(selector)));

/**
 * @param {Event} event
 * @param {string} selector
 * @returns {HTMLElement | null}
 */
const source = (event, selector) => (event.target instanceof Element ? event.target.closest(selector) : null);

/** @param {string} id */
const dialog = (id) => {
  const element = document.getElementById(id);
  return element instanceof HTMLDialogElement ? element : null;
};

/** @param {string} html Markup that the server rendered. */
const parse = (html) => new DOMParser().parseFromString(html, 'text/html');

/** @param {HTMLElement} button */
async function copy(button) {
  const code = button.parentElement?.querySelector('code');
  if (!code) return;
  try {
    await navigator.clipboard.writeText(code.textContent ?? '');
    button.dataset.copied = '';
    setTimeout(() => delete button.dataset.copied, 1500);
  } catch {
    // The clipboard is unavailable without TLS.
    getSelection()?.selectAllChildren(code);
  }
}

function switchTheme() {
  const root = document.documentElement;
  const current = root.dataset.theme ?? (matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light');
  root.dataset.theme = current === 'dark' ? 'light' : 'dark';
  document.cookie = `only1mcp-theme=${root.dataset.theme}; Path=/; Max-Age=31536000; SameSite=Lax`;
}

/**
 * Returns the method and body with which a placeholder is loaded: with `data-post`, the fields of the form around it.
 * @param {HTMLElement} placeholder
 * @returns {RequestInit}
 */
function payload(placeholder) {
  const form = 'post' in placeholder.dataset ? placeholder.closest('form') : null;
  if (!form) return {};
  const body = new URLSearchParams();
  new FormData(form).forEach((value, name) => typeof value === 'string' && body.append(name, value));
  return { method: 'POST', body };
}

/**
 * Returns the content of a response. Until it arrives, the placeholder shows the latest progress.
 * @param {Response} response
 * @param {HTMLElement} placeholder
 */
async function readContent(response, placeholder) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  for (let chunk = await reader?.read(); chunk && !chunk.done; chunk = await reader?.read()) {
    const notices = (text + chunk.value).split(NOTICE_END);
    text = notices.pop() ?? '';
    const latest = notices.pop();
    if (!latest) continue;
    placeholder.querySelector('.read-progress')?.remove();
    placeholder.append(...all('.read-progress', parse(latest)));
  }
  return text;
}

/** @param {HTMLElement} placeholder */
async function load(placeholder) {
  try {
    const url = placeholder.dataset.load ?? '';
    const response = await fetch(url, { ...payload(placeholder), headers: { 'x-fragment': 'true' }, redirect: 'error' });
    const { body } = parse(await readContent(response, placeholder));
    const next = body.querySelector('a[data-follow]')?.getAttribute('href');
    if (next) return location.replace(next);
    if (body.querySelector('main') || !body.children.length && !response.ok) throw new Error('not a fragment');
    const nested = all('[data-load]', body);
    placeholder.replaceWith(...Array.from(body.childNodes));
    nested.forEach(load);
  } catch {
    // A search that continues has its first results in the placeholder.
    if (placeholder.querySelector('table')) placeholder.prepend('The search could not continue. Reload the page to try again.');
    else placeholder.textContent = 'This could not be loaded. Reload the page to try again.';
  }
}

/**
 * Loads the placeholders in an element two at a time, because a node runs only two queries of a tenant at once.
 * @param {HTMLElement} container
 */
function loadInTurn(container) {
  const waiting = all('[data-load]', container);
  const work = async () => {
    for (let next = waiting.shift(); next; next = waiting.shift()) await load(next);
  };
  work();
  work();
}

/**
 * Shows the page behind a link in the side panel, or else follows the link.
 * @param {HTMLAnchorElement} link
 */
async function openPanel(link) {
  const response = await fetch(link.href, { redirect: 'error' }).catch(() => null);
  const main = response?.ok ? parse(await response.text()).querySelector('main.content') : null;
  const panel = dialog('panel');
  if (!main || !panel) return location.assign(link.href);
  panel.querySelector('[data-panel-link]')?.setAttribute('href', link.href);
  panel.querySelector('[data-panel-content]')?.replaceChildren(...Array.from(main.childNodes));
  all('[data-load]', panel).forEach(load);
  if (!panel.open) panel.showModal();
}

/** @param {HTMLElement} body A table body whose rows arrive as server-sent events. */
function follow(body) {
  const events = new EventSource(body.dataset.live ?? '');
  /** @param {string} state */
  const report = (state) => all('[data-live-status]').forEach((status) => (status.textContent = status.dataset.liveStatus = state));
  events.onopen = () => report('Live');
  events.onerror = () => report(events.readyState === EventSource.CLOSED ? 'Disconnected' : 'Reconnecting');
  events.onmessage = (event) => {
    body.prepend(...all('tr', parse(`<table>${event.data}</table>`)));
    while (body.children.length > LIVE_ROWS_MAX) body.lastElementChild?.remove();
  };
}

/**
 * Replaces the region with its current content, unless the person is using it. This does not keep the session alive.
 * @param {HTMLElement} region
 */
async function refresh(region) {
  const isInUse = () => region.querySelector('dialog[open], :focus') !== null;
  if (!document.hidden && !isInUse()) {
    const response = await fetch(location.href, { headers: { 'x-fragment': 'true' }, redirect: 'error' }).catch(() => null);
    const current = response?.ok ? parse(await response.text()).querySelector('[data-refresh]') : null;
    if (current && !isInUse()) region.replaceChildren(...Array.from(current.childNodes));
  }
  setTimeout(refresh, REFRESH_INTERVAL_MS, region);
}

/** @param {HTMLDialogElement} palette */
function setUpSearch(palette) {
  const input = /** @type {HTMLInputElement} */ (palette.querySelector('[type=search]'));
  const entries = all('.palette-results > *', palette);
  let position = 0;
  const update = () => {
    const text = input.value.trim().toLowerCase();
    const links = all('.palette-results > a', palette);
    const byLabel = links.filter((link) => link.textContent?.toLowerCase().includes(text));
    /** @param {HTMLElement} link */
    const hasWords = (link) => text.split(/\s+/).every((word) => ` ${link.textContent?.toLowerCase()} ${link.dataset.keywords}`.includes(` ${word}`));
    const found = byLabel.length || /^\d+$/.test(text) ? byLabel : links.filter(hasWords);
    for (const entry of entries) {
      entry.hidden = entry instanceof HTMLButtonElement ? !text : !found.includes(entry);
      delete entry.dataset.selected;
    }
    const shown = entries.filter((entry) => !entry.hidden);
    position = (position + shown.length) % shown.length || 0;
    shown[position]?.setAttribute('data-selected', '');
    shown[position]?.scrollIntoView({ block: 'nearest' });
  };
  input.addEventListener('input', () => {
    position = 0;
    update();
  });
  input.addEventListener('focus', update);
  input.addEventListener('keydown', (event) => {
    if (event.key === 'Enter') entries.find((entry) => 'selected' in entry.dataset)?.click();
    else if (event.key === 'ArrowDown') position += 1;
    else if (event.key === 'ArrowUp') position -= 1;
    else return;
    event.preventDefault();
    update();
  });
}

/** @param {number} step */
function focusRow(step) {
  const links = all('main tbody tr').flatMap((row) => all('a[href]', row).slice(0, 1));
  const current = links.findIndex((link) => link.closest('tr')?.contains(document.activeElement));
  links[Math.min(Math.max(current + step, 0), links.length - 1)]?.focus();
}

document.addEventListener('click', (event) => {
  const copyButton = source(event, '[data-copy]');
  if (copyButton) copy(copyButton);
  if (source(event, '[data-theme-switch]')) switchTheme();
  const link = source(event, 'a[data-panel]');
  if (link instanceof HTMLAnchorElement && !(event.ctrlKey || event.metaKey || event.shiftKey)) {
    event.preventDefault();
    openPanel(link);
  }
  // For browsers without invoker commands.
  const invoker = 'command' in HTMLButtonElement.prototype ? null : source(event, '[commandfor]');
  const target = dialog(invoker?.getAttribute('commandfor') ?? '');
  if (invoker?.getAttribute('command') === 'close') target?.close();
  else target?.showModal();
});

/**
 * Puts the text of the chosen file into the field that `data-file-into` names, because forms are sent URL-encoded.
 * @param {HTMLInputElement} input
 */
async function readFile(input) {
  const field = input.form?.elements.namedItem(input.closest('[data-file-into]')?.getAttribute('data-file-into') ?? '');
  if (!input.form || !(field instanceof HTMLInputElement)) return;
  const buttons = all('button', input.form);
  buttons.forEach((button) => button.setAttribute('disabled', ''));
  const bytes = new Uint8Array((await input.files?.[0]?.arrayBuffer().catch(() => undefined)) ?? new ArrayBuffer(0));
  const text = new TextDecoder(bytes[0] === 0xff ? 'utf-16le' : 'utf-8').decode(bytes);
  // Excel on Windows saves CSV in this encoding.
  field.value = text.includes('\ufffd') ? new TextDecoder('windows-1252').decode(bytes) : text;
  buttons.forEach((button) => button.removeAttribute('disabled'));
}

document.addEventListener('change', (event) => {
  const file = source(event, '[data-file-into] input');
  if (file instanceof HTMLInputElement) readFile(file);
  source(event, ':is([data-filters], [data-submit]) :is(select, [type=checkbox])')?.closest('form')?.requestSubmit();
});

document.addEventListener('submit', (event) => {
  const form = event.target;
  if (!(form instanceof HTMLFormElement) || form.getAttribute('method') !== 'post') return;
  // A download leaves the page as it is.
  if (!event.submitter?.hasAttribute('data-download')) form.setAttribute('aria-busy', 'true');
});

// Filters pass through the server, which removes pasted secrets before they become part of a URL.
document.addEventListener('submit', (event) => {
  const [form, relay] = [event.target, document.forms.namedItem('filter-relay')];
  if (!(form instanceof HTMLFormElement) || form.getAttribute('method') !== 'get' || !relay) return;
  event.preventDefault();
  const query = new URLSearchParams();
  new FormData(form, event.submitter).forEach((value, name) => typeof value === 'string' && query.append(name, value));
  relay.to.value = event.submitter?.getAttribute('formaction') ?? form.getAttribute('action');
  relay.query.value = query.toString();
  relay.submit();
});

// Filters that are not set stay out of the URL.
document.addEventListener('formdata', (event) => {
  const { formData } = /** @type {FormDataEvent} */ (event);
  if (!source(event, '[data-filters]')) return;
  /** @type {string[]} */
  const unset = [];
  formData.forEach((value, name) => value === '' && unset.push(name));
  unset.forEach((name) => formData.delete(name));
});

document.addEventListener('keydown', (event) => {
  const isCommand = event.ctrlKey || event.metaKey;
  if (isCommand && event.key === 'Enter') return source(event, 'textarea')?.closest('form')?.requestSubmit();
  if (document.querySelector('dialog[open]')) return;
  const isShortcut = !isCommand && !event.altKey && !source(event, 'input, textarea, select');
  if (isCommand ? event.key === 'k' : isShortcut && event.key === '/') dialog('palette')?.showModal();
  else if (isShortcut && (event.key === 'j' || event.key === 'k')) focusRow(event.key === 'j' ? 1 : -1);
  else return;
  event.preventDefault();
});

addEventListener('pageshow', () => all('form[aria-busy]').forEach((form) => form.removeAttribute('aria-busy')));

all('[data-load]:not([data-queue] *)').forEach(load);
all('[data-queue]').forEach(loadInTurn);
all('[data-live]').forEach(follow);
document.querySelector('.sidebar [aria-current]')?.scrollIntoView({ block: 'nearest' });
const palette = dialog('palette');
if (palette) setUpSearch(palette);
all('[data-refresh]').forEach((region) => setTimeout(refresh, REFRESH_INTERVAL_MS, region));
