// The changes that normalizations are made of.

export const remove = () => undefined;

/** @param {(value: any) => boolean} test */
export const removeIf = (test) => (/** @type {unknown} */ value) => (test(value) ? undefined : value);

/** For an object that held nothing but what was removed. */
export const removeIfEmpty = removeIf((value) => value !== null && Object.keys(value).length === 0);

/**
 * Changes strings only.
 * @param {RegExp} pattern
 * @param {string} replacement
 */
export const replace = (pattern, replacement) => (/** @type {unknown} */ value) =>
  typeof value === 'string' ? value.replaceAll(pattern, replacement) : value;
