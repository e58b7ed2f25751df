#!/bin/sh
# Runs `loadswarm` from any folder. It uses the Node that `npm run setup` installs, because older ones cannot run main.ts.
root=$(dirname "$(dirname "$(readlink -f "$0")")")
node=$root/node_modules/.bin/node
[ -x "$node" ] || { echo "loadswarm: not set up yet; run this once: npm --prefix $root run setup" >&2; exit 1; }
# node/cli/heap.ts explains the malloc setting, and why agents have a compile cache of their own.
export MALLOC_MMAP_THRESHOLD_=32768 NODE_COMPILE_CACHE="$root/node_modules/.cache/node"
[ "$1" != agent ] || NODE_COMPILE_CACHE=$NODE_COMPILE_CACHE/agent
# Node resets ignored signals, so it must be told of nohup. A shell cannot trap a signal that was ignored at its start.
/bin/sh -c 'trap "exit 1" HUP; kill -HUP $$; exit 0' && export LOADSWARM_NOHUP=1
exec "$node" "$root/node/main.ts" "$@"
