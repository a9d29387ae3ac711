# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# GNU parallel starts ImageMagick for each photograph, to scale and sharpen it. Each takes about 0.2 s.
# Needs: parallel imagemagick
# Kind: spreads
# Model: tasks=40 serial=0.02 memory=13M calls=110
n=$(((40 * SCALE + 99) / 100))

prepare() {
	convert -seed 1 -size 600x400 plasma: -resize 400% -quality 92 photo.jpg
	for i in $(seq $n); do cp photo.jpg photo-"$i".jpg; done
}
job=(parallel -j2 convert {} -resize 60% -unsharp 0x2 -quality 85 '{/}' ::: ../photo-*.jpg)
result() { cat ./*.jpg; }
