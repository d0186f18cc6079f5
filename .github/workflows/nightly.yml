# Runs the long tests, longer fuzzing and new simulator seeds. See docs/internals/testing.md.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
concurrency: nightly
jobs:
  long-tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests of upgrades build earlier releases
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      # The tests install other programs, such as S3 clients, with micromamba.
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo env "PATH=$PATH" .ci/nightly
