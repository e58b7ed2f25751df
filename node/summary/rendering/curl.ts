// Writes the curl command that repeats a recorded request, for any POSIX shell, and says what it cannot repeat.

import type { FailureReport, RecordedExchange, RecordedMessage } from "../../common/exchange-schema.ts";
import { printable } from "../../common/printable.ts";
import { shellWord } from "../../common/shell-word.ts";
import type { Example } from "../../core/summary-type.ts";
import { MASK } from "../../plan/syntax/secrets.ts";
import { originText } from "../examples.ts";
import { bodyGapText, exchangeOf, headerOf, HEADERS_CUT, httpUrlOf } from "../exchanges.ts";
import { examplesIn } from "../failure-report.ts";

export interface Curl {
  /** It is null if curl cannot send the request at all. */
  readonly command: string | null;
  /** Each note says how the command differs from the recorded request, or why there is none. */
  readonly notes: readonly string[];
}

/** The form of a method or a header's name. It has no "@", with which curl would read a file. */
const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/;
/** These describe the connection or the encoding of the original body, so curl must choose them itself. */
const SET_BY_CURL = new Set(["content-length", "content-encoding", "transfer-encoding"]);
const ASCII = /^[ -~]*$/;

const utf8 = (text: string): number[] => [...new TextEncoder().encode(text)];

/** Returns a command that prints these bytes. Its own text is printable ASCII, so it can be copied from a terminal. */
function printfOf(bytes: readonly number[]): string {
  const characters = bytes.map((byte) => {
    const character = String.fromCharCode(byte);
    if (character === "\n") return "\\n";
    // An interactive shell may expand "!" within double quotes.
    return ASCII.test(character) && !"\\'!".includes(character) ? character : `\\0${byte.toString(8).padStart(3, "0")}`;
  });
  return `printf %b '${characters.join("")}'`;
}

/** A header's characters stand for one byte each, unless some of them are beyond Latin-1. */
function headerWord(line: string): string {
  if (ASCII.test(line)) return shellWord(line);
  const codes = Array.from(line, (character) => character.codePointAt(0)!);
  return `"$(${printfOf(codes.every((code) => code < 256) ? codes : utf8(line))})"`;
}

function isSendable([name, value]: readonly [string, string]): boolean {
  return TOKEN.test(name) && !["\r", "\n", "\0"].some((character) => value.includes(character));
}

function headerOptions(request: RecordedMessage, url: string, hasBody: boolean): string[] {
  const isUsual = ([name, value]: [string, string]): boolean =>
    name.toLowerCase() === "host"
      ? value === URL.parse(url)?.host
      : SET_BY_CURL.has(name.toLowerCase()) && (hasBody || value !== "0");
  const sent = request.headers.filter((header) => isSendable(header) && !isUsual(header));
  // To curl, "name;" is a header without a value, and "name:" removes a header that it would add.
  const lines = sent.map(([name, value]) => (value.trim() === "" ? `${name};` : `${name}: ${value}`));
  const added = ["user-agent", "accept", ...(hasBody ? ["content-type"] : [])];
  const removed = added.filter((name) => headerOf(request, name) === undefined).map((name) => `${name}:`);
  return [...lines, ...removed].map((line) => `-H ${headerWord(line)}`);
}

function startOptions(method: string, url: string, { request, httpVersion }: RecordedExchange, hasBody: boolean) {
  const http2 = /^https/i.test(url) ? "--http2" : "--http2-prior-knowledge";
  return [
    method === "HEAD" ? "--head" : "-i",
    ...(method === "HEAD" || (method === "GET" && !hasBody) ? [] : [`-X ${shellWord(method)}`]),
    ...(httpVersion?.startsWith("HTTP/2") ? [http2] : httpVersion === "HTTP/1.1" ? ["--http1.1"] : []),
    ...(headerOf(request, "accept-encoding") === undefined ? [] : ["--compressed"]),
    ...(/[[\]{}]/.test(url) ? ["--globoff"] : []),
    ...(/\/(\.|%2e)/i.test(url) ? ["--path-as-is"] : []),
  ];
}

function notesOn(method: string, url: string, request: RecordedMessage): string[] {
  const { headers, areHeadersCut, body } = request;
  const masked = [
    ...(url.includes(MASK) ? ["the URL"] : []),
    ...headers.filter(([, value]) => value.includes(MASK)).map(([name]) => `the header ${name}`),
    ...(body?.text?.includes(MASK) ? ["the body"] : []),
  ];
  const unsendable = headers.filter((header) => !header[0].startsWith(":") && !isSendable(header));
  const gap = body && bodyGapText(body);
  const notes = [
    masked.length > 0 && `credentials are masked, so replace ${MASK} in ${masked.join(", ")}`,
    url.endsWith("…") && "only the start of the URL was recorded",
    areHeadersCut && HEADERS_CUT,
    ...unsendable.map(([name]) => `curl cannot send the header ${name}`),
    gap && `${gap}, so the command sends ${body.text ? "only that" : "none"}`,
    body?.text?.includes("\ufffd") && "the body may have had bytes that are not UTF-8, which were replaced",
    body?.text && headerOf(request, "content-encoding") && "the body is sent without its compression",
    body?.text && method === "HEAD" && "curl sends no body with HEAD",
  ];
  return notes.filter((note) => typeof note === "string" && note !== "") as string[];
}

function whyNoCommand(example: Example, exchange: RecordedExchange | undefined): string {
  if (exchange === undefined)
    return example.url === undefined ? "this failure has no request" : "its headers and body were not recorded";
  return exchange.protocol === "http"
    ? "its method or URL is not that of an HTTP request"
    : `its protocol is ${exchange.protocol}`;
}

export function curlOf(example: Example, exchange: RecordedExchange | undefined): Curl {
  const [url, method = ""] = [httpUrlOf(example, exchange), example.method];
  if (exchange === undefined || url === null || !TOKEN.test(method))
    return { command: null, notes: [`curl cannot repeat this, because ${whyNoCommand(example, exchange)}`] };
  const body = method === "HEAD" ? "" : (exchange.request.body?.text ?? "");
  // An argument cannot hold a NUL, and a terminal would act on other control characters, so such a body is piped.
  const isPiped = printable(body) !== body;
  const encoded = url.toWellFormed().replace(/[^!-~]+/gu, encodeURIComponent);
  const lines = [
    ["curl", ...startOptions(method, url, exchange, body !== ""), shellWord(encoded)].join(" "),
    ...headerOptions(exchange.request, url, body !== ""),
    ...(body === "" ? [] : [isPiped ? "--data-binary @-" : `--data-raw ${shellWord(body)}`]),
  ];
  const command = `${isPiped ? `${printfOf(utf8(body))} |\n` : ""}${lines.join(" \\\n  ")}`;
  return { command, notes: notesOn(method, url, exchange.request) };
}

/** An interactive zsh runs a comment as a command, so a comment has no character that could start another. */
function commentOf(text: string): string {
  return `# ${printable(text)
    .replace(/[$`\\;|&<>(){}!'"]/g, " ")
    .replace(/ +/g, " ")}`.trimEnd();
}

/** Returns a shell script with one command for each example. */
export function curlScript(report: FailureReport): string {
  const blocks = examplesIn(report).map(([example, label]) => {
    const { command, notes } = curlOf(example, exchangeOf(example, report.exchanges));
    const comments = [label, originText(example), ...notes.map((note) => `note: ${note}`)].map(commentOf);
    return `${[...comments, ...(command === null ? [] : [command])].join("\n")}\n`;
  });
  return blocks.join("\n");
}
