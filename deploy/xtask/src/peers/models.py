"""Downloads a SmolLM2 model and writes it in llama.cpp's format. Arguments: REPOSITORY OUTPUT."""

# The linters' environment does not have these packages.
# mypy: disable-error-code="import-not-found"

import json
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import gguf
import numpy
from huggingface_hub import hf_hub_download

FILES = ("config.json", "tokenizer.json", "tokenizer_config.json", "model.safetensors")


def tensors(path: Path) -> Iterator[tuple[str, numpy.ndarray]]:
    """Reads a safetensors file of bfloat16 numbers, each of which is the upper half of a float32."""
    with path.open("rb") as file:
        header = json.loads(file.read(int.from_bytes(file.read(8), "little")))
        header.pop("__metadata__", None)
        base = file.tell()
        for name, tensor in header.items():
            if tensor["dtype"] != "BF16":
                sys.exit(f"{name} has the type {tensor['dtype']}, not BF16")
            start, end = tensor["data_offsets"]
            file.seek(base + start)
            bits = numpy.frombuffer(file.read(end - start), "<u2").astype(numpy.uint32) << 16
            yield name, bits.view(numpy.float32).reshape(tensor["shape"])


def pair_rotary_rows(weights: numpy.ndarray, head_size: int) -> numpy.ndarray:
    """Rows that rotate together are half a head apart in the source, and adjacent in llama.cpp."""
    half = head_size // 2
    heads = range(0, len(weights), head_size)
    return weights[[head + row + offset for head in heads for row in range(half) for offset in (0, half)]]


def add_vocabulary(writer: gguf.GGUFWriter, source: Path) -> None:
    tokenizer = json.loads((source / "tokenizer.json").read_bytes())
    texts = {number: text for text, number in tokenizer["model"]["vocab"].items()}
    types = [gguf.TokenType.NORMAL] * len(texts)
    for token in tokenizer["added_tokens"]:
        types[token["id"]] = gguf.TokenType.CONTROL
    writer.add_tokenizer_model("gpt2")
    writer.add_tokenizer_pre("smollm")
    writer.add_token_list([texts[number] for number in range(len(texts))])
    writer.add_token_types(types)
    gguf.SpecialVocab(source, load_merges=True).add_to_gguf(writer)


def convert(source: Path, output: Path) -> None:
    config = json.loads((source / "config.json").read_bytes())
    writer = gguf.GGUFWriter(output, "llama")
    for key, add in {
        "hidden_size": writer.add_embedding_length,
        "intermediate_size": writer.add_feed_forward_length,
        "max_position_embeddings": writer.add_context_length,
        "num_attention_heads": writer.add_head_count,
        "num_hidden_layers": writer.add_block_count,
        "num_key_value_heads": writer.add_head_count_kv,
        "rms_norm_eps": writer.add_layer_norm_rms_eps,
        "rope_theta": writer.add_rope_freq_base,
    }.items():
        add(config[key])
    add_vocabulary(writer, source)
    names = gguf.TensorNameMap(gguf.MODEL_ARCH.LLAMA, config["num_hidden_layers"])
    for name, weights in tensors(source / "model.safetensors"):
        layer = names[name.removesuffix(".weight")]
        if layer.endswith((".attn_q", ".attn_k")):
            weights = pair_rotary_rows(weights, config["hidden_size"] // config["num_attention_heads"])
        writer.add_tensor(f"{layer}.weight", weights if layer.endswith("norm") else weights.astype(numpy.float16))
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


def main(repository: str, output: Path) -> None:
    with tempfile.TemporaryDirectory(dir=output.parent) as source:
        for name in FILES:
            hf_hub_download(repository, name, local_dir=source)
        convert(Path(source), output)


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
