name: release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - run: sudo apt-get update && sudo apt-get install -y buildah debian-archive-keyring mmdebstrap
      - run: sudo env "PATH=$PATH" npm run release
      - uses: actions/upload-artifact@v4
        with:
          name: qdfs
          path: |
            dist/qdfs[-_][0-9]*
            dist/SHA256SUMS
            dist/THIRD-PARTY-LICENSES.txt
