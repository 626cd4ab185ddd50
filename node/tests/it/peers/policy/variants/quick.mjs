import { check } from './check.mjs';

await check({ seed: 1, count: 150 });
process.exit();
