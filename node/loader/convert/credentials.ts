// Recognises the credentials of recorded requests by the names of their headers, cookies, parameters and fields.

import { percentDecoded } from "../../common/percent-decoded.ts";
import { basicLoginOf, cookiesIn } from "../../plan/credentials/headers.ts";
import { escapeComponent } from "../../plan/syntax/escape.ts";
import { isCredentialName, isPlainKey } from "../../plan/syntax/secrets.ts";
import { xmlDecoded } from "./encoded-search.ts";
import { isJson } from "./json-values.ts";
import { wordsOf } from "./names.ts";
import { valuesInBody } from "./sent-values.ts";

export interface Credential {
  readonly value: string;
  /** The name of its field, after which its secret is named. */
  readonly name: string;
  /** Says where the user finds it, as in "the header authorization of entry 3". */
  readonly place: string;
  readonly isPassword: boolean;
  /** The user of a login that is written as `user:password`. */
  readonly user?: string;
}

type Pair = readonly [name: string, value: string];

/** The texts of a request. `fields` are those that are not part of its `body`. */
export interface RequestTexts {
  readonly url: string;
  readonly headers: readonly Pair[];
  readonly fields: readonly Pair[];
  readonly body: string;
  readonly contentType: string;
}

const PASSWORD = /^(?:pass(?:phrase|code)?|pwd?|\w*passw(?:or)?d)\d*$/;
const IN_XML = /<(?:\w{1,40}:)?([\w.-]{1,100})(?:\s[^<>]{0,500})?(?<!\/)>(?:<!\[CDATA\[(.{1,1000}?)\]\]>|([^<]+))<\//g;
/** This matches an argument in GraphQL or an attribute in XML. */
const QUOTED = /\b(\w{1,100})(: ?|=)"((?:[^"\\]|\\.)+)"/g;
const PARAMETER = /[?&#]([^?&#=\s]{1,100})=([^&#\s]*)/g;
const USER_INFO = /:\/\/([^\s/?#:@]{0,200}):([^\s/?#]{1,500})@/g;
const SCHEME = /^([A-Za-z][\w-]*) +(\S.*)/s;
/** A value is searched for further fields down to this depth, as in JSON in a string of JSON in a form. */
const MAX_DEPTH = 4;

/** A field such as `show_password=true` or `reset_password_token` only speaks of a password. */
export function isPassword(name: string, value: string): boolean {
  const words = wordsOf(name);
  if (/^(?:true|false|on|off)$/i.test(value) || ["id", "token"].includes(words.at(-1)!)) return false;
  return words.some((word) => PASSWORD.test(word));
}

export function looksLikeToken(value: string): boolean {
  return /^[\w.~+/=-]{16,}$/.test(value) && /\d[a-z]+\d.*[a-z]|[a-z]\d+[a-z].*\d/i.test(value);
}

export function isCredentialField(name: string, value: string): boolean {
  if (value.trim() === "") return false;
  if (isPassword(name, value)) return true;
  if (!isCredentialName(name) || /^(?:true|false|on|off|null|undefined|\d{1,3})$/i.test(value)) return false;
  return !isPlainKey(name) || looksLikeToken(value);
}

/** `of` names the request, as in "entry 3". */
export function* credentialsOf(request: RequestTexts, of: string): Generator<Credential> {
  const { url, headers, fields, body, contentType } = request;
  yield* inText(url, `the URL of ${of}`, 0);
  for (const [name, value] of headers) {
    if (name.toLowerCase() === "cookie") yield* inCookies(value, of);
    else if (!/^(?::|sec-)/i.test(name)) yield* inField(name, value, `the headers of ${of}`, 0);
  }
  for (const [name, value] of fields) yield* inField(name, value, `the body of ${of}`, 0);
  const isForm = contentType.includes("x-www-form-urlencoded");
  if (isForm || contentType.startsWith("multipart/"))
    for (const { name, value } of valuesInBody(body, contentType, ""))
      yield* inField(name, value, `the body of ${of}`, 0);
  // curl calls every body a form, unless it is told otherwise.
  yield* inText(contentType === "" || contentType === "text/plain" ? asQuery(body) : body, `the body of ${of}`, 0);
}

const asQuery = (text: string): string => (/^[\w.%[\]-]+=\S*$/.test(text) ? `?${text}` : text);

/** An API that takes a key for the user has no password. */
export function* ofLogin(user: string, password: string, place: string): Generator<Credential> {
  if (password !== "")
    yield { value: password, name: "password", place: `the password in ${place}`, isPassword: true, user };
  else if (user !== "") yield { value: user, name: "api_key", place: `the user name in ${place}`, isPassword: false };
}

function* inCookies(header: string, of: string): Generator<Credential> {
  for (const [name, written] of cookiesIn(header)) {
    const decoded = percentDecoded(written);
    const place = `the cookies of ${of}`;
    // The plan can encode a decoded value again only if it does so in the same way.
    const values = escapeComponent(decoded) === written ? [decoded] : [written, decoded];
    for (const value of values) {
      yield* inField(name, value, place, 0);
      if (looksLikeToken(value)) yield { value, name, place: `the value of ${name} in ${place}`, isPassword: false };
    }
  }
}

function* inField(name: string, value: string, place: string, depth: number): Generator<Credential> {
  const [, scheme, rest] = SCHEME.exec(value) ?? [];
  const hasScheme = scheme !== undefined && (/authorization$/i.test(name) || /^Bearer \S{16,}$/.test(value));
  const login = hasScheme ? basicLoginOf(value) : null;
  const hasFields = isJson(value);
  if (login !== null) yield* ofLogin(login.user, login.password, `the Basic login in ${place}`);
  else if (hasScheme)
    yield { value: rest!, name: "token", place: `what follows "${scheme} " in ${place}`, isPassword: false };
  else if (isCredentialField(name, value) && (!hasFields || isPassword(name, value)))
    yield { value, name, place: `the value of ${name} in ${place}`, isPassword: isPassword(name, value) };
  else if (depth < MAX_DEPTH) yield* inText(asQuery(value), place, depth + 1);
}

function* inText(text: string, place: string, depth: number): Generator<Credential> {
  if (isJson(text)) {
    let previous = "";
    for (const { name, value, place: parent } of valuesInBody(text, "", "")) {
      // Some APIs name a password beside its value, as in {"password": {"value": …}} or {"type": "password", "value": …}.
      const label = name === "value" ? [parent, previous].find((each) => isPassword(each, value)) : undefined;
      yield* inField(label ?? name, value, place, depth);
      previous = /^(?:name|key|type)$/.test(name) ? value : "";
    }
    return;
  }
  for (const [, user, password] of text.matchAll(USER_INFO))
    yield* ofLogin(percentDecoded(user!), percentDecoded(password!), place);
  if (/^(?:https?:|[/?])/.test(text))
    for (const [, name, value] of text.matchAll(PARAMETER))
      yield* inField(percentDecoded(name!), percentDecoded(value!.replaceAll("+", " ")), place, depth);
  for (const [, name, data, value] of text.matchAll(IN_XML))
    yield* inField(name!, data ?? xmlDecoded(value!), place, depth);
  for (const [, name, separator, value] of text.matchAll(QUOTED))
    yield* inField(name!, separator === "=" ? xmlDecoded(value!) : value!.replace(/\\(["/\\])/g, "$1"), place, depth);
}
