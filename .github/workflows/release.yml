name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: write

jobs:
  dist:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # Debian serves the libraries of both architectures from one source.
    container: debian:12
    env:
      DOTNET_SYSTEM_GLOBALIZATION_INVARIANT: 1
    steps:
      - name: Install the build tools
        run: |
          dpkg --add-architecture arm64
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates curl gh git make binutils zip gcc libc6-dev \
            gcc-aarch64-linux-gnu libc6-dev-arm64-cross libssl-dev libssl-dev:arm64 libsodium-dev libsodium-dev:arm64
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - name: Check that the tag names this release
        run: test "$GITHUB_REF_NAME" = "v$(sh build/version.sh | cut -d . -f 1-3)"
      - run: make dist
      - name: Draft the release, with the packages and SHA256SUMS
        run: gh release create "$GITHUB_REF_NAME" out/dist/* --repo "$GITHUB_REPOSITORY" --draft --notes ''
        env:
          GH_TOKEN: ${{ github.token }}
