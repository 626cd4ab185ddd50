// What the applications in JavaScript share: their task, their local tools, and their report.
import { readFileSync, writeFileSync } from 'node:fs';
import { z } from 'zod';

/** @type {import('../sessions/sdks.mjs').Task} */
export const task = JSON.parse(process.env.TASK ?? '');

/** @type {{name: string, description: string, schema: any, run: (input: any) => string}[]} */
export const TOOLS = [
  {
    name: 'read_text_file',
    description: 'Reads a file.',
    schema: z.object({ path: z.string() }),
    run: ({ path }) => readFileSync(path, 'utf8'),
  },
  {
    name: 'write_file',
    description: 'Writes a file.',
    schema: z.object({ path: z.string(), content: z.string() }),
    run: ({ path, content }) => writeFileSync(path, content) ?? 'Written.',
  },
];

/**
 * Runs each step, and prints the outcomes.
 * @param {Record<string, () => Promise<unknown>>} steps
 */
export async function report(steps) {
  /** @type {Record<string, unknown>} */
  const outcomes = {};
  for (const [name, step] of Object.entries(steps)) {
    outcomes[name] = await step().catch((error) => ({
      failed: error.constructor.name,
      status: error.status ?? error.statusCode,
      message: error.message,
    }));
  }
  console.log(JSON.stringify(outcomes));
}
