# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# pdflatex typesets one report with a plot after the other, by xargs -P2. Each takes about 0.3 s.
# Needs: texlive-latex-base texlive-latex-recommended texlive-pictures
# Kind: spreads
# Model: tasks=26 memory=32M calls=6700 hidden=1
n=$(((26 * SCALE + 99) / 100))

prepare() {
	cat >report.tex <<'END'
\documentclass{article}
\usepackage{amsmath,pgfplots}
\pgfplotsset{compat=1.16}
\begin{document}
\section{Sample \jobname}
\begin{tikzpicture}\begin{axis}\addplot[samples=80] {sin(\jobname * 40 * x) * x};\end{axis}\end{tikzpicture}
\end{document}
END
	seq $n >list
}
job=(env SOURCE_DATE_EPOCH=0 xargs -a ../list -P2 -I{} pdflatex -interaction batchmode -jobname {} ../report.tex)
result() { cat ./*.pdf; }
