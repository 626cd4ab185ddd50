// Starts SMTP, PostgreSQL and syslog servers with TLS. Prints `ready`, their records, and what they have once mail and syslog arrive.
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import * as real from './real.mjs';

process.stdin.on('end', () => process.exit()).resume();
const place = JSON.parse(process.argv[2]);
const [smtp, database, syslog] = await Promise.all([real.smtp(place), real.postgres(place), real.rsyslog(place)]);
const trusting = { certificate_authority: readFileSync(place.tls.ca, 'utf8') }, filter = { action: 'none' };
console.log('ready');
console.log(JSON.stringify({
  senders: [{ id: 'mail', url: smtp.url, user: smtp.user, password: smtp.password, from: 'gate@example.com', ...trusting }],
  sinks: [
    { id: 'mail', type: 'mail', to: ['on-call@example.com'] },
    { id: 'postgres', type: 'postgres', url: database.url, user: database.user, secret: database.password, filter, ...trusting },
    { id: 'rsyslog', type: 'syslog', url: syslog.tls, filter, ...trusting },
  ],
}));
while (!smtp.mails().length || !syslog.messages().length) await sleep(40);
console.log(JSON.stringify([smtp.mails(), syslog.messages(), await database.sql("SELECT to_regclass('audit_log')")]));
