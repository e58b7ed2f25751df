// Reads the arguments of a curl command.

import { refusal } from "./recorded.ts";

const SHORT: ReadonlyMap<string, string> = new Map(
  Object.entries({
    A: "user-agent",
    b: "cookie",
    c: "cookie-jar",
    d: "data",
    D: "dump-header",
    e: "referer",
    E: "cert",
    f: "fail",
    F: "form",
    g: "globoff",
    G: "get",
    H: "header",
    i: "include",
    I: "head",
    k: "insecure",
    L: "location",
    m: "max-time",
    N: "no-buffer",
    o: "output",
    O: "remote-name",
    s: "silent",
    S: "show-error",
    T: "upload-file",
    u: "user",
    v: "verbose",
    w: "write-out",
    x: "proxy",
    X: "request",
    "#": "progress-bar",
  }),
);

const words = (text: string): string[] => text.split(" ");

/** Options that can change what curl sends, but have no equivalent in a plan. Each takes a value. */
export const LEFT_OUT = words("connect-timeout retry retry-delay retry-max-time limit-rate");

/** curl's options that take a value. The last `words(…)` entry of both sets lists options that only affect output. */
const WITH_VALUE = new Set([
  ...words("url url-query request header user-agent referer cookie user oauth2-bearer max-time max-redirs"),
  ...words("data data-ascii data-raw data-binary data-urlencode json form form-string upload-file"),
  ...words("proxy cacert cert key resolve aws-sigv4"),
  ...LEFT_OUT,
  ...words("output write-out dump-header cookie-jar"),
]);
const WITHOUT_VALUE = new Set([
  ...words("get head location insecure compressed globoff basic digest http1.1 http2 http2-prior-knowledge"),
  ...words(
    "silent show-error verbose include fail fail-with-body remote-name no-buffer progress-bar no-progress-meter",
  ),
]);

export type CurlOptions = readonly (readonly [name: string, value: string])[];

/** Returns the options in order, by their long names. A URL becomes the option `url`. `place` prefixes errors. */
export function readOptions(args: readonly string[], place: string): CurlOptions {
  const options: [string, string][] = [];
  const rest = args.values();
  const add = (name: string, written: string, attached: string): boolean => {
    if (!WITH_VALUE.has(name) && !WITHOUT_VALUE.has(name))
      throw refusal(`${place}curl's option ${written} has no equivalent in a plan`, "Leave the option out.");
    const value = WITH_VALUE.has(name) ? attached || rest.next().value : "";
    if (value === undefined) throw refusal(`${place}${written} needs a value`, "Copy the whole command.");
    options.push([name, value]);
    return WITH_VALUE.has(name);
  };
  for (const word of rest) {
    if (word.startsWith("--")) add(word.slice(2), word.slice(0, 40), "");
    else if (!/^-./.test(word)) options.push(["url", word]);
    // Short options may be joined, and the first one that takes a value takes the rest of the word.
    else
      for (let i = 1; i < word.length; i++) if (add(SHORT.get(word[i]!) ?? "", `-${word[i]}`, word.slice(i + 1))) break;
  }
  return options;
}
