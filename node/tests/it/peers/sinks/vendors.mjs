// Receivers that keep to api/delivery/sinks/VENDORS.md. Each takes `{ secret, user, querySecret, tls }` and returns:
//   url, close()
//   got       what was accepted, in order; searches answer from it
//   refused   why something was refused or silently dropped
//   faults    each write takes one: 'full', 'slow' (kept, answered after 2 s), 'killed' (half kept, no answer)
//   bytesMax  a larger write gets 413
export { beats } from './vendors/beats.mjs';
export { elastic } from './vendors/elastic.mjs';
export { datadog, otlp } from './vendors/logs.mjs';
export { pagerduty, slack, teams, twilio, webhook } from './vendors/messages.mjs';
export { splunk } from './vendors/splunk.mjs';
export { jira, servicenow } from './vendors/tickets.mjs';
