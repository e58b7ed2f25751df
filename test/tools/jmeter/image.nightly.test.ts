// Builds the image with JMeter, and runs the example plan in it. It needs root.

import assert from "node:assert/strict";
import { it } from "node:test";
import { DEFAULT_OPTIONS } from "../../../examples/target/options.ts";
import { startTarget } from "../../../examples/target/target.ts";
import { clusterMissing } from "../../kubernetes/cluster/cluster.ts";
import { shell } from "../../support/cli.ts";

const skip = !process.env["CI"] && (clusterMissing() ?? false);

it("the image runs examples/shop/shop.jmx", { skip }, async (t) => {
  const target = await startTarget({ ...DEFAULT_OPTIONS, port: 0 });
  t.after(() => target.close());
  const flags = `-Jport=${new URL(target.url).port} -Jthreads=2 -Jloops=2 --json -`;
  const { code, stdout, stderr } = await shell(`test/tools/jmeter/image.sh jmeter -n -t /shop/shop.jmx ${flags}`);
  assert.equal(code, 0, stderr.slice(-2000));
  const { total, failed } = JSON.parse(stdout).requests;
  assert.deepEqual([total, failed], [8, 0]);
});
