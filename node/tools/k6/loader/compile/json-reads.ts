// Finds the places where a script parses a response only to read a few values, such as `r.json().items.length`, and lets
// the runtime put an outline in the place of the document (bodies/lazy-document.ts).
//
// `r.json()` becomes `($.outline?.(r, READ) ?? [r.json()])[0]`. So the script's own code runs whenever the runtime
// declines, and on an agent whose `Support` has no `outline`.

import type { AnyNode, Identifier } from "acorn";
import type { JsonRead } from "../../runtime/contract.ts";
import type { Analysis } from "./analysis.ts";
import type { Edits } from "./edits.ts";
import { type Binding, isCallee, isDirectEval, isFunction, isGlobal, isTarget, nameOf } from "./syntax.ts";
import { type Of, ownerOf, type Syntax } from "./syntax.ts";

/** The scanner compares each member with each path, so a document of which more is read is parsed. */
const MAX_PATHS = 32;

interface Use {
  readonly path: string[];
  /** True if only the type of the value at the path matters. Otherwise the value may go anywhere. */
  readonly isTest: boolean;
}

export class JsonReadRewriter {
  readonly #edits: Edits;
  readonly #analysis: Analysis;
  readonly #$: string;
  readonly #syntax: Syntax;
  readonly #replaced: ReadonlySet<string>;
  #hasEval: boolean | undefined;
  #places = 0;

  constructor(edits: Edits, syntax: Syntax, analysis: Analysis, prefix: string) {
    this.#edits = edits;
    this.#analysis = analysis;
    this.#$ = prefix;
    this.#syntax = syntax;
    this.#replaced = new Set(syntax.globals.filter(isTarget).map(({ name }) => name));
  }

  /** Call this after the other rewrites of the node. */
  rewrite(node: AnyNode): void {
    if (node.type !== "CallExpression") return;
    const parsed = this.#parsedBy(node);
    if (parsed === null) return;
    const { response, source } = parsed;
    // A selector is scanned for in any case, and an outline would only add to the cost of a primitive value.
    if (typeof source === "string" && isComparedWithPrimitive(node)) return;
    const isNamed = isOwnVariable(response);
    // A function that waits for a call has a variable for its result, in which the response can be kept for a moment.
    const isAwaited = source !== false && response.type === "CallExpression" && this.#analysis.calls.get(response);
    if (!isNamed && isAwaited !== true) return;
    const variable = this.#variableFor(node);
    if (variable === null ? isQuoted(node) : variable.reads.length > MAX_PATHS) return;
    const uses = (variable?.reads ?? [node]).map((each) => this.#useOf(each));
    if (uses.some(({ path, isTest }) => path.length === 0 && !isTest)) return;
    const pathsOf = (isTest: boolean): string[][] => uses.flatMap((use) => (use.isTest === isTest ? [use.path] : []));
    const read: JsonRead = [this.#places++, source, pathsOf(false), pathsOf(true), variable !== null];
    const $ = this.#$;
    const outlineOf = (name: string): string => `${$}?.outline?.(${name}, ${quoted(JSON.stringify(read))})`;
    if (isNamed) return this.#edits.wrap(node, `(${outlineOf(response.name)} ?? [`, "])[0]");
    this.#edits.wrap(node, "(", "])[0]");
    this.#edits.wrap(response, `(${$}t = `, `, ${outlineOf(`${$}t`)}) ?? [${$}t`);
  }

  /** Recognises `response.json()`, `response.json("selector")` and `JSON.parse(response.body)`. */
  #parsedBy(call: Of<"CallExpression">): { response: AnyNode; source: JsonRead[1] } | null {
    const { callee } = call;
    if (callee.type !== "MemberExpression" || call.arguments.length > 1) return null;
    const [argument] = call.arguments;
    if (nameOf(callee) === "json") {
      if (argument === undefined) return { response: callee.object, source: true };
      const isSelector = argument.type === "Literal" && typeof argument.value === "string";
      return isSelector ? { response: callee.object, source: argument.value as string } : null;
    }
    const isOfBody = argument?.type === "MemberExpression" && nameOf(argument) === "body";
    return isOfBody && this.#isStandard(callee, "JSON", "parse") ? { response: argument.object, source: false } : null;
  }

  /** The runtime checks too that the function is the standard one, but only when the body is parsed. */
  #isStandard(callee: AnyNode, owner: string, name: string): boolean {
    if (callee.type !== "MemberExpression" || !isGlobal(callee.object, owner) || nameOf(callee) !== name) return false;
    const { assignedNames } = this.#analysis;
    return !this.#replaced.has(owner) && !assignedNames.has(owner) && (owner === "JSON" || !assignedNames.has(name));
  }

  /** Returns the local variable that alone gets the value. */
  #variableFor(value: AnyNode): Binding | null {
    const { parent } = value;
    const isAssigned = parent.type === "AssignmentExpression" && parent.operator === "=";
    const isAlone = isAssigned && parent.parent.type === "ExpressionStatement";
    const target = parent.type === "VariableDeclarator" ? parent.id : isAlone ? parent.left : null;
    return target === null ? null : this.#localOf(target);
  }

  /** Returns the variable if all its reads are known. Those of an exported one are not, and `eval` can read any. */
  #localOf(target: AnyNode): Binding | null {
    if (!isOwnVariable(target)) return null;
    if (target.binding!.declarations.some((each) => ownerOf(each).owner.type === "Program")) return null;
    this.#hasEval ??= this.#syntax.compounds.some(isDirectEval);
    return this.#hasEval ? null : target.binding!;
  }

  /** Follows the properties that are read from a value, up to the expression that does something else with the result. */
  #useOf(start: AnyNode): Use {
    const path: string[] = [];
    for (let node = start; ; node = node.parent) {
      node = this.#afterOptional(node);
      const { parent } = node;
      // The left side of `&&` is the result only if it is falsy, which no array or object is.
      const isPassedOn = parent.type === "LogicalExpression" && (parent.operator !== "&&" || parent.right === node);
      if (isPassedOn || (parent.type === "ConditionalExpression" && parent.test !== node)) continue;
      const name = parent.type === "MemberExpression" && parent.object === node ? nameOf(parent) : undefined;
      // Changing a property or calling a method involves the object that has it.
      if (name === undefined || name.startsWith("#") || isTarget(parent) || isCallee(parent))
        return { path, isTest: this.#isTested(node) };
      path.push(name);
    }
  }

  /** The bundler turns `value?.name` into `(_a = value) == null ? void 0 : _a.name`. Returns that last `_a`, or the node. */
  #afterOptional(node: AnyNode): AnyNode {
    const { parent: assignment } = node;
    if (assignment.type !== "AssignmentExpression" || assignment.operator !== "=") return node;
    const { parent: test } = assignment;
    if (test.type !== "BinaryExpression" || test.operator !== "==" || !isNullish(test.right)) return node;
    const [read, ...others] = this.#localOf(assignment.left)?.reads ?? [];
    const isNext =
      test.parent.type === "ConditionalExpression" &&
      test.parent.test === test &&
      read?.start === test.parent.alternate.start;
    return isNext && others.length === 0 ? read! : node;
  }

  #isTested(node: AnyNode): boolean {
    const { parent } = node;
    switch (parent.type) {
      case "LogicalExpression":
      case "ExpressionStatement":
        return true;
      case "UnaryExpression":
        return parent.operator === "!" || parent.operator === "typeof";
      case "BinaryExpression": {
        const other = parent.left === node ? parent.right : parent.left;
        if (parent.operator === "==" || parent.operator === "!=") return isNullish(other);
        return (
          (parent.operator === "===" || parent.operator === "!==") && (other.type === "Literal" || isNullish(other))
        );
      }
      case "CallExpression":
        return this.#isStandard(parent.callee, "Array", "isArray");
      case "IfStatement":
      case "ConditionalExpression":
        return parent.test === node;
      default:
        return false;
    }
  }
}

/** The line separators of Unicode are escaped too, because V8 counts them as the end of a line. */
function quoted(text: string): string {
  return JSON.stringify(text).replaceAll("\u2028", "\\u2028").replaceAll("\u2029", "\\u2029");
}

/** Returns true for a variable that the script declares. The compiler replaces the names of imports and globals. */
function isOwnVariable(node: AnyNode): node is Identifier {
  if (node.type !== "Identifier" || !node.binding || node.binding.declarations.length === 0) return false;
  return !node.binding.values.some((value) => value?.type.startsWith("Import"));
}

/** Returns true for `node === "text"` and the like, where the script expects neither an object nor an array. */
function isComparedWithPrimitive(node: AnyNode): boolean {
  const { parent } = node;
  if (parent.type !== "BinaryExpression" || parent.operator !== "===") return false;
  const other = parent.left === node ? parent.right : parent.left;
  return other.type === "Literal" && !isNullish(other);
}

function isNullish(node: AnyNode): boolean {
  if (node.type === "UnaryExpression") return node.operator === "void" && node.argument.type === "Literal";
  return node.type === "Literal" ? node.raw === "null" : isGlobal(node, "undefined");
}

/** Returns true if V8 may quote the expression in an error, as in "r.json(...).a is not a function", or "is not iterable". */
function isQuoted(start: AnyNode): boolean {
  for (let node = start; !/Statement$|Declaration$/.test(node.type) && !isFunction(node); node = node.parent) {
    const { parent } = node;
    if (isCallee(node) || /^(SpreadElement|ForOfStatement|YieldExpression|Program)$/.test(parent.type)) return true;
    if (parent.type === "CallExpression" || parent.type === "NewExpression") return false;
    const target = parent.type === "VariableDeclarator" ? parent.id : "left" in parent ? parent.left : node;
    if (target.type === "ObjectPattern" || target.type === "ArrayPattern") return true;
  }
  return false;
}
