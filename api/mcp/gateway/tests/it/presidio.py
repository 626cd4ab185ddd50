"""Serves Presidio's analyzer on loopback, and prints the port. The argument is a spaCy model.

Presidio publishes its own server only in its container image. This one uses the package's request type and engine.
"""

import json
import os
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qs, urlsplit

# Otherwise the email recognizer downloads the public suffix list.
os.environ["TLDEXTRACT_PUBLIC_SUFFIX_LIST_URLS"] = ""

from presidio_analyzer import AnalyzerEngine, AnalyzerRequest
from presidio_analyzer.nlp_engine import SpacyNlpEngine

ENGINE = AnalyzerEngine(nlp_engine=SpacyNlpEngine(models=[{"lang_code": "en", "model_name": sys.argv[1]}]))


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        url = urlsplit(self.path)
        if url.path != "/supportedentities":
            self.answer(404, {"error": "not found"})
            return
        try:
            self.answer(200, ENGINE.get_supported_entities(parse_qs(url.query)["language"][0]))
        except ValueError as error:
            self.answer(500, {"error": str(error)})

    def do_POST(self) -> None:
        request = AnalyzerRequest(json.loads(self.rfile.read(int(self.headers["content-length"]))))
        try:
            results = ENGINE.analyze(
                request.text, request.language, entities=request.entities, score_threshold=request.score_threshold
            )
        except ValueError as error:
            self.answer(500, {"error": str(error)})
        else:
            self.answer(200, [result.to_dict() for result in results])

    def log_message(self, *_: object) -> None:
        """Logs no requests."""

    def answer(self, status: int, content: object) -> None:
        body = json.dumps(content).encode()
        self.send_response(status)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


server = HTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()
