// The official TypeScript client, which calls for ever, and a load balancer. That hands each request to the next node that
// is ready, and to another one only if the connection is refused. A call whose node dies gets an error from it.
// Arguments: the folder of peers, an API key, the balancer's port, and those of the nodes.
import http from 'node:http';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';

const [kit, key, port, ...nodes] = process.argv.slice(2);
const { Client, StreamableHTTPClientTransport } = createRequire(`${resolve(kit)}/browser/`)('@modelcontextprotocol/client');

let ready = nodes, turn = 0;
setInterval(async () => {
  const check = (node) => fetch(`http://127.0.0.1:${node}/health/ready`).then(async (is) => (await is.text(), is.ok), () => false);
  const checked = await Promise.all(nodes.map(check));
  if (checked.includes(true)) ready = nodes.filter((_, at) => checked[at]);
}, 200);

http.createServer(async (request, response) => {
  const body = await buffer(request).catch(() => '');
  const send = () => {
    const { method, headers, url: path } = request;
    const to = { host: '127.0.0.1', port: ready[turn++ % ready.length], method, headers, path, agent: false };
    http.request(to, (answer) => {
      response.writeHead(answer.statusCode, answer.headers).flushHeaders();
      answer.on('error', () => response.destroy()).pipe(response);
    }).on('error', ({ code }) => {
      if (response.headersSent) return response.destroy();
      if (code === 'ECONNREFUSED' || method === 'GET') return send();
      const error = { code: -32603, message: `balancer: ${code}` };
      response.setHeader('content-type', 'application/json').end(JSON.stringify({ jsonrpc: '2.0', id: JSON.parse(body).id, error }));
    }).end(body);
  };
  send();
}).listen(port, '127.0.0.1');

const client = new Client({ name: 'caller', version: '1' });
const requestInit = { headers: { authorization: `Bearer ${key}` } };
await client.connect(new StreamableHTTPClientTransport(new URL(`http://127.0.0.1:${port}/mcp`), { requestInit }));
for (;;) {
  const call = client.callTool({ name: 'local__slow', arguments: { ms: 50 } });
  console.log(await call.then((result) => `ok ${result._meta['only1mcp/receipt'].node}`, (error) => error.message));
}
