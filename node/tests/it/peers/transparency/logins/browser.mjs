// A person's browser: it follows redirects, keeps cookies, and submits each page's form.

/** Where the SDKs' clients get their code. Nothing listens there: the browser stops before it. */
export const CALLBACK = 'http://127.0.0.1:7399/callback';
const STEPS_MAX = 20;

/** @param {string} html */
const unescape = (html) =>
  html
    .replace(/&#(x?\w+);/g, (_, code) => String.fromCodePoint(Number(`0${code}`)))
    .replaceAll('&quot;', '"')
    .replaceAll('&amp;', '&');

/**
 * @param {string} tag
 * @param {string} name
 */
const attribute = (tag, name) => unescape(tag.match(` ${name}="([^"]*)"`)?.[1] ?? '');

export class Browser {
  /**
   * The scopes of each authorization request that the person has seen.
   * @type {string[][]}
   */
  requests = [];
  /** @type {Map<string, string>} */
  #cookies = new Map();
  #entries;

  /** @param {string} [key] the person's key for the gateway */
  constructor(key = '') {
    /** @type {Record<string, string>} */
    this.#entries = { key, login: 'ann', password: 'any' };
  }

  /**
   * Returns the last URL. Throws the text of a page that reports an error.
   * @param {string | URL} link
   */
  async open(link) {
    let [url, body, hasAsked] = [new URL(link), /** @type {URLSearchParams | undefined} */ (undefined), false];
    for (let step = 0; step < STEPS_MAX; step += 1) {
      if (url.href.startsWith(CALLBACK)) return url;
      if (url.searchParams.has('response_type') && !hasAsked) {
        hasAsked = true;
        this.requests.push(url.searchParams.get('scope')?.split(' ') ?? []);
      }
      const response = await this.#fetch(url, body);
      const page = await response.text();
      if (response.status >= 400) {
        const text = page.replace(/<(head|style|script)\b.*?<\/\1>|<[^>]+>/gs, ' ');
        throw new Error(`${url.pathname} answered ${response.status}: ${unescape(text).replace(/\s+/g, ' ').trim()}`);
      }
      const [location, form] = [response.headers.get('location'), page.match(/<form.*?<\/form>/s)?.[0]];
      if (location) [url, body] = [new URL(location, url), undefined];
      else if (form) [url, body] = [new URL(attribute(form, 'action'), url), this.#fill(form)];
      else return url;
    }
    throw new Error(`the login does not end: ${url}`);
  }

  /**
   * @param {URL} url
   * @param {URLSearchParams} [body]
   */
  async #fetch(url, body) {
    const cookie = [...this.#cookies].map((pair) => pair.join('=')).join('; ');
    const response = await fetch(url, { method: body ? 'POST' : 'GET', body, headers: { cookie }, redirect: 'manual' });
    for (const line of response.headers.getSetCookie()) {
      const [, name, value] = line.match(/^([^=]*)=([^;]*)/) ?? [];
      if (value) this.#cookies.set(name, value);
      else this.#cookies.delete(name);
    }
    return response;
  }

  /** @param {string} form */
  #fill(form) {
    const inputs = (form.match(/<input[^>]*>/g) ?? []).map((tag) => [attribute(tag, 'name'), attribute(tag, 'value')]);
    return new URLSearchParams(inputs.map(([name, value]) => [name, this.#entries[name] ?? value]));
  }
}
