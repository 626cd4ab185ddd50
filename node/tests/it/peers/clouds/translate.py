"""The manual's recipe: behind the gateway, LiteLLM lets a client of Anthropic's API use a model with only OpenAI's."""

import json
import socket
import subprocess
import tempfile
from pathlib import Path

import anthropic
import cloud_mock as mock
from gateway import PEERS, URL, gateway, until

PORT = 4000
CONFIG = {
    "model_list": [
        {"model_name": "qwen", "litellm_params": {"model": "hosted_vllm/qwen3", "api_base": f"{mock.URL}/v1"}}
    ],
    "general_settings": {"master_key": "os.environ/LITELLM_KEY"},
    "router_settings": {"num_retries": 0},
}


def is_listening() -> bool:
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", PORT)) == 0


mock.start()
with tempfile.TemporaryDirectory() as home, gateway({}) as node:
    Path(home, "config.yaml").write_text(json.dumps(CONFIG))
    command = [PEERS / "bin/litellm", "--host", "127.0.0.1", "--port", str(PORT), "--config", "config.yaml"]
    environment = {"HOME": home, "LITELLM_LOCAL_MODEL_COST_MAP": "True", "LITELLM_KEY": "sample-Secret-0123456789"}
    litellm = subprocess.Popen(command, env=environment, cwd=home, stdout=subprocess.DEVNULL)
    try:
        until(lambda: litellm.poll() is not None or is_listening())
        options = f"--preset compatible --url http://127.0.0.1:{PORT}/v1 --api chat,messages --api-key-env SECRET"
        node.ctl(f"model provider add translated {options} --context-tokens 32768 --output-tokens 8192")
        node.ctl("price set qwen --model translated/qwen --line uncached_input=1/1M --line output=10/1M --wait")
        client = anthropic.Anthropic(base_url=URL, api_key=node.key, max_retries=0)
        request = {"model": "qwen", "max_tokens": 200, "messages": [{"role": "user", "content": "Hello"}]}
        assert client.messages.create(**request).content[0].text == "Fine."
        with client.messages.stream(**request) as stream:
            assert stream.get_final_text() == "Fine."
        assert [call.path for call in mock.calls] == ["/v1/chat/completions"] * 2
        costs = [(float(row["cost_usd"]), row["basis"]) for row in node.costs(2)]
        assert costs == [(0.002, "reported")] * 2, costs
    finally:
        litellm.terminate()
        litellm.wait()
