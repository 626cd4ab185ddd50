// An application on Vercel's AI SDK, whose tools are those of an MCP server. With OpenAI, its loops send item references.
import { createAnthropic } from '@ai-sdk/anthropic';
import { createMCPClient } from '@ai-sdk/mcp';
import { Experimental_StdioMCPTransport as StdioTransport } from '@ai-sdk/mcp/mcp-stdio';
import { createOpenAI } from '@ai-sdk/openai';
import { generateText, stepCountIs, streamText } from 'ai';
import { report, task } from './application.mjs';

const create = process.env.VENDOR === 'openai' ? createOpenAI : createAnthropic;
const model = create({ baseURL: `${task.url}/v1`, apiKey: task.key })(task.models[0]);
const mcp = await createMCPClient({
  transport: task.mcp.url ? { type: 'http', ...task.mcp } : new StdioTransport({ ...task.mcp, stderr: 'ignore' }),
});
const loop = { model, prompt: task.prompt, tools: await mcp.tools(), stopWhen: stepCountIs(5) };

const outcomes = (/** @type {any[]} */ steps) =>
  steps.map(({ content, finishReason, usage, warnings }) => ({ content, finishReason, usage, warnings }));

await report({
  async 'two turns'() {
    const first = await generateText({ model, prompt: task.prompt });
    const messages = [
      { role: 'user', content: task.prompt },
      ...first.response.messages,
      { role: 'user', content: 'Again.' },
    ];
    return outcomes((await generateText({ model, messages })).steps);
  },
  rejected: () => generateText({ model, prompt: task.tooLong }),
  loop: async () => outcomes((await generateText(loop)).steps),
  'streamed loop': async () => outcomes(await streamText(loop).steps),
});
await mcp.close();
