// Finds the values in a recorded response that a later request may use, each with the capture that would get it.

import { isTag } from "../../bodies/html-nodes.ts";
import { HtmlPage } from "../../bodies/html-page.ts";
import { percentDecoded } from "../../common/percent-decoded.ts";
import { jsonPathOf } from "../../plan/syntax/json-path.ts";
import { isJson, jsonValues } from "./json-values.ts";
import { collectionOf } from "./names.ts";
import { refusal, type Values } from "./recorded.ts";
import { type SentValue, valuesInUrl } from "./sent-values.ts";

export interface RecordedResponse {
  /** Names the response in a message. */
  readonly shown: string;
  readonly status: number;
  /** The method and the route of the request. */
  readonly method: string;
  readonly path: string;
  /** The names are in lower case. */
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly contentType: string;
  readonly text: string;
}

export interface GivenValue extends Pick<SentValue, "value" | "name" | "place" | "isUrlEncoded"> {
  /** True for a hidden field of a form, which a browser sends back whatever it holds. */
  readonly isHidden?: boolean;
  /** True if it is found by its position in a list or a page, where another object may stand when the plan runs. */
  readonly isListed?: boolean;
  /** True for a parameter of a link. */
  readonly isParameter?: boolean;
  /** Returns the capture, or null if none gives exactly this value. Few values need one, so it is made on demand. */
  capture(): Values | null;
}

/** A longer response is not searched. */
const MAX_TEXT_CHARS = 4 * 1024 * 1024;
/** The most characters before a value that a regular expression uses to find it. */
const MAX_LEAD_CHARS = 40;
const GIVING_HEADER = /^(?:x-|etag$|authorization$)|token|csrf|session|-id$/;
const LIKE_A_URL = /^(?:https?:\/)?\/[^\s"<>]*$/;

const escaped = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");

/** Calls `found` for each value. A list of them all would take many times the memory of the response. */
export function findValues(response: RecordedResponse, found: (given: GivenValue) => void): void {
  const { text, contentType, headers } = response;
  const place = collectionOf(response.path);
  for (const [name, value] of headers) inHeader(name, value, place).forEach(found);
  if (text.length > MAX_TEXT_CHARS) return;
  if (isJson(text)) inJson(text, place).forEach(found);
  else if (contentType.includes("html")) inHtml(response, found);
}

function inHeader(header: string, text: string, place: string): GivenValue[] {
  if (header === "location" || header === "content-location") return inUrl(text, text, false, { header });
  if (header === "set-cookie")
    return Array.from(text.matchAll(/^\s*([^=;\s]+)=([^;\n]+)/gm), ([, name, value]) => ({
      value: percentDecoded(value!),
      name: name!,
      place,
      isUrlEncoded: percentDecoded(value!) !== value,
      capture: () => ({ cookie: name }),
    }));
  if (!GIVING_HEADER.test(header)) return [];
  const token = /^Bearer (.+)/.exec(text)?.[1];
  const capture = { header, ...(token !== undefined && { regex: "Bearer (.+)" }) };
  return [{ value: token ?? text, name: header, place, isUrlEncoded: false, capture: () => capture }];
}

/** `url` stands somewhere in `text`. In JSON its slashes may be escaped, and in HTML its ampersands. */
function inUrl(url: string, text: string, isListed: boolean, keys: Values = {}): GivenValue[] {
  return valuesInUrl(url).map(({ from, to, value, name, place }) => {
    const written = url.slice(from, to);
    const capture = (): Values | null => {
      const lead =
        name === ""
          ? `${place}/`
          : url.slice(Math.max(url.lastIndexOf("?", from), url.lastIndexOf("&", from)) + 1, from);
      const start = name === "" ? "\\b" : "[?&;]";
      const group = /^\d+$/.test(written) ? "(\\d+)\\b" : name === "" ? `([^/?#"'\\\\\\s<]+)` : `([^&#"'\\\\\\s<]+)`;
      const isAdjacent = url.slice(0, from).endsWith(lead) && place !== "";
      const before =
        isAdjacent || name !== "" ? start + escaped(lead) : escaped(url.slice(0, from).replace(/^.*\/\/[^/]*/, ""));
      const regex = (text.includes("\\/") ? before.replaceAll("/", "\\\\?/") : before) + group;
      return byRegex(regex, text, written, keys);
    };
    return { value, name, place, isUrlEncoded: written !== value, isListed, isParameter: name !== "", capture };
  });
}

/** Returns null unless one of the matches in the recorded text is the value. */
function byRegex(regex: string, text: string, written: string, keys: Values = {}): Values | null {
  const pick = Array.from(text.matchAll(new RegExp(regex, "g"))).findIndex((match) => match[1] === written);
  return pick < 0 ? null : { ...keys, regex, ...(pick > 0 && { pick }) };
}

function* inJson(text: string, place: string): Generator<GivenValue> {
  for (const { value, path, name, parent } of jsonValues(text)) {
    const isListed = path.some((key) => typeof key === "number");
    yield {
      value,
      name,
      place: parent ?? place,
      isUrlEncoded: false,
      isListed,
      capture: () => ({ json: jsonPathOf(path) }),
    };
    if (LIKE_A_URL.test(value)) yield* inUrl(value, text, isListed);
  }
}

function inHtml({ text, shown }: RecordedResponse, found: (given: GivenValue) => void): void {
  const counts = new Map<string, number>();
  const inElement = (tag: string, attributes: Readonly<Record<string, string>>): void => {
    const { action, href, name, type } = attributes;
    const link = action ?? href;
    if (link !== undefined && LIKE_A_URL.test(link)) inUrl(link, text, true).forEach(found);
    const attribute = tag === "input" ? "value" : tag === "meta" ? "content" : null;
    const value = attribute === null ? undefined : attributes[attribute];
    if (name === undefined || value === undefined) return;
    const css = `${tag}[name=${JSON.stringify(name)}]`;
    const pick = counts.get(css) ?? 0;
    counts.set(css, pick + 1);
    const capture = { css, attribute, ...(pick > 0 && { pick }) };
    found({
      value,
      name,
      place: "",
      isUrlEncoded: false,
      isHidden: type === "hidden",
      isListed: true,
      capture: () => capture,
    });
  };
  // The elements are not joined to a tree, which would take thirty times the size of the page.
  const page = new HtmlPage(text, {
    insertText() {},
    appendChild: (_, node) => void (isTag(node) && inElement(node.name, node.attribs)),
  });
  try {
    void page.document;
  } catch (error) {
    if (page.problem === null) throw error;
    throw refusal(`${shown} cannot be searched: ${page.problem}`, "Remove that entry, or the text of its response.");
  }
}

/** Finds a token anywhere in a response, such as in a script or in XML, by the name that precedes it. */
export function tokenIn({ text }: RecordedResponse, value: string): GivenValue | null {
  const at = text.length > MAX_TEXT_CHARS ? -1 : text.indexOf(value);
  if (at < 0) return null;
  const [lead, name] = /([A-Za-z_][\w-]*)\W{1,8}$/.exec(text.slice(Math.max(0, at - MAX_LEAD_CHARS), at)) ?? [];
  const end = text[at + value.length];
  if (lead === undefined || /\w/.test(end ?? "")) return null;
  const regex = `${escaped(lead)}([^\\s${end === undefined ? "" : end.replace(/[\\\]^-]/, "\\$&")}]+)`;
  return { value, name: name!, place: "", isUrlEncoded: false, capture: () => byRegex(regex, text, value) };
}
