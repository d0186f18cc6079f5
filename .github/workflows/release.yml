# A pushed tag publishes a release. A manual run is a rehearsal that publishes nothing. See docs/internals/releasing.md.
name: release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
concurrency: release-${{ github.event_name }}
jobs:
  test:
    uses: ./.github/workflows/test.yml

  gate:
    uses: ./.github/workflows/gate.yml

  build:
    needs: [test, gate]
    strategy:
      matrix:
        # Each Linux executable comes from its own architecture, where it is compiled to machine code.
        include:
          - runner: ubuntu-24.04
            files: |
              dist/qdfs-*-linux-x64*
              dist/qdfs_*_amd64.deb
              dist/qdfs-*-macos-*
              dist/THIRD-PARTY-LICENSES.txt
          - runner: ubuntu-24.04-arm
            files: |
              dist/qdfs-*-linux-arm64*
              dist/qdfs_*_arm64.deb
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/prepare
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: npm run setup
      - run: .github/as-root npm run release
      - run: npm run release:check-image -- dist
      - uses: actions/upload-artifact@v4
        with:
          name: qdfs-${{ matrix.runner }}
          path: ${{ matrix.files }}
          if-no-files-found: error
          overwrite: true

  publish:
    needs: build
    # This runner comes with Helm and skopeo.
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      # The dependencies are installed in a step that does not have the token.
      - run: npm run setup
      - uses: actions/download-artifact@v4
        with:
          pattern: qdfs-*
          path: dist
          merge-multiple: true
      - run: npm run release:publish -- dist ${{ github.event_name != 'push' && '--dry-run' || '' }}
        env:
          GITHUB_TOKEN: ${{ github.token }}
          REGISTRY_URL: ${{ vars.REGISTRY_URL }}
