// Keeps `if (__ITER === 0) logIn()` working for a VU that moves to another thread. The VU loses its variables but keeps
// counting iterations, so the test is rewritten to compare with its first iteration in the new thread.

import type { AnyNode } from "acorn";
import { FIRST_IN_SCENARIO, FIRST_ITER } from "../../runtime/contract.ts";
import type { Edits } from "./edits.ts";
import { isGlobal, nameOf } from "./syntax.ts";

/** Matches comparisons that test for the first iteration, such as `N === 0`, where `N` is the iteration's number. */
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

/** If `node` is an iteration counter such as `__ITER`, returns the global that holds its first value in this thread. */
function firstNumberOf(node: AnyNode): string | undefined {
  const values = node.type === "Identifier" ? node.binding?.values : undefined;
  const value = values?.length === 1 ? (values[0] ?? node) : node;
  if (isGlobal(value, "__ITER")) return FIRST_ITER;
  if (value.type !== "MemberExpression") return undefined;
  if (nameOf(value) === "iterationInScenario") return FIRST_IN_SCENARIO;
  // Accept `vu.iterationInInstance` but not `scenario.iterationInInstance`. esbuild may have renamed `vu` to `vu2`.
  const owner = value.object.type === "Identifier" ? value.object.name : nameOf(value.object);
  return nameOf(value) === "iterationInInstance" && /^vu\d*$/.test(owner ?? "") ? FIRST_ITER : undefined;
}
