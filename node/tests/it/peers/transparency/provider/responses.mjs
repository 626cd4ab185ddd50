// OpenAI's Responses API, with reasoning, stored responses and item references.
import { offered, pieces, textOf } from './text.mjs';

const ENCRYPTED = Buffer.from(Array.from({ length: 120 }, (_, index) => (index * 167 + 128) % 256)).toString(
  'base64url',
);
const USAGE = {
  input_tokens: 12_000,
  input_tokens_details: { cached_tokens: 10_000 },
  output_tokens: 80,
  output_tokens_details: { reasoning_tokens: 30 },
  total_tokens: 12_080,
};

/**
 * @param {import('./index.mjs').Turn} turn
 * @param {any[]} tools
 * @param {import('./index.mjs').Model} model
 */
function itemOf(turn, tools, { newId }) {
  if ('text' in turn) {
    return {
      id: newId('msg'),
      type: 'message',
      role: 'assistant',
      status: 'completed',
      content: [{ type: 'output_text', text: turn.text, annotations: [] }],
    };
  }
  if (turn.tool === 'tool_search') {
    return {
      id: newId('tsc'),
      type: 'tool_search_call',
      call_id: newId('call'),
      execution: 'client',
      status: 'completed',
      arguments: turn.input,
    };
  }
  const { name, namespace, type } = offered(tools, turn.tool);
  const call = { call_id: newId('call'), name, namespace, status: 'completed' };
  if (type === 'custom') return { id: newId('ctc'), type: 'custom_tool_call', ...call, input: turn.input };
  return { id: newId('fc'), type: 'function_call', ...call, arguments: JSON.stringify(turn.input) };
}

/**
 * Returns an item's empty form, and the events that fill it.
 * @param {any} item
 * @returns {[object, object[]]}
 */
function streamed(item) {
  const fill = (/** @type {string} */ kind, /** @type {string} */ field, /** @type {string} */ text, more = {}) => [
    ...pieces(text).map((delta) => ({ type: `response.${kind}.delta`, delta, ...more })),
    { type: `response.${kind}.done`, [field]: text, ...more },
  ];
  if (item.type === 'reasoning' || item.type === 'tool_search_call') return [item, []];
  const begun = { ...item, status: 'in_progress' };
  if (item.type === 'function_call')
    return [{ ...begun, arguments: '' }, fill('function_call_arguments', 'arguments', item.arguments)];
  if (item.type === 'custom_tool_call')
    return [{ ...begun, input: '' }, fill('custom_tool_call_input', 'input', item.input)];
  const [part] = item.content;
  const events = [
    { type: 'response.content_part.added', content_index: 0, part: { ...part, text: '' } },
    ...fill('output_text', 'text', part.text, { content_index: 0, logprobs: [] }),
    { type: 'response.content_part.done', content_index: 0, part },
  ];
  return [{ ...begun, content: [] }, events];
}

/** @param {any} response */
function eventsOf(response) {
  const items = response.output.flatMap((/** @type {any} */ item, /** @type {number} */ index) => {
    const [empty, events] = streamed(item);
    return [
      { type: 'response.output_item.added', item: empty },
      ...events.map((event) => ({ ...event, item_id: item.id })),
      { type: 'response.output_item.done', item },
    ].map((event) => ({ ...event, output_index: index }));
  });
  const created = {
    type: 'response.created',
    response: { ...response, status: 'in_progress', output: [], usage: null },
  };
  return [created, ...items, { type: 'response.completed', response }].map((event, index) => ({
    ...event,
    sequence_number: index,
  }));
}

/**
 * @param {any} body
 * @param {import('./index.mjs').Model} model
 * @returns {import('./index.mjs').Answer}
 */
export function answerResponses(body, model) {
  const stored = (/** @type {string} */ id) => {
    if (!model.stored.has(id)) throw new Error(`nothing is stored as ${id}`);
    return model.stored.get(id);
  };
  const given = [body.input].flat().map((item) => (item.type === 'item_reference' ? stored(item.id) : item));
  const input = [...(body.previous_response_id ? stored(body.previous_response_id) : []), ...given];
  // Tools can also be offered by an item, and in namespaces.
  const tools = [...(body.tools ?? []), ...input.flatMap((item) => item.tools ?? [])].flatMap((tool) =>
    tool.type === 'namespace'
      ? tool.tools.map((/** @type {object} */ inner) => ({ ...inner, namespace: tool.name }))
      : tool,
  );
  const results = input.filter((item) => item.type?.endsWith('_output')).map((item) => textOf(item.output));
  const encrypted = body.include?.includes('reasoning.encrypted_content') && { encrypted_content: ENCRYPTED };
  const output = [
    { id: model.newId('rs'), type: 'reasoning', summary: [], ...encrypted },
    itemOf(model.next(results, tools.length > 0), tools, model),
  ];
  const response = {
    id: model.newId('resp'),
    object: 'response',
    created_at: 1_767_225_600,
    status: 'completed',
    model: body.model,
    previous_response_id: body.previous_response_id ?? null,
    output,
    usage: USAGE,
  };
  if (body.store !== false) {
    model.stored.set(response.id, [...input, ...output]);
    for (const item of output) model.stored.set(item.id, item);
  }
  return { whole: response, events: eventsOf(response), isNamed: true };
}
