// Starts an agent's metrics exporters (remote write and OTLP) and logs their status changes.

import { withNewExemplars } from "../../metrics/catalogue/exemplars.ts";
import { HEALTH_METERS } from "../../metrics/catalogue/meters.ts";
import type { Reading } from "../../metrics/catalogue/reading.ts";
import type { OtlpEvent } from "../../outputs/otlp/otlp.ts";
import type { SenderEvent } from "../../outputs/remote-write/sender.ts";
import type { CheckedRemoteWrite } from "../../outputs/remote-write/settings.ts";
import type { CheckedConfig } from "../config/config.ts";
import type { CheckedOtlp } from "../config/otlp-config.ts";
import type { Logger } from "../log.ts";
import type { AgentMetrics } from "./agent-metrics.ts";
import type { PushFailures } from "./push-failures.ts";
import type { RelayPeers } from "./push-relay.ts";
import type { AgentSamples } from "./samples.ts";

/** What the exporters need from their agent. */
export interface PushSources {
  readonly identity: { readonly name: string; readonly node: string; readonly zone: string; readonly version: string };
  readonly metrics: AgentMetrics;
  readonly samples: AgentSamples;
  /** A solo agent has no peers. */
  readonly peers: RelayPeers | undefined;
  readonly failures: PushFailures;
  readonly log: Logger;
  now(): number;
}

export interface Push {
  /** Sends the final values and stops the exporter. A receiver that asks for a later try may get one within `graceMs`. */
  leave(graceMs: number): Promise<void>;
}

/**
 * Starts the configured exporters. Their modules are imported lazily, so an agent that pushes nothing never loads them.
 */
export async function startPushes({ remoteWrite, otlp }: CheckedConfig, sources: PushSources): Promise<Push[]> {
  const pushes: Push[] = [];
  if (remoteWrite !== null && remoteWrite.names !== "k6") pushes.push(await startRemoteWrite(remoteWrite, sources));
  if (remoteWrite !== null && remoteWrite.names !== "loadswarm") pushes.push(await startK6Push(remoteWrite, sources));
  if (otlp?.warning !== undefined) sources.log.warn(otlp.warning);
  if (otlp?.url) pushes.push(await startOtlp({ ...otlp, url: otlp.url }, sources));
  return pushes;
}

/** Each receiver learns when to expect the next push, so that an alert can tell a silent agent from one that has left. */
function collectorOf(metrics: AgentMetrics): (nextInMs: number) => Reading[] {
  const read = withNewExemplars(() => metrics.read());
  return (nextInMs) => [...read(), { meter: HEALTH_METERS.nextPush, labels: [], value: nextInMs / 1000, startMs: 0 }];
}

async function startOtlp(
  config: CheckedOtlp & { readonly url: string },
  { identity, metrics, failures, now, log }: PushSources,
): Promise<Push> {
  const { OtlpExport } = await import("../../outputs/otlp/otlp.ts");
  const { resourceOf } = await import("../../outputs/otlp/resource.ts");
  const push = new OtlpExport({
    ...config,
    resource: {
      "service.name": "loadswarm",
      "service.version": identity.version,
      "host.name": identity.node,
      "cloud.availability_zone": identity.zone,
      ...resourceOf(process.env, (text) => log.warn(text)),
      // Agents that shared an id would write to the same series.
      "service.instance.id": identity.name,
    },
    collect: collectorOf(metrics),
    now,
    onEvent(status) {
      failures.note("the OTLP export", status);
      logOtlpStatus(status, log);
    },
    onError: (error) => log.error({ err: error }, "metrics could not be read or encoded; the load is not affected"),
  });
  metrics.exporterReadings.push(() => push.readings());
  return {
    async leave() {
      if (!(await push.leave())) log.error("the last OTLP export failed, so the collector lacks the final values");
    },
  };
}

async function startRemoteWrite(
  config: CheckedRemoteWrite,
  { identity, metrics, peers, failures, now, log }: PushSources,
): Promise<Push> {
  const { RemoteWrite } = await import("../../outputs/remote-write/remote-write.ts");
  const relay = peers && new (await import("./push-relay.ts")).PushRelay(peers, String(config.receiver.url));
  const push = new RemoteWrite({
    handOver: relay && ((pushes) => relay.handOver(pushes)),
    receiver: { ...config.receiver, userAgent: `loadswarm/${identity.version}` },
    protocol: config.protocol,
    histograms: config.histograms,
    intervalMs: config.intervalMs,
    maxAgeMs: config.maxAgeMs,
    common: ["loadswarm", identity.name, identity.node, identity.zone],
    collect: collectorOf(metrics),
    now,
    onEvent(status) {
      failures.note("remote write", status);
      logRemoteWriteStatus(status, log);
    },
    onError: (error) => log.error({ err: error }, "metrics could not be read or encoded; the load is not affected"),
  });
  metrics.exporterReadings.push(() => push.readings());
  await relay?.serve((pushes) => push.adopt(pushes));
  return push;
}

async function startK6Push(
  config: CheckedRemoteWrite,
  { identity, samples, failures, now, log }: PushSources,
): Promise<Push> {
  const { K6Push } = await import("./k6-push.ts");
  const push = new K6Push({
    ...config,
    receiver: { ...config.receiver, userAgent: `loadswarm/${identity.version}` },
    hasHistograms: config.histograms === "native",
    instance: identity.name,
    log,
    now,
    record: (run) => samples.recordOf(run),
    onEvent(status) {
      failures.note("remote write with k6's names", status);
      if (status.kind !== "histogramsOff") logRemoteWriteStatus(status, log);
      else log.warn(status, "the receiver has native histograms disabled, so k6's trends are pushed only as gauges");
    },
  });
  samples.listener = (record, batch) => push.take(record, batch);
  return push;
}

function logRemoteWriteStatus(status: SenderEvent, log: Logger): void {
  switch (status.kind) {
    case "failing":
      return log.warn(status, "remote write is failing; samples are buffered and will be retried");
    case "recovered":
      return log.info(status, "remote write has recovered");
    case "rejected":
      return log.error(status, "the receiver rejected samples; they were dropped");
    case "expired":
      return log.error(status, "samples waited too long for the receiver and were dropped");
    case "unreported":
      return log.error(status, "further samples were dropped before this agent left");
    case "throttled":
      return log.warn(
        "the receiver keeps responding with 429, so this agent skips its backlog, pushes half as often, and sends the series by request only with every sixth push; raise the receiver's quota, or use a longer --remote-write-interval or --metrics-detail lean",
      );
    case "unthrottled":
      return log.info("the receiver no longer responds with 429, so this agent pushes everything again");
    case "histogramsMissing":
      return log.warn(
        status,
        "the receiver did not confirm the native histograms it was sent; if it does not store them, use --remote-write-histograms classic",
      );
    case "histogramsOff":
      return log.warn(
        status,
        "the receiver has native histograms disabled, so it gets classic histograms from now on; start Prometheus with --enable-feature=native-histograms and restart this agent, or use --remote-write-histograms classic",
      );
    case "protocol":
      return log.info(status, "remote write version negotiated");
  }
}

function logOtlpStatus(status: OtlpEvent, log: Logger): void {
  switch (status.kind) {
    case "failing":
      return log.warn(
        status,
        "the OTLP export is failing; counts are cumulative, so the next successful export includes them all",
      );
    case "ignored":
      return log.warn(status.reason);
    case "recovered":
      return log.info(status, "the OTLP export has recovered");
    case "partial":
      return log.warn(
        status,
        status.rejectedPoints > 0
          ? "the OTLP collector rejected a part of the export; those data points were dropped"
          : "the OTLP collector accepted the export with a warning",
      );
  }
}
