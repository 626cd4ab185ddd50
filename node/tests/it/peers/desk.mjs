// A person's desk: Chromium with a virtual authenticator, the official TypeScript client, and a telephone. In front of the
// nodes stands a load balancer that hands each request to the next one. Each line of input is an order in JSON, and gets
// a line back. Arguments: the folder of peers, the balancer's port, and those of the nodes.
// With ONLY1MCP_PICTURES=FOLDER it saves a picture of every page.
import { generateKeyPairSync } from 'node:crypto';
import http from 'node:http';
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';
import { buffer } from 'node:stream/consumers';

const [kit, port, ...nodes] = process.argv.slice(2);
const require = createRequire(`${kit}/browser/`);
const { Client, PrivateKeyJwtProvider, StreamableHTTPClientTransport } = require('@modelcontextprotocol/client');
const site = `http://localhost:${port}`;
const callback = `http://127.0.0.1:${port}/callback`;

let turn = 0, message;
http.createServer(async (request, response) => {
  const body = await buffer(request).catch(() => '');
  if (request.url.startsWith('/callback')) return response.end('back at the client');
  if (request.url.endsWith('/Messages.json')) {
    message = new URLSearchParams(body.toString()).get('Body');
    return response.writeHead(201).end('{"sid": "SM1", "status": "queued"}');
  }
  const hand = (tries) => {
    const { url: path, method, headers } = request;
    http.request({ host: '127.0.0.1', port: nodes[turn++ % nodes.length], path, method, headers, agent: false }, (answer) => {
      response.writeHead(answer.statusCode, answer.headers).flushHeaders();
      answer.on('error', () => response.destroy()).pipe(response);
    }).on('error', (error) => error.code === 'ECONNREFUSED' && tries > 0 ? hand(tries - 1) : response.destroy()).end(body);
  };
  hand(9);
}).listen(Number(port), '127.0.0.1');

const browser = await require('playwright-core').chromium.launch({
  executablePath: `${kit}/bin/chromium`,
  args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update',
    '--disable-sync', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1'],
});
const page = await browser.newPage({ viewport: { width: 640, height: 720 } });
page.setDefaultTimeout(60_000);
const tools = await page.context().newCDPSession(page);
await tools.send('WebAuthn.enable');
let device, pictures = 0;

// The page as a screen reader has it. The gateway's own need a title, and a name for every control.
async function seen() {
  await page.waitForFunction(() => document.readyState === 'complete' && document.title !== 'One moment');
  const read = await page.locator('body').ariaSnapshot();
  if (page.url().startsWith(site) && (/- (textbox|button|img)(:|$)/m.test(read) || !read.includes('[level=1]'))) {
    throw new Error(`hard to use with a screen reader:\n${read}`);
  }
  const folder = process.env.ONLY1MCP_PICTURES;
  if (folder) await page.screenshot({ path: `${folder}/${port}-${pictures++}.png`, fullPage: true });
  return read;
}

const transport = (authProvider) => new StreamableHTTPClientTransport(new URL(`${site}/t/acme/mcp`), { authProvider });
async function call(authProvider) {
  const client = new Client({ name: 'test', version: '1' });
  await client.connect(transport(authProvider));
  const answer = await client.callTool({ name: 'demo__echo', arguments: { text: 'hello' } });
  await client.close();
  if (answer.content[0].text !== 'hello') throw new Error(JSON.stringify(answer));
}

let kept;
const login = {
  redirectUrl: callback,
  clientMetadata: { client_name: 'Editor', redirect_uris: [callback], token_endpoint_auth_method: 'none' },
  redirectToAuthorization: (url) => { kept.url = url.href; },
};
for (const name of ['ClientInformation', 'Tokens', 'CodeVerifier', 'DiscoveryState']) {
  login[`save${name}`] = (value) => { kept[name] = value; };
  login[name[0].toLowerCase() + name.slice(1)] = () => kept[name];
}
const agent = generateKeyPairSync('ec', { namedCurve: 'P-256' });

const orders = {
  // Somebody else sits down.
  async fresh() {
    await page.context().clearCookies();
    if (device) await tools.send('WebAuthn.removeVirtualAuthenticator', device);
    const options = { protocol: 'ctap2', transport: 'usb', hasResidentKey: true, hasUserVerification: true, isUserVerified: true };
    device = await tools.send('WebAuthn.addVirtualAuthenticator', { options });
  },
  open: (url) => page.goto(url).then(seen),
  fill: (name, text) => page.locator(`input[name=${name}]`).first().fill(text),
  // By keyboard.
  async press(name) {
    await Promise.all([page.waitForEvent('framenavigated'), page.getByRole('button', { name }).first().press('Enter')]);
    return seen();
  },
  // A new client that knows nothing but the address.
  async connect(document) {
    kept = {};
    login.clientMetadataUrl = document;
    await call(login).catch((error) => { if (!kept.url) throw error; });
    return orders.open(kept.url);
  },
  async finish() {
    await transport(login).finishAuth(new URL(page.url()).searchParams);
    await call(login);
    return JSON.stringify({ ...kept.Tokens, client_id: kept.ClientInformation.client_id });
  },
  message: () => message,
  agentKeys: () => JSON.stringify({ keys: [agent.publicKey.export({ format: 'jwk' })] }),
  agent: (clientId) => call(new PrivateKeyJwtProvider({
    clientId, algorithm: 'ES256', privateKey: agent.privateKey.export({ type: 'pkcs8', format: 'pem' }), expectedIssuer: `${site}/t/acme`,
  })),
};

console.log('ready');
for await (const line of createInterface({ input: process.stdin })) {
  const [order, ...values] = JSON.parse(line);
  try {
    console.log(JSON.stringify({ text: await orders[order](...values) ?? '' }));
  } catch (error) {
    console.log(JSON.stringify({ error: `${error.stack}\n${page.url()}\n${await page.innerText('body')}` }));
  }
}
await browser.close();
process.exit();
