// How the servers in this directory report what they execute.
import { appendFileSync } from 'node:fs';
import { posix } from 'node:path';
import { unescape } from 'node:querystring';

/** Appends the name or URI that a server received, and what it took that for. */
export const record = (log, received, effect) => appendFileSync(log, `${JSON.stringify({ received, effect })}\n`);

export const resolved = (path) => posix.normalize(`/${unescape(path)}`);
