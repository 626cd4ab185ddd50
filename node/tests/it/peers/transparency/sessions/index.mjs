// All sessions, by the name of their tenant. The longest come first.
import { everything, everythingOverHttp, fastmcp, fastmcpOverHttp } from '../servers/catalog.mjs';
import { claudeCode, codex } from './agents.mjs';
import { twoPeopleBrowse } from './browser.mjs';
import * as data from './data.mjs';
import * as files from './files.mjs';
import { newLaptop } from './laptop.mjs';
import * as protocol from './protocol.mjs';
import { application } from './sdks.mjs';

export { compare } from '../compare.mjs';

export const GATEWAY_SIDES = ['gateway', 'rules'];

/** @type {Record<string, (site: import('../site.mjs').Site) => Promise<void>>} */
export const SESSIONS = {
  'slow-build': protocol.buildSlowly,
  'slow-large-result': protocol.waitForLargeResult,
  browser: twoPeopleBrowse,
  'files-edit': files.editProject,
  'files-many': files.readMuch,
  'files-vendor-key': files.readVendorKey,
  git: files.commit,
  memory: data.rememberAcrossNodes,
  sqlite: data.twoWindowsOnSqlite,
  duckdb: data.twoWindowsOnDuckdb,
  postgres: data.queryPostgres,
  redis: data.cacheInRedis,
  fetch: data.fetchPage,
  time: data.convertTime,
  'everything-stdio-ts1': protocol.useEverything('typescript-1', everything),
  'everything-stdio-py': protocol.useEverything('python', everything),
  'everything-http-ts': protocol.useEverything('typescript', everythingOverHttp),
  task: protocol.runTask,
  'fastmcp-http-ts1': protocol.cancelAndContinue('typescript-1', fastmcpOverHttp),
  'fastmcp-http-py': protocol.cancelAndContinue('python', fastmcpOverHttp),
  'fastmcp-stdio-ts': protocol.cancelAndContinue('typescript', fastmcp),
  'fastmcp-beside-stdio': protocol.askBesideAnotherServer,
  'claude-code': claudeCode,
  codex,
  'new-laptop': newLaptop,
  'anthropic-ts': application('anthropic_app.mjs', 'anthropic'),
  'anthropic-py': application('anthropic_app.py', 'anthropic'),
  'openai-ts': application('openai_app.mjs', 'openai'),
  'openai-py': application('openai_app.py', 'openai'),
  'vercel-openai': application('vercel_app.mjs', 'openai', { usesMcp: true }),
  'vercel-anthropic': application('vercel_app.mjs', 'anthropic', { usesMcp: true }),
};
