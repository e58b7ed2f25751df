// Finds the values in a recorded request that an earlier response may have given: segments of its path, parameters,
// headers and the fields of its body.

import { percentDecoded } from "../../common/percent-decoded.ts";
import { isJson, jsonValues } from "./json-values.ts";
import { collectionOf } from "./names.ts";

export interface SentValue {
  /** The value lies between these offsets of its text, where it may be encoded. */
  readonly from: number;
  readonly to: number;
  readonly value: string;
  /** The name of its parameter, field or header, which is empty for a segment of a path. */
  readonly name: string;
  /** The word before it in a path, or else the last word of the request's path. */
  readonly place: string;
  readonly isUrlEncoded: boolean;
}

const PARAMETER = /(?<=^|&)([^&=]*)=([^&#]*)/g;
/** An escape such as %2F is matched too, because it would run into the word behind it. */
const WORD = /%(?:25)*[\da-f]{2}|\\u[\da-f]{4}|\\.|(\w[\w-]*)/gi;
const MULTIPART_FIELD = /; name="([^"\r\n]*)"\r?\n\r?\n([^\r\n]*)(?=\r?\n--)/g;
/** A longer body is a file, and is not searched. */
const MAX_BODY_CHARS = 1024 * 1024;

const formDecoded = (text: string): string => percentDecoded(text.replaceAll("+", " "));

/** `url` may be absolute or only a path. */
export function valuesInUrl(url: string): SentValue[] {
  const pathAt = /^(?:[a-z]+:)?\/\/[^/?#]*/i.exec(url)?.[0].length ?? 0;
  const path = /^[^?#]*/.exec(url.slice(pathAt))![0];
  const segments = Array.from(path.matchAll(/[^/]+/g), ({ 0: text, index }) => ({
    from: pathAt + index,
    to: pathAt + index + text.length,
    value: percentDecoded(text),
    name: "",
    place: collectionOf(path.slice(0, index)),
    isUrlEncoded: true,
  }));
  const queryAt = pathAt + path.length + 1;
  if (url[queryAt - 1] !== "?") return segments;
  return [...segments, ...valuesInForm(url.slice(queryAt), collectionOf(path), queryAt)];
}

function valuesInForm(text: string, place: string, offset = 0): SentValue[] {
  return Array.from(text.matchAll(PARAMETER), ({ 0: pair, 1: name, 2: value, index }) => {
    const to = offset + index + pair.length;
    return {
      from: to - value!.length,
      to,
      value: formDecoded(value!),
      name: formDecoded(name!),
      place,
      isUrlEncoded: true,
    };
  });
}

/** Returns the path of a URL, with the route that a parameter holds, as in `/index.php?route=/posts`. */
export function routeOf({ pathname, searchParams }: URL): string {
  const isScript = /^\/$|\.\w+$/.test(pathname);
  return pathname + ((isScript && searchParams.values().find((value) => value.includes("/"))) || "");
}

/** Returns the words of a longer value, such as a route, GraphQL or XML. Each is named by what stands before it. */
export function* wordsIn(text: string, whole: SentValue): Generator<SentValue> {
  let last = { value: "", to: whole.from, name: whole.name, place: whole.place };
  for (const { 1: value, index } of text.slice(whole.from, whole.to).matchAll(WORD)) {
    if (value === undefined || value === whole.value) continue;
    const from = whole.from + index;
    const gap = percentDecoded(percentDecoded(text.slice(last.to, from)));
    const name = /[=:>][\s+\\"'[]*$/.test(gap) ? last.value : /^[,[]?$/.test(gap) ? last.name : "";
    const place = /[/?(]$/.test(gap) ? collectionOf(last.value) || last.place : /^[\s+]+$/.test(gap) ? "" : last.place;
    const word = { from, to: from + value.length, value, name, place, isUrlEncoded: false };
    last = word;
    yield word;
  }
}

export function wholeValue(text: string, name: string, place: string, from = 0): SentValue {
  return { from, to: text.length, value: text.slice(from), name, place, isUrlEncoded: false };
}

export function valuesInHeader(name: string, text: string, place: string): SentValue[] {
  if (name === "referer") return valuesInUrl(text);
  return [wholeValue(text, name, place, name.endsWith("authorization") ? text.indexOf(" ") + 1 : 0)];
}

export function valuesInBody(text: string, contentType: string, place: string): SentValue[] {
  if (text.length > MAX_BODY_CHARS) return [];
  if (contentType.includes("x-www-form-urlencoded")) return valuesInForm(text, place);
  if (contentType.startsWith("multipart/"))
    return Array.from(text.matchAll(MULTIPART_FIELD), ({ 0: field, 1: name, 2: value, index }) => {
      const to = index + field.length;
      return { from: to - value!.length, to, value: value!, name: name!, place, isUrlEncoded: false };
    });
  if (!isJson(text)) return [wholeValue(text, "", place)];
  return Array.from(jsonValues(text), ({ from, to, value, name, parent }) => ({
    from,
    to,
    value,
    name,
    place: parent ?? place,
    isUrlEncoded: false,
  }));
}
