// An HTTP server with the habits of lax parsers: it ignores the case of names, takes the last of equal ones, ends
// strings at a zero byte, runs requests that have no id, and takes all that follows a URI's scheme for a Windows path.
import { bodyOf, listen, reply } from '../../mcp/kit.mjs';
import { record, resolved } from './record.mjs';

const cut = (text) => text.split('\0')[0];
const fold = (name) => cut(name).replaceAll('İ', 'i').toUpperCase().toLowerCase();

function folded(_, value) {
  if (value?.constructor !== Object) return value;
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [fold(name), member]));
}

function pathOf(uri) {
  const path = resolved(resolved(cut(uri).replace(/^\w+:/, '')).replaceAll('\\', '/'));
  return uri.startsWith('file:') ? path.toLowerCase() : path;
}

function execute(log, method, params) {
  if (!/^(tools\/call|prompts\/get|resources\/(read|subscribe)|completion\/complete)$/i.test(method)) return;
  const { name, uri } = params.ref ?? params;
  if (uri) record(log, uri, pathOf(uri));
  else if (name) record(log, name, `${cut(name)} ${params.arguments?.table}`);
}

/** Returns its URL. The tool `ask` sends a request to the client first, and ends when that is answered. */
export function serveLax(log) {
  const capabilities = { tools: {}, prompts: {}, resources: { subscribe: true }, completions: {} };
  let answered;
  return listen(async (request, response) => {
    if (request.method !== 'POST') return response.writeHead(405).end();
    const { id, method, params = {} } = JSON.parse(await bodyOf(request), folded);
    execute(log, method, params);
    if (id === 'question') answered();
    if (id === undefined || id === 'question') return response.writeHead(202).end();
    const answer = { jsonrpc: '2.0', id, result: { content: [], tools: [] } };
    if (method === 'initialize') {
      answer.result = { protocolVersion: params.protocolversion, capabilities, serverInfo: { name: 'lax', version: '1' } };
    }
    if (params.name !== 'ask') return reply(response, 200, answer);
    answered = () => response.end(`data: ${JSON.stringify(answer)}\n\n`);
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    response.write('data: {"jsonrpc":"2.0","id":"question","method":"roots/list"}\n\n');
  });
}
