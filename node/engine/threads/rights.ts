// Gives up the rights that a thread of a sandbox needed only to start.

/** Must be called before any code of a script runs in the thread. It does nothing outside a sandbox. */
export function dropRights(): void {
  const permission = process.permission as { drop?(scope: string): void } | undefined;
  if (permission === undefined) return;
  // Drop the right to start threads, because a script could otherwise start a thread that has no restrictions.
  permission.drop?.("worker");
  // The functions that read the kernel's timestamps are bound by now, and they keep working.
  permission.drop?.("ffi");
  // The compile cache keeps working, because Node checked this right when it opened the cache.
  permission.drop?.("fs.write");
  // The permission model does not cover signals, with which a script could end the agent or open its debugger.
  for (const name of ["kill", "_kill", "_debugProcess"]) Reflect.deleteProperty(process, name);
}
