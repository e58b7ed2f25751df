// Turns the bundled module into the body of a function that each VU calls. Imports, exports and globals all go through
// the VU's `Support` object. In the generated code, `$` is that object and `$g` is the VU's global object.

import { posix } from "node:path";
import type { AnyNode, Identifier } from "acorn";
import { DIRECT_EVAL_MARK, REQUIRED_MODULES } from "../../runtime/contract.ts";
import { STANDARD } from "../../runtime/program/realm.ts";
import type { Refuse } from "./analysis.ts";
import type { Edits } from "./edits.ts";
import { type ModuleOptions, ModuleRewriter } from "./modules.ts";
import { mayBeResponse, methodCallsOf, responsesListedBy } from "./responses.ts";
import { dependsOnVu, isCopied, replacesStandard, sharedObjectAt } from "./shared-objects.ts";
import { asksForGlobalObject, isCallee, isClass, isDirectEval, isGlobal, isTarget, listedBy } from "./syntax.ts";
import { makesCode, nameOf, type Of, type Syntax } from "./syntax.ts";

const FAILING_IMPORT = `(() => { throw new TypeError("import() is not supported, as in k6. Use an import statement."); })`;

export interface LinkingOptions extends ModuleOptions {
  /** The file URL of the entry script's folder, with a slash at its end. */
  readonly root: string;
  /** The file or URL that each top-level statement comes from. */
  readonly files: ReadonlyMap<AnyNode, string>;
  /** True if VUs may call `eval` or `new Function`. Otherwise they can all share one `Function` constructor. */
  readonly vusMakeCode: boolean;
  readonly refuse: Refuse;
}

const quote = JSON.stringify;

/** A script may not replace methods of these prototypes, because the generated code relies on them. */
const NEEDED_UNCHANGED: readonly object[] = [Function.prototype, Promise.prototype];

/** True for a local file. The names of downloaded and built-in libraries begin with a scheme. */
const isLocal = (file: string): boolean => !/^\w+:/.test(file);

export class LinkingRewriter {
  readonly #edits: Edits;
  readonly #options: LinkingOptions;
  readonly #$: string;
  readonly #standardNames = new Set<string>();
  /** Standard globals, such as `Math`, that the script may replace. They are read from the VU's global object. */
  readonly #replacedNames = new Set<string>();
  readonly #declarations = new Set<string>();
  readonly #modules: ModuleRewriter;
  /** The `Date` nodes in assignments such as `Date.now = …`. Each is rewritten to the VU's own copy of the constructor. */
  readonly #ownConstructors = new Set<AnyNode>();
  /** For an assignment such as `Array.prototype.map = f`, maps the node `f` to a run-time check to insert before it. */
  readonly #guards = new Map<AnyNode, string>();
  readonly #listed = new Set<AnyNode>();
  readonly #usesOpen: boolean;
  #seesGlobalObject = false;
  #folder = ".";
  /** The file or URL that the current top-level statement comes from. */
  #file = "";
  #localFolder: string | undefined;

  constructor(edits: Edits, { nodes, compounds, globals, program }: Syntax, options: LinkingOptions) {
    this.#edits = edits;
    this.#options = options;
    this.#$ = options.prefix;
    this.#modules = new ModuleRewriter(edits, program.body, options, this.#declarations);
    this.#usesOpen = globals.some(({ name }) => name === "open");
    for (const node of globals) if (isTarget(node)) this.#replacedNames.add(node.name);
    if (edits.code.includes("randomSeed")) this.#replacedNames.add("Math");
    const calls = methodCallsOf(compounds);
    for (const node of compounds) {
      if (node.type === "CallExpression") this.#defineStandard(node, nodes);
      if (node.type === "CallExpression") for (const value of responsesListedBy(node)) this.#listed.add(value);
      for (const value of listedBy(node)) if (mayBeResponse(value, calls)) this.#listed.add(value);
      if (node.type !== "MemberExpression" || !isTarget(node)) continue;
      if (isGlobal(node.object, "globalThis") || isGlobal(node.object, "global")) {
        this.#replacedNames.add(nameOf(node) ?? "");
      } else if (sharedObjectAt(node.object)) this.#changeStandard(node, nodes);
    }
  }

  get assignedGlobals(): string[] {
    return [...this.#replacedNames].sort();
  }

  #changeStandard(target: Of<"MemberExpression">, nodes: readonly AnyNode[]): void {
    const { object, parent } = target;
    const text = ({ start, end }: AnyNode): string => this.#edits.code.slice(start, end);
    if (isCopied(object)) {
      this.#replacedNames.add(text(object));
      this.#declarations.add(`${this.#$}.copy(${quote(text(object))});`);
    } else if (parent.type !== "AssignmentExpression") return;
    else if (!replacesStandard(target)) this.#checkAddition(parent.right, nodes);
    else if (object.type === "Identifier") {
      this.#replacedNames.add(object.name);
      this.#ownConstructors.add(object);
    } else {
      // Fail at run time instead of now, because a polyfill usually skips its assignment when it is not needed.
      const isRefused = NEEDED_UNCHANGED.includes(sharedObjectAt(object)!) || dependsOnVu(parent.right, nodes);
      const replacing = `replacing(${quote(text(object).split(/\W/)[0])}, ${quote(nameOf(target))})`;
      this.#guards.set(parent.right, isRefused ? `refuseReplacing(${quote(text(target))})` : replacing);
    }
  }

  #checkAddition(value: AnyNode, nodes: readonly AnyNode[]): void {
    if (!dependsOnVu(value, nodes)) return;
    this.#options.refuse(
      value,
      "code that uses k6's modules, __VU or __ITER cannot be added to a standard object, because VUs share it",
      "Declare it as an ordinary function.",
    );
  }

  /** Makes a `defineProperty` on a standard object configurable, because every VU defines the property again. */
  #defineStandard({ callee, arguments: [owner, , descriptor] }: Of<"CallExpression">, nodes: readonly AnyNode[]): void {
    if (nameOf(callee) !== "defineProperty" || !owner || !descriptor || !sharedObjectAt(owner)) return;
    this.#checkAddition(descriptor, nodes);
    this.#edits.wrap(descriptor, "{ ...", ", configurable: true }");
  }

  /** Returns the code to put before and after the program. Call this only after all nodes are rewritten. */
  aroundProgram(): [string, string] {
    const $ = this.#$;
    // Pass the standard globals in as parameters, because looking them up outside the bundle is slow.
    const names = [...this.#standardNames].join();
    const globals = `const ${$}g = ${$}.globals(${this.#seesGlobalObject});`;
    // V8 scans the whole script once more if it is the body of an arrow function.
    const start = `return ((${names}) => (function (${$}, ${$}r) {`;
    return [`${start}${globals}${[...this.#declarations].join("")}`, `}))(${names});`];
  }

  rewrite(node: AnyNode): void {
    const $ = this.#$;
    const edits = this.#edits;
    if (this.#options.files.has(node)) this.#enterStatement(node);
    if (isClass(node) || node.type === "FunctionDeclaration") this.#restoreName(node);
    if (this.#guards.has(node)) edits.wrap(node, `(${$}.${this.#guards.get(node)}, `, ")");
    if (this.#listed.has(node)) {
      // The `??` fallback is no longer needed by any agent. It stays, as changing this code would change plans' hashes.
      this.#declarations.add(`const ${$}listed = ${$}.listed ?? ((value) => value);`);
      edits.wrap(node, `${$}listed((`, "))");
    }
    switch (node.type) {
      case "Identifier":
        return this.#identifier(node);
      case "ImportDeclaration":
        return this.#modules.import(node);
      case "ExportAllDeclaration":
        return edits.replace(node.start, node.end, "");
      case "ExportNamedDeclaration": {
        const text = ({ start, end }: AnyNode): string => edits.code.slice(start, end);
        const pairs = node.specifiers.map(({ exported, local }) => `${text(exported)}: ${text(local)}`);
        return edits.replace(node.start, node.end, `${$}.exports = {${pairs.join()}};`);
      }
      case "ExportDefaultDeclaration":
        // The bundler writes this form only for an entry script in CommonJS.
        edits.replace(node.start, node.declaration.start, "");
        return edits.wrap(node.declaration, `${$}.exportCommonJs(`, ")");
      case "MetaProperty": {
        if (node.meta.name !== "import") return;
        const file = this.#file;
        const url = isLocal(file) ? new URL(file.replace(/[%#?]/g, encodeURIComponent), this.#options.root).href : file;
        this.#declarations.add(`${$}.root = ${quote(this.#options.root)};`);
        return edits.replace(node.start, node.end, `(${$}.meta(${quote(url)}))`);
      }
      case "ImportExpression":
        return edits.replace(node.start, node.start + "import".length, FAILING_IMPORT);
      default:
    }
  }

  #identifier(node: Identifier): void {
    const { name, parent } = node;
    const text = node.binding === null ? this.#valueOf(node) : this.#modules.valueOf(node, this.#localFolder);
    if (text === undefined || text === name) return;
    const isShorthand = (each: AnyNode): boolean => each.type === "Property" && each.shorthand;
    const isDefaulted = parent.type === "AssignmentPattern" && parent.left === node && isShorthand(parent.parent);
    this.#edits.replace(node.start, node.end, isShorthand(parent) || isDefaulted ? `${name}: ${text}` : text);
  }

  #valueOf(node: Identifier): string {
    const $ = this.#$;
    const { name, parent } = node;
    if (name === REQUIRED_MODULES) return `${$}.required`;
    if (this.#ownConstructors.has(node)) return `${$}.own(${quote(name)})`;
    const isDirect = isCallee(node) && isDirectEval(parent);
    if ((isDirect || (this.#options.vusMakeCode && makesCode(node))) && !this.#replacedNames.has(name)) {
      this.#seesGlobalObject = true;
      return isDirect ? `${DIRECT_EVAL_MARK}eval` : `${$}g.${name}`;
    }
    if (!this.#replacedNames.has(name)) {
      // Strict code cannot have a parameter named `eval`, so call it indirectly.
      if (name === "eval") return "(0, eval)";
      if (name === "Function" && asksForGlobalObject(parent)) {
        this.#seesGlobalObject = true;
        return `(function () { return () => ${$}g })`;
      }
      if (name in STANDARD) {
        this.#standardNames.add(name);
        return name;
      }
      if (name === "open" || name === "require") {
        const value = name === "open" ? `${$}.opener()` : this.#modules.require();
        this.#declarations.add(`const ${$}${name} = ${value};`);
        return $ + name;
      }
    }
    this.#seesGlobalObject ||= name === "globalThis" || name === "global" || name in STANDARD;
    if (parent.type === "UnaryExpression" && parent.operator === "typeof") return `${$}g.${name}`;
    return `(${quote(name)} in ${$}g ? ${$}g : ${$}.missing(${quote(name)})).${name}`;
  }

  #enterStatement(statement: AnyNode): void {
    this.#file = this.#options.files.get(statement)!;
    this.#localFolder = isLocal(this.#file) ? posix.dirname(this.#file) : undefined;
    if (this.#usesOpen) this.#trackFolder(statement);
  }

  /** Inserts code that sets `Support.folder` to the folder of the module that a top-level statement comes from. */
  #trackFolder(statement: AnyNode): void {
    const folderOf = (file: string | undefined): string => (file && isLocal(file) ? posix.dirname(file) : ".");
    const value = statement.type === "VariableDeclaration" ? statement.declarations[0]?.init : undefined;
    if (value?.type === "CallExpression" && value.callee.type === "Identifier") {
      // The bundler wraps a module that is loaded on demand as `__commonJS({ "file"() {} })`.
      const [modules] = /^__(commonJS|esm)\d*$/.test(value.callee.name) ? value.arguments : [];
      if (modules?.type === "ObjectExpression") {
        const folder = folderOf(nameOf(modules.properties[0]!));
        return this.#edits.wrap(value, `${this.#$}.within(${quote(folder)}, `, ")");
      }
    }
    const folder = folderOf(this.#file);
    if (folder !== this.#folder) this.#edits.insert(statement.start, `${this.#$}.folder = ${quote(folder)};`);
    this.#folder = folder;
  }

  /** Restores the `name` of a class or function that esbuild renamed, because scripts use it in tags and groups. */
  #restoreName(node: Of<"ClassDeclaration" | "ClassExpression" | "FunctionDeclaration">): void {
    const variable = node.parent.type === "VariableDeclarator" ? node.parent.id : undefined;
    // esbuild turns a class `Page` that refers to itself into `var Page = class _Page {}`.
    const hasInnerName = variable !== undefined && node.id?.name.startsWith("_") === true;
    const id = hasInnerName ? variable : (node.id ?? variable);
    if (id?.type !== "Identifier" || !(hasInnerName || /\d$/.test(id.name))) return;
    const name = this.#edits.nameAt(id.start) ?? id.name;
    if (!id.name.startsWith(name) || (name === id.name && !hasInnerName)) return;
    const rename = (target: string): string => `${this.#$}.rename(${target}, ${quote(name)});`;
    if (isClass(node)) this.#edits.insert(node.body.start + 1, `static {${rename("this")}}`);
    else if (node.parent.type === "Program") this.#edits.insert(node.start, rename(id.name));
  }
}
