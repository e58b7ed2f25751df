// Tests Artillery's two small languages: its templates, and the expressions of `ifTrue` and `ensure`.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { compileExpression } from "../../../../node/tools/artillery/runtime/expression.ts";
import { fill, FUNCTIONS, setMember } from "../../../../node/tools/artillery/runtime/templates.ts";
import { Random } from "../../../support/random.ts";

function garbage(random, pieces) {
  return Array.from({ length: random.integer(0, 12) }, () => random.pick(pieces)).join("");
}

describe("a template", () => {
  const vars = { n: 7, user: { tags: ["a"] }, self: "again {{ self }}", price: "$& $1", loop: { me: "{{ loop }}" } };
  const context = { vars, funcs: { ...FUNCTIONS, $echo: () => "{{ $echo() }}" } };

  it("keeps the type of a lone variable, and otherwise gives text", () => {
    const written = {
      "k{{ n }}": ["{{ n }}", "{{n}}!", "{{ user.tags[0] }}", "={{ user }}", "{{ no }}", "/{{ no.x }}"],
    };
    assert.deepEqual(fill(written, context), { k7: [7, "7!", "a", '={"tags":["a"]}', undefined, "/undefined"] });
    assert.equal(fill("-{{ price }}-{{ $randomNumber(3, 3) }}", context), "-$& $1-3");
  });

  it("ends for any text, also if a value names itself", () => {
    const random = new Random(1);
    const pieces = ["{{", "}}", "{", "}", " ", "self", "loop", "$echo()", "n", ".", "[", "]", "'", "$randomString(2)"];
    for (let i = 0; i < 5000; i++) {
      const text = garbage(random, pieces);
      const [filled] = fill([text], context);
      if (!text.includes("{{")) assert.equal(filled, text);
    }
    assert.match(fill("<{{ self }}", context), /^<(again )+\{\{ self \}\}$/);
  });

  it("cannot make a capture change the prototype of objects", () => {
    const root = {};
    for (const path of ["__proto__.polluted", "constructor.prototype.polluted", "a.b[0]"]) setMember(root, path, 1);
    assert.deepEqual([{}.polluted, root.a], [undefined, { b: [1] }]);
  });
});

describe("an expression", () => {
  const valueOf = (text) => compileExpression(text)((name) => ({ a: 2, "b c": "tea" })[name]);

  it("has the operators of filtrex", () => {
    for (const [text, value] of [
      ["a in (1, 2) and a not in (3)", 1],
      ["'b c' ~= \"^t\" ? max(a, 5) : 0", 5],
      ["not a or missing < 1", 0],
      ["a ^ 3 - 10 - 1", -3],
      ['a in ("2", 3)', 0],
      ['not (a == "f(x)")', 1],
    ])
      assert.equal(valueOf(text), value, text);
  });

  it("names an unknown function before it runs, and throws what fails when it runs", () => {
    assert.throws(() => compileExpression("1 or size(a)"), /size\(\) is not one of/);
    assert.throws(() => valueOf('a ~= "("'), /Invalid regular expression/);
  });

  it("gives sums and products the value that JavaScript gives them", () => {
    const random = new Random(2);
    const term = (depth) =>
      depth === 0
        ? String(random.integer(1, 9))
        : random.pick([(text) => text, (text) => `(${text})`])(
            `${term(depth - 1)} ${random.pick(["+", "-", "*", "/", "%"])} ${term(random.integer(0, depth - 1))}`,
          );
    for (let i = 0; i < 1000; i++) {
      const text = term(3);
      // oxlint-disable-next-line no-eval
      assert.equal(valueOf(text), globalThis.eval(text), text);
    }
  });

  it("either compiles or is refused with a SyntaxError", () => {
    const random = new Random(3);
    const pieces = ["a ", "1", "(", ")", ",", " in ", "not ", " and ", "-", "<", "?", ":", "'", '"', "max", "§"];
    for (const text of ["(".repeat(100_000), ...Array.from({ length: 5000 }, () => garbage(random, pieces))]) {
      try {
        valueOf(text);
      } catch (error) {
        assert.ok(error instanceof SyntaxError, `${text.slice(0, 50)}: ${error}`);
      }
    }
  });
});
