"""A real mail server on loopback, so that tests can read what was sent.

Prints `ready` (for port 0: `ready PORT`), then a line of JSON {to, subject, text} for each mail, with {files} if it has any.
Mail for unknown@... is refused for good, and for full@... for now.
"""

import argparse
import asyncio
import email
import email.policy
import json
import logging
import ssl
import warnings

from aiosmtpd.smtp import SMTP, AuthResult


class Printer:
    async def handle_DATA(self, server, session, envelope):
        to = ", ".join(envelope.rcpt_tos)
        if code := {"unknown": 550, "full": 452}.get(to.split("@")[0]):
            return f"{code} nothing for {to}"
        mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
        text = mail.get_body().get_content().replace("\r\n", "\n").rstrip("\n")
        files = {part.get_filename(): part.get_content() for part in mail.iter_attachments()}
        more = {"files": files} if files else {}
        print(json.dumps({"to": to, "subject": mail["subject"], "text": text, **more}, default=bytes.hex), flush=True)
        return "250 taken"


def tls(pem):
    if not pem:
        return None
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(pem)
    return context


async def serve(asked):
    def check(server, session, envelope, mechanism, given):
        return AuthResult(success=(given.login + b":" + given.password).decode() == asked.login, handled=False)

    def session():
        return SMTP(
            Printer(),
            hostname="localhost",
            enable_SMTPUTF8=True,
            tls_context=tls(asked.starttls),
            require_starttls=bool(asked.starttls),
            authenticator=check,
            auth_required=bool(asked.login),
            # aiosmtpd knows only of TLS that it began itself.
            auth_require_tls=bool(asked.starttls),
            auth_exclude_mechanism=[asked.without],
        )

    server = await asyncio.get_running_loop().create_server(session, "127.0.0.1", asked.port, ssl=tls(asked.smtps))
    print("ready" if asked.port else f"ready {server.sockets[0].getsockname()[1]}", flush=True)
    await server.serve_forever()


if __name__ == "__main__":
    # Failed handshakes and logins are what the tests are after.
    logging.disable()
    warnings.simplefilter("ignore")
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("port", type=int)
    parser.add_argument("--smtps", help="a file with certificate and key")
    parser.add_argument("--starttls", help="a file with certificate and key")
    parser.add_argument("--login", help="USER:PASSWORD that is required")
    parser.add_argument("--without", help="a mechanism of AUTH that is not offered")
    asyncio.run(serve(parser.parse_args()))
