// Keeps `if (__ITER === 0) logIn()` working for a VU that has moved. Such a VU has lost its variables, but its iteration
// numbers go on, so a test for the first iteration is made relative to the first number that it got in its new thread.

import type { AnyNode } from "acorn";
import { FIRST_IN_SCENARIO, FIRST_ITER } from "../../runtime/contract.ts";
import type { Edits } from "./edits.ts";
import { isGlobal, nameOf } from "./syntax.ts";

/** These comparisons tell the first iteration from all others. `N` stands for the iteration's number. */
const TESTS = /^(N [!=]==? 0|0 [!=]==? N|N (>|<=) 0|0 (<|>=) N|N (<|>=) 1|1 (>|<=) N)$/;

/** `globals` is the name of the VU's global object in the compiled code. */
export function rewriteFirstIterationTest(edits: Edits, node: AnyNode, globals: string): void {
  const operand = operandOf(node);
  const first = operand && firstNumberOf(operand);
  if (first !== undefined) edits.wrap(operand!, "(", ` - (${globals}.${first} ?? 0))`);
}

function operandOf(node: AnyNode): AnyNode | undefined {
  if (node.type === "UnaryExpression") return node.operator === "!" ? node.argument : undefined;
  if (node.type !== "BinaryExpression") return undefined;
  const { left, operator, right } = node;
  const textOf = (side: AnyNode): string | undefined => (side.type === "Literal" ? side.raw : "N");
  if (!TESTS.test(`${textOf(left)} ${operator} ${textOf(right)}`)) return undefined;
  return left.type === "Literal" ? right : left;
}

/** Returns the global that holds the first value of this iteration number, or undefined if the node is none. */
function firstNumberOf(node: AnyNode): string | undefined {
  const values = node.type === "Identifier" ? node.binding?.values : undefined;
  const value = values?.length === 1 ? (values[0] ?? node) : node;
  if (isGlobal(value, "__ITER")) return FIRST_ITER;
  if (value.type !== "MemberExpression") return undefined;
  if (nameOf(value) === "iterationInScenario") return FIRST_IN_SCENARIO;
  // The scenario has a field of this name too. The bundler adds digits to a name that several files import.
  const owner = value.object.type === "Identifier" ? value.object.name : nameOf(value.object);
  return nameOf(value) === "iterationInInstance" && /^vu\d*$/.test(owner ?? "") ? FIRST_ITER : undefined;
}
