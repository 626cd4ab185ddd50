// The features of MCP beyond a plain call.
import assert from 'node:assert/strict';
import { open } from '../clients/mcp.mjs';
import * as servers from '../servers/catalog.mjs';

/** @typedef {import('../site.mjs').Site} Site */
/** @typedef {import('../clients/mcp.mjs').Options['sdk']} Sdk */
/** @typedef {(site: Site) => Promise<import('../routes/direct.mjs').Server>} AddServer */

/**
 * Lists, all kinds of content, prompts, resources, progress, and requests to the client.
 * @param {Sdk} sdk
 * @param {AddServer} addServer
 */
export const useEverything = (sdk, addServer) => async (/** @type {Site} */ site) => {
  const window = await open(site, await addServer(site), { sdk });
  await window.call('echo', { message: 'Grüße "世界"\u2028\n🛒' });
  for (const list of ['tools', 'prompts', 'resources', 'resources/templates']) await window.request(`${list}/list`);
  await window.call('get-sum', { a: 0.1, b: 1e21 });
  await window.call('get-tiny-image');
  await window.call('get-annotated-message', { messageType: 'error', includeImage: true });
  await window.call('get-structured-content', { location: 'Chicago' });
  await window.call('get-resource-links', { count: 2 });
  await window.call('trigger-long-running-operation', { duration: 0.3, steps: 3 }, { progress: true });
  assert.match(await window.call('trigger-elicitation-request'), /Aurora/);
  assert.match(await window.call('trigger-sampling-request', { prompt: 'Write a poem.' }), /A short poem/);
  await window.request('prompts/get', { name: 'args-prompt', arguments: { city: 'Köln' } });
  await window.request('resources/read', { uri: 'demo://resource/static/document/features.md' });
  await window.attempt('resources/read', { uri: 'demo://resource/missing' });
  await window.attempt('tools/call', { name: 'get-sum', arguments: { a: 'one' } });
  await window.call('gzip-file-as-resource', { name: 'notes.gz', data: 'data:text/plain,notes' });
  assert.match(
    JSON.stringify(await window.request('resources/list')),
    /notes\.gz/,
    'a list shows what a call has added',
  );
  if (sdk === 'python') return;
  const ref = { type: 'ref/prompt', name: 'completable-prompt' };
  await window.request('completion/complete', { ref, argument: { name: 'department', value: 'E' } });
};

/**
 * This tool runs only as a task.
 * @param {Site} site
 */
export async function runTask(site) {
  const window = await open(site, await servers.everything(site), { sdk: 'typescript-1' });
  await window.request('tools/list');
  assert.match(await window.call('simulate-research-query', { topic: 'gateways' }, { task: true }), /Research Report/);
}

/**
 * Cancels a call, gets a large result, and answers a question.
 * @param {Sdk} sdk
 * @param {AddServer} addServer
 */
export const cancelAndContinue = (sdk, addServer) => async (/** @type {Site} */ site) => {
  const server = await addServer(site);
  const window = await open(site, server, { sdk });
  await window.request('tools/list');
  await window.attempt('tools/call', { name: 'deploy', arguments: {} }, { cancel: true });
  assert.equal(await window.call('last_deployment'), 'canceled');
  await window.call('build', { steps: 2, step_seconds: 0 }, { progress: true });
  assert.match(await window.call('log', { lines: 5000 }), /module_4999/);
  // This tool needs 2026-07-28, and the gateway keeps a session with a stdio server.
  if (sdk !== 'typescript-1' && server.url) assert.equal(await window.call('release'), 'release 7 is named Aurora');
};

/**
 * A second server in the tenant changes nothing for the calls of the first.
 * @param {Site} site
 */
export async function askBesideAnotherServer(site) {
  const server = await servers.fastmcpOverHttp(site);
  await servers.filesystem(site);
  assert.equal(await (await open(site, server, { sdk: 'typescript' })).call('release'), 'release 7 is named Aurora');
}

/**
 * A build that reports progress for over a minute.
 * @param {Site} site
 */
export async function buildSlowly(site) {
  const window = await open(site, await servers.fastmcpOverHttp(site), { sdk: 'typescript-1' });
  await window.call('build', { steps: 13, step_seconds: 5, warning: 'There are no tests.' }, { progress: true });
}

/**
 * A result that is both late and larger than an event of the Python SDK may be.
 * @param {Site} site
 */
export async function waitForLargeResult(site) {
  const window = await open(site, await servers.fastmcpOverHttp(site), { sdk: 'python' });
  assert.match(await window.call('log', { lines: 20_000, delay_seconds: 11 }), /module_19999/);
}
