// Gives a test virtual time, and stand-ins for the threads and processes that the engine would start.

import { EventEmitter } from "node:events";
import { syncBuiltinESMExports } from "node:module";
import { setImmediate as nextTurn } from "node:timers/promises";

/** Returns a function that advances `Date.now()`, the monotonic clock and the timers together. */
export function virtualTime(t) {
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval", "Date"] });
  const baseMs = performance.now();
  performance.now = () => baseMs + Date.now();
  t.after(() => delete performance.now);
  return async (ms = 0) => {
    await nextTurn();
    t.mock.timers.tick(ms);
    await nextTurn();
  };
}

/** Replaces an export of one of Node's modules until the test ends, even for the files that import it by name. */
export function replaceBuiltin(t, module, name, fake) {
  const original = module[name];
  module[name] = fake;
  syncBuiltinESMExports();
  t.after(() => {
    module[name] = original;
    // The timers are restored first, because their fakes would otherwise stay in the named exports.
    t.mock.timers.reset();
    syncBuiltinESMExports();
  });
}

export class FakeThread extends EventEmitter {
  messages = [];
  hasEnded = false;
  performance = { eventLoopUtilization: () => ({ idle: 1, active: 1, utilization: 0.5 }) };
  cpuUsage = async () => ({ user: 1000 * Date.now(), system: 0 });
  postMessage = (message) => this.messages.push(message);
  last = (kind) => this.messages.findLast((one) => one.kind === kind);
  say = (kind, more) => this.emit("message", { kind, run: "run-1", ...more });

  constructor(settings) {
    super();
    this.settings = settings;
  }

  async terminate() {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.emit("exit", 1);
  }
}
