// Describes the secret sources of the type `url` in a plan. Their headers are secrets, and so are not part of it.

export interface UrlSettings {
  readonly urlTemplate: string;
  readonly method: string;
  /** A GJSON path, or "" for the whole body. */
  readonly responsePath: string;
  readonly timeoutMs: number;
  readonly maxRetries: number;
  readonly retryBackoffMs: number;
  readonly requestsPerMinute: number;
  readonly burst: number;
}

/** An item of the script's option `secretSources`. */
export interface UrlSource extends UrlSettings {
  readonly name: string;
  readonly isDefault: boolean;
}

/** The value of a source's header is that source's secret whose key is this prefix and the header's name. */
export const HEADER_PREFIX = "headers.";

export const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/;

export function isValidHeader(name: string, value: unknown): boolean {
  return TOKEN.test(name) && typeof value === "string" && /^[\t\x20-\x7e]*$/.test(value);
}
