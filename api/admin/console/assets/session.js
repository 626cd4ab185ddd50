// Warns before the session expires. Typing counts as activity, although it loads no page.

const WARNING_MS = 120_000;
const TYPING_INTERVAL_MS = 60_000;
const POLL_INTERVAL_MS = 5_000;

/** @param {HTMLElement} session */
function watch(session) {
  const dialog = session.querySelector('template')?.content.querySelector('dialog');
  if (!dialog) return;
  const lifetime = Number(session.dataset.remaining), warningMs = Math.min(WARNING_MS, lifetime / 2);
  let endsAt = Date.now() + lifetime, askedAt = 0, activeAt = Date.now(), isFinal = false, shown = '';

  /** @param {boolean} isActivity Otherwise it only asks, because another tab may have extended the session. */
  const refresh = async (isActivity) => {
    askedAt = Date.now();
    if (isActivity) activeAt = askedAt;
    const response = await fetch('/console/-/session', { headers: isActivity ? {} : { 'x-fragment': 'true' } }).catch(() => null);
    if (response?.status === 401) endsAt = 0;
    if (!response?.ok) return;
    const remaining = Number(await response.text());
    endsAt = Date.now() + remaining;
    isFinal = remaining <= warningMs && (isActivity || isFinal);
  };

  const show = () => {
    const remaining = endsAt - Date.now(), seconds = Math.max(Math.ceil(remaining / 1000), 0);
    const warning = isFinal ? 'final' : 'idle', due = remaining > 0 ? warning : 'ended';
    const state = remaining > warningMs ? '' : due;
    const countdown = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
    dialog.querySelectorAll('[data-countdown]').forEach((element) => (element.textContent = countdown));
    if (state === shown) return;
    shown = state;
    dialog.querySelectorAll('[data-when]').forEach((part) => part.toggleAttribute('hidden', part.getAttribute('data-when') !== state));
    dialog.close();
    if (!state) return;
    session.append(dialog);
    dialog.showModal();
    /** @type {HTMLElement | null} */ (dialog.querySelector('.primary:not([hidden])'))?.focus();
  };

  setInterval(async () => {
    if (shown === 'ended') return;
    if (endsAt - Date.now() <= warningMs && Date.now() - askedAt >= POLL_INTERVAL_MS) await refresh(false);
    show();
  }, 1000);
  document.addEventListener('input', () => {
    if (shown !== 'ended' && Date.now() - activeAt >= Math.min(TYPING_INTERVAL_MS, warningMs / 2)) refresh(true);
  });
  dialog.querySelector('[data-stay]')?.addEventListener('click', () => refresh(true).then(show));
  dialog.querySelector('[data-reload]')?.addEventListener('click', () => location.reload());
}

const session = document.getElementById('session');
if (session) watch(session);

export {};
