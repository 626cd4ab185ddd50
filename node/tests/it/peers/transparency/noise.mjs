// What differs between any two runs, also without the gateway: times, random ids, and the outcomes of races.
import { remove, replace } from './changes.mjs';

/** @type {import('./compare.mjs').Normalization[]} */
export const NOISE = [
  // Random ids.
  { at: /./, change: replace(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, 'UUID') },
  { at: /\/body\/metadata\/user_id$/, change: replace(/[0-9a-f]{64}/g, 'DEVICE') },
  { at: /^upstream\/openai\/.*\/output$/, change: replace(/^Chunk ID: \w+$/gm, 'Chunk ID') },
  { at: /^upstream\/.*\/params\/taskId$/, change: replace(/^[0-9a-f]{32}$/g, 'TASK') },
  { at: /\/messaging_socket_path$/, change: replace(/\d+\.sock$/g, 'PID.sock') },
  // FastMCP encrypts its state with a random key.
  { at: /^upstream\/builds\/.*\/params\/requestState$/, change: replace(/^v1\.[\w-]+$/g, 'STATE') },

  // Times. A run may cross midnight.
  { at: /\/(createdAt|lastUpdatedAt|timestamp|written_at)$/, change: replace(/^20[\d-]+T[\d:.]+Z$/g, 'TIME') },
  { at: /^client\/\d+ tools.call browser_/, change: replace(/(?<=page-)20[\d-]+T[\d-]+Z/g, 'TIME') },
  { at: /^upstream\/\w+\/requests\//, change: replace(/(?<=date is |<current_date>)20\d\d-\d\d-\d\d/g, 'DAY') },
  { at: /^client\/\d+ tools.call convert_time\//, change: replace(/20\d\d-\d\d-\d\d|"day_of_week": "\w+"/g, 'DAY') },
  { at: /^client\/\d+ \w+\/headers\/date$/, change: remove },
  { at: /^client\/\d+ claude-code\/.*_ms$/, change: remove },
  { at: /^upstream\/openai\/.*\/output$/, change: replace(/^Wall time: .*$/gm, 'Wall time') },
  { at: /\/x-codex-turn-metadata$/, change: replace(/_unix_ms":\d+/g, '_unix_ms":0') },
  { at: /\/x-codex-turn-metadata\/\w+_unix_ms$/, change: remove },

  // How often a client polls a task.
  {
    at: /^upstream\/\w+\/connections\/\d+$/,
    change: (/** @type {any[]} */ messages) =>
      messages.filter(({ method }, index) => method !== 'tasks/get' || messages[index - 1]?.method !== method),
  },
  // Over HTTP, the next request can overtake a cancellation.
  {
    at: /^upstream\/\w+\/connections\/\d+$/,
    change: (/** @type {any[]} */ messages) =>
      messages.toSorted(
        (a, b) => Number(a.method === 'notifications/cancelled') - Number(b.method === 'notifications/cancelled'),
      ),
  },
  // MCP lets a server's own answer race with a cancellation. This is FastMCP's.
  {
    at: /\/events\/\d+$/,
    change: (event) => (event.complaint?.includes('"message":"Request cancelled"') ? undefined : event),
  },
];
