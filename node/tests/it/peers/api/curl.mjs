// The guide's examples in curl, and a client certificate on the real port.
import assert from 'node:assert/strict';

import { binary, ctl, folder, run } from '../mcp/kit.mjs';
import { runExamples, shell } from './guide.mjs';

await runExamples('curl');
await ctl('budget delete monthly --tenant acme');

await run(binary, ['pki', 'client', 'admin', '--tenant', 'acme', '--dir', `${folder}/pki`]);
const withCertificate = (options) =>
  shell(`curl -sS --cacert "$ONLY1MCP_CA" --cert ../pki/client-acme-admin.pem --key ../pki/client-acme-admin-key.pem ${options} \
    -H 'Content-Type: application/json' -d '{}' "https://$NODE/only1mcp.admin.v1.Principals/WhoAmI"`);
assert.match(await withCertificate('--http1.1'), /"via":"client_certificate"/);
assert.match(await withCertificate("-H 'Origin: https://site.example'"), /"reason":"CROSS_ORIGIN"/);
