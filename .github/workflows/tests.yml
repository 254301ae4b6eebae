name: tests

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # The targets of .ci/run, which takes about half an hour on two idle cores and twice as long on busy ones.
  gate:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: check, targets: check }
          - { name: test, targets: test }
          - { name: long, targets: long }
          - { name: browser, targets: browser }
    name: ${{ matrix.name }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends kcat
      - run: make setup && make --keep-going ${{ matrix.targets }}

  # The commands of docker/README.md, with the runner's Docker.
  image:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: make image ENGINE=docker

  # The suite of `make windows`: docs/reference/systems.md.
  systems:
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: python -m pip install --editable ".[test]"
      - run: python -m pytest -m "not nightly" "@tests/systems/suite.txt"
