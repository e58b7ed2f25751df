// Says which names are those of credentials, and masks the values that follow such a name in a text or a URL.

import { percentDecoded } from "../../common/percent-decoded.ts";

export const MASK = "***";

/** Matches the references to secrets in a setting, and captures their names. */
export const SECRET_REFERENCE = /\{\{\s*secret\.([\w.-]+)\s*\}\}/g;

/** These count as a credential only as a name's last word: `api_key` matches, but `monkey` and `key_size` do not. */
const LAST_WORD = /^(?:key|pass|pw|pwd|pin|sig|auth|jwt|bearer|session|sid|otp|totp|hmac|assertion|csrf|xsrf)$/;
/** These endings name a credential even if the words are run together, as in `accesstoken` or `JSESSIONID`. */
const ENDING =
  /(?:token|secret|signature|authorization|authentication|cookie|credentials?|pass(?:word|wd|phrase|code)|sess(?:ion)?id|(?:api|app|access|auth|client|license|private|secret|session|subscription)key(?:id)?|authcode|samlresponse)$/;
const ANY_WORD = /^(?:secret|password|passwd)$/;
/** Names that end in "key" or "token" but only select data and grant no access, so they are not masked. */
const HARMLESS = /(?:sort|partition|primary|foreign|row|cache|idempotency|public)key$|(?:page|next|continuation)token$/;

function wordsOf(name: string): string[] {
  return name
    .replace(/%([0-7][0-9a-f])/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
    .replace(/([a-z])([A-Z])/g, "$1 $2")
    .toLowerCase()
    .split(/[^a-z]+/)
    .filter((word) => word !== "");
}

/** Returns true if a parameter, header or JSON member with this name usually holds a credential. */
export function isCredentialName(name: string): boolean {
  const words = wordsOf(name);
  return endsInCredential(words) || (words.some((word) => ANY_WORD.test(word)) && !HARMLESS.test(words.join("")));
}

/** A name with one of these last words says which credential or whose it is, and holds none. */
const IDENTIFIES = /^(?:u?u?id|guid|name|host|address|hash|sha)$/;

/** Returns true if a credential's name is followed by other words, as in `TOKEN_ADMIN`. Only the value can then tell. */
export function beginsAsCredential(name: string): boolean {
  const words = wordsOf(name);
  return !IDENTIFIES.test(words.at(-1) ?? "") && words.some((_, i) => endsInCredential(words.slice(0, i)));
}

function endsInCredential(words: readonly string[]): boolean {
  const joined = words.join("");
  return !HARMLESS.test(joined) && (LAST_WORD.test(words.at(-1) ?? "") || ENDING.test(joined));
}

/** Unlike an `api_key`, a `key` or a `project_key` usually names an object. */
export function isPlainKey(name: string): boolean {
  const words = wordsOf(name);
  return words.at(-1) === "key" && !ENDING.test(words.join(""));
}

/** Returns true if the name alone is enough. A `session` may be a kind of session, and `SECRET_REGION` is a region. */
export function isSureName(name: string): boolean {
  return endsInCredential(wordsOf(name)) && !isPlainKey(name) && !/session$/i.test(name);
}

/** Matches what people write between separators: an abbreviation, a number, or words with a short number after them. */
const READABLE = /^(?:.{0,3}|\d{1,11}|(?:\p{Lu}{1,19}|\p{L}\p{Ll}{1,18}(?:\p{Lu}\p{Ll}{2,18})*)\d{0,4})$/u;

/** Returns false for texts such as `us-east-1`, `resetPassword` and the names of files. */
export function looksRandom(value: string): boolean {
  if (value.length < 8 || /\.[a-z]{2,4}$/.test(value)) return false;
  return !value.split(/[-_./:,\s]/).every((part) => READABLE.test(part));
}

/**
 * A name with one of these words, such as `ExpiredToken`, is an error code and not the name of a credential. Only the
 * name can tell, because `INVALID_TOKEN: too old` has the same form as `DB_PASSWORD: correct horse`.
 */
const FAILURE_WORD =
  /^(?:err|error|unable|cannot|no|not|bad|wrong|invalid|illegal|incorrect|malformed|missing|unknown|unsupported|expired|revoked|duplicate|failed)$/;
/** Matches a word that looks like a token. It has over 20 characters, or at least 6 including a digit. */
const LIKE_A_TOKEN = /\w{21}|(?=\w{0,20}\d)\w{6}/;

/** Returns true if the value is a credential. A sentence under an error name such as `ExpiredToken` is not. */
export function isCredential(name: string, value: string): boolean {
  if (!isCredentialName(name)) return false;
  const isSentence = /[a-z] [a-z]/i.test(value) && !LIKE_A_TOKEN.test(value);
  return !isSentence || !wordsOf(name).some((word) => FAILURE_WORD.test(word));
}

/** Matches a value that reveals no secret: an empty string, a boolean, or only template variables. */
const NO_SECRET = /^(?:true|false|(?:\{\{\s*\w[\w.-]*\s*\}\})*)$/;

/** Returns `MASK` if the value is a credential. Otherwise returns the value with any credentials inside it masked. */
export function maskValue(name: string, value: string): string {
  return isCredential(name, value) && !NO_SECRET.test(value) ? MASK : maskText(value);
}

const PARAMETER = /(^|[?&;#\s"])([\w.%[\]-]{1,100})=/g;
const IN_URL = /[^&]*/y;
const IN_TEXT = /(?:\{\{\s*\w[\w.-]*\s*\}\}|[^&\s"])*/y;
const USER_INFO = /(:\/\/)[^\s/?#@]{1,500}@/g;
const JSON_MEMBER = /("([\w.-]{1,100})"\s*:\s*")[^"]+/g;

/** Matches a password up to the last `@`, because people rarely escape it. Web URLs are left to the other rules. */
const PASSWORD_IN_URL = /((?<!\b(?:http|ws)s?):\/\/[^\s:/"']{0,200}:)(?!\d{1,5}[/?,])[^\s"]{1,500}@/gi;
/** Go's driver for MySQL takes `user:password@tcp(host)/name`, in which the protocol and the host are optional. */
const PASSWORD_IN_DSN = /(?<=\w:)(?!\/\/)[^\s"]{1,200}(?=@(?:tcp[46]?|unix)?[(/])/g;
/**
 * A password with a space or a double quote may also have an `@`, so it reaches to the last one in the next 100 characters. That
 * can hide the text before a mail address too, unless a port, a protocol or the end of a JSON string shows where the host is.
 */
const AFTER_FIRST_AT = String.raw`(?=@)(?:(?!:\/\/|@(?:[\w.-]+|\[[\w:]+\]):\d{1,5}(?![\w@])|@(?:tcp[46]?|unix)\(|"\s*[,:}\]]).){0,100}`;
const BEFORE_DSN_ADDRESS = String.raw`(?=@(?:(?:tcp[46]?|unix)?\(|\/))`;
const SPACED_IN_URL = new RegExp(
  String.raw`((?<!\b(?:http|ws)s?):\/\/[^\s:/"']{0,200}:)(?!\d{1,5}(?![\w@]))@{0,9}(?:(?!:\/\/)[^\n@]){1,500}${AFTER_FIRST_AT}@`,
  "gi",
);
const SPACED_IN_DSN = new RegExp(
  String.raw`(?<=\b[a-z_][\w.-]{0,99}:)(?!\/\/|\s)(?:(?!:\/\/)[^\n]){1,200}?${BEFORE_DSN_ADDRESS}${AFTER_FIRST_AT}${BEFORE_DSN_ADDRESS}`,
  "gi",
);
/** Matches the password in a list of settings, as in `host=db password=x`, `Server=db;Pwd=x` or a query string. */
const PASSWORD_SETTING =
  /\b((?:ssl)?password|pwd)(\s?=\s?)(?:'(?:[^'\\]|\\.){0,500}'|"(?!\s*[,}\]])[^"\n]{1,500}"|\{[^}]{0,500}\}|(?:\\[^"]|[^\s;&"']|["'](?=[^\s;&,}\])]))+)/gi;
const OTHER_SETTING =
  /\b(?:host|server|dbname|database|data source|sslmode)\s?=|:\d+,\w+=|\w(?<!\b(?:http|ws)s?):\/\//i;

function maskUserInfo(text: string): string {
  const inUrls = text.replace(SPACED_IN_URL, `$1${MASK}@`).replace(PASSWORD_IN_URL, `$1${MASK}@`);
  return inUrls.replace(SPACED_IN_DSN, MASK).replace(PASSWORD_IN_DSN, MASK);
}

/** Masks the passwords in the connection strings of databases and brokers, and leaves all other text as it is. */
export function maskConnectionStrings(text: string): string {
  const masked = text.includes("@") ? maskUserInfo(text) : text;
  return text.includes("=") && OTHER_SETTING.test(text) ? masked.replace(PASSWORD_SETTING, `$1$2${MASK}`) : masked;
}

/** Masks the credentials in a URL or URL template. A value ends only at the next `&`, because it may hold anything. */
export function maskUrl(url: string): string {
  return maskParameters(url, IN_URL);
}

/** Masks the credentials in URLs, `name=value` pairs and JSON members that are part of a longer text. */
export function maskText(text: string): string {
  return maskTextExcept(text);
}

function maskTextExcept(text: string, isKept?: IsKept): string {
  return maskParameters(text, IN_TEXT, isKept).replace(JSON_MEMBER, (whole, start, name) =>
    isCredential(name, whole.slice(start.length)) ? start + MASK : whole,
  );
}

/** Matches a JSON Web Token, which needs no name to be recognised. */
export const JWT = /\beyJ[\w-]{8,}(?:\.[\w-]*){0,4}/g;

/** Masks a tag's value. It is the user's own text, so only URLs, connection strings and JSON Web Tokens are searched. */
export function maskName(name: string): string {
  const text = name.includes("eyJ") ? name.replace(JWT, (token) => (token.includes(".") ? MASK : token)) : name;
  // The patterns are slow, and without these characters they find nothing.
  if (!text.includes("=") && !text.includes("@")) return text;
  if (/^(?:[A-Z]+ )?(?:\/|\w+:\/\/)/.test(text)) return maskParameters(text, IN_URL, namesObject);
  return text.includes("://") ? maskTextExcept(text, namesObject) : maskConnectionStrings(text);
}

type IsKept = (name: string, value: string) => boolean;

/** Masking these would merge the results of `/search?key=a` and `/search?key=b`. */
const namesObject: IsKept = (name, value) => isPlainKey(name) && !looksRandom(percentDecoded(value));

/** Masks the credentials in the step or check name of a selector, such as `http_reqs{name:GET /?key=…}`. */
export function maskSelector(selector: string): string {
  return selector.replace(
    /((?:name|check)["']?\s*:)(.*?)(?=,\s*scenario\s*:|\}\s*$|$)/gs,
    (_, tag, name) => tag + maskUrl(name),
  );
}

/** `value` is a sticky pattern that matches the value of a parameter. */
function maskParameters(given: string, value: RegExp, isKept?: IsKept): string {
  const text = maskConnectionStrings(given);
  let masked = "";
  let at = 0;
  for (const match of text.matchAll(PARAMETER)) {
    if (match.index < at || !isCredentialName(match[2]!)) continue;
    const start = (value.lastIndex = match.index + match[0].length);
    const secret = value.exec(text)![0];
    if (NO_SECRET.test(secret) || isKept?.(match[2]!, secret)) continue;
    masked += text.slice(at, start) + MASK;
    at = start + secret.length;
  }
  return (masked + text.slice(at)).replace(USER_INFO, `$1${MASK}@`);
}
