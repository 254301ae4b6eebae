"""The screens of `minikafka trace`."""

from tests.support.screens import Terminal


def test_histories_fit_the_screen_and_stay_text(terminal: Terminal) -> None:
    project = terminal.project
    project.up("--brokers 1 --topic orders")
    project.run("produce orders --key-separator :", "order-17:\x1b[2Jtea\n" * 2)
    project.run("groups reset billing --topic orders --to 1")
    screen = terminal.run("minikafka trace order-17")
    screen.check("trace", {r"\d\d:\d\d:\d\d\.\d{3}": "12:00:03.120"})
    assert "\x1b[2J" not in screen.raw
    terminal.run("minikafka trace order-99", code=1).check("trace-nothing")
