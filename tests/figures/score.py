"""The comparisons of one capture."""

from collections import Counter
from dataclasses import dataclass, field


@dataclass
class Score:
    comparisons: Counter[str] = field(default_factory=Counter)
    # Each figure that differs from its query, with a text that says how.
    disagreements: list[tuple[str, str]] = field(default_factory=list)

    def note(self, figure: str, agrees: bool, details: str) -> None:
        self.comparisons[figure] += 1
        if not agrees:
            self.disagreements.append((figure, details))
