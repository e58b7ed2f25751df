// Reads the resource attributes that the environment gives.
// https://opentelemetry.io/docs/specs/otel/resource/sdk/

import type { Environment } from "./collector-settings.ts";

/** Returns the attributes. As the specification asks, one invalid entry discards the whole list and causes a warning. */
export function resourceOf(env: Environment, warn: (text: string) => void): Record<string, string> {
  const name = env["OTEL_SERVICE_NAME"];
  const service = name ? { "service.name": name } : {};
  const entries = (env["OTEL_RESOURCE_ATTRIBUTES"] ?? "").split(",").filter((entry) => entry.trim() !== "");
  try {
    return { ...Object.fromEntries(entries.map(attributeOf)), ...service };
  } catch {
    warn("OTEL_RESOURCE_ATTRIBUTES is ignored, because it is not a list of percent-encoded KEY=VALUE");
    return service;
  }
}

function attributeOf(entry: string): [string, string] {
  const [, key, value = ""] = /^\s*([^=\s]+)\s*=([^]*)$/.exec(entry) ?? [];
  if (key === undefined) throw new SyntaxError("an attribute has no key");
  return [decodeURIComponent(key), decodeURIComponent(value.trim())];
}
