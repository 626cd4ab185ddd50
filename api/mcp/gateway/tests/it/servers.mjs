// Servers of the official TypeScript SDK that do not speak Streamable HTTP of 2025: one that takes 2026-07-28 alone, and one
// over HTTP+SSE. Arguments: the folder of peers, and `stdio` or `http`. With `http` it prints its port.
import http from 'node:http';
import { createRequire } from 'node:module';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';

const [kit, way] = process.argv.slice(2);
const require = createRequire(`${kit}/mcp-node/`);
const { McpServer, createMcpHandler, fromJsonSchema, inputRequired } = require('@modelcontextprotocol/server');

const text = (text) => ({ content: [{ type: 'text', text }] });
const question = { message: 'Who?', requestedSchema: { type: 'object', properties: { name: { type: 'string' } } } };
const uri = 'file:///a';
let cancelled = 0;

function modern() {
  const capabilities = { logging: {}, resources: { subscribe: true } };
  const server = new McpServer({ name: 'modern', version: '1' }, { capabilities, instructions: 'Ask first.' });
  const inputSchema = fromJsonSchema({ type: 'object', properties: { city: { type: 'string', 'x-mcp-header': 'City' } } });
  server.registerTool('echo', { inputSchema }, ({ city }) => text(city));
  server.registerTool('ask', {}, ({ mcpReq: { inputResponses, requestState } }) => inputResponses
    ? text(`${requestState()} ${inputResponses.who.content.name}`)
    : inputRequired({ inputRequests: { who: inputRequired.elicit(question) }, requestState: 'hello' }));
  server.registerTool('slow', {}, async ({ mcpReq: { log, notify, signal, _meta: { progressToken } } }) => {
    signal.onabort = () => cancelled++;
    await log('error', 'begun');
    await notify({ method: 'notifications/progress', params: { progressToken, progress: 1 } });
    return new Promise(() => {});
  });
  server.registerTool('cancelled', {}, () => text(`${cancelled}`));
  server.registerTool('touch', {}, async () => {
    if (way === 'http') handler.notify.resourceUpdated(uri), handler.notify.toolsChanged();
    else await server.server.sendResourceUpdated({ uri }), server.sendToolListChanged();
    return text('touched');
  });
  server.registerResource('a', uri, {}, () => ({ contents: [{ uri, text: 'contents' }] }));
  return server;
}

let stream;
async function sse(request, response) {
  if (request.url.startsWith('/messages')) return stream.handlePostMessage(request, response);
  if (request.method !== 'GET') return response.writeHead(405).end();
  const server = new (require('@modelcontextprotocol/sdk/server/mcp.js').McpServer)({ name: 'sse', version: '1' });
  server.registerTool('ask', {}, async () => text(`hello ${(await server.server.elicitInput(question)).content.name}`));
  server.registerTool('hang-up', {}, () => server.close());
  stream = new (require('@modelcontextprotocol/sdk/server/sse.js').SSEServerTransport)('/messages', response);
  await server.connect(stream);
}

const handler = createMcpHandler(modern, { legacy: 'reject' });
async function serve(request, response) {
  if (request.url !== '/mcp') return sse(request, response);
  const { method, headers } = request, gone = new AbortController();
  response.on('close', () => response.writableEnded || gone.abort());
  const body = method === 'POST' ? await buffer(request) : undefined;
  const answer = await handler.fetch(new Request('http://127.0.0.1/mcp', { method, headers, body, signal: gone.signal }));
  response.writeHead(answer.status, Object.fromEntries(answer.headers));
  Readable.from(answer.body ?? []).pipe(response);
}

if (way === 'stdio') require('@modelcontextprotocol/server/stdio').serveStdio(modern, { legacy: 'reject' });
else http.createServer(serve).listen(0, '127.0.0.1', function () { console.log(`${this.address().port}`); });
