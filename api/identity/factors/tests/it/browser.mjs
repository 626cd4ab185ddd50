// Chromium with a virtual authenticator, so that the page's script is tested where it runs. Each line of input is an
// order in JSON and gets a line back. Pages are handed to the browser directly: no request reaches a network.
import { createHash } from "node:crypto";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";

const [playwright, executablePath, script] = process.argv.slice(2);
const browser = await createRequire(import.meta.url)(playwright).chromium.launch({
  executablePath,
  args: ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
    "--disable-component-update", "--disable-sync", "--host-resolver-rules=MAP * ~NOTFOUND"],
});
const page = await browser.newPage();
page.setDefaultTimeout(90_000);
const tools = await page.context().newCDPSession(page);
await tools.send("WebAuthn.enable");

const policy = `default-src 'none'; script-src 'sha256-${createHash("sha256").update(script).digest("base64")}'`;
const headers = { "content-type": "text/html; charset=utf-8", "content-security-policy": policy };
const escaped = (text) => text.replace(/[&"<]/g, (sign) => `&#${sign.charCodeAt(0)};`);
let form, device;
await page.route("**/*", (route) => {
  const answer = new URLSearchParams(route.request().postData() ?? "").get("answer");
  return route.fulfill({ headers, body: answer === null ? form : `<output>${escaped(answer)}</output>` });
});

async function obey({ plug, faults, origin, kind, options }) {
  if (plug) {
    if (device) await tools.send("WebAuthn.removeVirtualAuthenticator", device);
    const usual = { protocol: "ctap2", transport: "usb", hasUserVerification: true, isUserVerified: true };
    device = await tools.send("WebAuthn.addVirtualAuthenticator", { options: { ...usual, ...plug } });
    return "done";
  }
  if (faults) {
    await tools.send("WebAuthn.setResponseOverrideBits", { ...device, ...faults });
    return "done";
  }
  form = `<form method="post" data-passkey="${kind}" data-options="${escaped(options)}">
    <input type="hidden" name="answer"><p role="alert"></p><button>Go</button></form><script>${script}</script>`;
  await page.goto(origin);
  await page.evaluate(() => void setTimeout(() => document.querySelector("button").click()));
  return page.textContent("output:not(:empty), [role=alert]:not(:empty)");
}

for await (const line of createInterface({ input: process.stdin })) console.log(await obey(JSON.parse(line)));
await browser.close();
