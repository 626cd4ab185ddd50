"""Calls a model with the official SDKs. Arguments: SCENARIO MODEL KEY URL...

Each request goes to the next node. Prints [input, cached input, output] tokens for each answer that reports them.
"""

import itertools
import json
import sys
from collections.abc import Callable, Iterator

import anthropic
import openai

SCENARIO, MODEL, KEY, *URLS = sys.argv[1:]
NODES = itertools.cycle(URLS)
QUESTION = "What is the capital of France?"
MESSAGES = [{"role": "user", "content": QUESTION}]
ANSWER = "demo model" if "demo" in MODEL else "Paris"
LIMIT = 8

Counts = tuple[int, int, int]


def openai_client(key: str = KEY) -> openai.OpenAI:
    return openai.OpenAI(base_url=f"{next(NODES)}/v1", api_key=key)


def anthropic_client(key: str = KEY) -> anthropic.Anthropic:
    return anthropic.Anthropic(base_url=next(NODES), api_key=key)


def chat() -> Iterator[Counts]:
    request = {"model": MODEL, "messages": MESSAGES, "max_completion_tokens": LIMIT}
    raw = openai_client().chat.completions.with_raw_response.create(**request)
    assert json.loads(raw.headers["x-only1mcp-receipt"]), raw.headers
    whole = raw.parse()
    chunks = list(
        openai_client().chat.completions.create(**request, stream=True, stream_options={"include_usage": True})
    )
    assert ANSWER in whole.choices[0].message.content, whole
    assert ANSWER in "".join(chunk.choices[0].delta.content or "" for chunk in chunks[:-1]), chunks
    for usage in (whole.usage, chunks[-1].usage):
        details = usage.prompt_tokens_details
        yield usage.prompt_tokens, details.cached_tokens if details else 0, usage.completion_tokens


def responses() -> Iterator[Counts]:
    request = {"model": MODEL, "input": QUESTION, "max_output_tokens": LIMIT}
    whole = openai_client().responses.create(**request)
    events = list(openai_client().responses.create(**request, stream=True))
    assert events[0].response.id == events[-1].response.id, events
    for response in (whole, events[-1].response):
        assert ANSWER in response.output_text, response
        usage = response.usage
        yield usage.input_tokens, usage.input_tokens_details.cached_tokens, usage.output_tokens


def messages() -> Iterator[Counts]:
    counted = anthropic_client().messages.count_tokens(model=MODEL, messages=MESSAGES).input_tokens
    whole = anthropic_client().messages.create(model=MODEL, messages=MESSAGES, max_tokens=LIMIT)
    with anthropic_client().messages.stream(model=MODEL, messages=MESSAGES, max_tokens=LIMIT) as stream:
        streamed = stream.get_final_message()
    for message in (whole, streamed):
        cached = message.usage.cache_read_input_tokens or 0
        assert ANSWER in message.content[0].text and message.usage.input_tokens + cached == counted, message
        yield counted, cached, message.usage.output_tokens


def every_endpoint() -> list[Counts]:
    for client in (openai_client(), anthropic_client()):
        assert MODEL in [model.id for model in client.models.list()]
    embedded = openai_client().embeddings.create(model=MODEL, input=["one text", "another"])
    assert [round(sum(x * x for x in item.embedding), 2) for item in embedded.data] == [1, 1], embedded
    return [(embedded.usage.prompt_tokens, 0, 0), *chat(), *responses(), *messages()]


def without_usage() -> list[Counts]:
    chunks = list(openai_client().chat.completions.create(model=MODEL, messages=MESSAGES, max_tokens=3, stream=True))
    assert chunks and all(chunk.choices and chunk.usage is None for chunk in chunks), chunks
    return []


def refusal(create: Callable[..., object], model: str) -> tuple[int, str]:
    try:
        create(model=model, messages=MESSAGES, max_tokens=LIMIT)
    except (openai.APIStatusError, anthropic.APIStatusError) as error:
        assert error.request.headers["x-stainless-retry-count"] == "0", f"the SDK retried: {error}"
        return error.status_code, error.response.json()["error"]["type"]
    raise AssertionError("the request was not refused")


def refusals() -> list[Counts]:
    for key, model, status, types in (
        ("wrong", MODEL, 401, ("authentication_error", "authentication_error")),
        (KEY, "undeclared", 404, ("invalid_request_error", "not_found_error")),
        (KEY, MODEL, 429, ("insufficient_quota", "billing_error")),
    ):
        calls = (openai_client(key).chat.completions.create, anthropic_client(key).messages.create)
        seen = [refusal(create, model) for create in calls]
        assert seen == [(status, name) for name in types], seen
    return []


SCENARIOS = {"every_endpoint": every_endpoint, "without_usage": without_usage, "refusals": refusals}
print(json.dumps(SCENARIOS[SCENARIO]()))
