"""A new process of an application starts with empty memory."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.realtime

REGISTRY = """
names = set()

def register(name):
    if name in names:
        raise ValueError("registered twice")
    names.add(name)
"""


def memory_after_restart(folder, files, module="worker"):
    """Return the output of a restart. It needs its own process, because it would unload the tests' modules."""
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, "utf-8")
    program = f"""
import sys
from minikafka.check.simulated.fresh_modules import reimport_module
sys.path[:0] = {[str(path) for path in folder.iterdir()]}
import {module} as worker
worker.memory.seen.append(1)
print(reimport_module("{module}").memory.seen)
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    return (done.stdout + done.stderr).splitlines()[-1]


@pytest.mark.long
@pytest.mark.parametrize(
    ("file", "statement"),
    [
        ("app/memory.py", "import memory"),
        ("app/shop/memory.py", "from shop import memory"),
        ("common/memory.py", "import memory"),
    ],
    ids=["same folder", "package without __init__", "other folder"],
)
def test_modules_of_the_project_lose_their_state(file, statement, tmp_path):
    assert memory_after_restart(tmp_path, {"app/worker.py": statement, file: "seen = []"}) == "[]"


@pytest.mark.long
def test_installed_application_loses_its_state(tmp_path):
    files = {"site-packages/shop/worker.py": "from shop import memory", "site-packages/shop/memory.py": "seen = []"}
    assert memory_after_restart(tmp_path, files, "shop.worker") == "[]"


@pytest.mark.long
@pytest.mark.parametrize("folder", ["site-packages", "vendor"])
def test_library_is_not_imported_again(folder, tmp_path):
    files = {
        "app/worker.py": "import memory",
        f"{folder}/memory.py": "seen = []",
        "vendor/memory-1.dist-info/RECORD": "",
    }
    assert memory_after_restart(tmp_path, files) == "[1]"


@pytest.mark.long
def test_library_that_refuses_a_second_registration_is_imported_again(tmp_path):
    files = {
        "app/worker.py": "import memory, registry\nregistry.register('orders')",
        "app/memory.py": "seen = []",
        "site-packages/registry.py": REGISTRY,
    }
    assert memory_after_restart(tmp_path, files) == "[]"


def test_module_that_cannot_be_imported_twice_is_refused(tmp_path):
    worker = "import memory, os\nos.mkdir(__file__ + '.lock')"
    line = memory_after_restart(tmp_path, {"app/worker.py": worker, "app/memory.py": "seen = []"})
    assert "a second import raises FileExistsError" in line
    assert line.endswith("minikafka check -- COMMAND")
