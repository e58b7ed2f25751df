// Matches host names as k6's options `blockHostnames` and `tlsAuth` do.

/** A pattern is a host name, or `*` followed by a suffix. Case and a trailing dot are ignored. */
export function matchesHost(pattern: string, host: string): boolean {
  const [wanted, name] = [pattern.toLowerCase(), host.toLowerCase().replace(/\.$/, "")];
  return wanted.startsWith("*") ? name.endsWith(wanted.slice(1)) : name === wanted;
}
