"""Plays the clouds' model APIs and identity services on loopback, and records what they receive.

A token is a digest of the request for it, so two clients get the same token only if they ask in the same way.
"""

import hashlib
import json
import threading
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import google.auth.jwt
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

HOST = "127.0.0.1:7200"
URL = f"http://{HOST}"
ROLE_KEYS = ("ASIASAMPLEROLE", "sample-role-secret", "Sample/Session+Token0123456789")
RSA_KEY = rsa.generate_private_key(65537, 2048)
PEM = serialization.Encoding.PEM
PUBLIC_KEY = RSA_KEY.public_key().public_bytes(PEM, serialization.PublicFormat.SubjectPublicKeyInfo)
PRIVATE_KEY = RSA_KEY.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()).decode()

USAGE = {"input_tokens": 1000, "output_tokens": 100}
MESSAGE = {"id": "msg_1", "type": "message", "role": "assistant", "model": "m", "stop_reason": "end_turn"}
EVENTS = [
    {"type": "message_start", "message": {**MESSAGE, "content": [], "usage": USAGE}},
    {"type": "content_block_start", "index": 0, "content_block": {"type": "text", "text": ""}},
    {"type": "content_block_delta", "index": 0, "delta": {"type": "text_delta", "text": "Fine."}},
    {"type": "content_block_stop", "index": 0},
    {"type": "message_delta", "delta": {"stop_reason": "end_turn"}, "usage": USAGE},
    {"type": "message_stop"},
]
CHAT = {"id": "c1", "model": "m", "usage": {"prompt_tokens": 1000, "completion_tokens": 100}}


@dataclass
class Request:
    path: str
    headers: dict[str, str]
    body: bytes


calls: list[Request] = []
token_requests: list[dict[str, Any]] = []
# The statuses of the next calls. Their errors repeat the request's headers.
failures: list[int] = []


def token_for(request: dict[str, Any]) -> str:
    return "Token-" + hashlib.sha256(json.dumps(request, sort_keys=True).encode()).hexdigest()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_: object) -> None:
        pass

    def send(self, body: object, status: int = 200, content_type: str = "application/json") -> None:
        data = (body if isinstance(body, str) else json.dumps(body)).encode()
        self.send_response(status)
        self.send_header("content-type", content_type)
        self.send_header("content-length", str(len(data)))
        self.send_header("metadata-flavor", "Google")
        self.end_headers()
        self.wfile.write(data)

    def issue(self, request: dict[str, Any]) -> str:
        token_requests.append(request)
        return token_for(request)

    def send_token(self, request: dict[str, Any]) -> None:
        token = self.issue(request)
        self.send({"access_token": token, "expires_in": 3600, "token_type": "Bearer", "resource": "any"})

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        if url.path.endswith("/token"):
            proof = [self.headers.get(name) for name in ("metadata", "metadata-flavor")]
            self.send_token({"path": url.path, "proof": proof, **dict(parse_qsl(url.query))})
        elif url.path.startswith("/computeMetadata"):
            self.send({"email": "default", "scopes": []})
        else:
            self.send({"message": "no such operation"}, 404)

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["content-length"]))
        request = Request(self.path, {name.lower(): value for name, value in self.headers.items()}, body)
        if self.path.endswith(":generateAccessToken"):
            asked = json.loads(body)
            token = self.issue({"scope": asked["scope"], "as": request.headers["authorization"]})
            self.send({"accessToken": token, "expireTime": "2099-01-01T00:00:00Z"})
        elif "urlencoded" in request.headers["content-type"]:
            self.answer_form(request, dict(parse_qsl(body.decode())))
        else:
            self.answer_call(request, json.loads(body))

    def answer_form(self, request: Request, form: dict[str, Any]) -> None:
        if form.get("Action") == "AssumeRole":
            token_requests.append({**form, "authorization": request.headers["authorization"]})
            names = ("AccessKeyId", "SecretAccessKey", "SessionToken", "Expiration")
            values = zip(names, (*ROLE_KEYS, "2099-01-01T00:00:00Z"), strict=True)
            inner = "".join(f"<{name}>{value}</{name}>" for name, value in values)
            result = f"<AssumeRoleResult><Credentials>{inner}</Credentials></AssumeRoleResult>"
            return self.send(f"<AssumeRoleResponse>{result}</AssumeRoleResponse>", content_type="text/xml")
        if "assertion" in form:
            claims = google.auth.jwt.decode(form["assertion"], PUBLIC_KEY, clock_skew_in_seconds=5)
            form["assertion"] = {**claims, "iat": 0, "exp": claims["exp"] - claims["iat"]}
        self.send_token({"path": request.path, **form})

    def answer_call(self, request: Request, body: dict[str, Any]) -> None:
        if "messages" not in body and "input" not in body:
            return self.send({"error": {"message": "messages: field required"}}, 400)
        calls.append(request)
        if failures:
            self.send({"error": {"message": f"denied: {request.headers}"}}, failures.pop(0))
        elif "count" in request.path:
            self.send({"input_tokens": 1000})
        elif "/responses" in request.path:
            self.send({"id": "resp_1", "object": "response", "output": [], "usage": USAGE})
        elif "/chat/" in request.path and body.get("stream"):
            choice = {"index": 0, "delta": {"role": "assistant", "content": "Fine."}}
            chunks = [{"choices": [choice]}, {"choices": [{"index": 0, "delta": {}, "finish_reason": "stop"}]}]
            data = [json.dumps({"id": "c1", **chunk}) for chunk in chunks] + [json.dumps({**CHAT, "choices": []})]
            self.send("".join(f"data: {one}\n\n" for one in [*data, "[DONE]"]), content_type="text/event-stream")
        elif "/chat/" in request.path:
            message = {"role": "assistant", "content": "Fine."}
            self.send({**CHAT, "choices": [{"index": 0, "finish_reason": "stop", "message": message}]})
        elif body.get("stream"):
            events = "".join(f"event: {event['type']}\ndata: {json.dumps(event)}\n\n" for event in EVENTS)
            self.send(events, content_type="text/event-stream")
        else:
            self.send({**MESSAGE, "content": [{"type": "text", "text": "Fine."}], "usage": USAGE})


def start() -> None:
    server = ThreadingHTTPServer(("127.0.0.1", 7200), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
