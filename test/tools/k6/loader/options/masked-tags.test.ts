// Tests that a masked selector selects exactly the tags that the unmasked one would.

import assert from "node:assert/strict";
import { test } from "node:test";
import { maskOf } from "../../../../../node/plan/credentials/mask.ts";
import { readSelector } from "../../../../../node/plan/syntax/thresholds.ts";
import { withMaskedTags } from "../../../../../node/tools/k6/loader/options/masked-tags.ts";
import { OptionError } from "../../../../../node/tools/k6/loader/options/values.ts";
import { TagTable } from "../../../../../node/tools/k6/runtime/vu/tags.ts";

const [A, B] = ["4f9a1c77e2b0", "7c2e9b11d4a8"];
const mask = maskOf([], [A, B]);
const selecting = (...selectors) => ({ thresholds: Object.fromEntries(selectors.map((each) => [each, ["count<1"]])) });

test("a tag that the code sets is masked, and selected only if it has the selector's value", () => {
  for (const [name, selected, value] of [
    ["group", `::${A}`, `::${A}`],
    ["group", `::${A}`, `::${B}`],
    ["check", `is ${A}`, `is ${A}`],
    ["name", `/p/${A}`, `/p/${A}`],
    ["name", `/p/${A}`, `/p/${B}`],
    ["group", "::shop", `::${A}`],
    ["name", "/p?token=a", "/p?token=a"],
  ]) {
    const { thresholds, maskedSelections = [] } = withMaskedTags(selecting(`http_reqs{${name}:${selected}}`), mask);
    const selector = readSelector(Object.keys(thresholds)[0]).value;
    const table = new TagTable({ arena: { series: { mask } } }, [selector], `is ${A} ${B}`, maskedSelections);
    const recorded = table.tagOf(name, value).value;
    assert.equal(recorded === selector.tags[name], selected === value, value);
    assert.equal(mask(recorded), recorded);
  }
});

test("two selectors that would become one are refused", () => {
  for (const other of [`http_reqs{name:${B}}`, `checks{ name: "${B}" }`, "http_reqs{name:***}"])
    assert.throws(() => withMaskedTags(selecting(`http_reqs{name:${A}}`, other), mask), OptionError);
  withMaskedTags(selecting(`http_reqs{name:${A}}`, `checks{name:${A}}`, `checks{who:${B}}`), mask);
});

test("the tags of the options and of a scenario are masked as the selectors are", () => {
  const options = { ...selecting(`http_reqs{who:${A}}`), tags: { who: A }, scenarios: { s: { tags: { who: B } } } };
  const { tags, scenarios } = withMaskedTags(options, mask);
  assert.deepEqual([tags, scenarios.s.tags], [{ who: "***" }, { who: "*** #2" }]);
});
