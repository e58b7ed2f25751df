// Matches MQTT topics against the filter of a subscription (MQTT 3.1.1, section 4.7).

/** Matches the start of a shared subscription's filter (MQTT 5, section 4.8.2). */
export const SHARED_FILTER = /^\$share\/[^/]+\//;

export function matchesFilter(filter: string, topic: string): boolean {
  const [wanted, levels] = [filter.replace(SHARED_FILTER, "").split("/"), topic.split("/")];
  if (topic.startsWith("$") && /^[+#]$/.test(wanted[0]!)) return false;
  const isOpen = wanted.at(-1) === "#";
  const fixed = isOpen ? wanted.slice(0, -1) : wanted;
  const fits = isOpen ? levels.length >= fixed.length : levels.length === fixed.length;
  return fits && fixed.every((level, i) => level === "+" || level === levels[i]);
}
