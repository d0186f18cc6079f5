name: test
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests of upgrades build earlier releases
      - uses: ./.github/actions/prepare
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      # As root, because tests install the programs that they lack, and mount small disks.
      - run: .github/as-root .ci/run --shard=${{ matrix.shard }}/${{ strategy.job-total }}

  ordinary-user:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      # As a new contributor runs it: without root, and without anything in HOME.
      - run: env -i "PATH=$PATH" "HOME=$(mktemp -d)" npm test
