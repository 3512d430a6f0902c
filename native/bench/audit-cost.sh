#!/bin/bash
# Measures the CPU time of a small put with and without --audit-log, in alternating runs.
# Usage: [PORT=25900] [ROUNDS=9] [NODES=3] [PUTS=200000] native/bench/audit-cost.sh bin/synod
set -euo pipefail
synod=$1 port=${PORT:-25900} rounds=${ROUNDS:-9} nodes=$(seq "${NODES:-3}")
puts=${PUTS:-200000}
dir=$(mktemp -d) pids=
trap '[ -z "$pids" ] || kill $pids; wait; rm -rf "$dir"' EXIT

# address NODE OFFSET prints a node's address for clients (0), peers (1) or HTTP (2).
address() { echo "127.0.0.1:$((port + 3 * ($1 - 1) + $2))"; }
get() { curl -sf --noproxy '*' "http://$(address "$1" 2)/$2"; }
# total METRIC prints the sum of a metric over all nodes.
total() { for n in $nodes; do get "$n" metrics; done | awk "/^$1/"' {s += $2} END {print s}'; }

# run on|off appends the microseconds per put of a new cluster to the file of that name.
run() {
  local peers n before flags=()
  peers=$(for n in $nodes; do echo "$n=$(address "$n" 1)"; done | paste -sd,)
  for n in $nodes; do
    [ "$1" = off ] || flags=(--audit-log "$dir/node$n.jsonl")
    "$synod" serve --node "$n" --peers "$peers" --data-dir "$dir/node$n" --log-level error \
      --client-listen "$(address "$n" 0)" --peer-listen "$(address "$n" 1)" \
      --http-listen "$(address "$n" 2)" "${flags[@]}" >/dev/null &
    pids+=" $!"
  done
  for _ in $(seq 300); do get 1 healthz >/dev/null && break; sleep 0.1; done
  "$synod" member lead 1 --endpoint "$(address 1 0)" >/dev/null
  before=$(total process_cpu_seconds_total)
  "$synod" bench --endpoint "$(address 1 0)" --total $puts --keep >/dev/null
  total process_cpu_seconds_total | awk "{print (\$1 - $before) * 1e6 / $puts}" >>"$dir/$1"
  [ "$(total synod_log_lines_lost_total)" = 0 ] || echo "lines were lost in this run" >&2
  kill $pids
  wait $pids
  pids=
  rm -rf "$dir"/node*
}

for _ in $(seq "$rounds"); do run off; run on; done
for log in off on; do
  sort -g "$dir/$log" | awk -v name=$log '{t[NR] = $1} END {
    printf "log %s: median %.2f µs per put, from %.2f to %.2f\n",
      name, t[int((NR + 1) / 2)], t[1], t[NR]}'
done
