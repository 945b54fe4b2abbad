name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        target: [audit, test-long, blackbox, model, install-test, client-test, upgrade-test, compat-test, episodes, campaign, fuzz]
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v7
        with:
          # Earlier releases and their tests are built from the history.
          fetch-depth: 0
      - uses: ./.github/actions/setup
      # An end-to-end test is skipped if it lacks a tool.
      - if: matrix.target == 'blackbox'
        run: sudo --preserve-env env "PATH=$PATH" make prerequisites-blackbox
      # The episodes, the simulator and the fuzzer get new seeds each night.
      - run: sudo --preserve-env env "PATH=$PATH" make ${{ matrix.target }} ROUND="$GITHUB_RUN_NUMBER" SEED="$GITHUB_RUN_NUMBER" JOBS=4
      - name: Keep the inputs that failed
        if: failure() && matrix.target == 'fuzz'
        uses: actions/upload-artifact@v7
        with:
          name: fuzz
          path: artifacts/fuzz

  # Unlike qemu on x86-64, a real processor reorders memory accesses as arm64 may.
  arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          global-json-file: global.json
      - run: sudo --preserve-env env "PATH=$PATH" make out/serf arm64-test SERF_BINARY=out/serf
