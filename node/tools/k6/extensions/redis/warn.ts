// Logs a warning once for each VU, because a script may make a client or a connection in every iteration.

const logged = new Set<string>();

export function warnOnce(text: string): void {
  if (!logged.has(text)) console.warn(text);
  logged.add(text);
}
