// Runs the cases of every protocol, concurrently, on one swarm of three agents. CASES=mqtt,socket selects some of them.

import { readdirSync } from "node:fs";
import { after, before, describe } from "node:test";
import { Swarm } from "./swarm.ts";

const chosen = process.env["CASES"]?.split(",");
const names = readdirSync(new URL("cases", import.meta.url))
  .map((file) => file.replace(/\.ts$/, ""))
  .filter((name) => chosen?.includes(name) ?? true);
const cases = await Promise.all(names.map(async (name) => [name, (await import(`./cases/${name}.ts`)).default]));

describe("protocols on three agents", { concurrency: true }, () => {
  const swarm = new Swarm();
  before(() => swarm.start());
  after(() => swarm.end());
  for (const [name, define] of cases) describe(name, { concurrency: true }, () => define(swarm));
});
