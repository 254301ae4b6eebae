"""Which applications are refused before the first run."""

import pytest

from minikafka.check.simulated.application_loading import load_application


@pytest.mark.parametrize(
    ("application", "complaint"),
    [
        ("worker", "must look like module:function"),
        ("no_such_module:main", "cannot import no_such_module"),
        ("json:loads", "json:loads is not an async function"),
        ("json:nothing", "json has no function 'nothing'"),
    ],
)
def test_application_path_that_names_no_importable_async_function_is_rejected(application: str, complaint: str) -> None:
    with pytest.raises(ValueError, match=complaint):
        load_application(application)


def test_async_function_is_accepted_as_an_application() -> None:
    assert load_application("asyncio:sleep").__name__ == "sleep"
