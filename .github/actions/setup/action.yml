name: Set up
description: Installs the .NET SDK, and the HashiCorp Serf that the tests compare with

runs:
  using: composite
  steps:
    - uses: actions/setup-dotnet@v6
      with:
        global-json-file: global.json
    # The tests list the exact differences from Debian 12's package. The pattern allows only rebuilds of the same source.
    - name: Install HashiCorp Serf
      shell: bash
      run: |
        docker run --rm --volume "$RUNNER_TEMP/peer:/peer" debian:12 sh -ec '
          cd /tmp
          apt-get update
          apt-get download "serf=0.9.4~ds1-1+b*"
          dpkg-deb --extract serf_*.deb /peer'
        sudo install "$RUNNER_TEMP/peer/usr/bin/serf" /usr/bin/serf
    # Root runs the tests, in a checkout that belongs to the runner's user.
    - shell: bash
      run: sudo git config --system --add safe.directory "$GITHUB_WORKSPACE"
