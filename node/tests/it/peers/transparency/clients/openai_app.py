"""An application on OpenAI's SDK for Python."""

import json
from collections.abc import Callable

from application import TASK, read_text_file, report, write_file
from openai import OpenAI
from openai.types.responses import Response

client = OpenAI(base_url=TASK["url"] + "/v1", api_key=TASK["key"])
model, embedding_model = TASK["models"]
chat = {"model": model, "messages": [{"role": "user", "content": TASK["prompt"]}]}
functions = {function.__name__: function for function in (read_text_file, write_file)}
tools = [{"type": "function", "name": name, "parameters": {"type": "object"}} for name in functions]


def streamed(**request: object) -> Response:
    return list(client.responses.create(**request, stream=True))[-1].response


def loop(send: Callable[..., Response]) -> list[Response]:
    """A tool loop that sends the model's output back whole, with its ids."""
    items = [*chat["messages"]]
    responses = [send(model=model, tools=tools, input=items)]
    while (call := responses[-1].output[-1]).type == "function_call":
        output = functions[call.name](**json.loads(call.arguments))
        items += [*responses[-1].output, {"type": "function_call_output", "call_id": call.call_id, "output": output}]
        responses.append(send(model=model, tools=tools, input=items))
    return responses


report(
    {
        "chat": lambda: client.chat.completions.create(**chat),
        "chat stream": lambda: list(
            client.chat.completions.create(**chat, stream=True, stream_options={"include_usage": True})
        ),
        "embeddings": lambda: client.embeddings.create(model=embedding_model, input=TASK["prompt"]),
        "rejected": lambda: client.responses.create(model=model, input=TASK["tooLong"]),
        "loop": lambda: loop(client.responses.create),
        "streamed loop": lambda: loop(streamed),
    }
)
