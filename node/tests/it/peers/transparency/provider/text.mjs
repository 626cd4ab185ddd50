// Helpers that the APIs share.

/**
 * Splits a text into deltas, without splitting a character.
 * @param {string} text
 * @returns {string[]}
 */
export const pieces = (text) => text.match(/.{1,24}/gsu) ?? [];

/** @param {string | {text?: string}[] | undefined} content a string, or a list of blocks */
export const textOf = (content = '') =>
  typeof content === 'string' ? content : content.map((block) => block.text ?? '').join('\n');

/**
 * Finds an offered tool, whatever prefix it has.
 * @template {{name?: string}} Tool
 * @param {Tool[]} tools
 * @param {string} name
 */
export function offered(tools, name) {
  const found = tools.find((tool) => tool.name === name || tool.name?.endsWith(`__${name}`));
  if (!found) throw new Error(`the client offers no tool ${name}, only ${tools.map((tool) => tool.name)}`);
  return found;
}
