#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Packages of Debian built with godwit make in the place of make: their tests pass, and each package is the same, byte by
# byte, as by plain make.
#
#   debian-packages.sh [DIRECTORY-OF-PROGRAMS [SOURCE...]]      other source packages can be named, too
# check: timeout 3600
set -u
names=${*:2}
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../lib/lib.sh" debian-packages.sh "${1-}"

# what it is here for, what its tests or its build print when they have run
table='
libyaml|a library with libtool|PASS: test-reader
tinyxml2|a C++ program with CMake|100% tests passed
neon27|one with a server of its own in its tests|socket.* passed
miniupnpc|an extension of Python|building .miniupnpc. extension
yajl|documentation|doxygen YAJL.dxy
'
[ -n "$names" ] || names=$(sed -n 's/|.*//p' <<<"$table")
for program in fakeroot dpkg-source dpkg-checkbuilddeps dh make; do
	command -v $program >/dev/null || { echo "debian-packages.sh: needs $program; skipped"; exit 77; }
done

mkdir "$work/build" "$work/bin" && chmod 777 "$work/build"
# -j1 unless its caller says otherwise, as make has it: the two builds of neon27 have their test servers at the same port
printf '#!/bin/sh\nexec godwit make --tool %s -j1 "$@"\n' "$(command -v make)" >"$work/bin/make"
chmod 755 "$work/bin/make"
up 3
expect_soon "all see each other" n1 Nodes '{}' 'len(r["nodes"]) == 3 and all(x["state"] == "up" for x in r["nodes"])'

# Debian's own compilers and libraries, as on its build machines: dpkg-shlibdeps refuses a library that is in no package.
tools=$bin:/usr/sbin:/usr/bin:/sbin:/bin
libraries=/usr/lib/$(PATH=$tools dpkg-architecture -qDEB_HOST_MULTIARCH)

# build NAME HOW DIRECTORY-OF-MAKE: its packages come to $work/HOW, what was said to $work/HOW.log
build() {
	rm -rf "$work/build/"* "${work:?}/$2"
	cp -a "$work/$1" "$work/build/$1"
	chown -R games: "$work/build"
	# shellcheck disable=SC2016 # expanded in the node
	timeout 1500 godwit sandbox on -u games n1 env PATH="$3$tools" LD_LIBRARY_PATH="$libraries" HOME="$work/build" \
		SOURCE_DATE_EPOCH=1600000000 DEB_BUILD_OPTIONS=parallel=6 \
		sh -c 'cd "$1" && eval "$(dpkg-architecture -s)" && make -f debian/rules build && exec fakeroot make -f debian/rules binary' sh "$work/build/$1" </dev/null >"$work/$2.log" 2>&1 ||
		{ bad "$1 by $2: $(tail -n 15 "$work/$2.log")"; return 1; }
	mkdir "$work/$2"
	mv "$work/build/"*.*deb "$work/$2"
}
tree() { dpkg-deb --fsys-tarfile "$1" | tar --full-time --numeric-owner -tvf -; }

done=0
for name in $names; do
	if ! python3 -c 'import sys; sys.path.insert(0, sys.argv[1]); import sources; sources.unpack(*sys.argv[2:])' \
		"$lib" "$name" "$work/$name" 2>"$work/said" || ! (cd "$work/$name" && dpkg-checkbuilddeps) 2>>"$work/said"; then
		echo "skip: $name: $(tail -n 1 "$work/said")"
		continue
	fi
	(cd "$work/$name" && dpkg-source --before-build .) >/dev/null 2>&1 # Debian's patches
	build "$name" make "" && build "$name" godwit "$work/bin:" || continue
	done=$((done + 1))
	is "$name: the same packages" "$(cd "$work/make" && ls)" "$(cd "$work/godwit" && ls)"
	for file in "$work/make/"*; do
		other=$work/godwit/${file##*/}
		if cmp -s "$file" "$other"; then ok "${file##*/}"; else bad "${file##*/}: $(diff <(tree "$file") <(tree "$other") | head -n 20)"; fi
	done
	what=$(sed -n "s/^$name|.*|//p" <<<"$table")
	has "$name: tests or documentation have run" "yes" "$(grep -q -e "$what" "$work/godwit.log" && echo yes)"
	for target in 'check|test' install; do
		has "$name: make $target" "yes" "$(grep -a -q -E "make( -j[0-9]+)? ($target)" "$work/godwit.log" && echo yes)"
	done
	grep '^  n[23]' "$work/godwit.log" >>"$work/elsewhere"
	rm -rf "${work:?}/$name"
done
[ $done -gt 0 ] && has "a part of them was built on other nodes" " recipes " "$(cat "$work/elsewhere")"
[ $done -gt 0 ] || { echo "debian-packages.sh: no package could be built; skipped"; exit 77; }
result
