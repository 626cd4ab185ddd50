// A stdio server on the official TypeScript SDK. Arguments: the directory of peers, and the log.
import { createRequire } from 'node:module';
import { record, resolved } from './record.mjs';

const [kit, log] = process.argv.slice(2);
const sdk = (path) => createRequire(`${kit}/mcp-node/`)(`@modelcontextprotocol/sdk/${path}.js`);
const { Server } = sdk('server/index'), { StdioServerTransport } = sdk('server/stdio'), types = sdk('types');
const capabilities = { tools: {}, prompts: {}, resources: { subscribe: true }, completions: {} };
const server = new Server({ name: 'typescript', version: '1' }, { capabilities });

const byName = ({ name, arguments: args }) => record(log, name, `${name} ${args?.table}`);
const byUri = ({ uri }) => record(log, uri, resolved(new URL(uri).pathname));
const handlers = [
  [types.ListToolsRequestSchema, () => {}, { tools: [] }],
  [types.CallToolRequestSchema, byName, { content: [] }],
  [types.GetPromptRequestSchema, byName, { messages: [] }],
  [types.ReadResourceRequestSchema, byUri, { contents: [] }],
  [types.SubscribeRequestSchema, byUri, {}],
  [types.CompleteRequestSchema, ({ ref }) => (ref.uri ? byUri(ref) : byName(ref)), { completion: { values: [] } }],
];
for (const [schema, execute, result] of handlers) {
  server.setRequestHandler(schema, ({ params }) => {
    execute(params);
    return result;
  });
}
await server.connect(new StdioServerTransport());
