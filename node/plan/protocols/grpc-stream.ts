// Defines the keys of a gRPC step that apply to streams.

import { positiveDuration } from "../schema/expect.ts";
import type { Rpc } from "../schema/protos.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { flag, integer, optional, orMap, struct } from "../syntax/schema-kit.ts";
import { formatDuration, ms } from "../syntax/units.ts";

const MAX_COUNT = 1_000_000_000;

export const STREAM = struct("Paces and bounds a stream. Without a bound, it lasts until the server ends it.", {
  repeat: optional(integer("The messages are sent this many times. Default: 1.", 1, MAX_COUNT)),
  interval: optional(positiveDuration("The time from one sent message to the next. Default: no pause.")),
  awaitReply: optional(flag("If true, a message is sent only when the one before has a reply. Default: `false`.")),
  maxMessages: optional(integer("The call ends as OK when this many messages have arrived.", 1, MAX_COUNT)),
  duration: optional(
    positiveDuration(
      "After this time, a stream of responses ends as OK, and a stream of only requests is closed. It must be " +
        "shorter than the step's `timeout`.",
    ),
  ),
});

const COUNT = integer("A number of messages.", 0, MAX_COUNT);
const BOUNDS = struct(
  "Bounds on the number of messages.",
  { gt: optional(COUNT), gte: optional(COUNT), lt: optional(COUNT), lte: optional(COUNT) },
  (input) => (Object.keys(input).length === 0 ? ["must have gt, gte, lt or lte"] : []),
);
export const MESSAGE_COUNT = orMap(
  "The number of messages that a stream must deliver, or bounds such as `{ gte: 1 }`.",
  COUNT,
  BOUNDS,
);

/** The stream-related keys of a step as the user wrote them, after schema validation. */
export type StreamOptions = {
  readonly messages?: readonly unknown[];
  readonly stream?: {
    readonly repeat?: number;
    readonly interval?: unknown;
    readonly awaitReply?: boolean;
    readonly maxMessages?: number;
    readonly duration?: unknown;
  };
  readonly expect?: { readonly messages?: unknown };
};

/** The options of one gRPC call. The gRPC client reads them from the step's `message.settings`. */
export type CallSettings = {
  readonly compression?: "gzip" | "deflate" | undefined;
  /** If true, the body is the JSON of a list of messages. */
  readonly isList?: true;
  readonly repeat?: number;
  readonly intervalMs?: number;
  readonly awaitReply?: boolean;
  readonly maxMessages?: number;
  readonly durationMs?: number;
};

export function streamSettingsOf({ messages, stream = {} }: StreamOptions): CallSettings {
  const { interval, duration, ...others } = stream;
  return {
    ...others,
    ...(messages === undefined ? {} : { isList: true }),
    ...(interval === undefined ? {} : { intervalMs: ms(interval, 0) }),
    ...(duration === undefined ? {} : { durationMs: ms(duration, 0) }),
  };
}

/** Returns the first setting that does not suit the method, as the path of its key and the reason. */
export function misfitOf(settings: CallSettings, { requestStream, responseStream }: Rpc): [Path, string] | null {
  const { isList, repeat, intervalMs, awaitReply, maxMessages, durationMs } = settings;
  const rules: [value: unknown, isMet: boolean, path: Path, lack: string][] = [
    [isList, requestStream, ["messages"], "takes a single message"],
    [repeat, requestStream, ["stream", "repeat"], "takes a single message"],
    [intervalMs, requestStream, ["stream", "interval"], "takes a single message"],
    [awaitReply, requestStream && responseStream, ["stream", "awaitReply"], "does not stream in both directions"],
    [maxMessages, responseStream, ["stream", "maxMessages"], "returns a single message"],
    [durationMs, requestStream || responseStream, ["stream", "duration"], "is unary"],
  ];
  const broken = rules.find(([value, isMet]) => value !== undefined && !isMet);
  return broken === undefined ? null : [broken[2], broken[3]];
}

/** `rpc` is null if the method's types are not known yet. */
export function streamProblems(step: StreamOptions, rpc: Rpc | null, timeoutMs: number, path: Path): Problem[] {
  const settings = streamSettingsOf(step);
  const problems: Problem[] = [];
  const add = (at: Path, message: string): void => void problems.push({ path: [...path, ...at], atKey: true, message });
  const misfit = rpc === null ? null : misfitOf(settings, rpc);
  if (misfit !== null) add(misfit[0], `does not apply, because the method ${misfit[1]}`);
  if (rpc?.responseStream === false && step.expect?.messages !== undefined)
    add(["expect", "messages"], "does not apply, because the method returns a single message");
  const { durationMs, intervalMs = 0, repeat = 1, maxMessages } = settings;
  const sendingMs = maxMessages === undefined ? ((step.messages?.length ?? 1) * repeat - 1) * intervalMs : 0;
  if ((durationMs ?? sendingMs) >= timeoutMs) {
    const message = `makes the call outlast its timeout of ${formatDuration(timeoutMs)}; set a longer timeout`;
    add(["stream", durationMs === undefined ? "interval" : "duration"], message);
  }
  return problems;
}
