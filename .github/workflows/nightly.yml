# Runs the release gate, and searches for new bugs. See docs/internals/testing.md.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
concurrency: nightly
jobs:
  gate:
    uses: ./.github/workflows/gate.yml

  search:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests of upgrades build earlier releases
      - uses: ./.github/actions/prepare
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: .github/as-root .ci/nightly
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-search-${{ github.run_attempt }}
          path: build/tests

  newest-node:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: latest
      - run: npm install --global npm@latest
      - run: npm test
