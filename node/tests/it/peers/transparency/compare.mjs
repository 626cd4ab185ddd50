// Compares two records of a session, after removing noise and the listed exceptions from both.
import { isDeepStrictEqual } from 'node:util';
import { exceptions } from './exceptions.mjs';
import { NOISE } from './noise.mjs';

/**
 * @typedef {object} Normalization
 * @property {RegExp} at matches the paths of the values that it changes, such as `client/3 tools.call echo/result/content/0`
 * @property {(value: any) => unknown} change returns `undefined` to remove the value
 */

const CONTEXT_CHARS = 60;
const SHOWN_CHARS = 300;

const isContainer = (/** @type {unknown} */ value) => typeof value === 'object' && value !== null;

/**
 * Changes inner values first.
 * @param {any} value
 * @param {Normalization[]} normalizations
 * @param {string} path
 * @returns {any}
 */
function normalize(value, normalizations, path) {
  if (isContainer(value)) {
    const entries = Object.entries(value)
      .map(([key, inner]) => [key, normalize(inner, normalizations, path ? `${path}/${key}` : key)])
      .filter(([, inner]) => inner !== undefined);
    value = Array.isArray(value) ? entries.map(([, inner]) => inner) : Object.fromEntries(entries);
  }
  return normalizations.reduce(
    (changed, { at, change }) => (changed !== undefined && at.test(path) ? change(changed) : changed),
    value,
  );
}

/**
 * Shows both values from shortly before their first difference.
 * @param {unknown} direct
 * @param {unknown} through
 * @param {string} path
 */
function describe(direct, through, path) {
  const [left, right] = [direct, through].map((value) => JSON.stringify(value) ?? 'nothing');
  let same = 0;
  while (left[same] === right[same] && same < left.length) same += 1;
  const from = Math.max(0, same - CONTEXT_CHARS);
  const excerpt = (/** @type {string} */ text) => (from > 0 ? '…' : '') + text.slice(from, from + SHOWN_CHARS);
  return `${path}\n  direct:  ${excerpt(left)}\n  gateway: ${excerpt(right)}`;
}

/**
 * @param {any} direct
 * @param {any} through
 * @param {string} path
 * @returns {string[]}
 */
function differences(direct, through, path) {
  if (isDeepStrictEqual(direct, through)) return [];
  if (!isContainer(direct) || !isContainer(through) || Array.isArray(direct) !== Array.isArray(through))
    return [describe(direct, through, path)];
  const keys = new Set([...Object.keys(direct), ...Object.keys(through)]);
  return [...keys].flatMap((key) => differences(direct[key], through[key], path ? `${path}/${key}` : key));
}

/**
 * Returns a description of each difference.
 * @param {any} direct
 * @param {any} through
 * @param {string} side
 * @returns {string[]}
 */
export function compare({ failure: broken, ...direct }, { failure, ...through }, side) {
  if (broken) return [`the session fails without the gateway: ${broken}`];
  const [left, right] = [direct, through].map((record) =>
    normalize(normalize(record, NOISE, ''), exceptions(side === 'rules'), ''),
  );
  const failures = failure ? [`the session fails through the gateway: ${failure.replace(/\n +at .*/g, '')}`] : [];
  return [...failures, ...differences(left, right, '')];
}
