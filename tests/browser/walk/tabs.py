"""Reads and operates the console as a user does: by roles, names and text, and never by ids or classes."""

import re
from dataclasses import dataclass
from typing import Any

_ROWS = """(rows) => rows.map((row) => ({
  text: row.innerText,
  topic: row.querySelector("[aria-expanded]")?.innerText,
  isCollapsed: row.querySelector("[aria-expanded=false]") !== null,
  cells: [...row.querySelectorAll("[role=cell], [role=columnheader]")].map((cell) => [cell.innerText, cell.title]),
}))"""
# The mouse would miss if the page moved between pressing and releasing, so a script sends the clicks.
_CLICK = """(button) => {
  const place = button.getBoundingClientRect(), card = button.closest("li, dialog, main");
  const corner = card.getBoundingClientRect();
  window.clickAgain = () => {
    const { x, y } = card.getBoundingClientRect();
    const target = document.elementFromPoint(x + place.x - corner.x + place.width / 2, y + place.y - corner.y + place.height / 2);
    target.dispatchEvent(new MouseEvent("click", { bubbles: true, cancelable: true, detail: 2 }));
  };
  button.dispatchEvent(new MouseEvent("click", { bubbles: true, cancelable: true, detail: 1 }));
}"""


@dataclass
class ShownPartition:
    """`cells` has the text and the tooltip of each broker that has a replica."""

    cells: dict[int, tuple[str, str]]
    high_watermark: str


@dataclass
class ShownTopic:
    text: str
    partitions: list[ShownPartition]


def one_line(text: str) -> str:
    return " ".join(text.split())


class Tab:
    """A page, and the errors of its scripts and its security policy."""

    def __init__(self, page: Any) -> None:
        self.page = page
        self.main = page.get_by_role("main")
        self.dialog = page.get_by_role("dialog")
        self.errors: list[str] = []
        page.on("pageerror", lambda error: self.errors.append(str(error)))
        page.on("console", self._note_message)

    def _note_message(self, message: Any) -> None:
        if not message.text.startswith("Failed to load resource"):  # the browser logs each response with an error
            self.errors.append(message.text)

    def button(self, pattern: str, place: Any = None) -> Any:
        return (place or self.main).get_by_role("button", name=re.compile(pattern))

    def field(self, role: str, pattern: str, place: Any = None) -> Any:
        return (place or self.dialog).get_by_role(role, name=re.compile(pattern))

    def click(self, pattern: str, place: Any = None) -> None:
        """Click a button as soon as it is visible and enabled."""
        self.button(pattern, place).and_(self.page.locator(":enabled")).evaluate(_CLICK)

    def click_again(self) -> None:
        """Finish a double click: the second click hits whatever is now at the place of the first."""
        self.page.evaluate("clickAgain()")

    def open_view(self, name: str) -> None:
        link = self.page.get_by_role("navigation").get_by_role("link", name=name, exact=True)
        link.dispatch_event("click")
        link.and_(self.page.locator("[aria-current]")).wait_for()

    def view(self) -> str:
        return self.page.locator("nav [aria-current]").inner_text()

    def text(self) -> str:
        return one_line(self.page.inner_text("body"))

    def main_text(self) -> str:
        return one_line(self.main.inner_text())

    def messages(self) -> str:
        """Return the text of all status lines, alerts and notices."""
        return one_line(" ".join(self.page.get_by_role("status").or_(self.page.get_by_role("alert")).all_inner_texts()))

    def header(self) -> str:
        return one_line(self.page.get_by_role("banner").inner_text())

    def is_live(self) -> bool:
        return self.page.get_by_role("banner").get_by_role("status").inner_text() == "live"

    def nodes(self, role: str) -> dict[int, str]:
        """Return the text of the card of each "Broker" or "Controller"."""
        cards = [re.match(rf"{role} (\d+) (.*)", one_line(text)) for text in self._texts("listitem")]
        return {int(card[1]): card[2] for card in cards if card}

    def group_card(self, name: str) -> str | None:
        """Open the card of a group, and return its text; None if it has none."""
        cards = self.main.get_by_role("group").filter(has=self.page.get_by_text(name, exact=True))
        texts = cards.evaluate_all("(cards) => cards.map((card) => (card.open = true, card.innerText))")
        return one_line(texts[0]) if texts else None

    def topics(self) -> dict[str, ShownTopic]:
        """Return the table of topics. Those that are collapsed get expanded for the next call."""
        table = self.main.get_by_role("table", name="Partitions")
        topics: dict[str, ShownTopic] = {}
        brokers: list[int] = []
        for row in table.get_by_role("row").evaluate_all(_ROWS):
            if row["topic"] is not None:
                topics[row["topic"]] = topic = ShownTopic(one_line(row["text"]), [])
                if row["isCollapsed"]:
                    toggle = table.get_by_role("button", name=row["topic"], expanded=False)
                    toggle.evaluate_all("(toggles) => toggles[0]?.click()")
            elif not topics:
                brokers = [int(number) for text, _ in row["cells"] for number in re.findall(r"\d+", text)]
            else:
                cells = dict(zip(brokers, map(tuple, row["cells"][1:-2]), strict=False))
                replicas = {broker: cell for broker, cell in cells.items() if cell[0]}
                topic.partitions.append(ShownPartition(replicas, row["cells"][-2][0]))
        return topics

    def records(self) -> list[tuple[int, int, str]]:
        """Return the partition, the offset and the value of each listed record."""
        rows = [text.split() for text in self._texts("group")]
        return [(int(words[0]), int(words[1]), words[-1]) for words in rows if words]

    def is_following(self) -> bool:
        return self.button("^Follow").get_attribute("aria-pressed") == "true"

    def _texts(self, role: str) -> list[str]:
        return self.main.get_by_role(role).all_inner_texts()
