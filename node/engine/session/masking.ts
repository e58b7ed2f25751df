// Masks credentials in a target's response: anything that looks like a credential, and any that the request sent.

import { isCredential, isCredentialName, MASK, maskText } from "../../plan/syntax/secrets.ts";
import type { PreparedRequest } from "../../protocols/contract/driver.ts";
import { startOf } from "../../protocols/contract/request-body.ts";
import { maskEchoes, MIN_PREFIX_CHARS, spellingsOf } from "../recording/secret-mask.ts";
import { withCredentials } from "./observer.ts";

/** Shorter values are masked only where they follow their name, since they would also match ordinary words. */
const MIN_SECRET_CHARS = 4;
/** Only this much of a request's body is searched for credentials, which bounds the time that masking takes. */
const MAX_SEARCHED_CHARS = 65_536;

const JWT = /\beyJ[\w-]{8,}(?:\.[\w-]*){0,4}/g;
/** Matches a token after "Bearer" or "Basic", but not a short plain word as in "Bearer token is missing". */
const AFTER_SCHEME = /\b(Bearer|Basic)(\s+|%20)(?![a-z]{1,15}(?:[^\w.~+/-]|\.?$|\.\s))[\w.~+/-]{6,}=*/gi;
/** Matches a quoted key and its colon in JSON, or in the similar text that Python and JavaScript print. */
const MEMBER = /(\\?["'])([\w.-]{1,100})\1\s*:\s*/g;
/** Matches a string (even an escaped one inside a string), a number, or a list of these. The text may be truncated. */
const VALUE = /\\"(?:(?!\\").)*(?:\\")?|"(?:[^"\\]|\\.?)*"?|'(?:[^'\\]|\\.?)*'?|-?\d[\d.]*|\[[^\]{]*(?:\]|$)/sy;
const HEADER_LINE = /^([\w-]{1,100})(:[ \t]*)(\S.*)$/gm;
const XML_ELEMENT = /<((?:[\w-]{1,50}:)?([\w-]{1,100}))((?:\s[^<>]{0,200})?)>([^<]+)/g;

export function maskCredentials(text: string, request: PreparedRequest | null): string {
  const secrets = request === null ? [] : secretsOf(request);
  return maskText(maskMembers(maskEchoes(text, secrets)))
    .replace(JWT, MASK)
    .replace(AFTER_SCHEME, `$1$2${MASK}`)
    .replace(HEADER_LINE, (line, name, colon, value) => (isCredential(name, value) ? name + colon + MASK : line))
    .replace(XML_ELEMENT, (all, tag, name, rest, value) =>
      isCredential(name, value) ? `<${tag}${rest}>${MASK}` : all,
    );
}

/** Yields the start and the text of each value whose member is named like a credential. */
function* credentialMembers(text: string): Generator<readonly [at: number, value: string]> {
  let end = 0;
  for (const match of text.matchAll(MEMBER)) {
    if (match.index < end || !isCredentialName(match[2]!)) continue;
    const at = (VALUE.lastIndex = match.index + match[0].length);
    const value = VALUE.exec(text)?.[0];
    if (value === undefined || !isCredential(match[2]!, value)) continue;
    end = at + value.length;
    // Skip empty values, and lists of sentences, which are validation errors about the field rather than its value.
    if (value !== '""' && !/^\[\s*(?:\]|"[^"]* [^"]* )/.test(value)) yield [at, value];
  }
}

function maskMembers(text: string): string {
  let masked = "";
  let end = 0;
  for (const [at, value] of credentialMembers(text)) {
    const quote = /^(?:\\"|')/.exec(value)?.[0] ?? '"';
    masked += text.slice(end, at) + quote + MASK + quote;
    end = at + value.length;
  }
  return masked + text.slice(end);
}

/** Returns the credentials of a request in every encoding that a target may echo, the longest first. */
function secretsOf(request: PreparedRequest): string[] {
  const { headers, path, message } = withCredentials(request);
  const body =
    typeof request.body === "string"
      ? request.body.slice(0, MAX_SEARCHED_CHARS)
      : startOf(request.body, MAX_SEARCHED_CHARS).toString();
  const values = [message?.mqtt?.password ?? "", ...parameterSecrets(path), ...parameterSecrets(body)];
  for (let i = 0; i < headers.length; i += 2)
    if (isCredentialName(headers[i]!)) values.push(...headerSecrets(headers[i]!.toLowerCase(), headers[i + 1]!));
  for (const [, value] of credentialMembers(body)) values.push(unquoted(value));
  return spellingsOf(
    values.filter((value) => value.length >= MIN_SECRET_CHARS && value !== "true" && value !== "false"),
  );
}

function parameterSecrets(text: string): string[] {
  return [...text.matchAll(/(?:^|[?&;])([\w.%[\]-]{1,100})=([^&]*)/g)].flatMap(([, name, value]) =>
    isCredentialName(name!) ? [value!, new URLSearchParams(`v=${value}`).get("v")!] : [],
  );
}

function headerSecrets(name: string, value: string): string[] {
  // Short cookies are assumed to be settings, such as a language, unless they are named like a credential.
  if (name === "cookie")
    return [...value.matchAll(/([^=;\s]+)="?([^;"]*)/g)].flatMap(([, key, text]) =>
      isCredentialName(key!) || text!.length >= MIN_PREFIX_CHARS ? [text!] : [],
    );
  const [, scheme, token] = /^([A-Za-z][\w-]*) +(.+)$/.exec(value) ?? [];
  if (token === undefined || !name.endsWith("authorization")) return [value];
  if (scheme!.toLowerCase() !== "basic") return [token];
  const pair = Buffer.from(token, "base64").toString();
  return [token, pair.slice(pair.indexOf(":") + 1)];
}

function unquoted(value: string): string {
  try {
    return String(JSON.parse(value));
  } catch {
    return value.replace(/^\\?["']|\\?["']$/g, "");
  }
}
