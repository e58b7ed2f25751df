// The project's own rules for oxlint, which `.oxlintrc.json` loads.

/** In `[a, b, c] = [x, y, z]` a reader must count places to see what each name gets. Only a swap needs that form. */
const noTupleAssignment = {
  create(context) {
    const textOf = (node) => context.sourceCode.getText(node.type === "TSNonNullExpression" ? node.expression : node);
    const textsOf = ({ elements }) => elements.map((element) => element && textOf(element));
    const isSwap = (left, right) => textsOf(left).join() === textsOf(right).reverse().join();
    return {
      AssignmentExpression(node) {
        const { left, right } = node;
        if (left.type !== "ArrayPattern") return;
        const isDense =
          right.type === "ArrayExpression"
            ? !isSwap(left, right)
            : left.elements.some((element) => element?.type === "MemberExpression");
        if (isDense) context.report({ node, message: "Assign each variable or field in a statement of its own." });
      },
    };
  },
};

export default { meta: { name: "loadswarm" }, rules: { "no-tuple-assignment": noTupleAssignment } };
