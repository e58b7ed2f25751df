#!/usr/bin/env node
// The `loadswarm` command. This folder is plain JavaScript, because Node runs no TypeScript under node_modules.
//
// An old Node must get as far as the refusal, so this file has no top-level await and imports the rest later.
// @ts-check

import { nodeRefusal } from "./node-version.mjs";

const M_MMAP_THRESHOLD = -3;

/** @param {string[]} args */
async function launch(args) {
  const [{ callSystem }, { isUnderNohup }, { program }] = await Promise.all([
    import("../common/system-call.mjs"),
    import("./nohup.mjs"),
    import("./program.mjs"),
  ]);
  const [command = ""] = args;
  const isNohup = isUnderNohup();
  if (isNohup) {
    process.on("SIGHUP", () => {});
    // The signs of nohup may be gone when the program looks for them, because a first start takes seconds.
    process.env["LOADSWARM_NOHUP"] = "1";
  }
  const { main, env } = await program();
  // Agents use other V8 flags, so they need a separate compile cache (see node/cli/heap.ts).
  if (command === "agent") env["NODE_COMPILE_CACHE"] += "/agent";
  // malloc has read its variable when this process started, so only children get the setting from there.
  if (process.platform === "linux" && process.env["MALLOC_MMAP_THRESHOLD_"] === undefined)
    callSystem("libc.so.6", "mallopt", M_MMAP_THRESHOLD, Number(env["MALLOC_MMAP_THRESHOLD_"]));
  Object.assign(process.env, env);
  process.getBuiltinModule("node:module").enableCompileCache(env["NODE_COMPILE_CACHE"]);
  const mainUrl = process.getBuiltinModule("node:url").pathToFileURL(main);
  // If this guess is wrong, it costs only a little time.
  const namesScript =
    ["run", "publish", "k6"].includes(command) && args.some((arg) => /^(?!https?:)[^-=]\S*\.[cm]?[jt]s$/.test(arg));
  if (namesScript && main.endsWith(".mjs") && !isNohup)
    await import(new URL("engine-sandbox-start-spares.mjs", mainUrl).href);
  await import(mainUrl.href);
}

/** @param {unknown} error */
function fail(error) {
  process.stderr.write(`loadswarm: ${error instanceof Error ? error.message : error}\n`);
  process.exitCode = 1;
}

/** Node would exit with 0 if the command waited for something that can never happen, and a pipeline would take that as passed. */
const failAsUnfinished = () => fail("internal error: the command ended before it was done");

if (nodeRefusal === null) {
  process.once("beforeExit", failAsUnfinished);
  launch(process.argv.slice(2))
    .catch(fail)
    .finally(() => process.off("beforeExit", failAsUnfinished));
} else fail(nodeRefusal);
