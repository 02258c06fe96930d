# Runs the gate for each change. The other workflows call this one.
name: check

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      full:
        description: Run all checks, and not only the gate.
        type: boolean
        default: false

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.full && 300 || 60 }}
    container:
      image: golang:1.27-bookworm
      # The tests make network namespaces, mounts and loop devices. Their orphans need an init process.
      options: --privileged --init --volume /dev:/dev
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # test/compat builds the earlier releases
          persist-credentials: false
      - run: chown root . # git refuses a checkout that belongs to another user
      - name: Install the newest ntfy from its makers
        if: inputs.full
        run: |
          curl -fsSL https://github.com/binwiederhier/ntfy/releases/download/v2.41.0/ntfy_2.41.0_linux_amd64.tar.gz |
            tar -xz -C /usr/local/bin --strip-components 1 ntfy_2.41.0_linux_amd64/ntfy
      - run: .ci/run ${{ inputs.full && 'full' || '' }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: reports
          path: .ci/reports
          include-hidden-files: true
          if-no-files-found: ignore
