// Masks what looks like a credential in a text from outside, such as a response, without knowing any value.

import { isCredential, isCredentialName, JWT, MASK, maskText } from "../syntax/secrets.ts";

/** Matches a token after "Bearer" or "Basic", but not a short plain word as in "Bearer token is missing". */
const AFTER_SCHEME = /\b(Bearer|Basic)(\s+|%20)(?![a-z]{1,15}(?:[^\w.~+/-]|\.?$|\.\s))[\w.~+/-]{6,}=*/gi;
/** Matches a quoted key and its colon in JSON, or in the similar text that Python and JavaScript print. */
const MEMBER = /(\\?["'])([\w.-]{1,100})\1\s*:\s*/g;
/** Matches a string (even an escaped one inside a string), a number, or a list of these. The text may be truncated. */
const VALUE = /\\"(?:(?!\\").)*(?:\\")?|"(?:[^"\\]|\\.?)*"?|'(?:[^'\\]|\\.?)*'?|-?\d[\d.]*|\[[^\]{]*(?:\]|$)/sy;
const HEADER_LINE = /^([\w-]{1,100})(:[ \t]*)(\S.*)$/gm;
const XML_ELEMENT = /<((?:[\w-]{1,50}:)?([\w-]{1,100}))((?:\s[^<>]{0,200})?)>([^<]+)/g;
/** Matches a name without quotes and a text in quotes, as in a page's script, an attribute or a GraphQL query in JSON. */
const ASSIGNMENT = /(?<![\w$"'.-])([\w$.-]{1,100})([ \t]{0,9}[:=][ \t]{0,9})(\\?["'])((?:(?!\3)[^\n])+)/g;
/** Matches an object of JSON that has a name and a value as two members. */
const PAIR = /("(?:name|key)"\s{0,9}:\s{0,9}"([\w.-]{1,100})"\s{0,9},\s{0,99}"value"\s{0,9}:\s{0,9}")(?:[^"\\]|\\.)+/gi;
/** Matches a form's field or a `meta` element, which have their name and their value in two attributes. */
const NAMED_ELEMENT = /<(?:input|meta)\s[^<>]*/gi;
const NAME_ATTRIBUTE = /\sname\s*=\s*["']?([^\s"']{1,100})/i;
const VALUE_ATTRIBUTE = /(\s(?:value|content)\s*=\s*["']?)[^\s"']+/i;
/** Matches a part of a multipart body up to the next boundary. */
const FORM_PART = /(form-data; name="([^"\r\n]{1,100})"[^\r\n]*(?:\r\n[^\r\n]+){0,5}\r\n\r\n)((?:(?!\r\n--)[^])+)/gi;

export function maskShapes(text: string): string {
  return maskText(maskMembers(maskMarkup(text)))
    .replace(JWT, MASK)
    .replace(AFTER_SCHEME, `$1$2${MASK}`)
    .replace(HEADER_LINE, (line, name, colon, value) => (isCredential(name, value) ? name + colon + MASK : line))
    .replace(XML_ELEMENT, (all, tag, name, rest, value) =>
      isCredential(name, value) ? `<${tag}${rest}>${MASK}` : all,
    );
}

/** Yields the start and the text of each value whose member is named like a credential. */
export function* credentialMembers(text: string): Generator<readonly [at: number, value: string]> {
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

function maskMarkup(text: string): string {
  return text
    .replace(ASSIGNMENT, (all, name, sign, quote, value) =>
      isCredential(name, value) ? name + sign + quote + MASK : all,
    )
    .replace(NAMED_ELEMENT, (tag) =>
      isCredentialName(NAME_ATTRIBUTE.exec(tag)?.[1] ?? "") ? tag.replace(VALUE_ATTRIBUTE, `$1${MASK}`) : tag,
    )
    .replace(PAIR, (all, head, name) => (isCredentialName(name) ? head + MASK : all))
    .replace(FORM_PART, (all, head, name) => (isCredentialName(name) ? head + MASK : all));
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
