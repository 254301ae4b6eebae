"""Finds the files of the built-in experiments."""

from pathlib import Path


def built_in_experiment_files() -> dict[str, Path]:
    """Return the files of the built-in experiments, by their names."""
    folder = Path(__file__).parent.with_name("built_in")
    return {file.stem: file for file in sorted(folder.glob("*.toml"))}
