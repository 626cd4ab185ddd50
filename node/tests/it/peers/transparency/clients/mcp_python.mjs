// Drives `mcp_python.py`, with one line of JSON in each direction for every request.
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { SUITE } from '../isolation.mjs';
import { python, spawnOptions } from '../processes.mjs';

/**
 * @param {{endpoint: unknown, answers: unknown, home: string}} options
 * @returns {Promise<import('./mcp.mjs').Connection>}
 */
export async function connectPython({ endpoint, answers, home }) {
  const child = spawn(python(), [`${SUITE}/clients/mcp_python.py`], spawnOptions({ home }));
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  let complaints = '';
  child.stderr.on('data', (chunk) => (complaints += chunk));
  child.stdin.on('error', () => {});

  /** @param {unknown} message */
  async function ask(message) {
    child.stdin.write(`${JSON.stringify(message)}\n`);
    const { done, value } = await lines.next();
    if (done) throw new Error(`the Python client has ended: ${complaints.slice(-1500)}`);
    return JSON.parse(value);
  }

  return {
    server: await ask({ endpoint, answers }),
    request: (method, params, mode) => ask({ method, params, ...mode }),
    close: () => ask(null).catch((error) => [{ complaint: error.message }]),
  };
}
