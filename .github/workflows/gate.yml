# Runs all long tests with fixed seeds. See docs/internals/testing.md.
name: gate
on: workflow_call
permissions:
  contents: read
jobs:
  gate:
    strategy:
      fail-fast: false
      matrix:
        part: [simulator, machines, faults, releases, commands, sdks, gateway, mount, power, install, fuzz, others]
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests of upgrades build earlier releases
      - uses: ./.github/actions/prepare
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: .github/as-root npm run test:release -- ${{ matrix.part }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.part }}-${{ github.run_attempt }}
          path: build/tests
