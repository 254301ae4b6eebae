# Each target is one command that can be pasted instead; `make` alone is the gate.
# PYTHON=… chooses the interpreter for .venv, T=… the tests, ARGS=… is handed on.

VENV := .venv
PY := $(VENV)/bin/python
PIP := $(PY) -m pip install --quiet --disable-pip-version-check
CHROMIUM := $(or $(MINIKAFKA_CHROMIUM),/usr/bin/chromium)
T ?=
ARGS ?=
# The first of these that runs and is 3.15 or newer; a name that exists need not work.
PYTHON ?= $(shell for p in python3 python3.15 python; do \
	$$p -c 'import sys; sys.exit(sys.version_info < (3, 15))' 2>/dev/null && { echo $$p; break; }; done)

.PHONY: all up quick check test long lint types types-win32 types-darwin imports docs-current house-tests quick-tests
.PHONY: release-check previous-release nightly line-coverage conformance histories kafka bench judge clients incidents coverage installed browser walk chromium pictures image schemathesis windows versions fix goldens docs setup clean

all: check test long

## Run

up: $(VENV)/.installed
	@exec $(VENV)/bin/minikafka up $(ARGS)

## The gate: tests/tiers.py decides which test belongs to which target

quick: $(VENV)/.installed-dev
	@$(MAKE) --no-print-directory --keep-going lint types quick-tests

check: $(VENV)/.installed-dev
	@$(MAKE) --no-print-directory --keep-going --jobs 2 house-tests types types-win32 types-darwin lint imports docs-current

test: $(VENV)/.installed-test build/node/.installed
	$(PY) -m pytest $(T) $(ARGS)

# Tests that wait leave cores idle, so this target starts more processes than there are cores.
long: $(VENV)/.installed-test build/node/.installed
	$(PY) -m pytest -n 6 --tier long $(T) $(ARGS)

browser: chromium $(VENV)/.installed-browser
	$(PY) -m pytest $(or $(T),-n 3 tests/browser) -m browser $(ARGS)

# The parts of quick and check

lint:
	$(PY) -m ruff check .
	$(PY) -m ruff format --check .

types:
	$(PY) -m mypy

types-win32 types-darwin: types-%:
	$(PY) -m mypy --platform $* --cache-dir .mypy_cache/$* minikafka tests/trials

imports:
	$(VENV)/bin/lint-imports

docs-current:
	$(PY) tools/gen_docs.py --check

house-tests:
	$(PY) -m pytest -q --tier check tests/house $(ARGS)

quick-tests:
	$(PY) -m pytest -q -n auto --maxprocesses 6 --tier quick $(T) $(ARGS)

## Beside the gate

release-check: $(VENV)/.installed-dev $(VENV)/.installed-uv build/node/.installed
	@exec $(PY) -m tools.release_check $(ARGS)

previous-release: $(VENV)/.installed-test
	$(PY) -m pytest -n 5 -m nightly -o faulthandler_timeout=0 $(or $(T),--ignore=tests/release/test_installed.py tests/release \
		tests/realtime/cluster/runtime/test_bystanders.py) $(ARGS)

nightly: $(VENV)/.installed-test
	$(PY) -m pytest $(or $(T),-n 4) -m nightly -o faulthandler_timeout=0 $(ARGS)

line-coverage: $(VENV)/.installed-dev build/node/.installed
	$(PY) -m tools.line_coverage $(PY) -m pytest -p tools.line_recorder $(or $(T),-n 6 --tier check,quick,test,long) $(ARGS)

conformance: $(VENV)/.installed-test
	$(PY) -m pytest $(or $(T),tests/conformance) -m conformance -o faulthandler_timeout=0 $(ARGS)

histories: $(VENV)/.installed-test
	$(PY) -m tests.histories $(or $(ARGS),record)

kafka: $(VENV)/.installed-test
	@exec $(PY) -m tests.conformance.kafka $(ARGS)

clients: $(VENV)/.installed-test build/node/.installed
	$(PY) -m pytest tests/realtime -m client $(ARGS)

installed: $(VENV)/.installed-test $(VENV)/.installed-uv
	$(PY) -m pytest tests/release/test_installed.py tests/realtime/cli/detached/test_working_day.py \
		-m nightly -o faulthandler_timeout=0 $(ARGS)

incidents: $(VENV)/.installed-incidents
	$(PY) -m tools.incidents $(ARGS)

coverage: $(VENV)/.installed-test build/node/.installed
	$(PY) -m pytest -p tools.coverage_results $(or $(T),tests/realtime $(wildcard tests/conformance/test_java*.py tests/conformance/test_tools*.py tests/conformance/test_client*.py)) \
		-m "client or conformance" -n 0 -o faulthandler_timeout=3600 $(ARGS)
	$(PY) tools/gen_docs.py

walk: chromium $(VENV)/.installed-browser
	$(PY) -m tests.browser.walk --jobs 3 $(ARGS)

pictures: chromium $(VENV)/.installed-browser
	$(PY) tools/pictures.py

# ENGINE=docker, podman or buildah chooses the engine.
image: $(VENV)/.installed-test
	$(PY) -m pytest $(or $(T),tests/image) -m image $(ARGS)

schemathesis: $(VENV)/.installed-schemathesis
	$(PY) -m pytest $(or $(T),tests/realtime/http) -m schemathesis -o faulthandler_timeout=3600 $(ARGS)

windows: $(VENV)/.installed-uv
	$(PY) -m tools.windows -m "not nightly" $(or $(T),@tests/systems/suite.txt) $(ARGS)

VERSIONS_IGNORE := $(addprefix --ignore=,examples/incidents tests/ablations tests/gate tests/house tests/manual tests/release tests/screens)
versions: TIERS = quick,test
versions: $(VENV)/.installed-uv
	$(PY) -m tools.versions $(ONLY) -- $(or $(T),--tier $(TIERS) $(VERSIONS_IGNORE)) $(ARGS)

bench: $(VENV)/.installed-test
	$(PY) -m benchmarks.bench_start
	$(PY) -m benchmarks.bench_wire $(ARGS)

judge: $(VENV)/.installed-judge build/node/.installed
	$(PY) -m tests.judges verdicts $(ARGS)

fix: $(VENV)/.installed-dev
	$(PY) -m ruff check --fix .
	$(PY) -m ruff format .
	$(PY) tools/gen_docs.py

goldens: $(VENV)/.installed-test
	GOLDENS=rewrite $(PY) -m pytest -q $(or $(T),tests/scripts tests/screens)
	git diff --stat tests/scripts tests/screens

docs: $(VENV)/.installed-dev
	$(PY) tools/gen_docs.py

## The environment: a stamp per set of packages, so that a second run installs nothing

setup: $(VENV)/.installed-dev

$(VENV)/.created:
	@test -n "$(PYTHON)" || { echo "No Python >= 3.15 found; name one with PYTHON=/path/to/python3" >&2; exit 1; }
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 15))' || \
		{ echo "$(PYTHON) is older than Python 3.15; name another with PYTHON=/path/to/python3" >&2; exit 1; }
	@$(PYTHON) -c 'import ensurepip' 2>/dev/null || \
		{ echo "$(PYTHON) has no ensurepip (on Debian: apt-get install python3-venv)" >&2; exit 1; }
	@echo "Making $(VENV) with $$($(PYTHON) --version)" >&2
	@$(PYTHON) -m venv --clear $(VENV)
	@touch $@

$(VENV)/.installed: $(VENV)/.created pyproject.toml
	@echo "Installing minikafka into $(VENV), once" >&2
	@$(PIP) --editable .
	@touch $@

$(VENV)/.installed-test: $(VENV)/.created pyproject.toml
	@echo "Installing minikafka and what its tests need into $(VENV), once" >&2
	@$(PIP) --editable '.[test]'
	@touch $@ $(VENV)/.installed

$(VENV)/.installed-dev: $(VENV)/.created pyproject.toml
	@echo "Installing minikafka and what its checks need into $(VENV), once" >&2
	@$(PIP) --editable '.[dev]'
	@touch $@ $(VENV)/.installed $(VENV)/.installed-test

build/node/.installed: tests/support/node/package.json
	@mkdir -p build/node && cp $< build/node
	@command -v npm > /dev/null || { echo "no npm: the tests with kafkajs are skipped" >&2; exit 0; }; \
		cd build/node && npm install --silent --no-audit --no-fund
	@touch $@

# The browser has no stamp, because .venv can outlive it.
chromium:
	@test -x "$(CHROMIUM)" || { apt-get update -qq && \
		DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends chromium && test -x "$(CHROMIUM)"; } || \
		{ echo "No browser at $(CHROMIUM); install Chromium, and name it with MINIKAFKA_CHROMIUM" >&2; exit 1; }

$(VENV)/.installed-browser: $(VENV)/.installed-test
	@$(PIP) --editable '.[browser]'
	@touch $@

$(VENV)/.installed-judge: $(VENV)/.installed-test
	@$(PIP) 'psycopg2-binary>=2.9,<3'
	@touch $@

$(VENV)/.installed-incidents: $(VENV)/.installed-test $(VENV)/.installed-uv
	@$(PIP) 'rpyc>=6,<7'
	@touch $@

$(VENV)/.installed-uv: $(VENV)/.created
	@$(PIP) 'uv>=0.14,<1'
	@touch $@

$(VENV)/.installed-schemathesis: $(VENV)/.installed-test
	@$(PIP) --editable '.[schemathesis]'
	@touch $@

clean:
	rm -rf $(VENV) build dist .pytest_cache .mypy_cache .ruff_cache .import_linter_cache .hypothesis
