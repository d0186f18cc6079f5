# Runs the long tests, longer fuzzing, new simulator seeds and the newest S3 clients. See docs/internals/testing.md.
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

  # A new version of an S3 client library may have a new default that qdfs refuses.
  newest-sdks:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: lts/*
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo env "PATH=$PATH" QDFS_SDKS_NEWEST=1 npm run test:all -- sdks
