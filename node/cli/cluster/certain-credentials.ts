// Narrows the credentials down to those that are certain. Masking too much costs little, but `job` refuses the whole test.

import { credentialsIn, isCommon } from "../../plan/credentials/values.ts";
import { isCredentialName, JWT, looksRandom } from "../../plan/syntax/secrets.ts";

/** A setting with such a name often chooses a way to log in, as in `AUTH=basic` or `credentials: "same-origin"`. */
const NAME_OF_A_MODE = /(?:auth|authentication|credentials?|cookie|signature|sig|assertion|[cx]srf|jwt|hmac|otp)$/i;
const NAME_OF_A_PASSWORD = /(?:pass(?:word|wd|phrase)|pwd)\d*$/i;
/** Matches what only speaks of a credential: a label, a selector, a path into JSON or a regular expression. */
const ABOUT_ONE = /^\D*(?:pass|token|secret)\D*$|^\$[.[]|^\(/i;
const ONE_WORD = /^(?!string$|pwd?$)[\p{L}\d]\S{3,}$/iu;
const SWITCH = /^(?:\d{1,3}|yes|no)$/i;
/** Matches `${…}`, `{{ … }}`, and the `{…}` of Python's formats. */
const PLACEHOLDER = /\$?\{+[^{}"]*\}+/g;

const STRING = /(["'`])((?:\\.|(?!\1)[^\\\n]){0,5000})\1/g;
const NAME = String.raw`([\w.-]{1,100})["'\]]{0,2}`;
/** Each matches before a string, and captures a name of its value. */
const NAMES_BEFORE = [
  // password: "…", TOKEN = "…" and __ENV.TOKEN || "…"
  String.raw`${NAME}\s*(?::|=|\|\||\?\?)`,
  // TOKEN: string = "…"
  String.raw`${NAME}\s*:\s*\w+\s*=`,
  // password = __ENV.ADMIN || "…"
  String.raw`${NAME}\s*[:=]\s*[\w.[\]"']{1,100}\s*(?:\|\||\?\?)`,
  // os.getenv("TOKEN", "…")
  String.raw`(?:getenv|environ\.get)\(\s*["']${NAME}\s*,`,
].map((before) => new RegExp(String.raw`(?<=${before}\s*[bfr]?)`, "y"));
const URL_IN_TEXT = /[\w+]{2,20}:\/\/[^\s"'`<]{1,2000}/g;

/** Use this for a variable, a header or a cell of a table, whose name the user has chosen for its value. */
export function certainInSetting(name: string, value: string): string[] {
  const found = credentialsIn(name, value);
  if (!found.includes(value)) return found;
  return SWITCH.test(value) || (NAME_OF_A_MODE.test(name) && !isLikeToken(value) && !value.includes(":")) ? [] : found;
}

/** Use this for a value in code or in a document, where a name such as `token` may also stand before a field's name. */
export function certainInText(name: string, value: string): string[] {
  const isPassword = NAME_OF_A_PASSWORD.test(name);
  return credentialsIn(name, value.replace(PLACEHOLDER, "{{x}}")).filter((each) => {
    if (ABOUT_ONE.test(each)) return false;
    if (each !== value) return isCredentialName(name) ? isLikeToken(each) : !isCommon(each);
    return NAME_OF_A_MODE.test(name) ? looksRandom(each) : isLikeToken(each) || (isPassword && ONE_WORD.test(each));
  });
}

function isLikeToken(value: string): boolean {
  return !/\s/.test(value) && (looksRandom(value) || (/\d\d/.test(value) && !isCommon(value)));
}

export function hasCredentialInCode(text: string): boolean {
  const inString = ({ index, 2: value }: RegExpExecArray): boolean => {
    const names = NAMES_BEFORE.flatMap((pattern) => {
      pattern.lastIndex = index;
      return pattern.exec(text)?.[1] ?? [];
    });
    return ["", ...names].some((name) => certainInText(name, value!).length > 0);
  };
  return (
    text.matchAll(STRING).some(inString) ||
    text.matchAll(URL_IN_TEXT).some(([url]) => certainInText("", url).length > 0) ||
    text.matchAll(JWT).some(([token]) => token.includes("."))
  );
}
