"""Work in steps has the same result if nothing runs between them."""

from minikafka.core.base.steps import Steps, run_to_completion


def test_run_all_steps_finishes_the_generator_and_returns_its_result() -> None:
    seen: list[int] = []

    def counted() -> Steps[int]:
        for number in range(3):
            seen.append(number)
            yield
        return 7

    assert run_to_completion(counted()) == 7
    assert seen == [0, 1, 2]
