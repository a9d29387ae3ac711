# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# A private PostgreSQL server answers analytic queries, each with one parallel worker beside the backend.
# Needs: postgresql
# Kind: cannot
# Model: tasks=2 confined_percent=100
n=$(((7 * SCALE + 99) / 100))

bin=$(printf '%s\n' /usr/lib/postgresql/*/bin | tail -1)
prepare() {
	"$bin"/initdb -N data
	printf '%s\n' "listen_addresses = ''" max_parallel_workers_per_gather=1 jit=off >>data/postgresql.conf
	echo "create table t as select i, i % 100 as g from generate_series(1, 1000000) i; analyze t" | "$bin"/postgres --single -D data postgres
	for i in $(seq $n); do echo "select g, max(md5(md5(i::text) || $i)) from t group by g order by g limit 3;"; done >queries.sql
	cat >job <<'END'
"$1/postgres" -D data -k "$PWD" &
until "$1/pg_isready" -q -h "$PWD"; do sleep 0.05; done
"$1/psql" -h "$PWD" -f ../queries.sql postgres
kill -INT $!
wait
END
}
before() { cp -a ../data .; }
job=(bash ../job "$bin")
