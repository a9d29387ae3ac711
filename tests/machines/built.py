# SPDX-License-Identifier: GPL-2.0-or-later
"""Godwit's package for a release, made by tools/package on a system of that release.

Promise: the sources are those of this tree, as it is. What compilers have made is remembered in the cache folder, the package is
not. Must not: change the image.
"""
import os
import pathlib
import shutil
import subprocess
import tempfile

import images

# The release's files with a layer over them that is forgotten.
BUILD = r'''set -e
mount -t tmpfs -o size=3G tmpfs "$2"
mkdir "$2/files" "$2/work" "$2/root"
mount -t overlay -o "lowerdir=$1,upperdir=$2/files,workdir=$2/work" overlay "$2/root"
mkdir "$2/root/source" "$2/root/made" "$2/root/ccache"
tar -xf "$3" -C "$2/root/source"
mount --bind "$4" "$2/root/ccache"
mount --bind "$5" "$2/root/made"
mount -t proc proc "$2/root/proc"
exec chroot "$2/root" env -i PATH=/usr/lib/ccache:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LC_ALL=C.UTF-8 CCACHE_DIR=/ccache CC="ccache clang-22" \
    DEBFULLNAME="$6" DEBEMAIL="$7" SOURCE_DATE_EPOCH="$8" /source/tools/package deb /made
'''


def sources(path: pathlib.Path) -> None:
    """What git knows of, or would add."""
    listed = subprocess.run(['git', '-c', f'safe.directory={images.TOP}', 'ls-files', '-z', '--cached', '--others', '--exclude-standard', '--deduplicate'],
                            cwd=images.TOP, stdout=subprocess.PIPE, check=True).stdout
    there = b'\0'.join(name for name in listed.split(b'\0') if name and os.path.lexists(os.path.join(os.fsencode(images.TOP), name)))
    subprocess.run(['tar', '-cf', path, '--null', '-T', '-'], cwd=images.TOP, input=there, check=True)


def package(image: images.Image, folder: pathlib.Path) -> pathlib.Path:
    """Makes it in the folder."""
    made, work, log = folder / image.release, folder / f'{image.release}.work', folder / f'{image.release}.log'
    ccache = images.CACHE / 'machines/ccache'
    for d in made, work, ccache:
        d.mkdir(parents=True, exist_ok=True)
    with tempfile.NamedTemporaryFile() as archive:
        sources(pathlib.Path(archive.name))
        images.run(['sh', '-c', BUILD, 'sh', str(image.root), str(work), archive.name, str(ccache), str(made), 'Godwit tests', 'root@localhost', '1700000000'],
                   log, images.PACKAGE_S)
    shutil.rmtree(work)
    return next(made.glob('godwit_*.deb'))
