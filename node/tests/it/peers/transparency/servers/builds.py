"""A FastMCP server with tools that take long, ask a person, or return much. It speaks both eras of MCP."""

import asyncio
import os
from pathlib import Path

from fastmcp import Context, FastMCP
from mcp_types import ElicitRequest, ElicitRequestFormParams, InputRequiredResult

server = FastMCP("builds", instructions="Builds and releases the shop.")
outcomes: asyncio.Queue[str] = asyncio.Queue()


@server.tool
async def build(steps: int, step_seconds: float, ctx: Context, warning: str = "") -> dict[str, int]:
    """Builds the shop, and reports each step."""
    for step in range(1, steps + 1):
        await ctx.report_progress(step, steps, f"step {step}")
        await asyncio.sleep(step_seconds)
    if warning:
        await ctx.warning(warning)
    Path("build.txt").write_text(f"{steps} steps\n")
    return {"steps": steps}


@server.tool
async def deploy(ctx: Context) -> str:
    """Deploys the shop after a minute, unless the call is canceled."""
    outcome = "canceled"
    try:
        await ctx.report_progress(0, 1)
        await asyncio.sleep(50)
        outcome = "deployed"
        Path("deployed.txt").write_text(outcome)
        return outcome
    finally:
        outcomes.put_nowait(outcome)


@server.tool
async def last_deployment() -> str:
    """Waits until a deployment has ended, and says how."""
    return await outcomes.get()


@server.tool
async def log(lines: int, delay_seconds: float = 0) -> str:
    """Returns the build's log."""
    await asyncio.sleep(delay_seconds)
    return "".join(f"compiled module_{line}.c without warnings ✓\n" for line in range(lines))


@server.tool
async def release(ctx: Context) -> str | InputRequiredResult:
    """Asks for the release's name, in the way of 2026-07-28."""
    if ctx.input_responses is None:
        schema = {"type": "object", "properties": {"name": {"type": "string"}}}
        question = ElicitRequest(params=ElicitRequestFormParams(message="Name?", requested_schema=schema))
        return InputRequiredResult(input_requests={"name": question}, request_state="release 7")
    return f"{ctx.request_state} is named {ctx.input_responses['name'].content['name']}"


if "PORT" in os.environ:
    server.run("http", host="127.0.0.1", port=int(os.environ["PORT"]), show_banner=False)
else:
    server.run("stdio", show_banner=False)
