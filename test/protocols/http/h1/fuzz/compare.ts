// Lists the cases in which the built-in client may differ from undici, each with its reason. Any other difference is a
// bug in one of the two.

import { isDeepStrictEqual } from "node:util";
import { HeadCache } from "../../../../../node/protocols/http/h1/head-cache.ts";
import type { ParseError } from "../../../../../node/protocols/http/h1/head.ts";
import { ResponseParser } from "../../../../../node/protocols/http/h1/parser.ts";
import { Oracle } from "./oracle.ts";
import { ours } from "./ours.ts";
import type { FuzzCase, Outcome } from "./outcome.ts";
import { tidied } from "./tidy.ts";

type Theirs = ReturnType<Oracle["evaluate"]>;

interface Case {
  readonly text: string;
  readonly method: string;
  readonly theirs: Theirs;
  readonly our: Outcome;
  readonly parseError: ParseError | null;
}

/**
 * Lists what the built-in client rejects and undici accepts, as a pattern and a reason per parse error. undici may
 * still fail on such input, with another kind of error.
 */
const STRICTER: Partial<Record<ParseError, readonly [looks: RegExp, why: string]>> = {
  version: [
    /(?:^|\n)[\r\n]*HTTP\/(?!1\.[01] )/,
    "we accept only versions 1.0 and 1.1; undici also accepts 0.9 and 2.0",
  ],
  "status line": [
    /(?:^|\n)[\r\n]+HTTP|(?:^|\n)HTTP\/\d\.\d (?:0|\d{3} [^\r]*\x00)|^[\r\n]/,
    "we reject an empty line before the status line, NUL in the reason, and a status below 100",
  ],
  "line end": [/\r(?!\n)/, "a bare CR does not end a line"],
  "transfer-encoding": [
    /transfer-encoding|HTTP\/1\.0/i,
    "we offer no coding but chunked, and HTTP/1.0 has none (RFC 9112, 6.1)",
  ],
  "framing twice": [/transfer-encoding:[^]*transfer-encoding:/i, "a response with two framing headers is malformed"],
  "framing in trailer": [
    /\n0[^]*(?:transfer-encoding|content-length):/i,
    "trailers must not contain framing headers (RFC 9110, 6.5.1)",
  ],
  "content-length": [/content-length:\s*\d{16,}/i, "lengths are exact integers, below 2^53"],
  "chunk size": [/\n[0-9a-f]{14,}/i, "chunk sizes have at most 16 digits and are below 2^53"],
  "chunk extension": [
    /\n[0-9a-f]+;/i,
    "chunk extensions must be short and follow RFC 9112, 7.1.1, without empty names or values",
  ],
  "switching protocols": [/ 101[ \r]/, "the client did not request an upgrade"],
  "head too long": [
    /^[^]{60000}/,
    "interim responses count towards the size limit; undici counts only names and values",
  ],
};

/** Lists all other known differences, each with its reason and a predicate that recognises it. */
const OTHERWISE: readonly (readonly [why: string, applies: (each: Case) => boolean])[] = [
  [
    "an unsolicited 100 response is skipped (RFC 9110, 15.2); undici fails on it",
    ({ text, theirs }) => theirs.message === "bad response" && /HTTP\/\d\.\d 100/.test(text),
  ],
  [
    "a second framing header is rejected at its name; undici waits for the value, which never arrived",
    ({ our, theirs, parseError }) =>
      parseError === "framing twice" && our.error === "protocol" && theirs.message === "other side closed",
  ],
  [
    "a repeated length is compared once it is complete; undici rejects it at its first digit",
    ({ text, our, theirs }) =>
      our.error === "reset" &&
      theirs.message.includes("Duplicate Content-Length") &&
      /content-length:[\t ]*\d+$/i.test(text),
  ],
  [
    "a response that announces an oversized body is rejected at once",
    ({ text, our, theirs }) =>
      our.error === "generator" && theirs.error !== null && /content-length:[\t ]*\d{8,}/i.test(text),
  ],
  [
    "an empty length is rejected at the end of its line; undici waits for the end of the headers, which never arrived",
    ({ text, parseError, theirs }) =>
      parseError === "content-length" &&
      theirs.message === "other side closed" &&
      /content-length:[\t ]*\r[^\r]*$/i.test(text),
  ],
  [
    "a chunk extension is validated at the end of its line; undici validates each byte",
    ({ text, our, theirs }) =>
      our.error === "reset" && theirs.message.includes("chunk extensions") && /\n[0-9a-f]+;[^\r]*$/i.test(text),
  ],
  [
    "a truncated response is of kind reset with any framing; undici's kind depends on the framing",
    ({ our, theirs }) =>
      our.error === "reset" && theirs.error === "protocol" && /content-length header|EOF/.test(theirs.message),
  ],
  [
    "whitespace after a length is ignored; undici reads a space as a digit and rejects a tab",
    ({ text, theirs }) => /content-length/i.test(theirs.message) && /content-length:[\t ]*\d+[\t ]+\r/i.test(text),
  ],
  [
    "a tab after `chunked` is whitespace (RFC 9110, 5.6.3); undici reads it as another coding",
    ({ text }) => /transfer-encoding:[\t ]*chunked[\t ]*\t[\t ]*\r/i.test(text),
  ],
  [
    "any data after a complete response closes the connection, even an empty line",
    ({ our, theirs }) => same(our, theirs) && theirs.kept && !our.kept,
  ],
  [
    "undici stops using a connection two seconds before `keep-alive: timeout=…` expires; we stop at most one second before",
    ({ our, theirs, text }) => same(our, theirs) && our.kept && /keep-alive:[^\r]*timeout=0*[12]\D/i.test(text),
  ],
  [
    "the connection is reused after HEAD, and `proxy-connection` is ignored",
    ({ our, theirs, method, text }) =>
      same(our, theirs) && our.kept && (method === "HEAD" || /proxy-connection:/i.test(text)),
  ],
  [
    "the connection is reused after a 304 with a length, which announces no body (RFC 9110, 8.6); undici closes it",
    ({ our, theirs, text }) => same(our, theirs) && our.kept && our.status === 304 && /content-length:/i.test(text),
  ],
];

function same(our: Outcome, theirs: Outcome): boolean {
  return (
    our.error === theirs.error && our.status === theirs.status && our.head === theirs.head && our.body === theirs.body
  );
}

/** Runs only the built-in parser on the input and returns its parse error, if any. */
function parseErrorOf({ method, pieces }: FuzzCase): ParseError | null {
  const parser = new ResponseParser(new HeadCache());
  parser.begin({ onHead: () => true, onData: () => true }, method, false);
  for (const piece of pieces) if (!parser.isEnd && parser.parseError === null) parser.parse(piece, 0, piece.length);
  return parser.parseError;
}

/**
 * Returns null if both clients agree, or the known reason why they differ. Throws if they differ for no known reason.
 */
export function compare(oracle: Oracle, conversation: FuzzCase): string | null {
  const theirs = oracle.evaluate(conversation);
  const our = ours(conversation);
  if (same(our, theirs) && our.kept === theirs.kept) return null;
  const { method, pieces } = conversation;
  const text = Buffer.concat(pieces).toString("latin1");
  const parseError = parseErrorOf(conversation);
  const [pattern, why] = (parseError === null ? undefined : STRICTER[parseError]) ?? [];
  if (our.error === "protocol" && why !== undefined && pattern!.test(text)) return why;
  const each = { text, method, theirs, our, parseError };
  const reason = OTHERWISE.find(([, applies]) => applies(each));
  if (reason !== undefined) return reason[0];
  const tidy = { method, pieces: [Buffer.from(tidied(text), "latin1")] };
  // A tolerated flaw must not change the outcome, and undici must agree about the response without it.
  if (tidied(text) !== text && isDeepStrictEqual({ ...ours(tidy), head: "" }, { ...our, head: "" })) {
    compare(oracle, tidy);
    return "we tolerate the flaws that curl accepts and that cannot change where a response ends";
  }
  const splitPoints = pieces.map((piece) => piece.length).join("+");
  throw new Error(
    `${method} ${JSON.stringify(text)} in pieces of ${splitPoints}: ${JSON.stringify({ theirs, our, parseError })}`,
  );
}
