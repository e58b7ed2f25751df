// Rewrites functions and calls so that the script waits wherever k6 would block. In the generated code, `$` is the VU's
// `Support`, `$r` is the runtime's `suspension` object, and `$f` is the running function's `Frame`.

import type { AnyNode } from "acorn";
import { ASYNC_MARK } from "../../runtime/contract.ts";
import type { Analysis } from "./analysis.ts";
import { CALLING_METHODS, PROMISE_METHODS } from "./blocking.ts";
import type { Edits } from "./edits.ts";
import { generatorHelpers } from "./generators.ts";
import { type Around, loopAround, lowerIteration, lowerLoop, lowerMapping, lowerParameters } from "./lowering.ts";
import {
  endOfArrow,
  type FunctionNode,
  isCallee,
  isFunction,
  isGlobal,
  isTarget,
  nameOf,
  namesIn,
  type Of,
  ownerOf,
} from "./syntax.ts";

export class WaitingRewriter {
  readonly #edits: Edits;
  readonly #analysis: Analysis;
  /** Every name that the compiler adds begins with this prefix, which the script does not contain. */
  readonly #$: string;
  #hasTopLevelAwait = false;

  constructor(edits: Edits, analysis: Analysis, prefix: string) {
    this.#edits = edits;
    this.#analysis = analysis;
    this.#$ = prefix;
  }

  /** Returns the code to put before and after the program. Call this only after all nodes are rewritten. */
  aroundProgram(program: AnyNode): [string, string] {
    const hasFrame = this.#hasTopLevelAwait || this.#analysis.functions.has(program);
    const [before, after] = hasFrame ? this.#frame(this.#hasTopLevelAwait, "", "") : ["", ""];
    return [(this.#analysis.generators.size > 0 ? generatorHelpers(this.#$) : "") + before, after];
  }

  /** Call this before any other rewrite of the node. */
  enter(node: AnyNode): void {
    const { iterations } = this.#analysis;
    const loop = loopAround(node);
    if (loop && iterations.has(loop)) lowerLoop(this.#edits, loop, this.#$, this.#aroundCall(loop, iterations));
  }

  rewrite(node: AnyNode): void {
    const $ = this.#$;
    const edits = this.#edits;
    const { calls, iterations } = this.#analysis;
    if (calls.has(node)) this.#call(node);
    if (iterations.has(node)) this.#iteration(node);
    if (isFunction(node) && this.#hasFrame(node)) this.#function(node);
    if (isFunction(node) && this.#analysis.generators.has(node)) this.#generator(node);
    switch (node.type) {
      case "MemberExpression":
        return this.#member(node);
      case "ReturnStatement": {
        if (!this.#hasFrame(ownerOf(node).owner)) return;
        const value = { start: node.start + "return".length, end: node.end - ";".length };
        return node.argument ? edits.wrap(value, ` ${$}f.ret((`, "))") : edits.insert(value.start, ` ${$}f.ret()`);
      }
      case "AwaitExpression":
        this.#hasTopLevelAwait ||= ownerOf(node).owner.type === "Program";
        return edits.wrap({ start: node.start + "await".length, end: node.end }, ` ${$}f.pause(`, ")");
      case "ThrowStatement":
        return edits.wrap(node.argument, ` ${$}.thrown((`, `), ${edits.lineOf(node.start)})`);
      case "TryStatement":
        for (const block of [node.handler?.body, node.finalizer]) {
          if (block) edits.insert(block.start + 1, `if (${$}.turns.halted) throw ${$}.turns.halted;`);
        }
        return;
      default:
    }
  }

  #hasFrame(node: AnyNode): boolean {
    return (isFunction(node) && node.async) || this.#analysis.functions.has(node);
  }

  #call(node: AnyNode): void {
    const [$, edits] = [this.#$, this.#edits];
    const { calls } = this.#analysis;
    const canWait = calls.get(node);
    if (canWait && node.type === "YieldExpression") this.#delegation(node.argument!);
    else if (canWait && (node.type === "AssignmentExpression" || node.type === "UpdateExpression")) {
      // An assignment discards the setter's return value, so check `$r.promise` to see if the setter blocked.
      edits.wrap(node, "([", `, ${$}r.promise && ${this.#waiting(node)}][0])`);
    } else edits.wrap(node, ...this.#aroundCall(node, calls));
    if (node.type === "NewExpression" && isGlobal(node.callee, "Promise")) {
      edits.replace(node.start, node.callee.start, "");
      edits.wrap(node.callee, `${$}.creator(`, ")");
    }
  }

  #iteration(node: AnyNode): void {
    const [$, edits] = [this.#$, this.#edits];
    const around = this.#aroundCall(node, this.#analysis.iterations);
    if (node.type === "CallExpression" && nameOf(node.callee) === "from" && node.arguments.length > 1)
      return lowerMapping(edits, node, $, around);
    lowerIteration(edits, node, $, around);
    // Minifiers write `for (x of (a, b))`, which must not become two arguments of the helper.
    if (node.type === "ForOfStatement" && node.right.type === "SequenceExpression") edits.wrap(node.right, "(", ")");
  }

  #aroundCall(node: AnyNode, canWait: ReadonlyMap<AnyNode, boolean>): Around {
    const $ = this.#$;
    if (!canWait.get(node)) return [`(${$}.now(`, "))"];
    return [`((${$}t = `, `) === ${$}r.token ? ${this.#waiting(node)} : ${$}t)`];
  }

  #beginBody(node: FunctionNode, head: string): void {
    if (this.#analysis.parameters.has(node)) lowerParameters(this.#edits, node, this.#$, head);
    else this.#edits.insert(node.body.start + 1, head);
  }

  /** Rewrites `yield*` so that when the inner generator blocks on a call, the outer generator blocks too. */
  #delegation(operand: AnyNode): void {
    // esbuild wraps the operand in its `__yieldStar` helper, which supports async generators.
    const callee = operand.type === "CallExpression" ? operand.callee : undefined;
    if (callee?.type === "Identifier" && callee.name.startsWith("__yieldStar"))
      this.#edits.replace(callee.start, callee.end, `${this.#$}undriven(${callee.name})`);
    else this.#edits.wrap(operand, ` ${this.#$}undriven((items) => items)(`, ")");
  }

  /** Returns the expression that waits for a call which has blocked, and gives its result. */
  #waiting(call: AnyNode): string {
    const [$, line] = [this.#$, this.#edits.lineOf(call.start)];
    if (this.#analysis.generators.has(ownerOf(call).owner)) return `(yield (${$}marker.line = ${line}, ${$}marker))`;
    const result = `await ${$}f.wait(${line})`;
    const isSuper = call.type === "CallExpression" && call.callee.type === "Super";
    return isSuper ? `${$}f.gotSuper(${result}, this)` : `${$}f.got(${result})`;
  }

  /** Wraps a generator function in an ordinary function. The generator that it returns has a `next` that can block. */
  #generator(node: FunctionNode): void {
    const [$, edits] = [this.#$, this.#edits];
    const { parent, body } = node;
    const isMethod = parent.type === "MethodDefinition" || (parent.type === "Property" && parent.method);
    const star = edits.code.indexOf("*", isMethod ? parent.start : node.start);
    edits.replace(star, star + 1, " ");
    edits.insert(edits.code.indexOf("(", node.start), `() { return ${$}driven(function* `);
    this.#beginBody(node, `let ${$}t;`);
    edits.replace(body.end - 1, body.end, "}.apply(this, arguments)); }");
  }

  /** Replaces standard methods that take callbacks, such as `forEach`, by versions that wait for a blocking callback. */
  #member(node: Of<"MemberExpression">): void {
    const [$, edits] = [this.#$, this.#edits];
    const name = nameOf(node);
    if (node.object.type === "Super" || isTarget(node)) return;
    if (!isCallee(node)) {
      if (this.#analysis.hasEscaped && CALLING_METHODS.has(name ?? "")) edits.wrap(node, `(${$}.waiting(`, "))");
      return;
    }
    const mayCallBack = this.#analysis.calls.has(node.parent) && (name === undefined || CALLING_METHODS.has(name));
    if (node.parent.type !== "CallExpression" || !(mayCallBack || PROMISE_METHODS.has(name ?? ""))) return;
    edits.insert(node.start, `${$}.method(`);
    if (!node.computed) return edits.replace(node.property.start - 1, node.end, `, "${name}")`);
    const bracket = edits.code.indexOf("[", node.object.end);
    edits.replace(bracket, bracket + 1, ", (");
    edits.replace(node.end - 1, node.end, "))");
  }

  #function(node: FunctionNode): void {
    const [$, edits] = [this.#$, this.#edits];
    const { body, parent } = node;
    const isMethod = parent.type === "MethodDefinition" || (parent.type === "Property" && parent.method);
    if (node.async) {
      const keyword = edits.code.indexOf("async", isMethod ? parent.start : node.start);
      edits.replace(keyword, keyword + "async".length, "");
    }
    const isConstructor = isMethod
      ? "kind" in parent && parent.kind === "constructor"
      : node.type !== "ArrowFunctionExpression" && !node.async;
    const self = isConstructor ? ", new.target && (() => this)" : "";
    const movesParameters = this.#analysis.parameters.has(node);
    const [before, after] = this.#frame(node.async, movesParameters ? "" : redeclaredParameters(node).join(), self);
    if (body.type === "BlockStatement") {
      this.#beginBody(node, before);
      edits.insert(body.start + 1, this.#renameClashes(body));
      edits.replace(body.end - 1, body.end, `${after}}`);
      return;
    }
    if (movesParameters) return lowerParameters(edits, node, $, before, [`${$}f.ret(`, `)${after}`]);
    edits.wrap({ start: endOfArrow(edits.code, node), end: node.end }, `{${before} return ${$}f.ret(`, `)${after}}`);
  }

  /** Returns the code to wrap around a body. `sharedNames` are parameters that the body redeclares with `var`. */
  #frame(isAsync: boolean, sharedNames: string, self: string): [string, string] {
    const $ = this.#$;
    const done = isAsync ? ` finally { ${$}f.done() }` : "";
    return [
      `const ${$}f = ${$}.${isAsync ? "asyncFrame" : "frame"}(); ` +
        `return ${$}f.end((async (${sharedNames}) => { let ${$}t; try {`,
      `; return ${$}f.ret() } catch (${$}e) { ${$}f.fail(${$}e) }${done} })(${sharedNames})${self})` +
        (isAsync ? ASYNC_MARK : ""),
    ];
  }

  /** Renames duplicate function declarations. They are legal in a function body, but not in the added `try` block. */
  #renameClashes(body: Of<"BlockStatement">): string {
    let assignments = "";
    for (const each of body.body) {
      if (each.type !== "FunctionDeclaration" || each.id.binding!.declarations.length === 1) continue;
      this.#edits.insert(each.id.start, `${this.#$}${each.start}`);
      assignments += `var ${each.id.name} = ${this.#$}${each.start}${each.id.name};`;
    }
    return assignments;
  }
}

function redeclaredParameters({ params }: FunctionNode): string[] {
  return params.flatMap(namesIn).flatMap(({ name, binding }) => (binding!.declarations.length > 1 ? [name] : []));
}
