#!/bin/sh
# sbom.sh VERSION COMPONENTS: prints the output of build/components.sh as CycloneDX 1.6.
set -eu

cat <<HEAD
{
  "bomFormat": "CycloneDX",
  "specVersion": "1.6",
  "version": 1,
  "metadata": {
    "timestamp": "$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y-%m-%dT%H:%M:%SZ)",
    "component": { "type": "application", "name": "serf-native", "version": "$1", "licenses": [{ "license": { "id": "MPL-2.0" } }] }
  },
  "components": [
HEAD
comma=
while read -r name version url license; do
    printf '%s    { "type": "library", "name": "%s", "version": "%s", "purl": "%s", "licenses": [{ "license": { "id": "%s" } }] }' \
        "$comma" "$name" "$version" "$url" "$license"
    comma=',
'
done <"$2"
printf '\n  ]\n}\n'
