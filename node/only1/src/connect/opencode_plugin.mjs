// Written by `only1 connect`. It gives opencode's calls to the Only1MCP gateway a token from the provider's `tokenCommand`.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { rootCertificates } from 'node:tls';

/** @typedef {{ baseURL: string, tokenCommand?: string[], fetch?: (url: string, init: RequestInit) => Promise<Response> }} Options */

/**
 * @param {string[]} command
 * @param {string} url Where the token goes. The command prints none for another server.
 * @returns {Promise<string>}
 */
function token([program, ...words], url) {
  const options = { env: { ...process.env, TOKEN_DESTINATION: url }, windowsHide: true };
  return new Promise((resolve, reject) => {
    execFile(program, [...words, '--sent-to', 'TOKEN_DESTINATION'], options, (error, stdout, stderr) =>
      error ? reject(new Error(stderr.trim() || error.message)) : resolve(stdout.trim()),
    );
  });
}

export const Only1Mcp = () => ({
  /** @param {{ provider?: Record<string, { options?: Options }> }} config */
  config({ provider }) {
    const options = provider?.only1mcp?.options;
    const command = options?.tokenCommand;
    if (!command) return;
    const file = command.find((_, index) => command[index - 1] === '--ca');
    const trust = file && { tls: { ca: [...rootCertificates, readFileSync(file, 'utf8')] } };
    options.fetch = async (url, init) => {
      const headers = new Headers(init.headers);
      headers.delete('x-api-key');
      headers.set('authorization', `Bearer ${await token(command, String(url))}`);
      return fetch(url, { ...init, ...trust, headers });
    };
  },
});
