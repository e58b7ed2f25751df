// Reads and writes the tags between the braces of a selector, such as `scenario:browse, status:"200"`.

import type { Threshold } from "../types.ts";
import { type Read, bad, good } from "./read-result.ts";

/** Returns true if the plan gives `tag` exactly this value. Commas and quotes in that value are then taken literally. */
export type IsKnown = (tag: string, value: string) => boolean;

type TagList = Pick<Threshold, "tags">;

const TAG = /^\s*(["']?)([\w.-]+)\1\s*:/;
/** A comma ends a value only if another tag follows it. */
const SEPARATOR = /,(?=\s*(["']?)[\w.-]+\1\s*:)/g;
/** For compatibility with older plans, `,scenario:` or `,name:` ends any unquoted value, even one that `isKnown` accepts. */
const HARD_SEPARATOR = /,\s*(?:scenario|name)\s*:/;
/** The tags whose values may contain unquoted commas, because they are built from URLs and expected values. */
const NAMES = ["name", "check"];

export function readTagList(text: string, isKnown: IsKnown = () => false): Read<TagList> {
  const tags = new Map<string, string>();
  for (let rest: string | null = text; rest !== null;) {
    const [head, , tag] = TAG.exec(rest) ?? [];
    if (head === undefined || tag === undefined)
      return bad(`must have tags such as {scenario:browse}, but has {${text}}`);
    if (tags.has(tag)) return bad(`names the tag ${tag} twice`);
    const read = readValue(tag, rest.slice(head.length), isKnown);
    if (!read.ok) return read;
    tags.set(tag, read.value.value);
    rest = read.value.rest;
  }
  return good({ tags: Object.fromEntries(tags) });
}

interface Value {
  readonly value: string;
  /** This is the text after the separator, or null if the value is the last. */
  readonly rest: string | null;
}

function readValue(tag: string, text: string, isKnown: IsKnown): Read<Value> {
  const ends = [...Array.from(text.matchAll(SEPARATOR), ({ index }) => index), text.length];
  const readings = ends.map((end): Value => ({
    value: text.slice(0, end).trim(),
    rest: end === text.length ? null : text.slice(end + 1),
  }));
  const known = readings.findLast(({ value }) => !HARD_SEPARATOR.test(value) && isKnown(tag, value));
  if (known !== undefined) return good(known);
  const first = readings[0]!;
  if (/^["']/.test(first.value)) {
    const closed = readings.find(({ value }) => value.length > 1 && value.endsWith(value[0]!));
    if (closed === undefined) return bad(`must end the value of ${tag} with the quote that begins it`);
    return good({ value: closed.value.slice(1, -1), rest: closed.rest });
  }
  if (first.value === "") return bad(`must have tags such as {scenario:browse}, but ${tag} has no value`);
  if (first.value.includes(",") && !NAMES.includes(tag))
    return bad(
      `has a comma in the value of ${tag}, but no tag after it; a tag selects one value, which may be in quotes`,
    );
  return good(first);
}

/** Formats tags for a selector. `readTagList` reads them back unchanged if `isKnown` knows the step and check names. */
export function tagListText(tags: readonly (readonly [tag: string, value: string])[]): string {
  const parts = tags.map(([tag, value]) => {
    const isPlain = NAMES.includes(tag) ? !HARD_SEPARATOR.test(value) : !/^["']|,/.test(value);
    if (isPlain && value !== "" && value === value.trim()) return `${tag}:${value}`;
    return value.includes('"') ? `${tag}:'${value}'` : `${tag}:"${value}"`;
  });
  return parts.join(",");
}
