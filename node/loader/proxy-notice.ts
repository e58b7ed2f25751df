// Warns that a proxy variable in the environment is ignored, although curl would use it.

import type { Plan } from "../plan/types.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Returns the warning, or null if the plan has its own proxy or no proxy variable applies to its targets. The warning
 * never shows the variable's value, which may hold a password.
 */
export function proxyNotice({ proxy, proxies, targets }: Plan, env: Environment): string | null {
  if ((proxy ?? proxies) !== undefined) return null;
  const urls = targets.map((target) => new URL(target)).filter((url) => !isExempt(url, env));
  const names = urls
    .map(({ protocol }) => protocol.slice(0, -1))
    .filter((scheme) => scheme.startsWith("http"))
    .flatMap((scheme) => [`${scheme}_proxy`, "all_proxy"])
    .flatMap((name) => [name.toUpperCase(), name]);
  const name = names.find((each) => (env[each] ?? "") !== "");
  if (name === undefined) return null;
  return `${name} is set but not used, so the load goes directly to the target; to use a proxy, give --proxy or the plan's proxy`;
}

function isExempt({ hostname }: URL, env: Environment): boolean {
  const entries = (env["no_proxy"] ?? env["NO_PROXY"] ?? "").toLowerCase().split(/[\s,]+/);
  const domains = entries.map((entry) => entry.replace(/^\*?\./, ""));
  return domains.some((domain) => domain === "*" || hostname === domain || hostname.endsWith(`.${domain}`));
}
