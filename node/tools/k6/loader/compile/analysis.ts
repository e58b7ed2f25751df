// Finds the calls that may block, such as `http.get()`, and the functions that contain them. Blocking functions are
// tracked through variables and well-known callbacks. If one cannot be tracked, for example because it is stored in an
// object, every unknown call is assumed to block. That is cheap, because the compiled code waits only if a call did
// block.

import type { AnyNode } from "acorn";
import { BUILT_IN_MODULES, builtInModule } from "../../runtime/modules.ts";
import { STANDARD } from "../../runtime/program/realm.ts";
import { BLOCKING_METHODS, CALLING_METHODS, PLAIN_METHODS, PROMISE_METHODS, TIMERS } from "./blocking.ts";
import { iteratedBy } from "./lowering.ts";
import { sharedObjectAt } from "./shared-objects.ts";
import {
  type Binding,
  type ClassNode,
  isCallee,
  isClass,
  isFunction,
  isGlobal,
  isTarget,
  nameOf,
  type Of,
} from "./syntax.ts";
import { isDirectEval, ownerOf, type Syntax } from "./syntax.ts";

type Call = Of<"CallExpression" | "NewExpression">;

/** Throws an error that rejects the script and points to the syntax node. */
export type Refuse = (node: AnyNode, message: string, hint: string) => never;

/** Identifies an export of a built-in module. If `name` is undefined, it identifies the whole module. */
interface BuiltIn {
  readonly module: string;
  readonly name: string | undefined;
}

const NEVER_FUNCTIONS = new Set(
  "Literal TemplateLiteral ArrayExpression BinaryExpression UnaryExpression UpdateExpression".split(" "),
);

export class Analysis {
  /** The calls, getters and setters that may block. The value is true if the compiler can insert a wait there. */
  readonly calls = new Map<AnyNode, boolean>();
  /** The loops, spreads and patterns that may consume a generator which blocks. The value is as in `calls`. */
  readonly iterations = new Map<AnyNode, boolean>();
  /** The functions that contain a call that may block. Includes the program node if its top level does. */
  readonly functions = new Set<AnyNode>();
  /** The generators that contain a call that may block. Calling their `next()` may block too. */
  readonly generators = new Set<AnyNode>();
  /** The functions with a blocking call in a default parameter. Their parameters must be moved into the body. */
  readonly parameters = new Set<AnyNode>();
  /** True if a class field or a base constructor may block. Fields must then become assignments in the constructor. */
  hasBlockingFields = false;
  /** The built-in modules whose exports the script may replace. */
  readonly patchedModules = new Set<string>();
  /** The property names that the script assigns to. */
  readonly assignedNames = new Set<string>();
  hasEscaped = false;
  /** The property names under which the script may have stored one of its own functions. */
  readonly #ownNames = new Set<string>();
  readonly #reached = new Set<AnyNode | Binding>();
  readonly #pending: AnyNode[] = [];
  readonly #refuse: Refuse;
  readonly #compounds: readonly AnyNode[];
  /** The nodes that have `super` somewhere inside. */
  readonly #aroundSuper = new Set<AnyNode>();
  /** The names of the properties whose getter or setter is known to block. */
  readonly #accessed = { get: new Set<string | undefined>(), set: new Set<string | undefined>() };
  #members: Map<string | undefined, AnyNode[]> | undefined;
  #isGuessing = false;

  constructor({ nodes, compounds }: Syntax, refuse: Refuse) {
    this.#refuse = refuse;
    this.#compounds = compounds;
    for (const node of nodes) {
      if (node.type === "Identifier") {
        if (node.binding && builtInOf(node) && !node.binding.declarations.includes(node)) this.#seed(node);
        continue;
      }
      if (node.type === "Literal") {
        if (typeof node.value === "string") this.#ownNames.add(node.value);
        continue;
      }
      this.#collectName(node);
      if (node.type === "Super") this.#noteSuper(node);
      if (node.type === "MemberExpression" || node.type === "CallExpression") this.#seed(node);
    }
    this.#propagate();
    if (!this.hasEscaped) return;
    this.#isGuessing = true;
    for (const node of compounds) this.#guess(node);
    this.#propagate();
    if (this.generators.size === 0) return;
    for (const node of compounds) if (node.type === "YieldExpression" && node.delegate) this.#mayBlock(node);
    for (const node of compounds) if (iteratedBy(node) !== undefined) this.#mayBlock(node, this.iterations);
    this.#propagate();
  }

  #noteSuper(node: AnyNode): void {
    for (let outer = node; !this.#aroundSuper.has(outer); outer = outer.parent) this.#aroundSuper.add(outer);
  }

  #collectName(node: AnyNode): void {
    const isAssigned = node.type === "MemberExpression" && isTarget(node);
    const name = isAssigned || "key" in node ? nameOf(node) : undefined;
    if (name === undefined) return;
    this.#ownNames.add(name);
    if (isAssigned) this.assignedNames.add(name);
  }

  #seed(node: AnyNode): void {
    if (node.type === "MemberExpression" && BLOCKING_METHODS.has(nameOf(node) ?? "")) this.#reach(node);
    if (isDirectEval(node)) {
      // Code passed to `eval` is not compiled by us, and can refer to any function.
      this.hasEscaped = true;
      this.calls.set(node, false);
    }
    const builtIn = builtInOf(node);
    if (builtIn === undefined) return;
    if (isTarget(node)) return void (node.type === "MemberExpression" && this.#patch(builtIn));
    const { blocks: blocking = [], calls: calling = [] } = builtInModule(builtIn.module);
    if (builtIn.name !== undefined) {
      if (blocking.includes(builtIn.name)) this.#reach(node);
      else if (calling.includes(builtIn.name) && !isCallee(node)) this.hasEscaped = true;
      return;
    }
    const { parent } = node;
    const isFollowed = builtInOf(parent.type === "VariableDeclarator" ? parent.id : parent) !== undefined;
    if (isFollowed || blocking.length + calling.length === 0) return;
    this.#patch(builtIn);
    this.hasEscaped = true;
    for (const name of blocking) this.#ownNames.add(name);
  }

  #patch({ module }: BuiltIn): void {
    if (BUILT_IN_MODULES.includes(module)) this.patchedModules.add(module);
  }

  /** Notes that the value of the node may be a blocking function. */
  #reach(node: AnyNode): void {
    if (this.#reached.has(node)) return;
    this.#reached.add(node);
    this.#pending.push(node);
  }

  #propagate(): void {
    for (let node = this.#pending.pop(); node !== undefined; node = this.#pending.pop()) {
      if ((isFunction(node) || isClass(node)) && node.id) this.#store(node.id);
      if (!node.type.endsWith("Declaration")) this.#follow(node);
    }
  }

  #follow(node: AnyNode): void {
    const { parent } = node;
    if (isCallee(node)) return this.#mayBlock(parent);
    if (isClass(parent)) return this.#extend(parent);
    switch (parent.type) {
      case "CallExpression":
      case "NewExpression":
        return this.#pass(node, parent);
      case "VariableDeclarator":
        return this.#store(parent.id);
      case "AssignmentExpression":
        this.#store(parent.left);
        return this.#reach(parent);
      case "ConditionalExpression":
      case "LogicalExpression":
      case "SequenceExpression":
        return this.#reach(parent);
      case "MemberExpression":
        if (["call", "apply"].includes(nameOf(parent) ?? "") && isCallee(parent)) return this.#mayBlock(parent.parent);
        break;
      case "MethodDefinition":
        if (parent.kind === "constructor") this.#reach(parent.parent.parent);
        break;
      case "Property": {
        const call = parent.parent.parent;
        const isCheck = call.type === "CallExpression" && builtInOf(call.callee) !== undefined;
        if (isCheck && callbacksOf(call) === parent.parent) return this.#mayBlock(call);
        break;
      }
      case "ExpressionStatement":
      case "UnaryExpression":
      case "BinaryExpression":
      case "IfStatement":
        return;
      default:
    }
    this.hasEscaped = true;
  }

  #store(target: AnyNode): void {
    if (target.type === "Identifier" && target.binding) {
      if (this.#reached.has(target.binding)) return;
      this.#reached.add(target.binding);
      for (const read of target.binding.reads) this.#reach(read);
      return;
    }
    this.hasEscaped = true;
  }

  #pass(argument: AnyNode, call: Call): void {
    const { callee } = call;
    const name = callee.type === "MemberExpression" ? (nameOf(callee) ?? "") : "";
    if (callbacksOf(call) === argument) this.#mayBlock(call);
    else if (callee.type === "Identifier" && isGlobal(callee) && TIMERS.has(callee.name)) {
      this.hasEscaped ||= call.arguments[0] !== argument;
    } else if (callee.type === "MemberExpression" && isGlobal(callee.object, "JSON") && !this.#isGuessing) {
      if (call.arguments[1] === argument) this.#refuseIn(argument, `a callback of JSON.${name}()`);
    } else if (!PROMISE_METHODS.has(name)) this.hasEscaped = true;
    if (this.#ownNames.has(name)) this.hasEscaped = true;
  }

  #extend(subclass: ClassNode): void {
    this.hasBlockingFields ||= subclass.body.body.some((each) => each.type === "PropertyDefinition" && !each.static);
    // `super()` calls are not tracked, so from here on any unknown call is assumed to block.
    this.hasEscaped = true;
    this.#reach(subclass);
  }

  #mayBlock(call: AnyNode, found = this.calls): void {
    if (found.has(call)) return;
    const { owner, isInParameters } = ownerOf(call);
    const isField = owner.type === "PropertyDefinition" || owner.type === "StaticBlock";
    const isGenerator = isFunction(owner) && owner.generator;
    // A generator that uses `super` cannot wait, because its body would move into a nested function.
    const hasSuper = isGenerator && this.#aroundSuper.has(owner);
    found.set(call, !isField && !hasSuper);
    if (hasSuper) return this.#isGuessing ? undefined : this.#refuseIn(call, "a generator that uses super");
    if (isField) return void (this.hasBlockingFields = true);
    if (isInParameters) this.parameters.add(owner);
    if (isGenerator) {
      this.generators.add(owner);
      this.hasEscaped = true;
    } else if (!this.functions.has(owner)) this.#blocks(owner);
  }

  #blocks(owner: AnyNode): void {
    this.functions.add(owner);
    if (owner.type === "Program") return;
    const kind = "kind" in owner.parent ? owner.parent.kind : "";
    if (kind !== "get" && kind !== "set") return this.#reach(owner);
    // Match uses of a getter or setter by property name alone, because the object's type is unknown.
    const name = nameOf(owner.parent);
    if (name !== undefined) this.#accessBlocks(kind, name);
    if (!this.#isGuessing) this.#accessBlocks(kind, undefined);
  }

  /** Without a name, this concerns every property whose name is computed. */
  #accessBlocks(kind: "get" | "set", name: string | undefined): void {
    if (this.#accessed[kind].has(name)) return;
    this.#accessed[kind].add(name);
    this.#members ??= Map.groupBy(
      this.#compounds.filter(({ type }) => type === "MemberExpression"),
      nameOf,
    );
    for (const node of this.#members.get(name) ?? []) {
      const { parent } = node;
      if (!isTarget(node)) {
        if (kind === "get" && !isCallee(node)) this.#mayBlock(node);
      } else if (kind === "set" && /^(Assignment|Update)Expression$/.test(parent.type)) this.#mayBlock(parent);
    }
  }

  #refuseIn(node: AnyNode, place: string): never {
    return this.#refuse(
      node,
      `a blocking call, such as http.get() or sleep(), cannot be made in ${place}`,
      "Make the call in an ordinary function or method, and pass its result on.",
    );
  }

  #guess(node: AnyNode): void {
    if (isClass(node) && node.superClass && this.#isUnknown(node.superClass)) this.#extend(node);
    if (node.type === "TaggedTemplateExpression" && this.#isUnknown(node.tag)) this.#mayBlock(node);
    if (node.type !== "CallExpression" && node.type !== "NewExpression") return;
    const callbacks = callbacksOf(node);
    const hasSpread = node.arguments.some((each) => each.type === "SpreadElement");
    const hasUnknownCallback = hasSpread ? positionOfCallbacks(node) >= 0 : callbacks && this.#isUnknown(callbacks);
    if (hasUnknownCallback || this.#isUnknown(node.callee)) this.#mayBlock(node);
  }

  /** Returns true if the value may be a function whose origin the analysis does not track. */
  #isUnknown(node: AnyNode): boolean {
    if (isFunction(node) || isClass(node) || NEVER_FUNCTIONS.has(node.type)) return false;
    const builtIn = builtInOf(node);
    if (builtIn?.name !== undefined) {
      const isCalling = builtInModule(builtIn.module).calls?.includes(builtIn.name) === true;
      return (isCalling && !isCallee(node)) || this.assignedNames.has(builtIn.name);
    }
    switch (node.type) {
      case "ObjectExpression":
        return node.properties.some(
          (each) => each.type !== "Property" || each.kind !== "init" || this.#isUnknown(each.value),
        );
      case "Identifier":
        if (!node.binding) return !(node.name in STANDARD) || this.assignedNames.has(node.name);
        return node.binding.values.some((value) => value === null || !(isFunction(value) || isClass(value)));
      case "MemberExpression": {
        const name = nameOf(node);
        if (name === undefined || isGlobal(node.object, "Reflect")) return true;
        if (isGlobal(node.object, "console") || (isGlobal(node.object) && sharedObjectAt(node.object))) {
          return this.assignedNames.has(name);
        }
        return !PLAIN_METHODS.has(name) && !CALLING_METHODS.has(name) ? true : this.#ownNames.has(name);
      }
      default:
        return true;
    }
  }
}

export function builtInOf(node: AnyNode, depth = 0): BuiltIn | undefined {
  // Limit the depth, because variables can be defined in terms of each other.
  if (depth > 8) return undefined;
  switch (node.type) {
    case "Identifier": {
      const value = node.binding?.values.length === 1 ? node.binding.values[0] : null;
      return value ? builtInOf(value, depth + 1) : undefined;
    }
    case "ImportSpecifier":
    case "ImportDefaultSpecifier":
    case "ImportNamespaceSpecifier": {
      const name = "imported" in node && node.imported.type === "Identifier" ? node.imported.name : "default";
      const module = String((node.parent as Of<"ImportDeclaration">).source.value);
      return { module, name: name === "default" ? undefined : name };
    }
    case "CallExpression": {
      // esbuild renames `require` to `__require`.
      const isRequire = node.callee.type === "Identifier" && /^__require\d*$/.test(node.callee.name);
      const [specifier] = node.arguments;
      return isRequire && specifier?.type === "Literal"
        ? { module: String(specifier.value), name: undefined }
        : undefined;
    }
    case "MemberExpression": {
      const name = nameOf(node);
      const object = name === undefined ? undefined : builtInOf(node.object, depth + 1);
      if (object === undefined || object.name !== undefined) return undefined;
      return name === "default" ? object : { module: object.module, name };
    }
    default:
      return undefined;
  }
}

/** Returns the position of the argument that a well-known function calls before it returns, or -1. */
function positionOfCallbacks({ type, callee }: Call): number {
  const builtIn = builtInOf(callee);
  if (builtIn?.name !== undefined) return builtInModule(builtIn.module).calls?.includes(builtIn.name) ? 1 : -1;
  if (type === "NewExpression") return isGlobal(callee, "Promise") ? 0 : -1;
  return callee.type === "MemberExpression" ? (CALLING_METHODS.get(nameOf(callee) ?? "") ?? -1) : -1;
}

function callbacksOf(node: AnyNode): AnyNode | undefined {
  if (node.type !== "CallExpression" && node.type !== "NewExpression") return undefined;
  const position = positionOfCallbacks(node);
  return position < 0 ? undefined : node.arguments[position];
}
