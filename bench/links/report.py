"""The results, as a Markdown table."""
from dataclasses import dataclass


@dataclass(frozen=True)
class Result:
    quantity: str
    value: str
    goal: str
    is_met: bool
    details: str = ""


def row(name: str, result: Result) -> str:
    cells = name, result.quantity, result.value, result.goal, "ok" if result.is_met else "**MISSED**", result.details
    return "| " + " | ".join(" ".join(cell.replace("|", "/").split()) for cell in cells) + " |"


def table(results: dict[str, list[Result]]) -> str:
    rows = [row(name, result) for name, own in results.items() for result in own]
    return "\n".join(["| Measurement | Quantity | Result | Goal | Verdict | Details |",
                      "| --- | --- | ---: | ---: | --- | --- |", *rows, ""])
