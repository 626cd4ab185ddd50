// An OpenID provider for tests. It gives signed access tokens (JWT) for the audience that a client asks for: to clients
// themselves, and to people who log in with any name. People also log in for the gateway, which learns their groups.
// Arguments: the folder of `oidc-provider`, the port, and where the gateway wants people sent back to.
// `GET /people/NAME?groups=A,B` puts a person into groups, `?left` lets it leave the company,
// and `?out` tells the gateway that it has logged out.
const [folder, port, back] = process.argv.slice(2);
const { Provider } = await import(`file://${folder}/node_modules/oidc-provider/lib/index.js`);
const issuer = `http://127.0.0.1:${port}`;
const client = (client_id) => ({
  client_id, client_secret: 'secret', grant_types: ['client_credentials'], redirect_uris: [], response_types: [],
});
const gateway = {
  client_id: 'gateway', client_secret: 'secret', grant_types: ['authorization_code', 'refresh_token'], redirect_uris: [back],
  backchannel_logout_uri: back.replace('/login/', '/logout/'),
  post_logout_redirect_uris: [back.replace(/login\/\w+$/, 'account')],
};
// The gateway once more, as a client that speaks plain OAuth 2.
const plain = {
  ...gateway, client_id: 'plain', redirect_uris: [back.replace(/\w+$/, 'plain')], token_endpoint_auth_method: 'client_secret_post',
};
const people = new Map();
const provider = new Provider(issuer, {
  clients: [client('builds'), client('others'), gateway, plain],
  claims: { openid: ['sub'], email: ['email', 'email_verified'], profile: ['name'], groups: ['groups'] },
  scopes: ['openid', 'offline_access', 'email', 'profile', 'groups'],
  findAccount: (context, name) => people.get(name) === null ? undefined : {
    accountId: name,
    claims: () => ({
      sub: name, name: `${name} of Acme`, email: `${name}@acme.example`, email_verified: true, groups: people.get(name) ?? [],
    }),
  },
  // It sends nothing to loopback addresses by itself.
  fetch: (url, { dispatcher, ...options }) => fetch(url, options),
  issueRefreshToken: (context, client) => client.grantTypeAllowed('refresh_token'),
  features: {
    backchannelLogout: { enabled: true },
    clientCredentials: { enabled: true },
    devInteractions: { enabled: true },
    registration: { enabled: true },
    resourceIndicators: {
      enabled: true,
      getResourceServerInfo: (context, audience) => ({
        audience, scope: 'call', accessTokenFormat: 'jwt', accessTokenTTL: 300, jwt: { sign: { alg: 'RS256' } },
      }),
    },
  },
});
provider.use(async (context, next) => {
  const [, name] = context.path.match(/^\/people\/(\w+)$/) ?? [];
  if (!name) return next();
  if ('out' in context.query) {
    await (await provider.Client.find('gateway')).backchannelLogout(name, 'any');
  } else {
    people.set(name, 'left' in context.query ? null : context.query.groups.split(','));
  }
  context.body = 'done';
});
// Its pages would load a web font from another host.
provider.use(async (context, next) => {
  await next();
  if (typeof context.body === 'string') context.body = context.body.replace(/@import url\([^)]*\);/g, '');
});
provider.listen(Number(port), '127.0.0.1', () => console.log('ready'));
