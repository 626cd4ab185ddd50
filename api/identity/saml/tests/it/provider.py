"""A SAML provider made of pysaml2, so that requests are read and responses are signed by other code than ours.

provider.py serve PORT FOLDER SP_ENTITY_ID CONSUMER_URL   serves /metadata and /sso on loopback
provider.py pipe FOLDER SP_METADATA                       prints its metadata, then answers each line of JSON
"""

import base64
import datetime
import html
import json
import os
import re
import sys
import warnings
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

warnings.simplefilter("ignore")

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from saml2 import BINDING_HTTP_POST, BINDING_HTTP_REDIRECT, saml, samlp, xmldsig
from saml2.config import IdPConfig
from saml2.metadata import entity_descriptor
from saml2.server import Server

CLAIMS = "http://schemas.xmlsoap.org/ws/2005/05/identity/claims/"
PEERS = Path(os.environ.get("ONLY1MCP_PEERS") or Path(sys.prefix).parent)


def key_pair(folder, name):
    """Writes a key and a certificate that is valid from yesterday for a year, and returns both paths."""
    key = rsa.generate_private_key(65537, 2048)
    who = x509.Name.from_rfc4514_string(f"CN={name}")
    start = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(days=1)
    draft = x509.CertificateBuilder().subject_name(who).issuer_name(who).public_key(key.public_key()).serial_number(1)
    draft = draft.not_valid_before(start).not_valid_after(start + datetime.timedelta(days=365))
    Path(folder).mkdir(parents=True, exist_ok=True)
    secret, public, pem = Path(folder, f"{name}.key"), Path(folder, f"{name}.crt"), serialization.Encoding.PEM
    secret.write_bytes(key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
    public.write_bytes(draft.sign(key, hashes.SHA256()).public_bytes(pem))
    return str(secret), str(public)


class Provider:
    def __init__(self, origin, folder, service_metadata):
        key, self.certificate = key_pair(folder, "provider")
        role = {
            "endpoints": {"single_sign_on_service": [(f"{origin}/sso", BINDING_HTTP_REDIRECT)]},
            "policy": {"default": {"lifetime": {"minutes": 15}, "name_form": saml.NAME_FORMAT_URI}},
        }
        config = IdPConfig().load({
            "entityid": f"{origin}/metadata",
            "service": {"idp": role},
            "metadata": {"inline": [service_metadata]},
            "key_file": key,
            "cert_file": self.certificate,
            "xmlsec_binary": str(PEERS / "bin" / "xmlsec1"),
        })
        self.metadata = str(entity_descriptor(config))
        self.server = Server(config=config)

    def request(self, address):
        """Reads the request in an address. Fails unless it is valid and from the service that is known here."""
        query = dict(parse_qsl(urlsplit(address).query))
        message = self.server.parse_authn_request(query["SAMLRequest"], BINDING_HTTP_REDIRECT).message
        asked = self.server.response_args(message, [BINDING_HTTP_POST])
        wanted = ("in_response_to", "destination", "sp_entity_id")
        return {name: asked[name] for name in wanted}, query.get("RelayState", "")

    def response(self, address, login="alice", **unusual):
        asked, _ = self.request(address)
        if login == "denied":
            status = (samlp.STATUS_REQUEST_DENIED, "alice may not")
            return str(self.server.create_error_response(asked["in_response_to"], asked["destination"], status))
        person = {
            CLAIMS + "emailaddress": [f"{login}@acme.example"],
            CLAIMS + "name": [login],
            CLAIMS + "group": ["engineering"],
            "department": ["research"],
        }
        form = saml.NAMEID_FORMAT_TRANSIENT if login == "transient" else saml.NAMEID_FORMAT_PERSISTENT
        usual = {
            "identity": person,
            "name_id": saml.NameID(format=form, text=login),
            "authn": {"class_ref": "https://refeds.org/profile/mfa" if login == "mfa" else saml.AUTHN_PASSWORD},
            "sign_assertion": True,
            "sign_response": False,
            "sign_alg": xmldsig.SIG_RSA_SHA256,
            "digest_alg": xmldsig.DIGEST_SHA256,
        }
        if unusual.get("encrypt_assertion"):
            usual["encrypt_cert_assertion"] = Path(self.certificate).read_text()
        text = str(self.server.create_authn_response(**(asked | usual | unusual)))
        return wrapped(text) if login == "wrapped" else text


def wrapped(text):
    """Puts an unsigned assertion about `admin` before the signed one."""
    signed = re.search(r"(?s)<\w+:Assertion .*:Assertion>", text)[0]
    forged = re.sub(r"(?s)<\w+:Signature\b.*:Signature>", "", signed)
    return text.replace(signed, forged.replace(' ID="', ' ID="x').replace(">wrapped", ">admin") + signed)


def serve(port, folder, entity_id, consumer):
    service = f"""<EntityDescriptor xmlns="urn:oasis:names:tc:SAML:2.0:metadata" entityID="{html.escape(entity_id)}">
      <SPSSODescriptor protocolSupportEnumeration="{samlp.NAMESPACE}">
      <AssertionConsumerService index="0" Binding="{BINDING_HTTP_POST}" Location="{html.escape(consumer)}"/>
      </SPSSODescriptor></EntityDescriptor>"""
    provider = Provider(f"http://127.0.0.1:{port}", folder, service)

    class Pages(BaseHTTPRequestHandler):
        def do_GET(self):
            path = urlsplit(self.path).path
            if path == "/metadata":
                self.answer("application/samlmetadata+xml", provider.metadata)
            elif path == "/sso":
                provider.request(self.path)
                self.form(self.path, '<label>Name <input name="login"></label>', "Log in")
            else:
                self.send_error(404)

        def do_POST(self):
            login = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))["login"]
            asked, relay_state = provider.request(self.path)
            response = base64.b64encode(provider.response(self.path, login).encode()).decode()
            fields = [("SAMLResponse", response), ("RelayState", html.escape(relay_state))]
            inputs = "".join(f'<input type="hidden" name="{name}" value="{value}">' for name, value in fields)
            self.form(asked["destination"], inputs, "Continue")

        def form(self, action, inputs, button):
            inside = f'{inputs}<button type="submit">{button}</button>'
            form = f'<form method="post" action="{html.escape(action)}">{inside}</form>'
            self.answer("text/html; charset=utf-8", f"<!doctype html><title>Acme</title>{form}")

        def answer(self, kind, text):
            self.send_response(200)
            self.send_header("Content-Type", kind)
            self.send_header("Content-Length", str(len(text.encode())))
            self.end_headers()
            self.wfile.write(text.encode())

        def log_message(self, *_):
            pass

    listener = ThreadingHTTPServer(("127.0.0.1", int(port)), Pages)
    print("ready", flush=True)
    listener.serve_forever()


def pipe(folder, service_metadata):
    provider = Provider("https://idp.acme.example", folder, service_metadata)
    stranger = "\n".join(Path(key_pair(folder, "stranger")[1]).read_text().splitlines()[1:-1])
    now_ms = int(datetime.datetime.now().timestamp() * 1000)
    print(json.dumps([provider.metadata, stranger, now_ms]), flush=True)
    for line in sys.stdin:
        print(json.dumps(provider.response(**json.loads(line))), flush=True)


if __name__ == "__main__":
    {"serve": serve, "pipe": pipe}[sys.argv[1]](*sys.argv[2:])
