// Looks up a function of Node that a sandbox calls or wraps to restrict a script. Some of them are private, so a later Node
// may lack one. The script must then not run, because it would run without that restriction.

/** `owner` may be missing too. `where` names it for the user. */
export function nodeHook<Hook>(owner: unknown, name: string, where: string): Hook {
  const hook: unknown = Reflect.get(Object(owner), name);
  if (typeof hook === "function") return hook as Hook;
  throw sandboxRefusal(`has no function ${name} in ${where}`);
}

/** `fault` says what this Node does wrong. */
export function sandboxRefusal(fault: string): Error {
  return new Error(
    `the sandbox for scripts cannot start, because Node ${process.versions.node} ${fault}; use the latest Node 26 or a later loadswarm`,
  );
}
