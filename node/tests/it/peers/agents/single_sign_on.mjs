// Starts three nodes for the script in its last argument. It runs in namespaces that have only loopback, and end all its processes.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

const [, binary, folder, basePort] = process.argv.slice(2);
const dev = spawn(binary, ['dev', '--dir', folder, '--base-port', basePort], { stdio: ['ignore', 'pipe', 'inherit'] });
once(dev, 'exit').then(() => process.exit(1));
for await (const line of createInterface({ input: dev.stdout })) if (line.includes('Ctrl-C')) break;
dev.stdout.resume();
await import(`./${process.argv[6]}`);
process.exit();
