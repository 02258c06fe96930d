# Publishes a version tag, if it passes the gate.
name: release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  gate:
    uses: ./.github/workflows/check.yml

  publish:
    needs: gate
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false # .git is copied into the image's build stage
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27" # with its security fixes, which the version in go.mod lacks
          check-latest: true
          cache: false
      - run: .ci/release
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          MAINTAINER: ${{ vars.MAINTAINER }}
