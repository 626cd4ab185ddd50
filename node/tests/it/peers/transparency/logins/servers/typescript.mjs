// Servers built with the MCP SDK for TypeScript: with its own authorization server, or in front of oidc-provider.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { buffer } from 'node:stream/consumers';
import { InvalidGrantError, InvalidTokenError } from '@modelcontextprotocol/sdk/server/auth/errors.js';
import { requireBearerAuth } from '@modelcontextprotocol/sdk/server/auth/middleware/bearerAuth.js';
import {
  getOAuthProtectedResourceMetadataUrl,
  mcpAuthMetadataRouter,
  mcpAuthRouter,
} from '@modelcontextprotocol/sdk/server/auth/router.js';
import { createMcpExpressApp } from '@modelcontextprotocol/sdk/server/express.js';
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js';
import { SSEServerTransport } from '@modelcontextprotocol/sdk/server/sse.js';
import { StreamableHTTPServerTransport } from '@modelcontextprotocol/sdk/server/streamableHttp.js';
import express from 'express';
import { createRemoteJWKSet, jwtVerify } from 'jose';
import { z } from 'zod';
import { forward } from '../../http.mjs';
import { settings } from '../../isolation.mjs';
import { HOST, serve } from '../../processes.mjs';

/** @typedef {import('./index.mjs').Start} Start */

const LIFETIME_S = 3600;

/** The storage that the SDK leaves to its users. It agrees to every login, and rotates refresh tokens. */
function createProvider() {
  const [clients, codes, accessTokens, refreshTokens] = [new Map(), new Map(), new Map(), new Map()];

  /**
   * @param {Map<string, any>} grants
   * @param {{client_id: string}} client
   * @param {string} secret
   */
  function find(grants, client, secret) {
    if (grants.get(secret)?.clientId !== client.client_id) throw new InvalidGrantError('unknown grant');
    return grants.get(secret);
  }

  const redeem =
    (/** @type {Map<string, any>} */ grants) => (/** @type {any} */ client, /** @type {string} */ secret) => {
      const [grant, access, refresh] = [find(grants, client, secret), randomUUID(), randomUUID()];
      grants.delete(secret);
      accessTokens.set(access, { ...grant, token: access, expiresAt: Date.now() / 1000 + LIFETIME_S });
      refreshTokens.set(refresh, grant);
      return { access_token: access, token_type: 'bearer', expires_in: LIFETIME_S, refresh_token: refresh };
    };

  return {
    clientsStore: {
      getClient: (/** @type {string} */ id) => clients.get(id),
      registerClient: (/** @type {any} */ client) => clients.set(client.client_id, client).get(client.client_id),
    },
    authorize(/** @type {any} */ client, /** @type {any} */ params, /** @type {any} */ response) {
      const { state, scopes, codeChallenge, redirectUri } = params;
      const code = randomUUID();
      codes.set(code, { clientId: client.client_id, scopes, codeChallenge });
      response.redirect(`${redirectUri}?${new URLSearchParams({ code, ...(state && { state }) })}`);
    },
    challengeForAuthorizationCode: (/** @type {any} */ client, /** @type {string} */ code) =>
      find(codes, client, code).codeChallenge,
    exchangeAuthorizationCode: redeem(codes),
    exchangeRefreshToken: redeem(refreshTokens),
    verifyAccessToken(/** @type {string} */ token) {
      if (!accessTokens.has(token)) throw new InvalidTokenError('unknown token');
      return accessTokens.get(token);
    },
  };
}

function createServer() {
  const server = new McpServer({ name: 'notes', version: '1.0.0' });
  server.registerTool('echo', { inputSchema: { text: z.string() } }, (/** @type {{text: string}} */ { text }) => ({
    content: [{ type: 'text', text }],
  }));
  return server;
}

/** Returns a handler that serves MCP with sessions. */
function mcp() {
  const sessions = new Map();
  return async (/** @type {any} */ request, /** @type {any} */ response) => {
    const id = request.headers['mcp-session-id'];
    if (id) return sessions.get(id)?.handleRequest(request, response, request.body) ?? response.sendStatus(404);
    const transport = new StreamableHTTPServerTransport({
      sessionIdGenerator: randomUUID,
      onsessioninitialized: (/** @type {string} */ id) => sessions.set(id, transport),
    });
    await createServer().connect(transport);
    return transport.handleRequest(request, response, request.body);
  };
}

/**
 * @param {import('./index.mjs').Options} options
 * @param {unknown} router the routes of OAuth
 * @param {unknown} verifier
 */
async function listen({ port, origin, requiredScopes }, router, verifier) {
  const resourceMetadataUrl = getOAuthProtectedResourceMetadataUrl(new URL('/mcp', origin));
  const [app, handler] = [createMcpExpressApp().use(router), mcp()];
  const [authenticate, streams] = [requireBearerAuth({ verifier, requiredScopes, resourceMetadataUrl }), new Map()];
  app.all('/mcp', authenticate, handler);
  app.get('/sse', authenticate, (/** @type {unknown} */ _, /** @type {unknown} */ response) => {
    const transport = new SSEServerTransport('/messages', response);
    streams.set(transport.sessionId, transport);
    return createServer().connect(transport);
  });
  app.post('/messages', authenticate, (/** @type {any} */ request, /** @type {unknown} */ response) =>
    streams.get(request.query.sessionId).handlePostMessage(request, response, request.body),
  );
  // For variations that need no token for some requests.
  app.all('/open', handler);
  await once(app.listen(port, HOST), 'listening');
}

/** @type {Start} */
export async function typescript(_site, options) {
  const [provider, issuerUrl] = [createProvider(), new URL(options.origin)];
  const resourceServerUrl = new URL('/mcp', issuerUrl);
  const router = mcpAuthRouter({ provider, issuerUrl, resourceServerUrl, scopesSupported: options.scopes });
  await listen(options, router, provider);
}

/**
 * rmcp has no OAuth for servers, so its users put their own in front. The demo server is built with rmcp.
 * @type {Start}
 */
export async function rmcp(site, { port, origin, scopes }) {
  const [provider, demoPort] = [createProvider(), site.nextPort()];
  const demo = await serve([settings().binary, 'demo', '--port', String(demoPort)], demoPort, {
    home: site.home('demo'),
  });
  site.defer(() => demo.kill('SIGKILL'));
  const app = express().use(mcpAuthRouter({ provider, issuerUrl: new URL(origin), scopesSupported: scopes }));
  app.all(
    '/mcp',
    requireBearerAuth({ verifier: provider }),
    async (/** @type {any} */ request, /** @type {any} */ response) =>
      forward(demoPort, request, await buffer(request), response),
  );
  await once(app.listen(port, HOST), 'listening');
}

/** @type {Start} */
export async function oidcProvider(site, options) {
  const { Provider } = await import(`${settings().peers}/oidc-provider/node_modules/oidc-provider/lib/index.js`);
  const [port, scopes = []] = [site.nextPort(), options.scopes];
  const [issuer, audience] = [`http://${HOST}:${port}`, `${options.origin}/mcp`];
  const getResourceServerInfo = () => ({ scope: scopes.join(' '), accessTokenFormat: 'jwt' });
  const provider = new Provider(issuer, {
    scopes: ['openid', 'offline_access', ...scopes],
    features: { registration: { enabled: true }, resourceIndicators: { getResourceServerInfo } },
  });
  await once(provider.listen(port, HOST), 'listening');
  const oauthMetadata = await (await fetch(`${issuer}/.well-known/openid-configuration`)).json();
  const keys = createRemoteJWKSet(new URL(oauthMetadata.jwks_uri));

  /** @param {string} token */
  async function verifyAccessToken(token) {
    const { payload } = await jwtVerify(token, keys, { issuer, audience }).catch(() => {
      throw new InvalidTokenError('invalid token');
    });
    return { token, clientId: payload.client_id, scopes: payload.scope?.split(' ') ?? [], expiresAt: payload.exp };
  }

  const router = mcpAuthMetadataRouter({
    oauthMetadata,
    resourceServerUrl: new URL(audience),
    scopesSupported: scopes,
  });
  await listen(options, router, { verifyAccessToken });
}
