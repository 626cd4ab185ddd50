// Drives `sdk.py`.
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { SCRATCH, SUITE } from '../../isolation.mjs';
import { HOST, python, serve } from '../../processes.mjs';
import { CALLBACK } from '../browser.mjs';

const PORTS = { python: 7397, 'python-1': 7398 };
/** @type {Record<string, Promise<unknown>>} */
const processes = {};

/**
 * @param {'python' | 'python-1'} sdk
 * @param {string} url
 * @param {import('../browser.mjs').Browser} browser
 * @returns {Promise<import('../index.mjs').Client>}
 */
export async function pythonClient(sdk, url, browser) {
  const command = [python(sdk), `${SUITE}/logins/clients/sdk.py`, String(PORTS[sdk])];
  await (processes[sdk] ??= serve(command, PORTS[sdk], { home: `${SCRATCH}/clients` }));
  const socket = connect(PORTS[sdk], HOST).on('error', () => {});
  const lines = createInterface({ input: socket })[Symbol.asyncIterator]();
  const send = (/** @type {object} */ message) => socket.write(`${JSON.stringify(message)}\n`);
  send({ server: url, callback: CALLBACK });

  /**
   * @param {object} message
   * @returns {Promise<string>}
   */
  async function ask(message) {
    send(message);
    const { text, open, error } = JSON.parse((await lines.next()).value);
    if (error) throw new Error(error);
    return open ? ask(Object.fromEntries((await browser.open(open)).searchParams)) : text;
  }

  return { echo: (text) => ask({ text }), close: () => socket.end() };
}
