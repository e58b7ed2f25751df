// Checks what a script assigns to the standard objects. Each VU of k6 has its own, but here all VUs of a thread and the
// load engine share them, so a change by one VU must mean the same to all.

import type { AnyNode } from "acorn";
import { STANDARD } from "../../runtime/program/realm.ts";
import { type Binding, nameOf, type Of } from "./syntax.ts";

/** A VU that changes one of these objects gets a copy of its own. */
export const COPIED_NAMES: readonly string[] = ["JSON", "Math"];

/** Libraries set these properties for their own purposes, and nothing else depends on them. */
const HARMLESS = new Set(["prepareStackTrace", "stackTraceLimit"]);

/** Returns the standard object or prototype that the node stands for. */
export function sharedObjectAt(node: AnyNode): object | undefined {
  if (node.type === "MemberExpression" && nameOf(node) === "prototype") {
    return (sharedObjectAt(node.object) as { prototype?: object } | undefined)?.prototype;
  }
  const isStandard = node.type === "Identifier" && node.binding === null && node.name in STANDARD;
  return isStandard ? (Object(STANDARD[node.name]) as object) : undefined;
}

export function isCopied(node: AnyNode): boolean {
  return node.type === "Identifier" && COPIED_NAMES.includes(node.name);
}

/** Tells whether an assignment to this property would replace a part of JavaScript. */
export function replacesStandard(target: Of<"MemberExpression">): boolean {
  const [owner, name] = [sharedObjectAt(target.object), nameOf(target)];
  if (owner === undefined || name === undefined || isCopied(target.object) || HARMLESS.has(name)) return false;
  // Every bundle with core-js wraps this method, in a way that changes nothing for other functions.
  return Object.hasOwn(owner, name) && !(owner === Function.prototype && name === "toString");
}

/** Tells whether the code, or code that it refers to, uses a module of k6 or the number of the VU or iteration. */
export function dependsOnVu(code: AnyNode, nodes: readonly AnyNode[], seen = new Set<Binding>()): boolean {
  if (code.type.startsWith("Import")) return true;
  for (let i = nodes.indexOf(code); i < nodes.length && (nodes[i] === code || nodes[i]!.start < code.end); i++) {
    const node = nodes[i]!;
    if (node.type !== "Identifier") continue;
    if (node.binding === null && ["__VU", "__ITER", "require"].includes(node.name)) return true;
    if (!node.binding || seen.has(node.binding)) continue;
    seen.add(node.binding);
    if (node.binding.values.some((value) => value !== null && dependsOnVu(value, nodes, seen))) return true;
  }
  return false;
}
