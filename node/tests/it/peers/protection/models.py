"""Calls a scripted model under the real Presidio, the recommended rules and flow rules."""

import http.client
import json
import subprocess
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from kit import BINARY, DEV, PEERS, PORT, Json, Tenant, ctl, stdio

HERE = Path(__file__).resolve().parent
ANALYZER = HERE.parents[4] / "api/mcp/gateway/tests/it/presidio.py"
CHAT, RESPONSES, MESSAGES = "chat/completions", "responses", "messages"
TEXT = "Please write to John Smith at john@example.com again."
MASKED = "Please write to [masked:presidio.PERSON] at [masked:presidio.EMAIL_ADDRESS] again."
USAGE = {"input_tokens": 1, "output_tokens": 1, "prompt_tokens": 1, "completion_tokens": 1}


def answer(api: str, text: str) -> Json:
    if api == CHAT:
        choice = {"message": {"role": "assistant", "content": text}, "finish_reason": "stop"}
        return {"object": "chat.completion", "choices": [choice], "usage": USAGE}
    if api == RESPONSES:
        return {"status": "completed", "output": [{"content": [{"type": "output_text", "text": text}]}], "usage": USAGE}
    return {"type": "message", "content": [{"type": "text", "text": text}], "stop_reason": "end_turn", "usage": USAGE}


def events(api: str, text: str) -> list[Json]:
    pieces = [text[at : at + 7] for at in range(0, len(text), 7)]
    if api == CHAT:
        return [
            *({"choices": [{"delta": {"content": piece}}]} for piece in pieces),
            {"object": "chat.completion.chunk", "choices": [{"delta": {}, "finish_reason": "stop"}], "usage": USAGE},
        ]
    if api == RESPONSES:
        return [
            *({"type": "response.output_text.delta", "delta": piece} for piece in pieces),
            {"type": "response.output_text.done", "text": text},
            {"type": "response.completed", "response": answer(api, text)},
        ]
    return [
        {"type": "message_start", "message": {"content": [], "usage": USAGE}},
        *({"type": "content_block_delta", "delta": {"type": "text_delta", "text": piece}} for piece in pieces),
        {"type": "content_block_stop"},
        {"type": "message_stop"},
    ]


def streamed_text(body: str) -> str:
    parsed = [json.loads(line[5:]) for line in body.split("\n") if line.startswith("data: {")]
    assert not any("error" in event or event.get("type") == "error" for event in parsed), parsed[-1]
    deltas = [event.get("choices", [event])[0].get("delta", "") for event in parsed]
    return "".join(one if isinstance(one, str) else one.get("content", one.get("text", "")) for one in deltas)


class Provider(BaseHTTPRequestHandler):
    says = ""
    received: Json

    def do_POST(self) -> None:
        Provider.received = json.loads(self.rfile.read(int(self.headers["content-length"])))
        api, is_stream = self.path.removeprefix("/v1/"), self.received["stream"]
        self.send_response_only(200)
        self.send_header("content-type", "text/event-stream" if is_stream else "application/json")
        self.end_headers()
        stream = "".join(f"data: {json.dumps(event)}\n\n" for event in events(api, self.says))
        self.wfile.write((stream if is_stream else json.dumps(answer(api, self.says))).encode())


def new_tenant(name: str) -> Tenant:
    tenant = Tenant(name, [stdio("up", [sys.executable, str(HERE / "echo.py")])])
    models = {"preset": "vllm", "apis": ["chat", RESPONSES, MESSAGES], "models": [{"name": "m"}]}
    transport = {"http": {"url": f"http://127.0.0.1:{provider.server_port}/v1"}}
    tenant.apply(
        upstreams=[{"id": "p", "transport": transport, "models": models}],
        roles=[{"id": "models", "permissions": ["ModelUse(*)"]}],
        grants=[{"principal": "ann", "role": "models"}],
    )
    return tenant


def prompt(api: str, text: str) -> Json:
    messages = [{"role": "user", "content": text}]
    if api == RESPONSES:
        return {"input": messages, "include": ["reasoning.encrypted_content"]}
    if api == MESSAGES:
        tool = {"name": "Maria", "input_schema": {"type": "object"}, "cache_control": {"type": "ephemeral"}}
        return {"messages": messages, "max_tokens": 99, "tools": [tool]}
    return {"messages": messages}


def ask(tenant: Tenant, text: str, api: str = CHAT, stream: bool = False, status: int = 200) -> str:
    """The model answers with `text` too."""
    Provider.says, Provider.received = text, {}
    connection = http.client.HTTPConnection("127.0.0.1", PORT)
    body = json.dumps({"model": "p__m", "stream": stream, **prompt(api, text)})
    connection.request("POST", f"/v1/{api}", body, tenant.headers)
    with connection.getresponse() as response:
        received = response.read().decode()
    assert response.status == status, (api, response.status, received)
    return received


def check(tenant: Tenant, text: str, forwarded: str, returned: str) -> None:
    for api in CHAT, RESPONSES, MESSAGES:
        whole = json.loads(ask(tenant, text, api))
        assert whole == answer(api, returned), whole
        assert prompt(api, forwarded).items() <= Provider.received.items(), Provider.received
        stream = ask(tenant, text, api, stream=True)
        assert streamed_text(stream) == returned and "Smith" not in stream, stream


def presidio(port: int) -> None:
    """With all entities, it takes `chat.completion` for a URL and the tool for a person."""
    tenant, rule = new_tenant("checked"), {"id": "names", "tools": "*", "checker": "names"}
    checker = {"id": "names", "type": "presidio", "url": f"http://127.0.0.1:{port}/analyze", "timeout": "1m"}
    tenant.apply(checkers=[checker], inspection_rules=[{**rule, "action": "mask"}])
    check(tenant, TEXT, MASKED, MASKED)
    tenant.apply(inspection_rules=[{**rule, "action": "refuse", "places": ["results"]}])
    check(tenant, "it works", "it works", "it works")
    stream = ask(tenant, TEXT, stream=True)
    assert "content_not_allowed" in stream and "John" not in stream, stream


def recommended() -> None:
    tenant, rules = new_tenant("recommended"), DEV / "recommended.yaml"
    password = "k7Qw2LxP" + "9vRt4Zb1"
    text = f"Test ann' OR '1'='1 against postgres://shop:{password}@db:5432/shop"
    for name, received in ("strict", text.replace(password, "[masked:url_password]")), ("recommended", text):
        rules.write_bytes(subprocess.check_output([BINARY, "ctl", "inspection", "recommended", "--set", name]))
        ctl("apply", "--tenant", tenant.name, "-f", str(rules))
        check(tenant, text, received, text)
        assert "sql-injection" in str(tenant.call("up__echo", {"content": [], "note": text[5:19]})["error"])
    while "ann" not in str(ctl("alert", "show", "secrets-in-prompts", "--tenant", tenant.name, wait=False)):
        time.sleep(0.2)


def flow(name: str, source: str, sink: str) -> Tenant:
    tenant, when = new_tenant(name), {"labels": ["outward"], "exposed_to": ["private"]}
    labels = {"private": source, "outward": sink}
    tenant.apply(
        tool_labels=[{"id": label, "tools": [tools], "labels": [label]} for label, tools in labels.items()],
        denies=[{"id": "leak", "tools": "*", "subject": "everyone", "when": when}],
    )
    return tenant


def flows() -> None:
    tenant = flow("to-model", "up__*", "p__*")
    ask(tenant, "hello")
    tenant.result("up__echo", {"content": []})
    assert "leak" in ask(tenant, "hello", status=403) and not Provider.received
    for name, stream in ("from-answer", False), ("from-stream", True):
        tenant = flow(name, "p__*", "up__*")
        tenant.result("up__echo", {"content": []})
        ask(tenant, "hello", stream=stream)
        assert "leak" in str(tenant.call("up__echo", {"content": []})["error"])


provider = ThreadingHTTPServer(("127.0.0.1", 0), Provider)
threading.Thread(target=provider.serve_forever, daemon=True).start()
with subprocess.Popen(
    [PEERS / "bin/presidio-python", ANALYZER, PEERS / "spacy/model"], stdout=subprocess.PIPE
) as server:
    try:
        assert server.stdout
        flows()
        presidio(int(server.stdout.readline()))
        recommended()
    finally:
        server.kill()
