// Tests which versions of Node the command and the library accept. install.system.test.ts uses real old ones.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { it } from "node:test";
import { read, ROOT } from "../conventions/repository.ts";

const [major, minor] = JSON.parse(read("package.json")).engines.node.slice(2).split(".").map(Number);
const advice = `install Node ${major}.${minor} or later`;

function onNode(version, ...args) {
  const pretence = `data:text/javascript,Object.defineProperty(process.versions, "node", { value: "${version}" })`;
  return spawnSync(process.execPath, ["--import", pretence, ...args], { cwd: ROOT, encoding: "utf8" });
}

it("the command accepts the versions that package.json names, and says what to install on any other", () => {
  const command = (version) => onNode(version, "node/package/launcher.mjs", "--version");
  for (const version of [`${major}.${minor}.0`, `${major + 1}.0.0`]) assert.equal(command(version).status, 0, version);
  for (const version of [`${major}.${minor - 1}.9`, `${major - 1}.99.0`]) {
    const { status, stderr } = command(version);
    assert.deepEqual([status, stderr.includes(advice), stderr.split("\n").length], [1, true, 2], stderr);
  }
});

it("the library rejects with the same advice", () => {
  const program = `import { validate } from "loadswarm";
    await validate("plan.yaml").catch(({ name, message }) => console.log(name, message));`;
  assert.match(
    onNode("24.0.0", "--input-type=module", "-e", program).stdout,
    new RegExp(`^LoadswarmError .*${advice}`),
  );
});
