name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

# A new commit cancels the previous run of its pull request. Every commit on main is tested.
concurrency:
  group: ${{ github.workflow }}-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true

defaults:
  run:
    # Naming the shell turns on pipefail.
    shell: bash

# The runner's own Node is enough, because `npm run setup` installs the pinned version.
jobs:
  test:
    runs-on: ubuntu-24.04
    # Exceeds the sum of the step limits in .ci/run, so that the script can report which step hung.
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 8.0.x
      # If Docker is running, .ci/run would repeat the compose job within its own time limit.
      - name: Stop Docker
        run: sudo systemctl stop docker.socket docker.service
      # The storage tests need root to mount a tmpfs and to attach strace to a running server. With CI set, they
      # fail instead of being skipped. Root also lets .ci/provide-tools install what the runner lacks.
      # sudo resets PATH, which would hide the .NET SDK.
      - run: sudo env "PATH=$PATH" .ci/run

  compose:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npm run test:deep -- deploy/compose
        env:
          # Naming the command makes a missing engine a failure instead of a skipped test.
          GAMEMESH_TEST_COMPOSE: docker compose
      # If Docker is running, the tests start Cassandra through testcontainers.
      - run: npm test -- test/cassandra/schema

  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # Includes development dependencies, because some of them are bundled into the console.
      - run: npm audit --audit-level=high

  # Checks the deployment files with the real tools, which `npm test` does not require.
  deploy:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Build the Kubernetes overlays
        run: for overlay in deploy/kubernetes/overlays/*; do kubectl kustomize "$overlay"; done
      - name: Test the alerts
        run: >-
          docker run --rm --volume "$PWD:/gamemesh:ro" --entrypoint promtool prom/prometheus:v3.5.0
          test rules /gamemesh/test/deploy/alerts.promtool.yml
