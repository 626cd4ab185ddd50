// Reports the browser's time zone to the server, which writes all times, and switches between that zone and UTC.

/** @param {string} pair */
const hasCookie = (pair) => document.cookie.split('; ').includes(pair);

/** @param {string} pair */
const setCookie = (pair) => (document.cookie = `${pair}; Path=/; Max-Age=31536000; SameSite=Lax`);

const browserZone = Intl.DateTimeFormat().resolvedOptions().timeZone;
const zoneCookie = `only1mcp-zone=${browserZone}`;
const zoneSwitch = /** @type {HTMLElement | null} */ (document.querySelector('[data-zone]'));
// The response to a form may show a secret once, so it is never reloaded.
const mayReload = zoneSwitch?.hasAttribute('data-reload');

if (!hasCookie(zoneCookie)) {
  setCookie(zoneCookie);
  if (mayReload && hasCookie(zoneCookie) && zoneSwitch?.dataset.zone !== browserZone) location.reload();
}

zoneSwitch?.addEventListener('click', () => {
  setCookie(`only1mcp-utc=${!hasCookie('only1mcp-utc=true')}`);
  location.reload();
});
