// Real receivers of audit events, on loopback. Each launcher takes `{ peers, dir, tls: { ca, cert, key } }`, all paths.
// What it returns has `kill()`, `start()` for the same ports and data, and `log`, the file with the program's output.
import { chownSync, existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { HOST, accepts, beside, bin, freePorts, homeIn, lines, output, serve } from './real_process.mjs';

export { collector } from './real_otlp.mjs';
export { moto, seaweed } from './real_s3.mjs';

const NOBODY = 65534;

/** Writes certificate and key into one file that only its owner can read. */
function identity(home, tls) {
  writeFileSync(`${home}/tls.pem`, `${readFileSync(tls.cert)}\n${readFileSync(tls.key)}`, { mode: 0o600 });
  return `${home}/tls.pem`;
}

/** Takes messages of up to 64 KiB, and drops what is not RFC 5424. */
export async function rsyslog({ peers, dir, tls }) {
  const home = homeIn(dir, 'rsyslog'), [secure, tcp, udp] = await freePorts(3);
  const fields = Object.entries({ input: 'inputname', app: 'app-name', msgid: 'msgid', sd: 'structured-data', msg: 'msg' })
    .map(([name, property]) => `property(outname="${name}" name="${property}" format="jsonf")`);
  writeFileSync(`${home}/rsyslog.conf`, `
    global(workDirectory="${home}" maxMessageSize="64k" localHostname="localhost" net.enableDNS="off"
      abortOnUncleanConfig="on" processInternalMessages="on" defaultNetstreamDriverCAFile="${resolve(tls.ca)}"
      defaultNetstreamDriverCertFile="${resolve(tls.cert)}" defaultNetstreamDriverKeyFile="${resolve(tls.key)}")
    module(load="imudp")
    module(load="imtcp")
    template(name="json" type="list" option.jsonf="on") { ${fields.join(' ')} }
    ruleset(name="keep" parser="rsyslog.rfc5424") { action(type="omfile" file="${home}/messages" template="json") }
    input(type="imudp" name="udp" address="${HOST}" port="${udp}" ruleset="keep" rcvbufSize="4m")
    input(type="imtcp" name="tcp" address="${HOST}" port="${tcp}" ruleset="keep")
    input(type="imtcp" name="tls" address="${HOST}" port="${secure}" ruleset="keep"
      streamDriver.name="ossl" streamDriver.mode="1" streamDriver.authMode="anon")
    action(type="omfile" file="${home}/log")
  `);
  const unpacked = resolve(peers, 'rsyslog/usr/lib');
  const modules = (existsSync(unpacked) ? readdirSync(unpacked) : []).map((name) => `${unpacked}/${name}/rsyslog/`).find(existsSync);
  const command = [bin(peers, 'rsyslogd'), '-n', '-iNONE', '-f', `${home}/rsyslog.conf`];
  const isReady = async () => (await accepts(tcp)) && accepts(secure);
  return {
    ...(await serve(command, isReady, { home, env: { RSYSLOG_MODDIR: modules } })),
    tls: `tls://${HOST}:${secure}`, tcp: `tcp://${HOST}:${tcp}`, udp: `udp://${HOST}:${udp}`,
    // A kill may cut a record short, and the next one then follows on the same line.
    messages: () => lines(`${home}/messages`).map((line) => JSON.parse(line.slice(line.lastIndexOf('{"input":')))),
  };
}

/** Demands TLS and SCRAM. `sql` runs as the user, who owns the database and is no superuser. */
export async function postgres({ peers, dir, tls }) {
  const home = homeIn(dir, 'postgres'), data = `${home}/data`, pem = identity(home, tls), [port] = await freePorts(1);
  const [user, password, url] = ['audit', 'postgres-hush', `postgres://${HOST}:${port}/db`];
  // PostgreSQL does not run as root. Of root's rights it keeps access to files, as `dir` and `peers` may be private.
  const isRoot = process.getuid() === 0;
  const demoted = ['setpriv', `--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups', '--securebits=+no_setuid_fixup',
    '--inh-caps=+dac_override', '--ambient-caps=+dac_override'];
  const command = (name, ...args) => [...(isRoot ? demoted : []), bin(peers, name), ...args];
  if (isRoot) for (const path of [home, pem]) chownSync(path, NOBODY, NOBODY);
  await output(command('initdb', '--no-sync', '--no-locale', '--encoding=UTF8', '--wal-segsize=1', data), { home, env: { TZ: 'UTC' } });
  writeFileSync(`${data}/pg_hba.conf`, `hostssl db ${user} ${HOST}/32 scram-sha-256\n`);
  const settings = {
    listen_addresses: HOST, port, unix_socket_directories: '', ssl: 'on', ssl_cert_file: pem, ssl_key_file: pem, timezone: 'UTC',
    password_encryption: 'scram-sha-256', fsync: 'off', jit: 'off', shared_buffers: '16MB', dynamic_shared_memory_type: 'mmap',
  };
  writeFileSync(`${data}/postgresql.conf`, Object.entries(settings).map(([name, value]) => `${name} = '${value}'\n`).join(''));
  const input = `CREATE USER ${user} PASSWORD '${password}'\nCREATE DATABASE db OWNER ${user}\n`;
  await output(command('postgres', '--single', '-D', data, '-c', 'exit_on_error=on', 'postgres'), { home, input });
  function isReady(pid) {
    // After a kill, the server removes this file and writes it anew.
    const state = lines(`${data}/postmaster.pid`);
    return Number(state[0]) === pid && state.at(-1).startsWith('ready');
  }
  const env = { PGUSER: user, PGPASSWORD: password, PGSSLMODE: 'require', PGGSSENCMODE: 'disable' };
  const psql = [bin(peers, 'psql'), '-XqAt', '--set=ON_ERROR_STOP=1', url];
  const sql = async (text) => (await output(psql, { home, env, input: text })).replace(/\n$/, '');
  // On QUIT it ends its children and frees its shared memory.
  return { ...(await serve(command('postgres', '-D', data), isReady, { home, signal: 'QUIT' })), url, user, password, sql };
}

/** Demands STARTTLS and AUTH. */
export async function smtp({ peers, dir, tls }) {
  const home = homeIn(dir, 'smtp'), [port] = await freePorts(1), [user, password] = ['audit', 'smtp-hush'];
  const command = [bin(peers, 'identity-python'), beside('../../../../../api/delivery/senders/tests/it/mailbox.py'), port,
    '--starttls', identity(home, tls), '--login', `${user}:${password}`];
  const server = await serve(command, () => accepts(port), { home });
  const mails = () => lines(server.log).filter((line) => line.startsWith('{')).map((line) => JSON.parse(line));
  return { ...server, url: `smtp://${HOST}:${port}`, user, password, mails };
}

const python = async (peers, script, asked) =>
  JSON.parse(await output([bin(peers, 'sinks-python'), beside(script)], { input: JSON.stringify(asked) }));

/** Returns what is wrong with the events, each by its own version, class and profiles. */
export const validateOcsf = ({ peers }, events) => python(peers, 'real_ocsf.py', events);

/** Returns the rows as DuckDB reads them, without null members. */
export const readParquet = ({ peers }, file) => python(peers, 'real_parquet.py', file);
