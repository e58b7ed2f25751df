// Guesses which values are HTTP responses whose properties the script copies or lists. The runtime finds the others
// (listing.ts and spreads.ts).

import type { AnyNode } from "acorn";
import { builtInOf } from "./analysis.ts";
import { type Binding, isCallee, isFunction, nameOf, type Of } from "./syntax.ts";

const NAME_OF_RESPONSE = /^(r|res\d*|req(uest)?)$|(?<![a-z])res(p|ponse)?s?\d*$|[a-z]Res(p|ponse)?s?\d*$/;
const FIELD_OF_RESPONSE = /^(status|status_text|timings|error_code|json|html)$/;
/** Typical names of library functions that copy or list the properties of their argument. */
const NAME_OF_LISTING = /assign|clone|copy|defaults|entries|extend|keys|merge|omit|pairs|pickBy|values|^for(In|Own)/i;

/** Tells whether the value comes straight from a call of k6/http. */
function isResponse(node: AnyNode | null | undefined): boolean {
  if (node?.type === "AwaitExpression") return isResponse(node.argument);
  if (node?.type === "Identifier")
    return node.binding?.values.some((value) => value?.type !== "Identifier" && isResponse(value)) === true;
  return node?.type === "CallExpression" && builtInOf(node.callee)?.module === "k6/http";
}

/** Returns the responses among a call's arguments, if the callee's name suggests that it copies or lists properties. */
export function responsesListedBy({ callee, arguments: all }: Of<"CallExpression">): AnyNode[] {
  const named = callee.type === "CallExpression" ? callee.callee : callee;
  const name = named.type === "Identifier" ? named.name : nameOf(named);
  return NAME_OF_LISTING.test(name ?? "") ? all.filter(isResponse) : [];
}

/** The method calls that pass a response, grouped by method name. */
export type MethodCalls = ReadonlyMap<string | undefined, readonly Of<"CallExpression">[]>;

export function methodCallsOf(nodes: readonly AnyNode[]): MethodCalls {
  const calls = nodes.filter(
    (node) =>
      node.type === "CallExpression" && node.callee.type === "MemberExpression" && node.arguments.some(isResponse),
  );
  return Map.groupBy(calls as Of<"CallExpression">[], ({ callee }) => nameOf(callee));
}

/** The variables in which an earlier search has found no response. */
const holdOtherValues = new WeakSet<Binding>();

/** Guesses whether a value is a response, from data flow, variable names and the fields that are read from it. */
export function mayBeResponse(start: AnyNode, calls: MethodCalls): boolean {
  const seen = new Set<Binding>();
  const sources: (AnyNode | null | undefined)[] = [start];
  for (const node of sources) {
    if (!node) continue;
    if (looksLikeResponse(node)) return true;
    if (node.type === "MemberExpression" && nameOf(node) === undefined) sources.push(node.object);
    const binding = node.type === "Identifier" ? node.binding : undefined;
    if (!binding || seen.has(binding) || holdOtherValues.has(binding)) continue;
    seen.add(binding);
    if (binding.values.every((value) => value?.type === "ObjectExpression")) continue;
    const declaration = binding.declarations[0];
    const readsField = ({ parent }: AnyNode): boolean =>
      parent.type === "MemberExpression" && FIELD_OF_RESPONSE.test(nameOf(parent) ?? "");
    if (NAME_OF_RESPONSE.test(declaration?.name ?? "") || binding.reads.some(readsField)) return true;
    for (const value of [...binding.values, ...argumentsFor(declaration, calls)]) sources.push(value);
  }
  for (const binding of seen) holdOtherValues.add(binding);
  return false;
}

function looksLikeResponse(node: AnyNode): boolean {
  if (isResponse(node)) return true;
  if (node.type === "MemberExpression") return NAME_OF_RESPONSE.test(nameOf(node) ?? "");
  const callee = node.type === "CallExpression" ? node.callee : undefined;
  const functions = callee?.type === "Identifier" ? (callee.binding?.values ?? []) : [];
  return functions.some((each) => each && isFunction(each) && resultsOf(each.body).some(isResponse));
}

function resultsOf(body: AnyNode): (AnyNode | null | undefined)[] {
  if (body.type !== "BlockStatement") return [body];
  return body.body.flatMap((statement) => (statement.type === "ReturnStatement" ? [statement.argument] : []));
}

/** Returns the arguments that callers pass for a parameter of a named function or a method. */
function argumentsFor(parameter: AnyNode | undefined, calls: MethodCalls): (AnyNode | undefined)[] {
  const owner = parameter?.parent;
  if (owner === undefined || !isFunction(owner)) return [];
  const name = owner.parent.type === "VariableDeclarator" ? owner.parent.id : owner.id;
  const position = (owner.params as AnyNode[]).indexOf(parameter!);
  const callees = name?.type === "Identifier" ? (name.binding?.reads.filter(isCallee) ?? []) : [];
  const { parent: holder } = owner;
  const member = holder.type === "AssignmentExpression" ? holder.left : holder;
  const isMethod = /^(MemberExpression|MethodDefinition|Property|PropertyDefinition)$/.test(member.type);
  // Methods are matched by name only, so accept only arguments that are certainly responses.
  const ofMethod = (isMethod && calls.get(nameOf(member) ?? "")) || [];
  return [
    ...callees.map(({ parent }) => ("arguments" in parent ? parent.arguments[position] : undefined)),
    ...ofMethod.map((call) => call.arguments[position]).filter(isResponse),
  ];
}
