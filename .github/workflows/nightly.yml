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
        target: [nightly, walk, line-coverage]
    name: make ${{ matrix.target }}
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends kcat
      - run: make ${{ matrix.target }}
