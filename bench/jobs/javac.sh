# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# javac compiles two generated modules at once, by xargs -P2.
# Needs: openjdk-17-jdk-headless python3
# Kind: spreads
# Model: tasks=2 memory=20M
n=$(((70 * SCALE + 99) / 100))

prepare() {
	python3 - $n <<'END'
import os, sys
for module in 'ab':
    os.mkdir(module)
    for c in range(int(sys.argv[1])):
        with open(f'{module}/C{c}.java', 'w') as out:
            out.write(f'package {module};\nimport java.util.*;\nimport java.util.stream.*;\npublic class C{c} {{\n')
            for i in range(12):
                out.write(f"""  public Map<Integer, List<String>> m{i}(List<String> words) {{
    return words.stream().filter(w -> w.length() > {i}).map(w -> w + {c}).collect(Collectors.groupingBy(String::length)); }}\n""")
            out.write('}\n')
END
	printf '@../%s.list\n' a b >modules
	for m in a b; do ls "$PWD"/$m/*.java >$m.list; done
}
job=(xargs -a ../modules -P2 -n1 javac -d .)
result() { cat ./?/*.class; }
