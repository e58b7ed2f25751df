// Runs one user of each class of a locustfile for a few tasks, and prints its requests and their responses.

import { readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { bodyLines, type Style } from "../../../cli/debug/body-lines.ts";
import { messageLines, passedLine } from "../../../cli/debug/exchange-lines.ts";
import { NO_MASKING, Secrets } from "../../../cli/debug/secrets.ts";
import { EXIT } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import { orElse } from "../../../common/or-else.ts";
import { printable } from "../../../common/printable.ts";
import { findPython } from "../../../engine/programs/find-python.ts";
import { Credentials } from "../../../engine/recording/credentials.ts";
import { type GuardPolicy, networksOf } from "../../../net/guard.ts";
import type { Plan } from "../../../plan/types.ts";
import { settingsOf } from "../plan/types.ts";
import { runPythonJob } from "../runtime/python.ts";

/** The number of tasks that each user runs. Locust picks tasks at random, so a single task would show little. */
const TASKS = 5;
/** Wait times are skipped, so only a task that never ends reaches this timeout. */
const TIMEOUT_MS = 600_000;

interface Message {
  readonly start: string;
  /** Header names and values, alternating. */
  readonly headers: readonly string[];
  /** The body is in base64. */
  readonly body: string;
}

interface Entry {
  readonly user?: string;
  readonly name?: string;
  readonly ms?: number | null;
  readonly request?: Message;
  readonly response?: Message | null;
  readonly error?: string | null;
}

interface Values {
  readonly python?: string | null;
  readonly "show-secrets": boolean;
  readonly "full-bodies": boolean;
  readonly verbose: boolean;
}

/** Resolves to the exit code. */
export async function debugLocust(plan: Plan, guard: GuardPolicy, values: Values, io: Io): Promise<number> {
  const locust = settingsOf(plan);
  const root = locust.cwd.split("/").reduce((folder, part) => (part === "." ? folder : dirname(folder)), resolve());
  const read = (name: string): Uint8Array => orElse(() => readFileSync(resolve(root, name)), Buffer.of());
  const files = Object.fromEntries(Object.keys(plan.files ?? {}).map((name) => [name, read(name)]));
  const { mask } = new Credentials({ files, secrets: {} }, plan).add("variables", io.env);
  const masking = values["show-secrets"] ? NO_MASKING : new Secrets(plan, mask);
  const settings = { ...locust, files: locust.files.map((file) => resolve(root, file)), pythonPath: [] };
  const result = await runPythonJob<{ entries: Entry[] }>({
    python: findPython(values.python, io.env),
    module: "debug_users",
    cwd: ".",
    env: { ...io.env, ...locust.env },
    input: { settings, guard: networksOf(guard), tasks: TASKS },
    timeoutMs: TIMEOUT_MS,
    onOutput: (line, _, end) => io.stderr.write(masking.text(line) + end),
  });
  for (const [i, entry] of result.entries.entries()) {
    const next = result.entries[i + 1];
    // An error without a name is a task's exception, which the response before it has likely caused.
    const isWhole = values.verbose || !!entry.error || (!!next?.error && next.name === undefined);
    for (const line of linesOf(entry, { masking, hasFullBodies: values["full-bodies"] }, isWhole))
      io.stdout.write(`${printable(line)}\n`);
  }
  return result.entries.some(({ error }) => error) ? EXIT.thresholdsFailed : EXIT.pass;
}

function linesOf({ user, name, ms, request, response, error }: Entry, style: Style, isWhole: boolean): string[] {
  if (user !== undefined) return [`user ${user}`, ""];
  const { masking } = style;
  const shown = (message: Message | null | undefined, mark: string): string[] => {
    if (!message) return [];
    masking.learnHeaders(message.headers);
    const body = bodyLines(Buffer.from(message.body, "base64"), style);
    return messageLines(masking.text(message.start), message.headers, body, style).map((line) => `  ${mark} ${line}`);
  };
  if (request) {
    const [method = "", path = ""] = request.start.split(" ");
    const body = Buffer.from(request.body, "base64").toString();
    masking.learnRequest({ method, origin: "", path, headers: request.headers, body, timeoutMs: 0, keepBody: false });
  }
  const exchange = [...shown(request, ">"), ...shown(response, "<")];
  const took = typeof ms === "number" ? `${ms.toFixed(1)} ms` : "";
  if (!isWhole) {
    const facts = [request?.start, response?.start, took].map((text = "") => masking.text(text));
    return [passedLine(masking.text(name ?? ""), facts)];
  }
  return [
    ...(name === undefined ? [] : [masking.text(name) + (took && `: ${took}`)]),
    ...exchange,
    ...(error ? [`  ✗ ${masking.text(String(error))}`] : []),
    "",
  ];
}
