// Makes tough-cookie 6 store and match cookies as version 5 does, which Artillery has.

import { CookieJar } from "tough-cookie";
import { orElse } from "../../../common/or-else.ts";
import type { Loose } from "./bundle.ts";

/** Version 5 takes a secure cookie from any URL, and sends it only over TLS. */
const OPTIONS = { allowSecureOnLocal: false, enforceSecureOriginOnStorage: false };

/** All other methods that take a URL call these two. */
class Jar extends CookieJar {
  override setCookie(cookie: unknown, url: unknown, options?: unknown, callback?: unknown): never {
    return super.setCookie(cookie as string, withKeptEscapes(url), options as never, callback as never) as never;
  }

  override getCookies(url: unknown, options?: unknown, callback?: unknown): never {
    return super.getCookies(withKeptEscapes(url), options as never, callback as never) as never;
  }
}

export function cookieJarOf(options: Loose | undefined): CookieJar {
  return new Jar(null, { ...OPTIONS, ...options });
}

/**
 * Version 6 decodes the path of a URL but not that of a cookie, so `Path=/caf%C3%A9` would match no request. This
 * returns a URL whose path it decodes to the one that version 5 compares.
 */
function withKeptEscapes(given: unknown): string {
  const text = String(given);
  if (!text.includes("%") && !/[^!-~]/.test(text)) return given as string;
  const url = URL.parse(typeof given === "string" ? orElse(() => decodeURI(text), text) : text);
  if (url === null) return given as string;
  return url.origin + url.pathname.replaceAll("%", "%25");
}
