// An application on OpenAI's SDK for TypeScript.
import OpenAI from 'openai';
import { z } from 'zod';
import { TOOLS, report, task } from './application.mjs';

const client = new OpenAI({ baseURL: `${task.url}/v1`, apiKey: task.key });
const [model, embeddingModel] = task.models;
const messages = [{ role: 'user', content: task.prompt }];
const functions = TOOLS.map(({ name, description, schema }) => ({
  name,
  description,
  parameters: z.toJSONSchema(schema),
}));
const runnable = functions.map((described, index) => ({
  type: 'function',
  function: { ...described, function: TOOLS[index].run, parse: JSON.parse },
}));

/**
 * A tool loop in which the provider keeps the conversation.
 * @param {(request: object) => Promise<any>} send
 */
async function storedLoop(send) {
  const tools = functions.map((described) => ({ type: 'function', ...described }));
  const responses = [await send({ model, tools, input: task.prompt })];
  for (let call; (call = responses.at(-1).output.at(-1)).type === 'function_call';) {
    const output = TOOLS.find(({ name }) => name === call.name)?.run(JSON.parse(call.arguments));
    const input = [{ type: 'function_call_output', call_id: call.call_id, output }];
    responses.push(await send({ model, tools, input, previous_response_id: responses.at(-1).id }));
  }
  return responses;
}

await report({
  async chat() {
    const { data, response } = await client.chat.completions
      .create({ model, messages, temperature: 0.7, seed: 7 })
      .withResponse();
    return { data, headers: Object.fromEntries(response.headers) };
  },
  'chat stream': async () => Array.fromAsync(await client.chat.completions.create({ model, messages, stream: true })),
  'response stream': async () =>
    Array.fromAsync(await client.responses.create({ model, input: task.prompt, stream: true })),
  embeddings: async () => client.embeddings.create({ model: embeddingModel, input: task.prompt }),
  rejected: async () => client.responses.create({ model, input: task.tooLong }),
  retried: async () => client.responses.create({ model, input: task.busy }),
  'tool runner': () => client.chat.completions.runTools({ model, messages, tools: runnable }).finalChatCompletion(),
  'streamed tool runner': () =>
    client.chat.completions.runTools({ model, messages, tools: runnable, stream: true }).finalChatCompletion(),
  'stored loop': () => storedLoop((request) => client.responses.create(request)),
  'streamed stored loop': () => storedLoop((request) => client.responses.stream(request).finalResponse()),
});
