// Anthropic's Messages API, with thinking and threads.
import { offered, pieces, textOf } from './text.mjs';

const SIGNATURE = Buffer.from(Array.from({ length: 96 }, (_, index) => (index * 151) % 256)).toString('base64');

/**
 * Returns a block's empty form and its deltas.
 * @param {any} block
 * @returns {[object, object[]]}
 */
function streamed(block) {
  if (block.type === 'text')
    return [{ ...block, text: '' }, pieces(block.text).map((text) => ({ type: 'text_delta', text }))];
  if (block.type === 'tool_use') {
    return [
      { ...block, input: {} },
      pieces(JSON.stringify(block.input)).map((json) => ({ type: 'input_json_delta', partial_json: json })),
    ];
  }
  const deltas = [
    { type: 'thinking_delta', thinking: block.thinking },
    { type: 'signature_delta', signature: block.signature },
  ];
  return [{ ...block, thinking: '', signature: '' }, deltas];
}

/** @param {any} message */
function eventsOf(message) {
  const blocks = message.content.flatMap((/** @type {any} */ block, /** @type {number} */ index) => {
    const [empty, deltas] = streamed(block);
    return [
      { type: 'content_block_start', index, content_block: empty },
      ...deltas.map((delta) => ({ type: 'content_block_delta', index, delta })),
      { type: 'content_block_stop', index },
    ];
  });
  return [
    {
      type: 'message_start',
      message: { ...message, content: [], stop_reason: null, usage: { ...message.usage, output_tokens: 1 } },
    },
    { type: 'ping' },
    ...blocks,
    { type: 'message_delta', delta: { stop_reason: message.stop_reason, stop_sequence: null }, usage: message.usage },
    { type: 'message_stop' },
  ];
}

/**
 * @param {any} body
 * @param {import('./index.mjs').Model} model
 * @returns {import('./index.mjs').Answer}
 */
export function answerMessages(body, model) {
  const thread =
    body.thread?.type === 'continue'
      ? model.stored.get(body.thread.previous_message_id)
      : { tools: body.tools ?? [], messages: [] };
  const messages = [...thread.messages, ...body.messages];
  const results = messages.flatMap(({ content }) => content).filter((block) => block.type === 'tool_result');
  const turn = model.next(
    results.map((block) => textOf(block.content)),
    thread.tools.length > 0,
  );
  const thinking =
    body.thinking && body.thinking.type !== 'disabled'
      ? [{ type: 'thinking', thinking: 'One step at a time.', signature: SIGNATURE }]
      : [];
  const block =
    'text' in turn
      ? { type: 'text', text: turn.text }
      : { type: 'tool_use', id: model.newId('toolu'), name: offered(thread.tools, turn.tool).name, input: turn.input };
  const isWarming = body.max_tokens === 0;
  const message = {
    id: model.newId('msg'),
    type: 'message',
    role: 'assistant',
    model: body.model,
    content: isWarming ? [] : [...thinking, block],
    stop_reason: isWarming ? 'max_tokens' : 'text' in turn ? 'end_turn' : 'tool_use',
    stop_sequence: null,
    // What a coding agent uses for each request.
    usage: {
      input_tokens: 500,
      cache_creation_input_tokens: 1500,
      cache_read_input_tokens: 22_000,
      output_tokens: isWarming ? 0 : 80,
    },
  };
  if (body.thread)
    model.stored.set(message.id, {
      ...thread,
      messages: [...messages, { role: 'assistant', content: message.content }],
    });
  return { whole: message, events: eventsOf(message), isNamed: true, thread: body.thread && { ...thread, messages } };
}
