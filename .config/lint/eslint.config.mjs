// `cargo xtask check` installs ESLint and its packages into the directory that ONLY1MCP_LINTERS names.
import { createRequire } from 'node:module';

const load = createRequire(`${process.env.ONLY1MCP_LINTERS}/`);
const globals = load('globals');

export default [
  load('@eslint/js').configs.recommended,
  { rules: { eqeqeq: 'error', 'no-var': 'error', 'prefer-const': 'error' } },
  { files: ['**/*.mjs', '**/*.cjs'], languageOptions: { globals: globals.node } },
  { files: ['**/*.js'], languageOptions: { globals: globals.browser } },
];
