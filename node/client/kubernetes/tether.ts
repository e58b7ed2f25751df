// Runs kubectl with this program's arguments, and kills it when the IPC channel to the parent closes.
//
// A command that is killed cannot clean up, and `kubectl port-forward` would run for ever. The channel closes however
// the command ends.

import { spawn, type StdioOptions } from "node:child_process";

const args = process.argv.slice(2);
// Descriptor 3 is the IPC channel, and 4 may hold the objects to send.
const stdio: StdioOptions = args.includes("--filename=/dev/fd/4") ? [0, 1, 2, "ignore", 4] : "inherit";
const kubectl = spawn("kubectl", args, { stdio, windowsHide: true });

function end(code: number): void {
  kubectl.kill("SIGKILL");
  process.exit(code);
}

function abandon(): void {
  try {
    // If this process leads a group, the group also has what kubectl started, such as an authentication plug-in.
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
