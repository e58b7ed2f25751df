// Serialises nodes to HTML exactly as k6 does, because scripts compare the result and send it in forms.

import { isTag, isText } from "domhandler";
import { childNodes, type Node, nodeName } from "./tree.ts";

const VOID_TAGS = new Set("area base br col embed hr img input keygen link meta param source track wbr".split(" "));
const RAW_TEXT_TAGS = new Set("iframe noembed noframes noscript plaintext script style xmp".split(" "));

const ENTITIES: Readonly<Record<string, string>> = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&#34;",
  "'": "&#39;",
  "\r": "&#13;",
};

const escape = (text: string): string => text.replace(/[&<>"'\r]/g, (character) => ENTITIES[character]!);

export function innerHtml(node: Node): string {
  return childNodes(node).map(outerHtml).join("");
}

function outerHtml(node: Node): string {
  if (isText(node)) return escape(node.data);
  if (node.type === "comment") return `<!--${node.data}-->`;
  if (node.type === "directive") return `<!DOCTYPE ${nodeName(node)}>`;
  if (!isTag(node)) return innerHtml(node);
  const attributes = Object.entries(node.attribs).map(([name, value]) => ` ${name}="${escape(value)}"`);
  const start = `<${node.name}${attributes.join("")}`;
  if (VOID_TAGS.has(node.name)) return `${start}/>`;
  const raw = RAW_TEXT_TAGS.has(node.name);
  const content = node.children.map((child) => (raw && isText(child) ? child.data : outerHtml(child)));
  return `${start}>${content.join("")}</${node.name}>`;
}
