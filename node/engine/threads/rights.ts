// Gives up the rights that a thread of a sandbox needed only to start.

import { nodeHook, sandboxRefusal } from "../../common/node-hook.ts";

const SCOPES = [
  // A script could otherwise start a thread that has no restrictions.
  "worker",
  // The functions that read the kernel's timestamps are bound by now, and they keep working.
  "ffi",
  // The compile cache keeps working, because Node checked this right when it opened the cache.
  "fs.write",
];

/** The permission model does not cover signals, with which a script could end the agent or open its debugger. */
const SIGNAL_FUNCTIONS = ["kill", "_kill", "_debugProcess"];

/** Must be called before any code of a script runs in the thread. It throws if a right stays, and does nothing outside a sandbox. */
export function dropRights(): void {
  const { permission } = process;
  if (permission === undefined) return;
  const drop = nodeHook<(scope: string) => void>(permission, "drop", "process.permission");
  for (const scope of SCOPES) {
    drop.call(permission, scope);
    if (permission.has(scope)) throw sandboxRefusal(`does not drop the permission ${scope}`);
  }
  for (const name of SIGNAL_FUNCTIONS) {
    Reflect.deleteProperty(process, name);
    if (name in process) throw sandboxRefusal(`keeps process.${name}`);
  }
}
