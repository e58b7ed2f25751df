// Keeps a stranger's script from reaching any host, by running the benchmark in a network namespace with only loopback.

import { spawnSync } from "node:child_process";
import { networkInterfaces } from "node:os";

/** Returns only in such a namespace. Anywhere else it runs this same command in a new one, and exits with its code. */
export function enterLoopbackOnly(): void {
  if (Object.values(networkInterfaces()).every((addresses = []) => addresses.every(({ internal }) => internal))) return;
  const asUser = process.getuid?.() === 0 ? [] : ["--map-current-user", "--keep-caps"];
  const inside = ["sh", "-c", 'PATH="$PATH:/usr/sbin:/sbin" ip link set lo up && exec "$@"', "sh"];
  const self = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const { status, error } = spawnSync("unshare", ["--net", ...asUser, ...inside, ...self], { stdio: "inherit" });
  if (error !== undefined) throw new Error("--script needs Linux with unshare and ip", { cause: error });
  process.exit(status ?? 1);
}
