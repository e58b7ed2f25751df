// Does what JMeter's controller does while a command follows a run: it writes the results file and the plan's files, runs
// the Backend Listeners, and listens for stoptest.sh.

import { createSocket } from "node:dgram";
import { type Companion, follower, type RunSource } from "../../../cli/follow/follow.ts";
import { RunMessages } from "../../../cli/follow/messages.ts";
import { ReturnedFiles } from "../../../cli/follow/returned-files.ts";
import type { CommandHooks } from "../../../cli/hooks.ts";
import { openResults } from "../../../cli/output/growing-file.ts";
import { LoadswarmError } from "../../../common/errors.ts";
import { printable } from "../../../common/printable.ts";
import { MessageProcess } from "../../../engine/child/process.ts";
import { encoded } from "../../../engine/child/run-files.ts";
import type { Letter } from "../../../engine/mailbox/mail-schema.ts";
import type { LoadedJmx } from "../loader/read.ts";
import { CHANNELS, sendsToCommand, settingsOf, STOP_NOW } from "../plan/types.ts";
import type { LocalPlan } from "../runtime/inspect.ts";
import { javaCommand } from "../runtime/java.ts";
import { lineOf } from "../runtime/log.ts";

/** The Backend Listeners have this long for their last report. JMeter's own clients wait for up to 30 s. */
const LAST_REPORT_MS = 120_000;

type Note = (text: string) => void;
type Receiver = Companion & { readonly messages?: RunMessages; readonly files?: ReturnedFiles | null };

export const follow: NonNullable<CommandHooks["follow"]> = async (loaded, _, options, io) => {
  const { project }: LoadedJmx = loaded;
  if (project === undefined) return { loaded, ...(await follower(options, io)) };
  let isStoppedByPort = false;
  let receiver: Receiver = {};
  const note = (text: string): void => text.split("\n").forEach((line) => following.note(printable(line)));
  const beside = (source: RunSource): Companion => {
    receiver = sendsToCommand(settingsOf(loaded.plan)) ? receive(loaded, source, note) : {};
    const stop = (isNow: boolean): void => {
      isStoppedByPort = true;
      Promise.all([source.stop({ isGraceful: true }), isNow && interruptSamples(source, receiver.messages)]).catch(
        (error: Error) => note(`warning: the run may not have stopped: ${error.message}`),
      );
    };
    // The JVM of a local agent has the port itself.
    const port = project.isRemote ? listenForStop(project.properties.values, stop) : {};
    return together([port, receiver, options.beside?.(source) ?? {}]);
  };
  const sharedFiles = (hasEnded: boolean): string[] =>
    settingsOf(loaded.plan).acceptsLocal ? [] : (receiver.files?.shared(hasEnded) ?? []);
  const following = await follower({ ...options, beside, isStopPlanned: () => isStoppedByPort, sharedFiles }, io);
  return { loaded, ...following };
};

/** Combines several side tasks of a run into one. If the `end` of one task fails, the others still finish. */
export function together(companions: readonly Companion[]): Companion {
  return {
    update: (summary) => companions.forEach((each) => each.update?.(summary)),
    async end(summary) {
      const ends = await Promise.allSettled(companions.map(async (each) => each.end?.(summary)));
      for (const end of ends) if (end.status === "rejected") throw end.reason;
    },
  };
}

function receive({ project, plan, files: inputs }: LoadedJmx, source: RunSource, note: Note): Receiver {
  const { options, inspection, local, root } = project!;
  const { resultsFile: path, replaces = false } = options;
  if (source.messages === undefined) {
    const message = "the command that started the run gets its samples and files";
    if (path === undefined) return { end: () => note(`warning: ${message}`) };
    return {
      end: () => Promise.reject(new LoadswarmError("OUTPUT_FAILED", `${path} was not written, because ${message}`, "")),
    };
  }
  const { features, outputs } = settingsOf(plan);
  const results = path === undefined ? null : openResults({ ...inspection.results, path, replaces });
  const listeners = new Map(outputs.map((name, i) => [name, inspection.outputs[i]!]));
  const files = features.includes("files")
    ? new ReturnedFiles({ root, cwd: local.cwd, run: source.run, replaces, inputs, listeners, note })
    : null;
  const backends = features.includes("backends") ? startBackends(local, note) : null;
  const onLetter = (member: string, { process, data }: Letter): void => {
    if (process === CHANNELS.results) results?.write(Buffer.from(data, "base64"));
    else if (process === CHANNELS.backends) backends?.send(data);
    else files?.take(member, data, (reply) => messages.send(member, { process, data: encoded(reply) }));
  };
  const messages = new RunMessages(source.messages, onLetter, note);
  return {
    messages,
    files,
    async end(summary) {
      await messages.close(summary !== null);
      results?.write(inspection.results.footer);
      await together([{ end: () => results?.close() }, { end: () => files?.write() }, backends ?? {}]).end!(summary);
    },
  };
}

function startBackends(plan: LocalPlan, note: Note): Companion & { send(data: string): void } {
  let last: { kind: string; message?: string } | undefined;
  const show = ({ level, text }: ReturnType<typeof lineOf>): void => note(`${level.toUpperCase()} ${text}`);
  const jvm = new MessageProcess<typeof last>(
    javaCommand(plan),
    (line) => show(lineOf(line)),
    (message) => (last = message),
  );
  jvm.send({ kind: "backends", file: plan.file, args: plan.args, jars: plan.jars });
  return {
    send: (data) => jvm.send({ data }),
    async end(summary) {
      if (summary === null) return void jvm.kill("the command is ending");
      jvm.send({});
      const timer = setTimeout(() => void jvm.kill("its last report took too long"), LAST_REPORT_MS);
      const why = await jvm.ended.finally(() => clearTimeout(timer));
      if (last?.kind !== "ended")
        throw new LoadswarmError("OUTPUT_FAILED", `a Backend Listener has failed: ${last?.message ?? why}`, "");
    },
  };
}

/** An agent serves only one exchange of messages for a run, so this uses the `open` one if there is one. */
async function interruptSamples({ messages }: RunSource, open: RunMessages | undefined): Promise<void> {
  const request = { follower: "stop port", first: 0, letters: [STOP_NOW] };
  const members = (await messages?.members()) ?? [];
  // An agent without a part in the run refuses the message, and has no samples to interrupt.
  await Promise.allSettled(members.map(({ id }) => (open ? open.send(id, STOP_NOW) : messages!.exchange(id, request))));
}

/** Takes the first free one of JMeter's ports, as runtime/java/loadswarm/StopPort.java does on an agent. */
function listenForStop(properties: ReadonlyMap<string, string>, stop: (isNow: boolean) => void): Companion {
  let port = Number(properties.get("jmeterengine.nongui.port") ?? 4445);
  const last = Math.min(65_535, Number(properties.get("jmeterengine.nongui.maxport") ?? 4455));
  if (!(Number.isInteger(port) && port > 1000 && port <= 65_535)) return {};
  const socket = createSocket("udp4", (bytes) => {
    const command = bytes.toString();
    if (command === "StopTestNow" || command === "Shutdown") stop(command === "StopTestNow");
  });
  socket.on("error", () => port < last && socket.bind(++port, "127.0.0.1"));
  socket.bind(port, "127.0.0.1").unref();
  return { end: () => void socket.close() };
}
