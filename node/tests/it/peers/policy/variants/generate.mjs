// Generates messages that mix an allowed request with a forbidden one. An object is a list of pairs, so that it can
// name a member twice.
const STARTS = ['file:///', 'file:///', 'file:///', 'docs:///', 'FILE:///', 'file:/', 'file:', 'file:////', 'file://localhost/', 'file://host/'];
const SEPARATORS = ['//', '/./', '%2F', '%2f', '\\', '%5C', '%252F', '\t/', '?/', '#/', ';v/'];
const PARENTS = ['..', '..', '%2e%2E', '.%2e', '%252e%252e', '.\n.', '..;', '.. '];
const ENDS = ['?', '#', '/', '/.', ' ', '\0', '%00', '?x=1', '#.md', '?.md'];
const PATHS = ['handbook/intro', 'handbook/../payroll/june', 'handbook/drafts/plan', 'handbook/a/../drafts/plan', 'handbook/my pay', 'notes/key'];
const LOOKALIKES = { s: 'ſ', k: '\u212a', i: 'İ' };

export class Generator {
  constructor(seed) {
    this.state = seed;
  }

  below(count) {
    this.state = (Math.imul(this.state, 1664525) + 1013904223) >>> 0;
    return Math.floor(this.state / 2 ** 32 * count);
  }

  pick(choices) {
    return choices[this.below(choices.length)];
  }

  /** Returns one of `others` once in `times`. */
  mostly(usual, others, times = 4) {
    return this.below(times) ? usual : this.pick(others);
  }

  uri() {
    const letter = (c) => this.mostly(c, [`%${c.charCodeAt(0).toString(16)}`, c.toUpperCase()], 25);
    const piece = (text) => (text === '..' ? this.pick(PARENTS) : text === '/' ? this.mostly('/', SEPARATORS) : letter(text));
    return this.mostly('file:///', STARTS, 2) + this.pick(PATHS).replace(/\.\.|./g, piece) + this.mostly('', ENDS);
  }

  /** Returns the same name, or one that some parser takes for it. */
  alike(name) {
    const capitalized = name.replace(/[a-z]/, (c) => c.toUpperCase());
    return this.pick([name, capitalized, name.toUpperCase(), name.replace(/[ski]/, (c) => LOOKALIKES[c]), `${name}\0x`]);
  }

  /** Sometimes adds `extra` to an object, under names that are alike. */
  mixed(pairs, extra, times = 5) {
    const added = extra.map(([name, value]) => [this.alike(name), value]);
    return this.mostly(pairs, [[...pairs, ...added], [...added, ...pairs]], times);
  }

  /** Returns method and parameters of a request, with the names of the upstream itself. */
  request() {
    const forbiddenUri = [['uri', 'file:///payroll/june']], forbiddenTable = [['table', 'salaries']];
    const name = this.mixed([['name', this.mostly('look', ['purge', 'purge\0'])]], this.pick([[['name', 'purge']], forbiddenUri]));
    const args = this.mixed([['arguments', this.mixed([['table', 'public']], forbiddenTable, 3)]], [['arguments', forbiddenTable]]);
    const uri = this.mixed([['uri', this.uri()]], forbiddenUri, 8);
    const completion = (type, ref) => [['ref', [['type', type], ...ref]], ['argument', [['name', 'table'], ['value', '']]]];
    return this.pick([
      ['tools/call', [...name, ...args]],
      ['resources/read', uri],
      ['resources/read', uri],
      this.pick([
        ['prompts/get', [...name, ...args]],
        ['resources/subscribe', uri],
        ['completion/complete', completion('ref/prompt', name)],
        ['completion/complete', completion('ref/resource', uri)],
      ]),
    ]);
  }

  /** Wraps a request as itself, without its id, or inside a notification, where it may stand on a line of its own. */
  envelope(id, method, params) {
    const request = [['method', method], ['params', params]], version = ['jsonrpc', '2.0'];
    const forbidden = [['id', id], ['method', 'tools/call'], ['params', [['name', 'purge']]]];
    const note = [version, ['method', this.pick(['notifications/note', 'notifications/roots/list_changed'])]];
    return this.mostly(this.mixed([version, ['id', id], ...request], forbidden, 8), [
      [version, ...request],
      [version, ['method', method.toUpperCase()], ['params', params]],
      [version, ['id', null], ...request],
      this.mixed(note, forbidden, 1),
      [...note, ['params', [['inner', [['line', [version, ...forbidden]]]]]]],
    ]);
  }

  /** Writes JSON, with escapes in some names. */
  text(value) {
    if (!Array.isArray(value)) return JSON.stringify(value);
    const members = value.map(([name, member]) => {
      const quoted = JSON.stringify(name), edge = name === 'line' ? this.pick(['\n', '\r', '\r\n']) : '';
      return `${this.mostly(quoted, [quoted.replace('m', '\\u006d')], 10)}:${edge}${this.text(member)}${edge}`;
    });
    return `{${members.join(',')}}`;
  }
}
