// Tests that the model of an agent's costs leaves room for load.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  connectionsWithin,
  defaultMemoryMiB,
  MIB,
  minLimitsFor,
  reserveBytesOf,
  threadsWithin,
} from "../../node/budget/sizes.ts";

test("the default memory holds a thread for each core", () => {
  for (const cores of [1, 2, 16, 192])
    assert.equal(threadsWithin({ memoryBytes: defaultMemoryMiB(cores) * MIB, files: Infinity }, cores), cores);
});

test("connections leave descriptors for the agent, and even the lowest limit has some for each thread", () => {
  assert.deepEqual(
    [256, 1024, 65_536, Infinity].map((files) => connectionsWithin(files, 2, true)),
    [136, 888, 65_208, Infinity],
  );
  for (const threads of [1, 8, 64]) assert.ok(connectionsWithin(minLimitsFor(threads).files, threads, true) > threads);
});

test("a process without a mesh keeps no descriptors for one", () => {
  assert.equal(connectionsWithin(1024, 2, false), 952);
});

test("the reserve is a part of a small memory, and follows the threads in a large one", () => {
  for (const [limitMiB, threads, reserveMiB] of [
    [512, 2, 32],
    [65_536, 2, 64],
    [65_536, 32, 256],
  ])
    assert.equal(reserveBytesOf(limitMiB * MIB, threads), reserveMiB * MIB);
});
