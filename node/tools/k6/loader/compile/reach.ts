// Finds the top-level statements that an exported function can reach, by following the names that it refers to.

import type { AnyNode } from "acorn";
import type { Syntax } from "./syntax.ts";

export function statementOf(node: AnyNode): AnyNode {
  let statement = node;
  while (statement.parent.type !== "Program") statement = statement.parent;
  return statement;
}

export class Reach {
  /** The statement that declares each export. The exports of a CommonJS script are not known. */
  readonly #exports = new Map<string, AnyNode | undefined>();
  readonly #references = new Map<AnyNode, Set<AnyNode>>();
  readonly #statements: readonly AnyNode[];

  constructor({ program, nodes }: Syntax) {
    this.#statements = program.body;
    const declared = new Map<string, AnyNode>();
    for (const statement of program.body) this.#references.set(statement, new Set());
    for (const node of nodes) {
      const declaration = node.type === "Identifier" ? node.binding?.declarations[0] : undefined;
      if (declaration === undefined) continue;
      const statement = statementOf(declaration);
      this.#references.get(statementOf(node))!.add(statement);
      if (node.parent === statement || node.parent.parent === statement) {
        const isParameter = statement.type === "FunctionDeclaration" && statement.id !== node;
        if (!isParameter) declared.set(declaration.name, statement);
      }
    }
    const nameOf = (node: AnyNode): string => String("name" in node ? node.name : "value" in node && node.value);
    for (const statement of program.body) {
      if (statement.type !== "ExportNamedDeclaration") continue;
      for (const { exported, local } of statement.specifiers)
        this.#exports.set(nameOf(exported), declared.get(nameOf(local)));
    }
  }

  get exportNames(): string[] {
    return [...this.#exports.keys()];
  }

  /**
   * Returns the statements reachable from the exports that `isRun` accepts. For each reached statement, `alongside`
   * returns further statements to count as reached.
   */
  from(
    isRun: (name: string) => boolean,
    alongside: (statement: AnyNode) => readonly AnyNode[] = () => [],
  ): Set<AnyNode> {
    const roots = [...this.#exports].flatMap(([name, statement]) => (isRun(name) && statement ? [statement] : []));
    const reached = new Set(this.#exports.size === 0 ? this.#statements : roots);
    for (const statement of reached)
      for (const next of [...this.#references.get(statement)!, ...alongside(statement)]) reached.add(next);
    return reached;
  }
}
