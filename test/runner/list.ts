// Tells the workflows and the scripts in .ci about a suite. It needs no package.
//   node test/runner/list.ts SUITE hosted|special  prints the groups for that kind of runner, as JSON.
//   node test/runner/list.ts SUITE needs [NAME…]   prints what those groups, kinds, folders or files need.

import { chosenFiles } from "./choose.ts";
import { groupsOf } from "./files.ts";
import { needsOf } from "./needs.ts";

const [suite, what, ...names] = process.argv.slice(2);
/** The cluster needs cgroup v1, which no hosted runner has. */
const runnerOf = (group: string) => (needsOf(chosenFiles(suite, [group])).includes("cluster") ? "special" : "hosted");

if (what === "needs") {
  const withoutOptions = names.filter((name) => !name.startsWith("-"));
  console.log(needsOf(chosenFiles(suite, withoutOptions)).join(" "));
} else console.log(JSON.stringify(groupsOf(suite).filter((group) => runnerOf(group) === what)));
