// A company's identity provider, at which anybody logs in with any password.
import { once } from 'node:events';
import { settings } from '../isolation.mjs';
import { HOST } from '../processes.mjs';

/**
 * Returns the fields of the gateway's record for it.
 * @param {number} port
 * @param {string} redirectUri
 */
export async function startIdentityProvider(port, redirectUri) {
  const { Provider } = await import(`${settings().peers}/oidc-provider/node_modules/oidc-provider/lib/index.js`);
  const [issuer, client] = [`http://${HOST}:${port}`, { client_id: 'gateway', client_secret: 'secret' }];
  const provider = new Provider(issuer, { clients: [{ ...client, redirect_uris: [redirectUri] }] });
  await once(provider.listen(port, HOST), 'listening');
  return { issuer, ...client };
}
