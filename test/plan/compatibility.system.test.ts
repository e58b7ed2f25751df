// Checks that a plan which an earlier release accepts keeps its canonical document, and with that its hash.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { parseCanonical } from "../../node/plan/parse.ts";
import { forSeeds } from "../support/random.ts";
import {
  hasReleasedCommit,
  importReleasedParser,
  OLDER_COMMITS,
  RELEASED_COMMIT,
} from "../support/released-version.ts";
import { plan } from "./plan-text.ts";

for (const commit of [...OLDER_COMMITS, RELEASED_COMMIT])
  describe(`the parser of release ${commit.slice(0, 8)}`, { skip: !hasReleasedCommit(commit) }, () => {
    const folder = mkdtempSync(join(tmpdir(), "loadswarm-compatibility-"));
    let released;
    before(async () => {
      released = await importReleasedParser(join(folder, "release"), commit);
    });
    after(() => rmSync(folder, { recursive: true }));

    it("agrees on random plans with awkward names and selectors", () => {
      let accepted = 0;
      forSeeds(400, (random) => {
        const some = (items, min, max) => Array.from({ length: random.integer(min, max) }, () => random.pick(items));
        const rarely = (value) => (random.next() < 0.1 ? value : {});
        const odd = () =>
          some(["a", ",", " ", ":", '"', "}", ",status:200", ",b:c", "?key=k", ",scenario:a"], 0, 2).join("");
        const steps = some([0], 1, 3).map(() => ({
          get: `/${odd()}`,
          ...(random.next() < 0.3 ? { name: `${odd()}n${odd()}` } : {}),
          ...rarely({ tags: { b: "c" } }),
        }));
        const { name, get } = random.pick(steps);
        const quote = random.pick(["", "", "", '"', "'"]);
        const named = `name:${quote}${name ?? `GET ${random.pick([get, get.replace("key=k", "key=***")])}`}${quote}`;
        const tags = new Set(some([named, named, named, "scenario: a", "status:200", "b:c"], 1, 2));
        const selector = `${random.pick(["http_reqs", "http_reqs", "checks", "iterations"])}{${[...tags].join(",")}}`;
        const target = `http://127.0.0.1:1${random.pick(["", "", "/base"])}`;
        const text = JSON.stringify(
          JSON.parse(plan({ flow: steps }, { target, thresholds: { [selector]: ["rate>0"] } })),
        );
        const [now, then] = [parseCanonical(text), released.parseCanonical(text)];
        if (!then.ok) return;
        accepted++;
        assert.equal(now.document, then.document, text);
        const selectors = ({ thresholds }) => thresholds.map(({ metric, tags }) => [metric, tags]);
        if (!text.includes("key=")) assert.deepEqual(selectors(now.plan), selectors(then.plan), text);
      });
      assert.ok(accepted > 50, `${accepted} plans`);
    });
  });
