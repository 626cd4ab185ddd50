// Uses the client that openapi-generator made for TypeScript, and prints what it got.
import { Configuration, RecordsApi, ResponseError, RolesApi } from './index';

declare const process: { env: Record<string, string> };

async function main() {
  const configuration = new Configuration({ basePath: `https://${process.env.NODE}`, accessToken: process.env.ONLY1MCP_KEY });
  const roles = new RolesApi(configuration);
  await roles.rolesPutRole({ putRoleRequest: { role: { id: 'ts', name: 'TypeScript', constraints: { costLimitDailyUsd: '12.50' } } } });
  const { records } = await roles.rolesListRoles({ listRolesRequest: { search: 'TypeScript' } });
  const created = [];
  for (const file of [{ notes: [{ id: 'ts-object' }] }, 'notes: [{id: ts-text}]']) {
    const { differences } = await new RecordsApi(configuration).recordsApply({ applyRequest: { file } });
    created.push(differences?.[0].after?.plain?.note?.id);
  }
  const failure = await roles.rolesGetRole({ getRoleRequest: { role: 'nobody' } })
    .catch(async ({ response }: ResponseError) => [response.status, (await response.json()).reason]);
  console.log(JSON.stringify({ limit: records?.[0].role?.constraints?.costLimitDailyUsd, created, failure }));
}

main();
