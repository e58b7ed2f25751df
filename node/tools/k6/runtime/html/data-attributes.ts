// Reads `data-*` attributes as typed values, as `Selection.data()` returns them.

import { isTag } from "domhandler";
import { orElse } from "../../../../common/or-else.ts";
import { attribute, type Node } from "./tree.ts";

/** As in k6, these words are written in capitals, so that `data-user-id` has the key `userID`. */
const INITIALISMS = new Set(
  (
    "acl api ascii cpu css dns eof eta gpu guid html http https id ip json lhs os qps ram rhs rpc sla smtp sql ssh tcp " +
    "tls ttl udp ui uid uri url utf8 uuid vm xml xmpp xsrf xss"
  ).split(" "),
);

function capitalised(word: string): string {
  if (word === "oauth") return "OAuth";
  return INITIALISMS.has(word) ? word.toUpperCase() : word[0]!.toUpperCase() + word.slice(1);
}

function typed(text: string | undefined): unknown {
  if (text === undefined || ["", "null", "undefined"].includes(text)) return undefined;
  if (text === "true" || text === "false") return text === "true";
  // Convert to a number only if that loses nothing. "1.50", for example, stays a string.
  if (/^-?\d/.test(text)) return String(Number(text)) === text ? Number(text) : text;
  if (!/^[[{]/.test(text)) return text;
  return orElse(() => JSON.parse(text), text);
}

export function dataValue(node: Node | undefined, key: string): unknown {
  return typed(attribute(node, `data-${key.replace(/(?<=[a-z\d])(?=[A-Z])|_/g, "-").toLowerCase()}`));
}

export function dataValues(node: Node | undefined): Record<string, unknown> | undefined {
  if (node === undefined || !isTag(node) || Object.keys(node.attribs).length === 0) return undefined;
  const keyOf = (name: string) =>
    name.slice("data-".length).replace(/-([^-]+)/g, (_, word: string) => capitalised(word));
  const entries = Object.entries(node.attribs).filter(([name]) => /^data-./.test(name));
  return Object.fromEntries(entries.map(([name, text]) => [keyOf(name), typed(text)]));
}
