// Implements `npm run bench -- figures`, which measures the costs of splitting, recording, starting, idling, gathering
// and pushing on this machine.

import { encodeFrame } from "../node/wire/codec.ts";
import { measureFirstRequest, measureIdle } from "./agent.ts";
import { measureFollowing, measureGather } from "./gather.ts";
import { readOptions, sized } from "./options.ts";
import { measureRecording, measureSeriesMemory } from "./recording.ts";
import { measurePush, measureReading } from "./remote-write.ts";
import { measureReplication } from "./replication.ts";
import { measureSplit } from "./split.ts";

const AGENTS = sized(3000, 100);
const NAMES = sized(1000, 10);

export async function run(args: string[]): Promise<void> {
  readOptions(args, {});
  const split = measureSplit();
  console.log(
    `next own arrival            ${split.walkNs.toFixed(1)} ns (with its time on a ramp: ${split.scheduleNs.toFixed(1)} ns)`,
  );
  const recording = measureRecording();
  console.log(
    `recording a duration        ${recording.sketchNs.toFixed(1)} ns; all that is counted of a request ${recording.requestNs.toFixed(0)} ns`,
  );
  const memory = await measureSeriesMemory();
  console.log(
    `memory of series            ${memory.namesMB.toFixed(1)} MB per thread for 1,000 names, ${memory.tagValuesMB.toFixed(1)} MB over a million tag values`,
  );
  const first = await measureFirstRequest();
  console.log(`run URL to first request    ${first.medianMs.toFixed(0)} ms median, ${first.bestMs.toFixed(0)} ms best`);
  const idle = await measureIdle();
  console.log(
    `idle agent                  ${idle.cpuPercent.toFixed(2)} % of a core, ${idle.rssMB.toFixed(0)} MB resident`,
  );
  for (const crashedEvery of [0, 100]) {
    const { simulatedMs, cpuMs, frames, reported } = measureGather(AGENTS, crashedEvery);
    const name = crashedEvery === 0 ? `summary of ${AGENTS} agents`.padEnd(27) : "the same, 1 % just crashed ";
    console.log(
      `${name} ${simulatedMs} ms simulated, results of ${reported}, ${frames} frames, ${cpuMs.toFixed(0)} ms CPU of all`,
    );
  }
  for (const withTables of [false, true]) {
    for (const held of sized([500, 5000], [50])) {
      const { cpuMs, sentBytes } = measureFollowing(held, withTables);
      const name = `following ${held} series${withTables ? ", tables" : ""}`.padEnd(27);
      console.log(`${name} ${cpuMs.toFixed(1)} ms CPU and ${(sentBytes / 1000).toFixed(1)} kB an agent and second`);
    }
  }
  const { bytesPerSecond, newestBehindSeconds } = measureReplication(NAMES, encodeFrame);
  console.log(
    `${`reports of ${NAMES} names`.padEnd(27)} ${(bytesPerSecond / 1000).toFixed(0)} kB/s to all replicas, the newest at most ${newestBehindSeconds} s behind`,
  );
  const reading = measureReading();
  console.log(
    `adding up 4 threads' counts  ${reading.cpuMs.toFixed(2)} ms CPU for ${reading.series} series of 20 requests`,
  );
  for (const { protocol, cpuMs, bytes, corePercent } of measurePush()) {
    const size = `${(bytes / 1000).toFixed(1)} kB, ${corePercent.toFixed(2)} % of a core every 5 s`;
    console.log(`push of 250 series, RW ${protocol} ${cpuMs.toFixed(2)} ms CPU, ${size}`);
  }
}
