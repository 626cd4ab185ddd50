"""Sends each request through a cloud's official SDK and through the gateway, and compares what the cloud receives."""

import json
import os
import re
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

# google-auth reads these when it is imported.
os.environ.update(GCE_METADATA_HOST="127.0.0.1:7200", GCE_METADATA_IP="127.0.0.1:7200")

import anthropic
import cloud_mock as mock
import openai
from azure.identity import ManagedIdentityCredential, get_bearer_token_provider
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from gateway import URL, Gateway, gateway
from google.auth import compute_engine, identity_pool
from google.oauth2 import service_account
from openai.providers import bedrock, vertex

NODE_KEYS = ("AKIASAMPLENODE", "sample-node-secret", None)
SECRET = "sample-Secret-0123456789"
ROLE = "arn:aws:iam::123456789012:role/models"
GOOGLE_SCOPES = ["https://www.googleapis.com/auth/cloud-platform"]
MACHINE = {
    "AWS_ACCESS_KEY_ID": NODE_KEYS[0],
    "AWS_SECRET_ACCESS_KEY": NODE_KEYS[1],
    "AWS_EC2_METADATA_DISABLED": "true",
    "AWS_ENDPOINT_URL_STS": mock.URL,
    "AZURE_POD_IDENTITY_AUTHORITY_HOST": mock.URL,
}
# Sample prices, under the names and providers that LiteLLM's map uses.
PRICES = [
    ("bedrock_mantle/anthropic.claude-sonnet-5", "bedrock_mantle", 2, {}),
    ("bedrock_mantle/us-gov-west-1/anthropic.claude-sonnet-5", "bedrock_mantle", 4, {}),
    ("bedrock_mantle/openai.gpt-5.5", "bedrock_mantle", 1, {}),
    ("us.openai.gpt-5.5", "bedrock_converse", 1, {}),
    ("azure_ai/claude-sonnet-5", "azure_ai", 8, {}),
    ("azure/gpt-5.5", "azure", 1, {}),
    (
        "vertex_ai/claude-sonnet-4-5@20250929",
        "vertex_ai-anthropic_models",
        1,
        {"regional_endpoint_uplift_multiplier": 1.1},
    ),
    ("vertex_ai/openai/gpt-oss-120b-maas", "vertex_ai-openai_models", 1, {}),
]
HELLO = {"messages": [{"role": "user", "content": "Hello"}]}
BETAS = ["context-management-2025-06-27", "effort-2025-11-24"]
CLAUDE_CALLS: list[Callable[[Any, str], object]] = [
    lambda client, model: client.messages.create(model=model, max_tokens=200, **HELLO),
    lambda client, model: list(client.messages.create(model=model, max_tokens=200, stream=True, **HELLO)),
    lambda client, model: client.beta.messages.create(model=model, max_tokens=200, betas=BETAS, **HELLO),
    lambda client, model: client.messages.count_tokens(model=model, **HELLO),
]
OPENAI_CALLS: list[Callable[[Any, str], object]] = [
    lambda client, model: client.responses.create(model=model, input="Hello", max_output_tokens=200),
    lambda client, model: client.chat.completions.create(model=model, max_completion_tokens=200, **HELLO),
]


def signer_of(request: mock.Request) -> str:
    """Has botocore compute the request's signature again. Returns its key, region and service."""
    pattern = r"AWS4-HMAC-SHA256 Credential=(\w+)/\d+/(.+)/(.+)/aws4_request, SignedHeaders=(.+), Signature=(\w+)"
    key, region, service, names, signature = re.fullmatch(pattern, request.headers["authorization"]).groups()
    keys = next(keys for keys in (NODE_KEYS, mock.ROLE_KEYS) if keys[0] == key)
    assert request.headers.get("x-amz-security-token") == keys[2]
    headers = {name: request.headers[name] for name in names.split(";")}
    assert "host" in headers and all(name in headers for name in request.headers if name.startswith("x-amz-"))
    again = AWSRequest("POST", mock.URL + request.path, headers, request.body)
    again.context["timestamp"] = request.headers["x-amz-date"]
    signer = SigV4Auth(Credentials(*keys), service, region)
    assert signer.signature(signer.string_to_sign(again, signer.canonical_request(again)), again) == signature
    return f"{key} {region} {service}"


def received() -> dict[str, object]:
    request = mock.calls.pop()
    assert not mock.calls
    names = ("authorization", "api-key", "x-api-key", "anthropic-beta", "anthropic-version")
    headers = {name: request.headers.get(name) for name in names}
    if (headers["authorization"] or "").startswith("AWS4"):
        headers["authorization"] = signer_of(request)
    return {"path": request.path, "body": json.loads(request.body), **headers}


def compare(node: Gateway, name: str, options: str, clients: dict[str, Any]) -> None:
    """Adds a provider. `clients` has the cloud's own client for each model."""
    models = " ".join(f"--model {model}" for model in clients)
    added = node.ctl(f"model provider add {name} --url {mock.URL} {options} {models} --wait")
    assert added["works"] and not added["without_price"], added
    for model, direct in clients.items():
        is_claude = "claude" in model
        through = (anthropic.Anthropic if is_claude else openai.OpenAI)(base_url=URL, api_key=node.key, max_retries=0)
        for call in CLAUDE_CALLS if is_claude else OPENAI_CALLS[: 1 if "vertex" in options else 2]:
            call(direct, model)
            expected = received()
            call(through, f"{name}/{model}")
            actual = received()
            assert actual == expected, f"{name}:\n{actual}\n{expected}\n{mock.token_requests[-2:]}"


def on_aws(node: Gateway) -> None:
    role = f"--role-arn {ROLE} --external-id sample"
    for name, options, keys in (("node", "", NODE_KEYS), ("role", role, mock.ROLE_KEYS)):
        common = {"aws_access_key": keys[0], "aws_secret_key": keys[1], "aws_session_token": keys[2]}
        claude = anthropic.AnthropicBedrockMantle(base_url=f"{mock.URL}/anthropic", aws_region="us-east-1", **common)

        def gpt(endpoint: str, keys: tuple[str, str, str | None] = keys) -> openai.OpenAI:
            named = dict(zip(("access_key_id", "secret_access_key", "session_token"), keys, strict=True))
            url = f"{mock.URL}/openai/v1"
            return openai.OpenAI(provider=bedrock(endpoint=endpoint, region="us-east-1", base_url=url, **named))

        options = f"--region us-east-1 --node-identity {options}"
        clients = {"anthropic.claude-sonnet-5": claude, "openai.gpt-5.5": gpt("mantle")}
        compare(node, f"mantle-{name}", f"--preset bedrock-mantle {options}", clients)
        compare(node, f"bedrock-{name}", f"--preset bedrock {options}", {"us.openai.gpt-5.5": gpt("runtime")})
    assumed = mock.token_requests[-1]
    assert (assumed["RoleArn"], assumed["ExternalId"]) == (ROLE, "sample") and NODE_KEYS[0] in assumed["authorization"]
    keyed = anthropic.AnthropicBedrockMantle(base_url=f"{mock.URL}/anthropic", api_key=SECRET)
    compare(node, "keyed", "--preset bedrock-mantle --api-key-env SECRET", {"anthropic.claude-sonnet-5": keyed})


def on_azure(node: Gateway) -> None:
    def token(resource: str) -> Callable[[], str]:
        return get_bearer_token_provider(ManagedIdentityCredential(), f"https://{resource}.azure.com/.default")

    claude = anthropic.AnthropicFoundry(base_url=f"{mock.URL}/anthropic", azure_ad_token_provider=token("ai"))
    gpt = openai.OpenAI(base_url=f"{mock.URL}/openai/v1", api_key=token("ai"))
    compare(node, "foundry", "--preset foundry --node-identity", {"claude-sonnet-5": claude, "gpt-5.5": gpt})
    keyed = anthropic.AnthropicFoundry(base_url=f"{mock.URL}/anthropic", api_key=SECRET)
    compare(node, "foundry-key", "--preset foundry --api-key-env SECRET", {"claude-sonnet-5": keyed})
    dated = openai.AzureOpenAI(
        azure_endpoint=mock.URL, api_version="2025-04-01-preview", azure_ad_token_provider=token("cognitiveservices")
    )
    compare(node, "azure", "--preset azure --node-identity --api-version 2025-04-01-preview", {"gpt-5.5": dated})


def on_vertex(node: Gateway, name: str, region: str, options: str, credentials: object) -> None:
    claude = anthropic.AnthropicVertex(
        region=region, project_id="p", credentials=credentials, base_url=f"{mock.URL}/v1"
    )
    url = f"{mock.URL}/v1/projects/p/locations/{region}/publishers/openai/v1"
    gpt = openai.OpenAI(provider=vertex(base_url=url, credentials=credentials))
    clients = {"claude-sonnet-4-5@20250929": claude, "openai/gpt-oss-120b-maas": gpt}
    compare(node, name, f"--preset vertex --project p --region {region} {options}", clients)


def ask(node: Gateway, model: str, **more: object) -> object:
    client = anthropic.Anthropic(base_url=URL, api_key=node.key, max_retries=0)
    return client.beta.messages.create(model=model, max_tokens=200, **HELLO, **more)


def prices_are_those_of_the_region(node: Gateway) -> None:
    options = f"--preset bedrock-mantle --url {mock.URL} --node-identity --region us-gov-west-1"
    node.ctl(f"model provider add gov {options} --model anthropic.claude-sonnet-5 --wait")
    before = len(node.costs(0))
    ask(node, "gov/anthropic.claude-sonnet-5")
    mock.calls.clear()
    costs = {row["tool"]: row["cost_usd"] for row in node.costs(before + 1) if float(row["cost_usd"])}
    for model, usd in {
        "gov__anthropic.claude-sonnet-5": 0.005,
        "mantle-node__anthropic.claude-sonnet-5": 0.003,
        "foundry__claude-sonnet-5": 0.009,
        "metadata__claude-sonnet-4-5-20250929": 0.002,
        "account__claude-sonnet-4-5-20250929": 0.0022,
    }.items():
        assert float(costs[model]) == usd, (model, costs)


def vertex_gets_its_name_for_the_first_version(node: Gateway) -> None:
    ask(node, "account/claude-sonnet-4-5@20250929", extra_headers={"anthropic-version": "2023-06-01"})
    assert received()["body"]["anthropic_version"] == "vertex-2023-10-16"


def unknown_beta_flags_are_removed(node: Gateway) -> None:
    betas = ["advanced-tool-use-2025-11-20", "new-2099-01-01"]
    options = f"--preset bedrock --url {mock.URL} --node-identity --region us-east-1 --model claude --replace --wait"
    for flag, expected in (("", "tool-search-tool-2025-10-19"), (f"--beta-flag {betas[0]}= --beta-flag *=*", betas[1])):
        node.ctl(f"model provider add flags {options} {flag}")
        ask(node, "flags/claude", betas=betas)
        actual = received()
        assert (actual["path"], actual["anthropic-beta"]) == ("/anthropic/v1/messages", expected), actual


def credentials_are_renewed_and_never_shown(node: Gateway) -> None:
    asked = len(mock.token_requests)
    ask(node, "foundry/claude-sonnet-5")
    assert len(mock.token_requests) == asked
    mock.failures.append(401)
    ask(node, "foundry/claude-sonnet-5")
    assert len(mock.token_requests) == asked + 1
    for model in ("foundry/claude-sonnet-5", "mantle-role/anthropic.claude-sonnet-5"):
        mock.failures.append(403)
        try:
            raise AssertionError(ask(node, model))
        except anthropic.PermissionDeniedError as error:
            assert "[redacted]" in str(error) and "Token" not in str(error), error
    mock.calls.clear()


def only_operators_lend_the_nodes_identity(node: Gateway) -> None:
    options = f"--preset foundry --url {mock.URL} --model claude-sonnet-5 --wait"
    for line in (f"add own {options} --node-identity", "sync foundry --model other", "test foundry"):
        refused = node.run(f"model provider {line}", node.key)
        assert refused.returncode != 0 and "operator" in refused.stdout + refused.stderr, refused
    application = f"--client-id app --client-secret-env SECRET --token-url {mock.URL}/directory/token"
    assert node.run(f"model provider add own {options} {application}", node.key).returncode == 0
    ask(node, "own/claude-sonnet-5")
    assert received()["authorization"].startswith("Bearer Token-")
    assert mock.token_requests[-1]["scope"] == "https://ai.azure.com/.default"


def import_prices(node: Gateway) -> None:
    prices = {
        name: {"litellm_provider": provider, "input_cost_per_token": rate / 1e6, "output_cost_per_token": 1e-5, **more}
        for name, provider, rate, more in PRICES
    }
    (node.directory / "prices.json").write_text(json.dumps(prices))
    node.ctl(f"price import {node.directory}/prices.json")


def with_machine_identity(scratch: Path) -> None:
    key = {"type": "service_account", "client_email": "models@p.iam.example", "private_key": mock.PRIVATE_KEY}
    key |= {"private_key_id": "1", "token_uri": f"{mock.URL}/token"}
    (scratch / "key.json").write_text(json.dumps(key, indent=2))
    account = service_account.Credentials.from_service_account_info(key, scopes=GOOGLE_SCOPES)
    with gateway({}) as node:
        import_prices(node)
        on_aws(node)
        on_azure(node)
        on_vertex(node, "account", "us-east5", f"--service-account-file {scratch}/key.json", account)
        on_vertex(node, "metadata", "global", "--node-identity", compute_engine.Credentials(scopes=GOOGLE_SCOPES))
        prices_are_those_of_the_region(node)
        vertex_gets_its_name_for_the_first_version(node)
        unknown_beta_flags_are_removed(node)
        credentials_are_renewed_and_never_shown(node)
        only_operators_lend_the_nodes_identity(node)


def with_workload_identity(scratch: Path) -> None:
    (scratch / "token").write_text("sample.projected.token")
    external = {
        "type": "external_account",
        "audience": "//iam.example/pool",
        "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
        "token_url": f"{mock.URL}/v1/token",
        "credential_source": {"file": f"{scratch}/token"},
    }
    (scratch / "external.json").write_text(json.dumps(external))
    environment = {
        "GOOGLE_APPLICATION_CREDENTIALS": f"{scratch}/external.json",
        "AZURE_FEDERATED_TOKEN_FILE": f"{scratch}/token",
        "AZURE_AUTHORITY_HOST": f"{mock.URL}/",
        "AZURE_TENANT_ID": "directory",
        "AZURE_CLIENT_ID": "app",
    }
    with gateway(environment) as node:
        import_prices(node)
        federated = identity_pool.Credentials.from_info(external, scopes=GOOGLE_SCOPES)
        on_vertex(node, "federated", "global", "--node-identity", federated)
        # google-auth impersonates only at Google, and azure-identity accepts only an authority with TLS.
        external["service_account_impersonation_url"] = f"{mock.URL}/models@p.iam.example:generateAccessToken"
        (scratch / "external.json").write_text(json.dumps(external))
        node.ctl(f"model provider add other --preset vertex --url {mock.URL} --project p --region eu --node-identity")
        exchange, impersonation = mock.token_requests[-2:]
        assert impersonation == {"scope": GOOGLE_SCOPES, "as": f"Bearer {mock.token_for(exchange)}"}
        node.ctl(f"model provider add foundry --preset foundry --url {mock.URL} --node-identity")
        assert mock.token_requests[-1] == {
            "path": "/directory/oauth2/v2.0/token",
            "grant_type": "client_credentials",
            "client_id": "app",
            "scope": "https://ai.azure.com/.default",
            "client_assertion_type": "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
            "client_assertion": "sample.projected.token",
        }


os.environ.update(MACHINE)
mock.start()
with tempfile.TemporaryDirectory() as directory:
    with_machine_identity(Path(directory))
    with_workload_identity(Path(directory))
