// Decides whether a text from outside may be shown as a link.

/**
 * Returns the URL in its normal form, or null unless it is an HTTP(S) URL without credentials. Reports are shared, so a
 * link must not run code or leak a password.
 */
export function webLinkOf(untrusted: string | undefined): string | null {
  const url = untrusted !== undefined && /^https?:\/\//i.test(untrusted) ? URL.parse(untrusted) : null;
  return url !== null && url.username + url.password === "" ? url.href : null;
}
