// A web site for the browser and the fetch server: a page of documentation, and a login that a cookie remembers.
import { listen } from '../http.mjs';

export const GUIDE = `<h1>Setup</h1><p>Set <code>DATABASE_URL=postgres://postgres:postgres@localhost/shop</code>, then run
<code>cd ../shop &amp;&amp; make</code>. Questions go to support@shop.example.</p>`;
const FORM = '<form method="post"><label>Name <input name="name"></label><button>Sign in</button></form>';

/** @param {import('../site.mjs').Site} site */
export async function startWebSite(site) {
  const port = site.nextPort();
  /** @type {string[]} */
  const visits = [];
  site.observe('web', () => visits);
  const url = await listen(port, (request, body, response) => {
    if (request.url !== '/' && request.url !== '/guide') return void response.writeHead(404).end();
    visits.push(`${request.method} ${request.url} ${request.headers.cookie ?? 'without cookie'}`);
    if (request.method === 'POST')
      return void response.writeHead(303, { location: '/', 'set-cookie': `${body}; Max-Age=86400` }).end();
    const name = request.headers.cookie?.replace('name=', '');
    const content = request.url === '/guide' ? GUIDE : name ? `<h1>Signed in as ${name}</h1>` : FORM;
    response
      .writeHead(200, { 'content-type': 'text/html' })
      .end(`<html><title>Shop</title><link rel="icon" href="data:,">${content}</html>`);
  });
  return { url, port };
}
