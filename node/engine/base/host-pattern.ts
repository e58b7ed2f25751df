// Matches host names as k6's options `blockHostnames` and `tlsAuth` do.

/** A pattern is a name, or `*` followed by the end of a name. Case and a trailing dot do not count. */
export function matchesHost(pattern: string, host: string): boolean {
  const [wanted, name] = [pattern.toLowerCase(), host.toLowerCase().replace(/\.$/, "")];
  return wanted.startsWith("*") ? name.endsWith(wanted.slice(1)) : name === wanted;
}
