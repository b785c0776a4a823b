---
# Calls the same targets of the Makefile as people do. `make lint` checks this file with actionlint.
# The runners have Docker and Chrome. The other programs of .ci/programs have the same packages in Ubuntu as in Debian.
name: CI

"on":
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    name: make ${{ matrix.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        target: [test, test-rest]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # some tests run former releases
          persist-credentials: false
      - name: Run the tests as root, who may install programs and mount disks
        run: sudo chown -R root . && sudo make ${{ matrix.target }}

  molecule:
    name: Molecule ${{ matrix.scenario }}
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        # `make test-rest` runs the scenario default.
        scenario: [backups, bare, clusters, day2, disaster, endpoint, failover-4, failover-5, first-day, large, refusals, zones]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Run the scenario
        run: sudo chown -R root . && sudo make molecule SCENARIO=${{ matrix.scenario }}
      - name: Keep the output
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: molecule-${{ matrix.scenario }}
          path: build/molecule/${{ matrix.scenario }}.log
