// Runs the cases of every protocol, concurrently, on swarms of three agents.
// Kind: real-time, because beside other tests, preparing so many plans can cost an agent its lease, and with it its VUs.

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { after, before, describe, it } from "node:test";
import { ROWS } from "../../../node/protocols/table.ts";
import { Swarm } from "./swarm.ts";

const protocols = readdirSync(new URL("cases", import.meta.url)).map((file) => file.replace(/\.ts$/, ""));
const cases = await Promise.all(protocols.map(async (name) => [name, (await import(`./cases/${name}.ts`)).default]));

// Each swarm and each server has a listener that ends it when this process exits.
process.setMaxListeners(50);

// On two cores, more servers and clients that start together would starve the agents until their leases lapse.
const CONCURRENT_PROTOCOLS = 4;

it("every protocol has cases here, except for HTTP, which most other system tests use", () => {
  assert.deepEqual([...protocols, "http"].sort(), Object.keys(ROWS).sort());
});

describe("protocols on three agents", { concurrency: CONCURRENT_PROTOCOLS }, () => {
  // Late arrivals make agents change their weights, and fixed iterations that start while a share is between two owners
  // are lost. Runs with an arrival rate therefore have a swarm of their own.
  const [swarm, rateSwarm] = [new Swarm(), new Swarm()];
  before(() => Promise.all([swarm.start(), rateSwarm.start()]));
  after(() => Promise.all([swarm.end(), rateSwarm.end()]));
  for (const [name, define] of cases) describe(name, { concurrency: true }, () => define(swarm, rateSwarm));
});
