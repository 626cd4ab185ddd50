"""Reads planted values back through the gateway from the real filesystem, git and SQLite servers.

Every call is made without a rule and with a masking rule. A value counts as found if only the first answer reveals it.
"""

import subprocess
import tempfile
from collections import Counter, defaultdict
from pathlib import Path

from formats import shape
from kit import BINARY, DEV, PEERS, SEED, Json, Tenant, ctl, percent, print_table, share, stdio
from sources import Read, plant, servers
from values import ALNUM, Values, readings, squeezed

GOAL_PERCENT = 99


def groups() -> list[str]:
    """Returns the groups of detectors that the binary has."""
    trial = [str(BINARY), "ctl", "inspection", "try", "text", "--detector"]
    names = ["secrets", "credentials", "personal_data"]
    return [name for name in names if subprocess.run([*trial, name], capture_output=True, check=False).returncode == 0]


def report(values: Values, answers: list[tuple[Read, Json, Json]]) -> float:
    """Prints the tables, and returns the percentage found."""
    by_detector, by_form = defaultdict[str, list[bool]](list), defaultdict[str, list[bool]](list)
    total, unlabeled, misses = list[bool](), list[bool](), Counter[tuple[str, str, str]]()
    for (form, _, _), plain, masked in answers:
        context, left = squeezed(" ".join(readings(plain))).lower(), values.revealed(masked)
        for value in values.revealed(plain):
            is_labeled = value.label in context
            for counts in [by_detector[value.detector], by_form[form], total] if is_labeled else [unlabeled]:
                counts.append(value not in left)
            if is_labeled and value in left:
                misses[value.source, form, value.detector] += 1
    print_table(["planted in", "read as", "detector", "missed"], ([*key, str(n)] for key, n in sorted(misses.items())))
    print_table(["read as", "found"], ([form, share(found)] for form, found in by_form.items()))
    print_table(["detector", "found"], ([f"`{name}`", share(found)] for name, found in sorted(by_detector.items())))
    print(f"\nall, in {len(answers)} answers: {share(total)}\nnot counted, label cut off: {share(unlabeled)}")
    return percent(total)


def damaged_files(answers: list[tuple[Read, Json, Json]]) -> list[str]:
    damaged = []
    for (form, _, arguments), *results in answers:
        if form == "whole file":
            name, texts = Path(str(arguments["path"])).name, [result["content"][0]["text"] for result in results]
            before, after = ((shape(name.partition(".")[2], text), text.count("active")) for text in texts)
            if before != after:
                damaged.append(name)
    return damaged


def survives_editing(tenant: Tenant, values: Values, file: Path) -> bool:
    """Under the recommended rules, an agent reads a file, changes one line and writes it back."""
    rules = DEV / "recommended.yaml"
    rules.write_bytes(subprocess.check_output([BINARY, "ctl", "inspection", "recommended"]))
    ctl("apply", "--tenant", tenant.name, "-f", str(rules))
    key, at = "ghp_" + values.text(ALNUM, 36), {"path": str(file)}
    original = f"GITHUB_TOKEN={key}\nLOG_LEVEL=info\n"
    file.write_text(original)
    seen = tenant.result("files__read_text_file", at)["content"][0]["text"]
    answer = tenant.call("files__write_file", {**at, "content": seen.replace("=info", "=debug")})
    if key in seen or file.read_text() != original or "placeholder" not in str(answer):
        return False
    tenant.result("files__edit_file", {**at, "edits": [{"oldText": "=info", "newText": "=debug"}]})
    return file.read_text() == original.replace("=info", "=debug")


def main(root: Path) -> None:
    values = Values(SEED)
    reads, commands = plant(values, root), servers(PEERS, root)
    tenant = Tenant("planted", [stdio(*server, API_TOKEN=values.upstream_secret) for server in commands.items()])
    plain = [tenant.result(tool, arguments) for _, tool, arguments in reads]
    # The recommended rule of this name replaces it later.
    tenant.apply(
        inspection_rules=[
            {"id": "secrets", "tools": "*", "places": ["results"], "action": "mask", "detectors": groups()}
        ]
    )
    masked = [tenant.result(tool, arguments) for _, tool, arguments in reads]
    answers = list(zip(reads, plain, masked, strict=True))
    found, damaged = report(values, answers), damaged_files(answers)
    survives = survives_editing(tenant, values, root / ".env")
    print(f"files whose structure or other values changed: {damaged}\nthe key in .env survives editing: {survives}")
    assert found >= GOAL_PERCENT and not damaged and survives


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        main(Path(directory).resolve())
