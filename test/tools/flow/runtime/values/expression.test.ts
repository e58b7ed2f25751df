// Tests what expressions evaluate to.

import assert from "node:assert/strict";
import { test } from "node:test";
import { compileText } from "../../../../../node/tools/flow/runtime/values/expression.ts";
import { Scope } from "../../../../../node/tools/flow/runtime/values/variables.ts";

const VALUES = { cell: "2", n: 2, none: null, user: { id: 5, env: { a: 1 }, "first name": "Ada" }, ids: [1, 2, 3] };
const scope = new Scope({ data: {} }, { flow: [{ kind: "set", values: Object.entries(VALUES) }] });
const evaluate = (text) => compileText(text, scope)({ slots: Object.values(VALUES) });

test("operators, members and filters give the documented values", () => {
  for (const [text, value] of [
    ["cell == 2 and n == '2' and cell != '2.0' and 'true' == true", true],
    ["'10' > '9' and 'b' > 'a' and not 'a' > 1", true],
    ["none == null and user.absent == null and none != 0 and none != ''", true],
    ["none < 1 or none >= 1 or '' or '0' or 'false' or []", false],
    ["cell in ids and 'id' in user and 'd' in 'Ada' and not 4 in ids", true],
    ["1 + cell * 3 - 7 % 4 - -1", 5],
    ["[ids[0], ids[-1], ids[cell], ids.length, user['first name'], user.env.a]", [1, 3, 3, 3, "Ada", 1]],
    ["[user.constructor, user.__proto__, ids.map, cell.at, 1 / 0, none + 1, none | upper]", Array(7).fill(null)],
    ["'ü?>>' | base64", "w7w/Pj4="],
    ["['ü?>>' | base64url, 'w7w_Pj4' | fromBase64, '*' | fromBase64]", ["w7w_Pj4", "ü?>>", null]],
    ["' A/b ' | trim | lower | urlencode", "a%2Fb"],
    ["concat(ids | join('-'), n / 4 | floor, user | length)", "1-2-303"],
    ["'[1]' | parseJson", [1]],
    ["'12345678901234567890' | number | json", "12345678901234567890"],
    [`'"'${" | json".repeat(40)}`, undefined],
  ])
    assert.deepEqual(evaluate(text), value, text);
});

test("generators give every allowed value and no other", () => {
  const drawn = (text) => [...new Set(Array.from({ length: 400 }, () => evaluate(text)))].sort();
  assert.deepEqual(drawn("randomInt(-1, n)"), [-1, 0, 1, 2]);
  assert.deepEqual(
    [drawn("randomChoice(ids)"), drawn("randomChoice('a', n)")],
    [
      [1, 2, 3],
      [2, "a"],
    ],
  );
  assert.deepEqual(drawn("randomString(2, 'a😀')"), ["aa", "a😀", "😀a", "😀😀"]);
  assert.match(evaluate("randomString(30)"), /^[A-Za-z0-9]{30}$/);
  const before = Date.now();
  const [ms, seconds, iso] = evaluate("[timestamp, timestamp('s'), timestamp('iso')]");
  for (const atMs of [ms, seconds * 1000, Date.parse(iso)]) assert.ok(atMs > before - 1000 && atMs <= Date.now());
});
