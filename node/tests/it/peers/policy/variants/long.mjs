import { check } from './check.mjs';

await check({ seed: Number(process.env.ONLY1MCP_TEST_SEED ?? 2), count: 4000 });
process.exit();
