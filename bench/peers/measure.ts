// Measures the CPU time of a command's whole process tree, as the kernel counts it, and its peak memory.

import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { EXIT } from "../../node/common/errors.ts";

export interface Cost {
  /** The CPU times include the child processes that the command waited for. */
  readonly userSeconds: number;
  readonly systemSeconds: number;
  /** This is the largest sample of the resident memory of all processes together. */
  readonly peakMB: number;
  readonly exitCode: number | null;
  /** This is the last part of what the command printed. */
  readonly output: string;
}

export interface Command {
  readonly argv: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd: string;
}

const SAMPLES_PER_SECOND = 10;
/** This is the unit of the times in /proc on every Linux. */
const TICKS_PER_SECOND = 100;
const MAX_OUTPUT_CHARACTERS = 2000;

export interface Listener {
  /** This callback gets the resident memory of all the command's processes once a second. */
  readonly onMemory?: (residentMB: number) => void;
  /** This callback gets a function that returns the CPU seconds that the command's living processes have used. */
  readonly onStart?: (cpuSeconds: () => number, processGroup: number) => void;
  /** This callback gets everything that the command prints. */
  readonly onText?: (text: string) => void;
}

/** Runs a command and returns its cost. The command is killed if it exceeds the timeout. */
export async function measure(
  command: Command,
  timeoutMs: number,
  { onMemory, onStart, onText }: Listener = {},
): Promise<Cost> {
  // The shell's `time` gets the children's CPU time from the kernel, to the millisecond.
  const script = `exec 3>&2; TIMEFORMAT='cpu %3U %3S'; { time "$@" 2>&3; } 2>&1 >&3`;
  const child = spawn("bash", ["-c", script, "bash", ...command.argv], {
    cwd: command.cwd,
    env: { ...process.env, ...command.env },
    stdio: ["ignore", "pipe", "pipe"],
    detached: true,
  });
  onStart?.(() => cpuSecondsBelow(child.pid!), child.pid!);
  let times = "";
  let output = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => (times += text));
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    output = (output + text).slice(-MAX_OUTPUT_CHARACTERS);
    onText?.(text);
  });
  let peakMB = 0;
  let samples = 0;
  const sampler = setInterval(() => {
    const residentMB = residentMBBelow(child.pid!);
    peakMB = Math.max(peakMB, residentMB);
    if (++samples % SAMPLES_PER_SECOND === 0) onMemory?.(residentMB);
  }, 1000 / SAMPLES_PER_SECOND);
  const late = setTimeout(() => process.kill(-child.pid!, "SIGKILL"), timeoutMs);
  const exitCode = await new Promise<number | null>((resolve, reject) => {
    child.once("error", reject);
    child.once("close", resolve);
  });
  clearInterval(sampler);
  clearTimeout(late);
  const [, user, system] = /cpu ([\d.]+) ([\d.]+)/.exec(times) ?? [];
  return {
    userSeconds: Number(user ?? NaN),
    systemSeconds: Number(system ?? NaN),
    peakMB,
    exitCode,
    output,
  };
}

/** A run that was kept from some of its load, as on a busy machine, still has a true cost for each request. */
export function hasFinished({ exitCode }: Cost): boolean {
  return exitCode === EXIT.pass || exitCode === EXIT.rateNotMet;
}

/**
 * Returns the resident memory of all descendants of a process, which is itself only the measuring shell. Processes of one
 * program share the pages of its files, so those count once.
 */
function residentMBBelow(parent: number): number {
  let ownKB = 0;
  const sharedKB = new Map<string, number>();
  const pids = childrenOf(parent);
  for (const pid of pids) {
    pids.push(...childrenOf(pid));
    const status = readIf(`/proc/${pid}/status`);
    const kBOf = (field: string): number => Number(new RegExp(`^${field}:\\s+(\\d+)`, "m").exec(status)?.[1] ?? 0);
    const [program = ""] = readIf(`/proc/${pid}/cmdline`).split("\0");
    ownKB += kBOf("RssAnon") + kBOf("RssShmem");
    sharedKB.set(program, Math.max(sharedKB.get(program) ?? 0, kBOf("RssFile")));
  }
  return sharedKB.values().reduce((sum, kB) => sum + kB, ownKB) / 1024;
}

function cpuSecondsBelow(parent: number): number {
  return childrenOf(parent).reduce((sum, pid) => {
    // The user and system times are the 12th and 13th fields after the name, which may contain spaces.
    const [user = "0", system = "0"] = readIf(`/proc/${pid}/stat`)
      .replace(/^.*\) /s, "")
      .split(" ")
      .slice(11);
    return sum + (Number(user) + Number(system)) / TICKS_PER_SECOND + cpuSecondsBelow(pid);
  }, 0);
}

export function childrenOf(pid: number): number[] {
  return readIf(`/proc/${pid}/task/${pid}/children`)
    .split(" ")
    .filter((text) => text !== "")
    .map(Number);
}

/** Reads a file of /proc, and returns an empty string if the process has exited. */
export function readIf(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}
