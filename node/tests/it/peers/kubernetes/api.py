"""Stands in for Kubernetes' API: holds a namespace's objects, and takes patches of Secrets as its Roles allow."""

import base64
import json
import secrets
import ssl
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import certificates
from kit import FOLDER, NAMESPACE

ADDRESS = "127.21.0.1"


def serve(authority, method, answer):
    """Answers requests over TLS with the status and text of `answer(path, headers, body)`. Returns its address."""

    def handle(request):
        status, text = answer(
            request.path, request.headers, request.rfile.read(int(request.headers["content-length"] or 0))
        )
        request.send_response(status)
        request.send_header("content-length", len(text))
        request.end_headers()
        request.wfile.write(text)

    own = certificates.issue({"ipAddresses": [ADDRESS], "usages": ["server auth"]}, authority)
    (FOLDER / "server.pem").write_text(own["tls.crt"] + own["tls.key"])
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(FOLDER / "server.pem")
    handler = type("Handler", (BaseHTTPRequestHandler,), {f"do_{method}": handle, "log_message": lambda *_: None})
    server = ThreadingHTTPServer((ADDRESS, 0), handler)
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_address


class Api:
    def __init__(self):
        self.objects, self.tokens, self.answers = {}, {}, []
        root = certificates.authority("kubernetes")
        self.apply(
            [{"kind": "ConfigMap", "metadata": {"name": "kube-root-ca.crt"}, "data": {"ca.crt": root["ca.crt"]}}]
        )
        self.address = serve(root, "PATCH", self.answer)

    def apply(self, objects):
        """As `kubectl apply`, it leaves alone the fields that others wrote."""
        for new in objects:
            name = new["kind"], new["metadata"]["name"]
            self.objects[name] = self.objects.get(name, {}) | new

    def get(self, kind, name):
        return self.objects.get((kind, name))

    def all(self, kind):
        return [found for found in list(self.objects.values()) if found["kind"] == kind]

    def data(self, kind, name):
        """The files of a ConfigMap or Secret, or None where there is none of that name."""
        if (found := self.get(kind, name)) is None:
            return None
        decode = (lambda text: base64.b64decode(text).decode()) if kind == "Secret" else str
        return {key: decode(text) for key, text in found.get("data", {}).items()}

    def put_secret(self, name, files):
        data = {key: base64.b64encode(text.encode()).decode() for key, text in files.items()}
        self.apply([{"kind": "Secret", "metadata": {"name": name}, "data": data}])

    def token(self, account, audience):
        assert self.get("ServiceAccount", account), account
        return self.tokens.setdefault((account, audience), f"{account}/{audience}/{secrets.token_hex()}")

    def answer(self, path, headers, body):
        """`answers` leaves out successful patches that are empty."""
        status = self.patch(path, headers, body)
        if status != 200 or json.loads(body):
            self.answers.append(status)
        return status, json.dumps(self.get("Secret", path.split("/")[-1])).encode() if status == 200 else b""

    def patch(self, path, headers, body):
        """Returns the status of the answer."""
        bearers = {
            f"Bearer {token}": account for (account, audience), token in list(self.tokens.items()) if not audience
        }
        if (account := bearers.get(headers["authorization"])) is None:
            return 401
        name = path.removeprefix(f"/api/v1/namespaces/{NAMESPACE}/secrets/")
        subject = {"kind": "ServiceAccount", "name": account, "namespace": NAMESPACE}
        roles = [
            self.get("Role", bound["roleRef"]["name"])
            for bound in self.all("RoleBinding")
            if subject in bound["subjects"]
        ]
        wanted = {"apiGroups": "", "resources": "secrets", "resourceNames": name, "verbs": "patch"}
        if not any(
            all(word in rule[field] for field, word in wanted.items()) for role in roles for rule in role["rules"]
        ):
            return 403
        if headers["content-type"] != "application/merge-patch+json":
            return 415
        if (secret := self.get("Secret", name)) is None:
            return 404
        secret["data"] = secret.get("data", {}) | json.loads(body).get("data", {})
        return 200
