// Builds the globals that k6 adds to JavaScript. A VU gets only those that its script can reach, which saves memory.

import { createRequire } from "node:module";
import { arrayBufferOf } from "../crypto/bytes.ts";
import type { Vu } from "../vu/vu.ts";
import { loggedTextOf } from "./logged-text.ts";

const require = createRequire(import.meta.url);

const TIMERS = ["setTimeout", "setInterval", "clearTimeout", "clearInterval"];

export function addGlobals(vu: Vu): void {
  const { globals, script } = vu;
  const { env, isInspected } = script.source;
  // Do not copy `env` during inspection, because it is then a proxy that records which variables are read.
  if (script.mayUse("__ENV") || script.packages !== null) globals.__ENV = isInspected ? env : script.envOf(env);
  if (isInspected && script.options.freezesEnv) Object.freeze(globals.__ENV);
  if (script.mayUse("open")) globals.open = (path: unknown, mode?: unknown) => open(vu, path, mode);
  if (script.mayUse("console")) globals.console = consoleOf(vu);
  if (script.mayUse("crypto")) globals.crypto = webCryptoOf(vu);
  if (script.mayUse("TextEncoder")) globals.TextEncoder = TextEncoder;
  if (script.mayUse("TextDecoder")) globals.TextDecoder = TextDecoder;
  if (script.mentions("randomSeed")) globals.Math = Math;
  if (TIMERS.some((name) => script.mayUse(name)))
    for (const name of TIMERS) globals[name] = vu.require("k6/timers")[name];
}

export function webCryptoOf(vu: Vu): object {
  const { createWebCrypto } = require("../crypto/web-crypto.ts") as typeof import("../crypto/web-crypto.ts");
  return createWebCrypto((promise) => vu.loop.track(promise));
}

/** Returns `path` after checking it. Throws if it is empty, or if the VU is no longer in the init stage. */
function openablePath(vu: Vu, path: unknown): string {
  if (!vu.isInit) throw new Error('the "open" function is only available in the init stage (i.e. the global scope)');
  if (typeof path !== "string" || path === "") throw new TypeError("open() can't be used with an empty filename");
  return path;
}

function open(vu: Vu, written: unknown, mode: unknown): string | ArrayBuffer {
  const path = openablePath(vu, written);
  return mode === "b" ? arrayBufferOf(vu.script.source.readFile(path)) : vu.script.textOf(path);
}

function consoleOf(vu: Vu): object {
  const logger =
    (level: Parameters<Vu["log"]>[0]) =>
    (...values: unknown[]): void =>
      vu.log(level, values.map(loggedTextOf).join(" "));
  const info = logger("info");
  return { log: info, info, debug: logger("debug"), warn: logger("warn"), error: logger("error") };
}
