"""`minikafka recover`: prints the records that brokers have set aside. It changes no file."""

from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

from minikafka.cli.arguments.parsing import is_whole_number
from minikafka.cli.data.record_lines import FORMATS, print_lines
from minikafka.cli.terminal.failures import CommandFailed, translate_errors
from minikafka.cli.terminal.output import print_to_stderr, show_text
from minikafka.cluster.importing.segment_files import file_content
from minikafka.cluster.views.fetched_records import delivered_records
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.words import escape_control_characters, format_count
from minikafka.core.log.damage.damage_scan import valid_batches
from minikafka.core.log.damage.own_files import is_partition_log_file
from minikafka.core.log.set_aside import parse_set_aside_timestamp_ms
from minikafka.system import expand_home


def print_removed_records(directory: Path, topic: str | None, *, only_list: bool) -> int:
    """Print the records as JSON, and a line about each file; with `only_list`, only those lines."""
    directory = Path(expand_home(directory))
    list_file = show_text if only_list else print_to_stderr
    total = damaged_bytes = 0
    with translate_errors("minikafka recover"):
        if not any(directory.rglob("meta.properties")):
            raise ValueError(f"{directory} has no data of a broker. Name the directory of --data")
        for partition, at_ms, _, path in sorted(_find_files_of_removed_records(directory)):
            if topic not in (None, partition.topic):
                continue
            content = file_content(path)
            count = first = last = 0
            unread = len(content)
            for batch in valid_batches(content):
                records = delivered_records(batch, 0)
                first = first if count else batch.base_offset
                last = batch.last_offset
                count = count + len(records)
                unread = unread - batch.size
                if not only_list:
                    print_lines(FORMATS["json"](partition, records, None))
            if count:
                time = f"{datetime.fromtimestamp(at_ms / 1000, UTC):%Y-%m-%d %H:%M:%S} UTC"
                what = f"{format_count(count, 'record')} at the offsets {first} to {last}"
                line = f"{partition}: {what}, set aside at {time} in {path}"
                list_file(escape_control_characters(line))
            if unread:
                line = f"{partition}: skipped {format_count(unread, 'damaged byte')} in {path}"
                list_file(escape_control_characters(line))
            total += count + unread
            damaged_bytes += unread
    if damaged_bytes and not only_list:
        problem = f"the output lacks the records in {format_count(damaged_bytes, 'damaged byte')}"
        raise CommandFailed("minikafka recover", f"{problem}; all intact records were printed")
    if not total:
        of_topic = "" if topic is None else f" of {escape_control_characters(topic)}"
        print_to_stderr(f"No records{of_topic} are set aside.")
    return 0


def _find_files_of_removed_records(directory: Path) -> Iterator[tuple[TopicPartition, int, int, Path]]:
    """Yield partition, time, first offset and path of each file that has left a log."""
    for path in directory.resolve().rglob("*-*/*"):
        log_name = path.parent.name.lstrip("+")
        at_ms = parse_set_aside_timestamp_ms(f"{path.parts[-3].lstrip('+')}/{log_name}/{path.name}")
        if path.suffix == ".cut" and is_partition_log_file(f"{log_name}/{path.name}"):
            at_ms = int(path.stat().st_mtime * 1000)
        topic, _, number = log_name.rpartition("-")
        if at_ms is not None and is_whole_number(number):
            offset = int.from_bytes(file_content(path)[:8])
            yield TopicPartition(topic, int(number)), at_ms, offset, path
