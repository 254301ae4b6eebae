name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # The targets beside the gate: CONTRIBUTING.md.
  target:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { target: nightly, python: "3.11" }
          - { target: nightly T=tests/realtime/cluster/runtime, python: "3.15" }  # debuggers and collections differ there
          - { target: walk, python: "3.11" }
          - { target: line-coverage, python: "3.13" }
    name: make ${{ matrix.target }}
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
      - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends kcat
      - run: make ${{ matrix.target }}
