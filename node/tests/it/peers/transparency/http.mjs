// HTTP servers on loopback.
import { once } from 'node:events';
import { createServer, request as send } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream';
import { HOST } from './processes.mjs';

/** @typedef {import('node:http').IncomingMessage} Request */
/** @typedef {import('node:http').ServerResponse} Response */

/**
 * Returns the server's URL.
 * @param {number} port
 * @param {(request: Request, body: Buffer, response: Response) => void} handle
 */
export async function listen(port, handle, host = HOST) {
  const server = createServer({ keepAliveTimeout: 600_000 }, (request, response) => {
    buffer(request)
      .then((body) => handle(request, body, response))
      .catch(() => response.destroy());
  });
  await once(server.listen(port, host), 'listening');
  return `http://${host}:${port}`;
}

/**
 * Forwards a request to a port, without buffering its response.
 * @param {number} port
 * @param {Request} request
 * @param {Buffer} body
 * @param {Response} response
 */
export function forward(port, { method, url: path, headers }, body, response) {
  const forwarded = send({ host: HOST, port, method, path, headers, agent: false }, (answer) => {
    delete answer.headers.connection;
    delete answer.headers['keep-alive'];
    response.writeHead(answer.statusCode ?? 502, answer.headers).flushHeaders();
    pipeline(answer, response, () => {});
  });
  response.on('close', () => forwarded.destroy());
  return forwarded.on('error', () => response.destroy()).end(body);
}

/**
 * Forwards each request to the next of `targets`. Returns its URL.
 * @param {number} port
 * @param {number[]} targets
 * @param {(request: Request, body: Buffer, forwarded: import('node:http').ClientRequest) => void} [observe]
 */
export function proxy(port, targets, observe) {
  let count = 0;
  return listen(port, (request, body, response) => {
    const forwarded = forward(targets[count++ % targets.length], request, body, response);
    observe?.(request, body, forwarded);
  });
}
