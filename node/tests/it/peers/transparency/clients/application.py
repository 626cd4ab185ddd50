"""What the applications in Python share: their task, their local tools, and their report."""

import json
import os
from collections.abc import Callable
from pathlib import Path

TASK = json.loads(os.environ["TASK"])


def read_text_file(path: str) -> str:
    """Reads a file."""
    return Path(path).read_text()


def write_file(path: str, content: str) -> str:
    """Writes a file."""
    Path(path).write_text(content)
    return "Written."


def report(steps: dict[str, Callable[[], object]]) -> None:
    """Runs each step, and prints the outcomes."""
    outcomes = {}
    for name, step in steps.items():
        try:
            outcomes[name] = step()
        except Exception as error:
            outcomes[name] = {"failed": type(error).__name__, "message": str(error)}
    print(json.dumps(outcomes, default=lambda model: model.to_dict(mode="json", warnings=False)))
