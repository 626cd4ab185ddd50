"""An application on Anthropic's SDK for Python."""

from anthropic import Anthropic, beta_tool
from application import TASK, read_text_file, report, write_file

client = Anthropic(base_url=TASK["url"], api_key=TASK["key"])
prompt = {"model": TASK["models"][0], "messages": [{"role": "user", "content": TASK["prompt"]}]}
request = {**prompt, "max_tokens": 4096}
tools = [beta_tool(read_text_file), beta_tool(write_file)]

report(
    {
        "message": lambda: client.messages.create(**request),
        "stream": lambda: list(client.messages.create(**request, stream=True)),
        "count": lambda: client.messages.count_tokens(**prompt),
        "rejected": lambda: client.messages.create(**request, system=TASK["tooLong"]),
        "tool runner": lambda: list(client.beta.messages.tool_runner(**request, tools=tools)),
        "streamed tool runner": lambda: client.beta.messages.tool_runner(
            **request, tools=tools, stream=True
        ).until_done(),
    }
)
