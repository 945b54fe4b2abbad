name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          # Earlier releases and their tests are built from the history.
          fetch-depth: 0
      - uses: ./.github/actions/setup
      # The tests create namespaces and mounts.
      - run: sudo --preserve-env env "PATH=$PATH" bash .ci/run

  # These machines cannot run an agent, so the client talks to a recorded one.
  client:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          global-json-file: global.json
      - uses: actions/setup-python@v7
        with:
          python-version: '3.12'
      - run: dotnet publish src/Serf.Portable -o out --use-current-runtime --self-contained -p:PublishTrimmed=true -p:PublishSingleFile=true
      - if: runner.os == 'macOS'
        run: ssh-agent python tests/system/client/recorded.py out/serf
      # Git's ssh-add does not use the ssh agent of Windows.
      - if: runner.os == 'Windows'
        shell: pwsh
        run: |
          Set-Service ssh-agent -StartupType Manual -Status Running
          $env:PATH = "$env:SystemRoot\System32\OpenSSH;$env:PATH"
          python tests/system/client/recorded.py "$PWD\out\serf.exe"
