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
    container:
      image: debian:12
      # The tests create namespaces and mounts.
      options: --privileged --init
    env:
      DOTNET_SYSTEM_GLOBALIZATION_INVARIANT: 1
    steps:
      - name: Install the build tools
        run: |
          dpkg --add-architecture arm64
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates curl gh git make binutils zip gcc libc6-dev \
            gcc-aarch64-linux-gnu libc6-dev-arm64-cross libc6-dev:arm64 \
            libssl-dev libssl-dev:arm64 libsodium-dev libsodium-dev:arm64
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          global-json-file: global.json
      - name: Check that the tag names this release
        run: test "$GITHUB_REF_NAME" = "v$(sh build/version.sh | cut -d . -f 1-3)"
      - run: make dist
      - run: make dist-test
      - run: make arm64-test
      - name: Draft the release, with the packages and SHA256SUMS
        run: gh release create "$GITHUB_REF_NAME" out/dist/* --repo "$GITHUB_REPOSITORY" --draft --generate-notes
        env:
          GH_TOKEN: ${{ github.token }}
