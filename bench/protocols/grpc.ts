// Measures unary gRPC calls per CPU-second beside real k6, as a plan and as the same script. The tools take turns against
// one server, and each figure covers the whole command.

import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { framed } from "../../node/protocols/grpc/framing.ts";
import * as h2 from "../../node/protocols/http/h2/frames.ts";
import { blockOf } from "../../node/protocols/http/h2/request.ts";
import { installedCommand } from "../installed.ts";
import { count, readOptions } from "../options.ts";
import { hasFinished, measure } from "../peers/measure.ts";
import { cores, pinned, pinSelfToTargetCore } from "../peers/pin.ts";
import { median } from "../peers/results.ts";
import { k6Path } from "../peers/tools.ts";

const LOADSWARM = [...installedCommand(), "run", "--workers", "1"];
const K6 = [k6Path(), "run", "--quiet", "--no-usage-report", "--address", "127.0.0.1:0"];
const TIMEOUT_MS = 180_000;
const VUS = 50;
const GOAL_TIMES_K6 = 4;

const PROTO = `syntax = "proto3"; package bench;
  message Note { string text = 1; int32 number = 2; }
  service Notes { rpc Get (Note) returns (Note); }`;
const TEXT = "my invoice is wrong";
const REPLY = framed(Buffer.concat([Buffer.of(0x0a, TEXT.length), Buffer.from(TEXT), Buffer.of(0x10, 7)]));

function frame(type: number, flags: number, stream: number, payload: Buffer = Buffer.alloc(0)): Buffer {
  const header = Buffer.alloc(h2.FRAME_HEADER_BYTES);
  h2.writeFrameHeader(header, 0, payload.length, type, flags, stream);
  return Buffer.concat([header, payload]);
}

const RESPONSE = [
  frame(h2.HEADERS, h2.END_HEADERS, 0, blockOf([":status", "200", "content-type", "application/grpc"])),
  frame(h2.DATA, 0, 0, REPLY),
  frame(h2.HEADERS, h2.END_HEADERS | h2.END_STREAM, 0, blockOf(["grpc-status", "0"])),
];
const RESPONSE_BYTES = Buffer.concat(RESPONSE);

function responseOn(stream: number): Buffer {
  const bytes = Buffer.from(RESPONSE_BYTES);
  let at = 0;
  for (const { length } of RESPONSE) {
    bytes.writeUInt32BE(stream, at + 5);
    at += length;
  }
  return bytes;
}

/** Gives every call the same response. A complete server would be slower than the generators, which would then idle. */
function serve(socket: Socket, onCall: () => void): void {
  let rest: Buffer = Buffer.alloc(0);
  let at = h2.PREFACE.length;
  socket.on("error", () => {});
  socket.write(Buffer.concat([frame(h2.SETTINGS, 0, 0), frame(h2.WINDOW_UPDATE, 0, 0, Buffer.of(0x7f, 0, 0, 0))]));
  socket.on("data", (piece: Buffer) => {
    const bytes = rest.length === 0 ? piece : Buffer.concat([rest, piece]);
    while (at + h2.FRAME_HEADER_BYTES <= bytes.length) {
      const end = at + h2.FRAME_HEADER_BYTES + bytes.readUIntBE(at, 3);
      if (end > bytes.length) break;
      const [type, isFlagged] = [bytes[at + 3]!, (bytes[at + 4]! & 1) === 1];
      if (type === h2.DATA && isFlagged) {
        onCall();
        socket.write(responseOn(bytes.readUInt32BE(at + 5)));
      } else if (type === h2.SETTINGS && !isFlagged) socket.write(frame(type, h2.ACK, 0));
      else if (type === h2.PING && !isFlagged) socket.write(frame(type, h2.ACK, 0, bytes.subarray(end - 8, end)));
      at = end;
    }
    rest = bytes.subarray(at);
    at = Math.max(0, at - bytes.length);
  });
}

/** Each VU has one connection. Every call has a message of its own, and its status and a field are checked. */
function filesFor(address: string, seconds: number): Record<string, string> {
  const load = { executor: "constant-vus", vus: VUS, duration: `${seconds}s`, gracefulStop: "1s" };
  const thresholds = { checks: ["rate==1"] };
  const call = {
    grpc: "bench.Notes/Get",
    message: { text: TEXT, number: "{{ iterationInTest }}" },
    expect: { status: "OK", json: { "$.number": 7 } },
  };
  const scenarios = { load: { ...load, flow: [call] } };
  return {
    "bench.proto": PROTO,
    "plan.json": JSON.stringify({
      name: "grpc",
      target: `http://${address}`,
      protos: "bench.proto",
      scenarios,
      thresholds,
    }),
    "script.js": `import grpc from "k6/net/grpc";
      import { check } from "k6";
      export const options = ${JSON.stringify({ scenarios: { load }, thresholds })};
      const client = new grpc.Client();
      client.load([], "bench.proto");
      export default function () {
        if (__ITER === 0) client.connect("${address}", { plaintext: true });
        const response = client.invoke("bench.Notes/Get", { text: "${TEXT}", number: __ITER * ${VUS} + __VU });
        check(response, { ok: (r) => r.status === grpc.StatusOK, number: (r) => r.message.number === 7 });
      }`,
  };
}

/** Returns true if the goal is met. */
export async function run(args: string[]): Promise<boolean> {
  const { rounds, seconds } = readOptions(args, { rounds: count(3), seconds: count(20) });
  const pins = cores();
  pinSelfToTargetCore(pins);
  let calls = 0;
  const server = createServer({ noDelay: true }, (socket) => serve(socket, () => calls++)).listen(0, "127.0.0.1");
  await once(server, "listening");
  const cwd = mkdtempSync(join(tmpdir(), "loadswarm-bench-grpc-"));
  const files = filesFor(`127.0.0.1:${(server.address() as AddressInfo).port}`, seconds);
  for (const [name, content] of Object.entries(files)) writeFileSync(join(cwd, name), content);
  const tools = [
    { name: "plan", argv: [...LOADSWARM, "plan.json"], figures: [] as number[] },
    { name: "k6", argv: [...K6, "script.js"], figures: [] as number[] },
    { name: "script", argv: [...LOADSWARM, "script.js"], figures: [] as number[] },
  ] as const;
  try {
    for (let round = 0; round < rounds; round++) {
      for (const { name, argv, figures } of round % 2 === 0 ? tools : tools.toReversed()) {
        calls = 0;
        const cost = await measure({ argv: pinned(pins.generator, argv), cwd }, TIMEOUT_MS);
        // The server counts the calls, so a run that lost some of its VU time still gives a figure.
        if (!hasFinished(cost) || calls === 0)
          throw new Error(`${name} exited with ${cost.exitCode} after ${calls} calls: ${cost.output}`);
        figures.push(calls / (cost.userSeconds + cost.systemSeconds));
      }
    }
  } finally {
    server.close();
    rmSync(cwd, { recursive: true });
  }
  const each = tools.map(({ name, figures }) => `${name} ${Math.round(median(figures)).toLocaleString("en-US")}`);
  console.log(`Unary gRPC calls per CPU-second: ${each.join(", ")}`);
  const [plan, k6, script] = tools;
  const results = [plan, script].map(({ name, figures }) => {
    const ratios = figures.map((figure, round) => figure / k6.figures[round]!);
    const isMet = median(ratios) >= GOAL_TIMES_K6;
    const all = ratios.map((ratio) => ratio.toFixed(2)).join(" ");
    console.log(
      `  ${name} to k6: ${median(ratios).toFixed(2)} x (${all}), goal ${GOAL_TIMES_K6} x${isMet ? "" : " MISSED"}`,
    );
    return isMet;
  });
  return results.every(Boolean);
}
