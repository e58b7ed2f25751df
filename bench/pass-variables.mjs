// Passes the variables of the libraries that change time (faketime and skip-idle.c) on to an agent's sandboxes, which
// inherit none of them. Node loads it with --import. It is JavaScript, because stripping types would cost the agent memory.
// @ts-check

import childProcess from "node:child_process";

const NAMES = ["LD_PRELOAD", "FAKETIME", "FAKETIME_SHARED", "SKIP_IDLE_FILE"];

const passed = Object.fromEntries(Object.entries(process.env).filter(([name]) => NAMES.includes(name)));
const { fork } = childProcess;
/** @type {(file: string, args: string[], options: childProcess.ForkOptions) => childProcess.ChildProcess} */
const forkWithVariables = (file, args, options) => fork(file, args, { ...options, env: { ...options.env, ...passed } });
Object.assign(childProcess, { fork: forkWithVariables });
