// Masks credentials in a target's response: those of the run, those that the request sent, and whatever looks like one.

import { formsOf, maskEchoes, spellingsOf } from "../../plan/credentials/mask.ts";
import { credentialMembers, maskShapes } from "../../plan/credentials/shapes.ts";
import { isCommon, partsOf } from "../../plan/credentials/values.ts";
import { isCredentialName } from "../../plan/syntax/secrets.ts";
import type { PreparedRequest } from "../../protocols/contract/driver.ts";
import { startOf } from "../../protocols/contract/request-body.ts";
import { withCredentials } from "./observer.ts";

/** Shorter values are masked only where they follow their name, since they would also match ordinary words. */
const MIN_SECRET_CHARS = 4;
/** Only this much of a request's body is searched for credentials, which bounds the time that masking takes. */
const MAX_SEARCHED_CHARS = 65_536;

/** `Credentials.mask`, which masks the credentials that are known to the run. */
export type RunMask = (text: string, request: PreparedRequest | null) => string;

/** Call this for any text from outside before it is recorded, and before it is cut short. */
export function maskCredentials(text: string, request: PreparedRequest | null, mask?: RunMask): string {
  return maskerFor(request, mask)(text);
}

/** Returns `maskCredentials` for several texts of one request. */
export function maskerFor(request: PreparedRequest | null, mask?: RunMask): (text: string) => string {
  const secrets = request === null ? [] : secretsOf(request);
  return (text) => maskShapes(maskEchoes(mask?.(text, request) ?? text, secrets));
}

/** Returns the credentials of a request in every encoding that a target may echo. */
function secretsOf(request: PreparedRequest): string[] {
  const { headers, path, message } = withCredentials(request);
  const body =
    typeof request.body === "string"
      ? request.body.slice(0, MAX_SEARCHED_CHARS)
      : startOf(request.body, MAX_SEARCHED_CHARS).toString();
  const values = [message?.mqtt?.password ?? "", ...parameterSecrets(path), ...parameterSecrets(body)];
  for (let i = 0; i < headers.length; i += 2)
    if (isCredentialName(headers[i]!)) values.push(...partsOf(headers[i]!, headers[i + 1]!));
  for (const [, value] of credentialMembers(body)) values.push(unquoted(value));
  const sent = values.filter((value) => value.length >= MIN_SECRET_CHARS && value !== "true" && value !== "false");
  const encoded = formsOf(sent.filter((value) => !isCommon(value))).filter((form) => !isCommon(form));
  return [...new Set([...spellingsOf(sent), ...encoded])];
}

function parameterSecrets(text: string): string[] {
  return [...text.matchAll(/(?:^|[?&;])([\w.%[\]-]{1,100})=([^&]*)/g)].flatMap(([, name, value]) =>
    isCredentialName(name!) ? [value!, new URLSearchParams(`v=${value}`).get("v")!] : [],
  );
}

function unquoted(value: string): string {
  try {
    return String(JSON.parse(value));
  } catch {
    return value.replace(/^\\?["']|\\?["']$/g, "");
  }
}
