// An npm registry on loopback, from which `npx` installs a server.
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { listen } from '../http.mjs';
import { SCRATCH } from '../isolation.mjs';
import { npmFile, output } from '../processes.mjs';

/**
 * Serves one installed package. It omits the dependencies, which Node.js then finds in `/tmp/node_modules`.
 * @param {import('../site.mjs').Site} site
 * @param {string} name
 */
export async function startRegistry(site, name) {
  // npx looks no further up than this, and so does not find the package itself there.
  mkdirSync(`${SCRATCH}/node_modules`, { recursive: true });
  const [home, port] = [site.home('registry'), site.nextPort()];
  await output(['tar', 'czf', 'package.tgz', '--transform=s,^.,package,', '-C', npmFile(name), '.'], { home });
  const archive = readFileSync(`${home}/package.tgz`);
  const integrity = `sha512-${createHash('sha512').update(archive).digest('base64')}`;
  const { version, bin } = JSON.parse(readFileSync(npmFile(`${name}/package.json`), 'utf8'));
  const url = await listen(port, (request, _body, response) => {
    const path = decodeURIComponent(request.url ?? '');
    if (path === '/package.tgz') return void response.end(archive);
    if (path !== `/${name}`) return void response.writeHead(404).end();
    const versions = { [version]: { name, version, bin, dist: { tarball: `${url}/package.tgz`, integrity } } };
    response.end(JSON.stringify({ name, versions, 'dist-tags': { latest: version } }));
  });
  return { url, port };
}
