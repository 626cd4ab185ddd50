// OpenAI's Chat Completions API.
import { offered, pieces, textOf } from './text.mjs';

const USAGE = { prompt_tokens: 900, completion_tokens: 40, total_tokens: 940 };

/** @param {any} message */
function deltasOf({ content, tool_calls: [call] = [] }) {
  if (!call) return [{ role: 'assistant', content: '' }, ...pieces(content).map((piece) => ({ content: piece }))];
  return [
    { role: 'assistant', tool_calls: [{ ...call, index: 0, function: { name: call.function.name, arguments: '' } }] },
    ...pieces(call.function.arguments).map((piece) => ({ tool_calls: [{ index: 0, function: { arguments: piece } }] })),
  ];
}

/**
 * @param {any} body
 * @param {import('./index.mjs').Model} model
 * @returns {import('./index.mjs').Answer}
 */
export function answerChat(body, model) {
  const tools = (body.tools ?? []).map((/** @type {any} */ tool) => tool.function);
  const results = body.messages
    .filter((/** @type {any} */ { role }) => role === 'tool')
    .map((/** @type {any} */ { content }) => textOf(content));
  const turn = model.next(results, tools.length > 0);
  const calls = 'tool' in turn && [
    {
      id: model.newId('call'),
      type: 'function',
      function: { name: offered(tools, turn.tool).name, arguments: JSON.stringify(turn.input) },
    },
  ];
  const message = {
    role: 'assistant',
    content: 'text' in turn ? turn.text : null,
    ...(calls && { tool_calls: calls }),
  };
  const end = { index: 0, finish_reason: calls ? 'tool_calls' : 'stop' };
  const head = { id: model.newId('chatcmpl'), created: 1_767_225_600, model: body.model };
  const hasUsage = body.stream_options?.include_usage;
  // Once usage is requested, every chunk has the field.
  const chunk = (/** @type {object[]} */ choices) => ({
    ...head,
    object: 'chat.completion.chunk',
    choices,
    ...(hasUsage && { usage: null }),
  });
  const events = [
    ...deltasOf(message).map((delta) => chunk([{ index: 0, delta, finish_reason: null }])),
    chunk([{ ...end, delta: {} }]),
    ...(hasUsage ? [{ ...chunk([]), usage: USAGE }] : []),
  ];
  return { whole: { ...head, object: 'chat.completion', choices: [{ ...end, message }], usage: USAGE }, events };
}
