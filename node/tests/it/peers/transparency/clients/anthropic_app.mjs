// An application on Anthropic's SDK for TypeScript.
import Anthropic from '@anthropic-ai/sdk';
import { betaZodTool } from '@anthropic-ai/sdk/helpers/beta/zod';
import { TOOLS, report, task } from './application.mjs';

const client = new Anthropic({ baseURL: task.url, apiKey: task.key });
const [model] = task.models;
const messages = [{ role: 'user', content: task.prompt }];
const request = { model, max_tokens: 4096, messages };
const tools = TOOLS.map(({ schema, ...tool }) => betaZodTool({ ...tool, inputSchema: schema }));
const system = [{ type: 'text', text: 'Be brief. '.repeat(500), cache_control: { type: 'ephemeral' } }];

await report({
  async message() {
    const { data, response } = await client.messages
      .create({ ...request, thinking: { type: 'enabled', budget_tokens: 1024 } })
      .withResponse();
    return { data, headers: Object.fromEntries(response.headers) };
  },
  stream: async () => Array.fromAsync(await client.messages.create({ ...request, stream: true })),
  count: async () => client.messages.countTokens({ model, messages }),
  'cache warming': async () => client.messages.create({ ...request, system, max_tokens: 0 }),
  rejected: async () => client.messages.create({ ...request, system: task.tooLong }),
  retried: async () => client.messages.create({ ...request, system: task.busy }),
  'tool runner': () => Array.fromAsync(client.beta.messages.toolRunner({ ...request, tools })),
  'streamed tool runner': () => client.beta.messages.toolRunner({ ...request, tools, stream: true }).runUntilDone(),
});
