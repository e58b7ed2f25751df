// Runs a script against stand-ins for k6's modules, both compiled and as plain synchronous JavaScript.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { compileScript } from "../../../../../node/tools/k6/loader/compile/compile.ts";
import { andThen, resume, suspend } from "../../../../../node/tools/k6/runtime/contract.ts";
import { Program } from "../../../../../node/tools/k6/runtime/program/program.ts";
// This keeps the compiled scripts out of the developer's cache.
import "../../../../support/cli.ts";

const ROOT = mkdtempSync(join(tmpdir(), "loadswarm-compile-"));
process.on("exit", () => rmSync(ROOT, { recursive: true, force: true }));
let folders = 0;

/** Writes the files into a new folder, and returns the path of the first. */
export function write(files) {
  const folder = join(ROOT, String(folders++));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  return join(folder, Object.keys(files)[0]);
}

export async function compile(files, options?) {
  return new Program((await compileScript(write(files), options)).bundle);
}

/** Returns modules that record their effects. `block` turns a function into one that takes time. */
function modulesFor(effects, block) {
  const takeTime = (kind, result) =>
    block(
      (value) => effects.push(`${kind} ${value}`),
      (value) => {
        effects.push(`end ${value}`);
        if (value === "throw") throw new Error("refused");
        return result(value);
      },
    );
  const respond = (url) => ({ status: 200, body: String(url), submitForm: takeTime("submit", respond) });
  const http = {
    get: takeTime("get", respond),
    post: takeTime("post", respond),
    asyncRequest: (_, url) => Promise.resolve(respond(url)),
  };
  const k6 = {
    sleep: takeTime("sleep", () => undefined),
    group(name, fn) {
      effects.push(`group ${name}`);
      return andThen(fn(), (value) => {
        effects.push(`ungroup ${name}`);
        return value;
      });
    },
    check: (value, checks) =>
      resume(
        (function* () {
          let hasPassed = true;
          for (const [name, test] of Object.entries(checks)) {
            const result = Boolean(typeof test === "function" ? yield test(value) : test);
            effects.push(`check ${name} ${result}`);
            hasPassed &&= result;
          }
          return hasPassed;
        })(),
      ),
  };
  return { k6: { ...k6, default: k6 }, "k6/http": { ...http, default: http } };
}

const logger = (effects) => (value) => {
  effects.push(`log ${JSON.stringify(value)}`);
  return value;
};

/** Makes a VU whose blocking calls end in a later turn of the event loop. */
export function makeVu(program, { globals = {}, modules = {} } = {}) {
  const effects = [];
  const unsupported = [];
  const all = {
    ...modulesFor(effects, (start, end) => (value) => {
      start(value);
      return suspend(setImmediate().then(() => end(value)));
    }),
    ...modules,
  };
  const instance = program.instantiate({
    require: (specifier) => all[specifier],
    globals: { log: logger(effects), ...globals },
    unsupported: (error) => unsupported.push(program.describe(error)),
  });
  return { instance, effects, unsupported };
}

/** Runs the init code and one iteration. An exception is the last effect. */
export async function run(program, options?) {
  const { instance, effects, unsupported } = makeVu(program, options);
  let error;
  try {
    await instance.init();
    await instance.call(instance.exports.default);
  } catch (thrown) {
    error = thrown;
  }
  await instance.idle();
  if (error !== undefined) effects.push(`threw ${error.message}`);
  return { effects, unsupported, error: error && program.describe(error) };
}

/** Returns a script whose iteration is the body. The body begins on line 2. */
export function scriptOf(body) {
  const kind = /^\s*\/\/ async/.test(body) ? "async function" : "function";
  return `import http from "k6/http"; import { check, group, sleep } from "k6"; export default ${kind} () {\n${body}\n}`;
}

/** Runs the body of an iteration as k6 does, with calls that return only when they are done. */
export async function runPlainly(body) {
  const effects = [];
  const modules = modulesFor(effects, (start, end) => (value) => {
    start(value);
    return end(value);
  });
  const { check, group, sleep } = modules.k6;
  const iteration = new Function(
    "http",
    "check",
    "group",
    "sleep",
    "log",
    `"use strict"; return async () => {${body}\n}`,
  );
  let error;
  await iteration(modules["k6/http"].default, check, group, sleep, logger(effects))().catch(
    (thrown) => (error = thrown),
  );
  await setImmediate();
  if (error !== undefined) effects.push(`threw ${error.message}`);
  return effects;
}
