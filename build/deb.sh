#!/bin/sh
# deb.sh FROM TO VERSION PROCESSOR: builds the Debian package in the directory TO, from dist/ and from the program and
# generated files that `make` has put in the directory FROM. It deletes earlier packages for the same architecture, so
# that the pattern serf-native_*_amd64.deb matches only one file.
set -eu

from=$(realpath "$1")
to=$(realpath -m "$2")
version=$3
name=serf-native
case $4 in
x64) architecture=amd64 ;;
*) architecture=$4 ;;
esac
cd "$(dirname "$0")/.."

tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
chmod 755 "$tree"
doc=$tree/usr/share/doc/$name

# put MODE FILE PATH
put() {
    install -D -m "$1" "$2" "$tree/$3"
}

# with_values FILE: prints the file with its placeholders replaced by the values for this package.
with_values() {
    sed -e "s/@VERSION@/$version/" -e "s/@ARCHITECTURE@/$architecture/" -e "s/@SIZE@/${size:-}/" \
        -e "s/@DATE@/$(date -u -R -d "@$SOURCE_DATE_EPOCH")/" "$1"
}

put 755 "$from/serf" usr/bin/serf
# Not in /usr/lib: HashiCorp Serf's package has the file here, and dpkg compares paths when it replaces that package.
put 644 dist/serf.service lib/systemd/system/serf.service
put 644 dist/serf.service usr/share/$name/serf.service
put 644 dist/serf-alerts.yml usr/share/serf/serf-alerts.yml
put 644 dist/default etc/default/serf
for example in serf.json serf-alerts.yml prometheus.yml Dockerfile compose.yaml compose.sidecar.yaml \
    kubernetes/cluster.yaml kubernetes/sidecar.yaml; do
    put 644 dist/$example usr/share/doc/$name/examples/$example
done
put 644 "$from/texts/LICENSES" usr/share/doc/$name/copyright
# Debian's policy wants a reference to the copy of this license that every system has.
sed -i '/^ *TERMS AND CONDITIONS FOR USE, REPRODUCTION, AND DISTRIBUTION$/,/^ *END OF TERMS AND CONDITIONS$/c\
   The terms and conditions are in /usr/share/common-licenses/Apache-2.0.' "$doc/copyright"
put 644 dist/debian/lintian-overrides usr/share/lintian/overrides/$name
# Keep the source layout, so that links between the pages work.
put 644 README.md usr/share/doc/$name/README.md
put 644 SECURITY.md usr/share/doc/$name/SECURITY.md
cp -r docs "$doc"
ln -s copyright "$doc/LICENSE"
ln -s examples "$doc/dist"
put 644 "$from/texts/serf.bash" usr/share/bash-completion/completions/serf
put 644 "$from/texts/serf.zsh" usr/share/zsh/vendor-completions/_serf
put 644 "$from/texts/serf.fish" usr/share/fish/vendor_completions.d/serf.fish
install -d -m 755 "$tree/etc/serf" "$tree/usr/share/man/man1"
with_values dist/debian/changelog | gzip -9n >"$doc/changelog.gz"
gzip -9n <"$from/texts/serf.1" >"$tree/usr/share/man/man1/serf.1.gz"
chmod -R u=rwX,go=rX "$tree/usr" "$tree/etc" "$tree/lib"

size=$(du -sk --apparent-size "$tree" | cut -f1)
install -d -m 755 "$tree/DEBIAN"
with_values dist/debian/control >"$tree/DEBIAN/control"
install -m 644 dist/debian/conffiles "$tree/DEBIAN"
install -m 755 dist/debian/postinst dist/debian/prerm dist/debian/postrm "$tree/DEBIAN"
(cd "$tree" && find . -type f ! -path './DEBIAN/*' ! -path ./etc/default/serf -printf '%P\n' | LC_ALL=C sort |
    xargs md5sum) >"$tree/DEBIAN/md5sums"
chmod 644 "$tree/DEBIAN/md5sums"

mkdir -p "$to"
rm -f "$to/${name}"_*"_$architecture.deb"
file=$to/${name}_${version}_$architecture.deb
dpkg-deb --root-owner-group --build "$tree" "$file" >/dev/null
echo "$file: $(wc -c <"$file") bytes"
