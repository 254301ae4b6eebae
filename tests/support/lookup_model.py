"""Draws a developer's day with several clusters, and judges which cluster each command reaches.

The model knows which clusters run and where each was started, and states the rules of "Which cluster a command uses" in
docs/reference/local-cluster.md. It shares no code with the lookup. A machine from `lookup_machines` carries the steps out.
"""

import random
from collections import Counter
from dataclasses import dataclass, field, replace
from pathlib import PurePosixPath

SHOP, SUBFOLDER, WORKTREE, NEIGHBOUR = FOLDERS = ("shop", "shop/tests", "shop-worktree", "blog")
DEFAULT = {"brokers": 9092, "http": 8080}
DECLARED = {"brokers": 29092, "http": 9080}
FREE = 0


@dataclass(frozen=True)
class ProjectFile:
    """A `minikafka.toml`. A port is None if the file leaves it out."""

    port: int | None
    http_port: int | None
    partitions: int = 1
    has_data: bool = False

    def text(self):
        lines = ["[up]", "brokers = 1", f'topic = ["orders:{self.partitions}"]']
        lines += [f"port = {self.port}"] * (self.port is not None)
        lines += [f"http-port = {self.http_port}"] * (self.http_port is not None)
        lines += ['data = ".kafka"'] * self.has_data
        return "\n".join(lines) + "\n"


@dataclass(eq=False)
class Up:
    """One cluster. `home` is the folder of its project file, or else the folder in which it was started."""

    name: str
    folder: str
    home: str
    is_detached: bool
    reads_file: bool
    file: ProjectFile
    options: list[str]
    ports: dict[str, int]
    is_killed: bool = False


@dataclass(frozen=True)
class Command:
    folder: str
    protocol: str
    changes: bool
    destroys: bool = False


@dataclass(frozen=True)
class Outcome:
    """The cluster that a command has reached, or None; and the clusters whose address is in its message."""

    reached: Up | None
    named: frozenset[Up] = frozenset()


@dataclass
class Model:
    files: dict[str, ProjectFile] = field(default_factory=dict)
    clusters: list[Up] = field(default_factory=list)
    had_detached_cluster: set[str] = field(default_factory=set)

    @property
    def running(self):
        return [cluster for cluster in self.clusters if not cluster.is_killed]

    def project_of(self, folder):
        return next((each for each in upwards(folder) if each in self.files), None)

    def listening_at(self, protocol, port):
        return next((cluster for cluster in self.running if port and cluster.ports[protocol] == port), None)

    def detached_in(self, folder):
        return next((cluster for cluster in self.clusters if cluster.is_detached and cluster.home == folder), None)

    def at_declared_port(self, project):
        port = self.files[project].port
        return self.listening_at("brokers", DEFAULT["brokers"] if port is None else port)

    def started_beside(self, folder):
        """A subfolder with a detached cluster of its own is a separate project for the folder above it."""
        return [
            cluster
            for cluster in self.running
            if (cluster.home if cluster.is_detached else upwards(cluster.folder)[-1]) in upwards(folder)
        ]

    def is_own(self, cluster, folder):
        """A broker of unknown origin at the declared addresses counts, because it may be the project's container."""
        is_unknown = cluster and self.project_of(folder) and not (cluster.is_detached or cluster.reads_file)
        return bool(is_unknown) or cluster in self.started_beside(folder)

    def of_script(self, command):
        """A foreground cluster that was started in the project and has the default address. A detached one hides it."""
        if any(map(self.detached_in, upwards(command.folder))):
            return None
        cluster = self.listening_at(command.protocol, DEFAULT[command.protocol])
        return cluster if cluster in self.started_beside(command.folder) else None

    def without_project_file(self, command):
        """The nearest detached cluster, or else the default address."""
        for folder in upwards(command.folder):
            if cluster := self.detached_in(folder):
                return None if cluster.is_killed else cluster
            if command.changes and folder in self.had_detached_cluster and self.detached_in(upwards(folder)[-1]):
                return None
        cluster = self.listening_at(command.protocol, DEFAULT[command.protocol])
        return None if cluster and cluster.is_detached and command.changes else cluster

    def with_project_file(self, command, project):
        """The nearest detached cluster, the oldest one that has read the file, or else the declared address."""
        for folder in upwards(command.folder):
            detached = self.detached_in(folder)
            with_file = [each for each in self.running if each.reads_file and each.home == folder]
            if detached and not detached.is_killed:
                return detached
            if with_file or detached:
                return with_file[0] if with_file else None
        cluster = self.at_declared_port(project)
        http_port = self.files[project].http_port or DEFAULT["http"]
        if cluster is None or (command.protocol == "http" and cluster.ports["http"] != http_port):
            return None
        return None if command.changes and (cluster.is_detached or cluster.reads_file) else cluster


def upwards(folder):
    return [str(each) for each in (PurePosixPath(folder), *PurePosixPath(folder).parents[:-1])]


def candidates(model, command):
    """Return the clusters that a command may mean. It reads the first, and changes one only if there is no other."""
    project = model.project_of(command.folder)
    if project is None:
        found = [model.without_project_file(command)]
    else:
        by_file, of_script = model.with_project_file(command, project), model.of_script(command)
        is_replaced = of_script and not model.is_own(by_file, command.folder)
        found = [of_script] if is_replaced else [by_file, of_script]
        if command.destroys and not of_script and by_file not in model.started_beside(command.folder):
            return []  # any cluster can be at the declared address
    return list(dict.fromkeys(filter(None, found)))


def broken_rule(model, command, outcome):
    """Return the rule that a command's outcome breaks, or None."""
    meant = candidates(model, command)
    if len(meant) == 2 and command.changes:
        if outcome.reached is not None:
            return "a change guesses between two clusters of the project"
        return None if set(meant) <= outcome.named else "a refusal does not name both clusters"
    if meant:
        return None if outcome.reached is meant[0] else "a command misses the cluster that the manual names"
    if outcome.reached is not None:
        return "a command reaches a cluster although no rule leads to one"
    was_killed = any(map(model.detached_in, upwards(command.folder)))
    if (project := model.project_of(command.folder)) and command.changes and not was_killed:
        if unknown := model.with_project_file(command, project):
            return None if unknown in outcome.named else "a refusal to destroy data does not name the address"
        started_here = {each for each in model.started_beside(command.folder) if not each.is_detached}
        if not started_here <= outcome.named:
            return "a failure does not name the foreground clusters of the project"
    return None


class Day:
    """One drawn sequence of steps.

    Attributes:
        seen: how often each situation has occurred, so that a test can show that the draw is wide.
    """

    def __init__(self, seed, machine):
        self.random = random.Random(seed)
        self.model = Model()
        self.machine = machine
        self.log = []
        self.problems = []
        self.seen = Counter()

    def run(self, steps):
        """Return the broken rules, each with the steps that have led to it."""
        shop = self.draw_file()
        for folder in (SHOP, WORKTREE):
            self.write_file(folder, shop)
        if self.random.random() < 0.5:
            self.write_file(NEIGHBOUR, self.draw_file())
        for _ in range(steps):
            weights = (6, 2, 1, 3) if self.model.running else (1, 0, 0, 0)
            self.random.choices((self.start, self.end, self.edit_ports, self.edit_topic), weights)[0]()
            for protocol in DEFAULT:
                folder, harm = self.draw_folder(), self.random.random()
                # The commands of real processes only add a topic or a fault rule.
                destroys = harm < 0.3 and not self.machine.starts_processes
                self.run_command(Command(folder, protocol, changes=harm < 0.6, destroys=destroys))
        return self.problems

    def report(self, rule):
        self.problems.append((rule, "\n".join(self.log)))

    def draw_folder(self):
        return self.random.choices(FOLDERS, (5, 3, 1, 1))[0]

    def draw_file(self):
        ports = (self.random.choice([None, DECLARED[each], DECLARED[each], FREE]) for each in DEFAULT)
        return ProjectFile(*ports, has_data=self.random.random() < 0.3)

    def write_file(self, folder, file):
        self.log.append(f"{folder}/minikafka.toml: {file}")
        self.model.files[folder] = file
        self.machine.write_file(folder, file.text())

    def start(self):
        model, folder = self.model, self.draw_folder()
        project = model.project_of(folder)
        is_detached = self.random.random() < 0.25
        reads_file = project is not None and self.random.random() < 0.5
        file = model.files[project] if reads_file else ProjectFile(None, None)
        home = project if reads_file else folder
        in_between = upwards(folder)[: upwards(folder).index(home)]
        if is_detached and any(map(model.detached_in, [home, *in_between])):
            return
        if file.has_data and any(each.reads_file and each.home == home for each in model.running):
            return  # the data folder is locked
        name = f"cluster-{len(self.log)}"
        options = ["--brokers", "1", "--topic", name]
        options += ["--detach"] * is_detached + ["--no-project-file"] * (project is not None and not reads_file)
        ports = {}
        for protocol, option, port in (("brokers", "--port", file.port), ("http", "--http-port", file.http_port)):
            implied = port if port is not None else FREE if is_detached and protocol == "http" else DEFAULT[protocol]
            chosen = self.random.choice([implied, implied, implied, DEFAULT[protocol], DECLARED[protocol], FREE])
            ports[protocol] = FREE if model.listening_at(protocol, chosen) else chosen
            options += [option, str(ports[protocol])] * (ports[protocol] != implied)
        cluster = Up(name, folder, home, is_detached, reads_file, file, options, ports)
        self.log.append(f"{folder}$ minikafka up {' '.join(options)}")
        model.clusters.append(cluster)
        if is_detached:
            model.had_detached_cluster = model.had_detached_cluster - set(in_between) | {home}
        self.machine.start(cluster)
        if is_detached:
            self.repeat_start(cluster, self.machine.verdict_of_start)

    def end(self):
        cluster = self.random.choice(self.model.clusters)
        kills = not cluster.is_killed and self.random.random() < 0.4
        self.log.append(f"{'kill' if kills else 'stop'} {cluster.name}")
        self.machine.end(cluster, kills)
        cluster.is_killed = True
        if not (kills and cluster.is_detached):
            self.model.clusters.remove(cluster)

    def edit_ports(self):
        folder = self.random.choice(sorted(self.model.files))
        drawn = self.draw_file()
        self.write_file(folder, replace(self.model.files[folder], port=drawn.port, http_port=drawn.http_port))

    def edit_topic(self):
        """Change the partitions of the declared topic, and repeat the `up --detach` of its cluster."""
        folder = self.random.choice([SHOP, SHOP, WORKTREE])
        file = replace(self.model.files[folder], partitions=self.random.randint(1, 3))
        self.write_file(folder, file)
        cluster = self.model.detached_in(folder)
        if cluster in self.model.running and replace(cluster.file, partitions=file.partitions) == file:
            self.repeat_start(cluster)

    def repeat_start(self, cluster, first=None):
        if not (cluster.reads_file and self.machine.starts_processes):
            return
        self.log.append(f"{cluster.folder}$ minikafka up {' '.join(cluster.options)}  # twice")
        verdicts = [first or self.machine.repeat_start(cluster), self.machine.repeat_start(cluster)]
        holds = self.machine.partitions(cluster, "orders") == self.model.files[cluster.home].partitions
        self.seen[f"a repeated up whose topic {'holds' if holds else 'differs'}"] += 1
        if verdicts[0] != verdicts[1]:
            self.report("a repeated up changes its verdict")
        if any(verdict != (0, False) for verdict in verdicts) if holds else (0, False) in verdicts:
            self.report("the exit code and the notes of up do not say whether the topic is as declared")

    def run_command(self, command):
        model = self.model
        outcome = self.machine.run_command(command, model.running)
        self.log.append(f"{command} reaches {outcome.reached and outcome.reached.name}")
        if rule := broken_rule(model, command, outcome):
            self.report(rule)
        verb = "change" if command.changes else "read"
        result = "fails" if outcome.reached is None else "succeeds"
        self.seen[f"a {verb} {result} with {len(candidates(model, command))} candidates"] += 1
        if outcome.reached and model.project_of(command.folder) and not outcome.reached.reads_file:
            self.seen["a command reaches a script's cluster"] += outcome.reached is model.of_script(command)
