"""Verifies a JWT as an upstream would, and prints its claims. Usage: verify_identity.py JWKS TOKEN ISSUER AUDIENCE"""

import json
import sys

import jwt

keys, token, issuer, audience = sys.argv[1:]
key = jwt.PyJWKSet.from_json(keys)[jwt.get_unverified_header(token)["kid"]]
print(json.dumps(jwt.decode(token, key, issuer=issuer, audience=audience, options={"require": ["exp", "iat", "jti"]})))
