"""Advice on how to install an optional package into the environment that runs minikafka.

minikafka is on no package index, so the advice names the packages of an extra, and never
`minikafka[extra]`.
"""

import sys
from importlib.util import find_spec
from pathlib import Path

PACKAGES = {
    "security": ("cryptography", "PyJWT"),
    "sim": ("aiokafka",),
    "dask": ("aiokafka", "distributed"),
    "protobuf": ("proto-schema-parser", "protobuf"),
    "schemas": ("proto-schema-parser", "protobuf", "jsonschema"),
}
"""The packages of each extra in pyproject.toml."""


def install_instruction(extra_or_package: str) -> str:
    """Return the instruction that installs an extra, or the package with this name."""
    packages = PACKAGES.get(extra_or_package, (extra_or_package,))
    names = " ".join(packages)
    options = " ".join(f"--with {package}" for package in packages)
    environment = Path(sys.prefix)
    if (environment / "pipx_metadata.json").exists():
        return f"run: pipx inject {environment.name} {names}"
    if (environment / "uv-receipt.toml").exists():
        return f"repeat your `uv tool install` command with: {options}"
    if environment.resolve().parent.name.startswith("archive-v"):  # the cache of uv
        return f"give uvx these options: {options}"
    python = f'"{sys.executable}"' if " " in sys.executable else sys.executable
    if find_spec("pip") is None:
        return f"run: uv pip install --python {python} {names}"
    return f"run: {python} -m pip install {names}"
