#!/bin/sh
# Runs the `loadswarm` command of this clone from any folder.
root=$(dirname "$(dirname "$(readlink -f "$0")")")
[ -d "$root/node_modules" ] || { echo "loadswarm: not set up yet; run this once: npm --prefix $root run setup" >&2; exit 1; }
# Node resets ignored signals, so it must be told of nohup. A shell cannot trap a signal that was ignored at its start.
/bin/sh -c 'trap "exit 1" HUP; kill -HUP $$; exit 0' && export LOADSWARM_NOHUP=1
exec node "$root/node/package/launcher.mjs" "$@"
