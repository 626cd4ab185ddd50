// The differential test of P11: runs each session on every side, and fails on any difference that is not a listed exception.
//
//   run.mjs --binary FILE --peers DIR [--logins] [--packages DIR] [--sides SIDE,SIDE] [--jobs N] [--keep DIR] [FILTER...]
//
// `--logins` runs the logins at upstreams in place of the sessions of work.
// `--packages` holds the npm and PyPI packages, if they are not those in `--peers`. `--keep` keeps records and logs; a side
// that `--sides` omits is then compared as an earlier run left it. A filter selects the sessions whose names contain it.
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import { assertListed } from './exceptions.mjs';
import { runSide } from './isolation.mjs';

const SHOWN_MAX = 10;
const MANUAL_PAGE = new URL('../../../../../deploy/manual/reference/transparency.md', import.meta.url);

const { values: flags, positionals: filters } = parseArgs({
  allowPositionals: true,
  options: {
    binary: { type: 'string' },
    peers: { type: 'string' },
    logins: { type: 'boolean' },
    packages: { type: 'string' },
    sides: { type: 'string' },
    jobs: { type: 'string', default: '3' },
    keep: { type: 'string' },
  },
});
const suite = flags.logins ? 'logins' : 'sessions';
const { SESSIONS, GATEWAY_SIDES, compare } = await import(`./${suite}/index.mjs`);
const names = Object.keys(SESSIONS).filter(
  (name) => filters.length === 0 || filters.some((filter) => name.includes(filter)),
);
if (!flags.binary || !flags.peers) throw new Error('--binary and --peers are required');
if (names.length === 0) throw new Error(`no such session. There are: ${Object.keys(SESSIONS).join(', ')}`);
assertListed(readFileSync(MANUAL_PAGE, 'utf8'));

const directory = flags.keep ?? mkdtempSync(`${tmpdir()}/transparency-`);
const [binary, peers, packages] = [flags.binary, flags.peers, flags.packages ?? flags.peers].map((path) =>
  realpathSync(path),
);
const sides = flags.sides?.split(',').filter(Boolean) ?? ['direct', ...GATEWAY_SIDES];
for (const side of sides)
  await runSide({ suite, side, names, binary, peers, packages, jobs: Number(flags.jobs) }, directory);

/**
 * Prints the first of each group of differences whose paths differ only in numbers.
 * @param {string[]} differences
 */
function print(differences) {
  const groups = Map.groupBy(differences, (difference) => difference.split('\n')[0].replace(/\d+/g, ''));
  const shown = [...groups.values()].slice(0, SHOWN_MAX);
  for (const [first] of shown) console.log(first.replace(/^/gm, '    '));
  if (differences.length > shown.length) console.log(`    and ${differences.length - shown.length} more`);
}

const recordFile = (/** @type {string} */ side, /** @type {string} */ name) =>
  `${directory}/${side}/records/${name}.json`;
let failures = 0;
for (const name of names) {
  for (const side of GATEWAY_SIDES.filter((side) => sides.includes(side) || existsSync(recordFile(side, name)))) {
    const [direct, through] = ['direct', side].map((which) =>
      JSON.parse(readFileSync(recordFile(which, name), 'utf8')),
    );
    const differences = compare(direct, through, side, name);
    console.log(`${differences.length === 0 ? 'same   ' : 'DIFFERS'} ${name} (${side})`);
    if (differences.length > 0) failures += 1;
    print(differences);
  }
}
if (failures > 0) console.log(`${failures} runs differ. Records and logs are in ${directory}`);
else if (!flags.keep) rmSync(directory, { recursive: true });
process.exitCode = failures > 0 ? 1 : 0;
