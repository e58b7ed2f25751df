// Runs kubectl with this program's arguments, and kills it when the IPC channel to the parent closes.
//
// If the loadswarm command is killed, it cannot clean up, and `kubectl port-forward` would run for ever. The channel
// closes no matter how the command ends.

import { spawn, type StdioOptions } from "node:child_process";

const args = process.argv.slice(2);
// File descriptor 3 is the IPC channel. Descriptor 4, if used, is the file of Kubernetes objects for kubectl.
const stdio: StdioOptions = args.includes("--filename=/dev/fd/4") ? [0, 1, 2, "ignore", 4] : "inherit";
const kubectl = spawn("kubectl", args, { stdio, windowsHide: true });

function end(code: number): void {
  kubectl.kill("SIGKILL");
  process.exit(code);
}

function abandon(): void {
  try {
    // Kill the process group, if this process leads one, to also end kubectl's children, such as a credential plug-in.
    process.kill(-process.pid, "SIGKILL");
  } finally {
    end(1);
  }
}

kubectl.on("error", ({ code }: NodeJS.ErrnoException) => {
  process.stderr.write(`cannot start kubectl: ${code}\n`, () => end(1));
});
kubectl.on("exit", (code) => end(code ?? 1));
for (const event of ["disconnect", "SIGINT", "SIGTERM", "SIGHUP"]) process.on(event, abandon);
if (!process.connected) abandon();
