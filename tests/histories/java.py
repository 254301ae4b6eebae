"""Builds the Java programs of this folder, and starts them with little processor time."""

import subprocess
import tempfile
from pathlib import Path

from tests.conformance.kafka import ends_with_parent, fetch_jars, kafka_dir

# Several JVMs share few cores: no second compiler, and no threads for the collector.
_OPTIONS = (
    "-Xms256m",
    "-Xmx512m",
    "-XX:TieredStopAtLevel=1",
    "-XX:+UseSerialGC",
    "-XX:-UsePerfData",
    "-Xlog:disable",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
)


def class_archive() -> Path:
    """Return the file of a node's parsed classes, with which a JVM starts much sooner."""
    return kafka_dir() / "histories.jsa"


def _jar() -> Path:
    return kafka_dir() / "histories.jar"


def compile_programs() -> None:
    """Compile the programs if they have changed."""
    sources = sorted(Path(__file__).parent.glob("*.java"))
    changed = max(source.stat().st_mtime for source in sources)
    if _jar().exists() and _jar().stat().st_mtime > changed:
        return
    class_archive().unlink(missing_ok=True)
    with tempfile.TemporaryDirectory() as classes:
        compiler = ["javac", "-proc:none", "-cp", f"{fetch_jars()}/*", "-d", classes]
        subprocess.run([*compiler, *sources], check=True)
        subprocess.run(["jar", "cf", _jar(), "-C", classes, "."], check=True)


def java_command(program: str) -> list[str]:
    """Return the command of a program. Without a class archive, a clean exit writes one."""
    use = "SharedArchiveFile" if class_archive().exists() else "ArchiveClassesAtExit"
    options = [*_OPTIONS, f"-XX:{use}={class_archive()}", "-cp", f"{_jar()}:{fetch_jars()}/*"]
    return [*ends_with_parent(), "java", *options, program]
