// Validates the URL and the interval of a metrics push. Remote write and OTLP share these checks.

import { invalidConfig } from "../../common/errors.ts";

/** A push interval below one second is most likely a mistyped unit, because rates are computed over several pushes. */
export const MIN_INTERVAL_MS = 1000;

/** These hints are shown in the error about an invalid push URL. */
export interface UrlHints {
  readonly example: string;
  /** This hint explains how to authenticate without putting a user and password in the URL. */
  readonly login: string;
}

/** Parses the URL of a metrics receiver. `option` is the flag to name in errors. Throws CONFIG_INVALID. */
export function checkPushUrl(text: string, option: string, { example, login }: UrlHints): URL {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol)) {
    throw invalidConfig(
      `${option} ${JSON.stringify(withoutLogin(text))} is not an HTTP URL`,
      `for example: ${example}`,
    );
  }
  if (url.username !== "" || url.password !== "") {
    throw invalidConfig(`${option} contains a user or password, which would appear in process lists and logs`, login);
  }
  return url;
}

/** Throws CONFIG_INVALID if the push interval is shorter than one second. */
export function checkPushInterval(intervalMs: number, option: string): void {
  if (!(intervalMs >= MIN_INTERVAL_MS))
    throw invalidConfig(`${option} is below a second`, "choose 1s or more; the default is 5s");
}

/** Makes an invalid URL safe to print by hiding everything before an @, which may be a password. */
function withoutLogin(text: string): string {
  return text.replace(/^(\w+:)?(\/*)[^]*@/, "$1$2…@");
}
