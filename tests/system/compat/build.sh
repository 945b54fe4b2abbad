#!/bin/sh
# build.sh COMMIT DIRECTORY: builds the end-to-end tests of a release. They read its source, so that stays beside them.
set -eu

commit=$1 directory=$2

rm -rf "$directory"
sh "$(dirname "$0")/../../../build/checkout.sh" "$commit" "$directory"
cd "$directory"
dotnet build tests/Serf.Blackbox.Tests --nologo -v quiet -p:NuGetAudit=false

# The tests would install these clients themselves, but their network has no way out. They look for this file.
cd artifacts/bin/Serf.Blackbox.Tests/debug/Clients
npm install --ignore-scripts --no-audit --no-fund --no-package-lock --loglevel=error
touch node_modules/.whole
