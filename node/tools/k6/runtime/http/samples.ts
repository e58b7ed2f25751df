// Emits a sample with all of k6's tags for each HTTP request. Aggregated results have fewer tags, to limit the series.

import type { Sampler, SeriesHandle } from "../../../../engine/recording/sampler.ts";
import { maskUrl } from "../../../../plan/syntax/secrets.ts";
import type { Exchange } from "../../../../protocols/contract/driver.ts";
import { metadataOf } from "../vu/metadata.ts";
import type { TagSet } from "../vu/tags.ts";
import type { Vu } from "../vu/vu.ts";
import type { Hop } from "./client.ts";
import { type Failure, SWITCHED } from "./errors.ts";
import { ExpectedStatuses } from "./expected.ts";
import { ocspOf } from "./ocsp.ts";
import { OUTCOME_TAGS, type ScriptOperation } from "./operation.ts";

/** A single HTTP request that has ended. `exchange` is null if the request could not be sent. */
interface Ended {
  readonly request: { readonly tags: TagSet; readonly sender: { readonly vu: Vu | null } };
  readonly hop: Hop;
  readonly operation: ScriptOperation | null;
  readonly exchange: Exchange | null;
  readonly failure: Failure | null;
}

interface Outcome extends Readonly<Record<"proto" | "tls" | "ip" | "ocsp", string | null | undefined>> {
  readonly status: number;
  readonly series: SeriesHandle;
}

/** Limits the cached `Outcome` objects per `ScriptOperation`, because the list is searched linearly. */
const MAX_OUTCOMES = 32;
const known = new WeakMap<ScriptOperation, Outcome[]>();

export function sampleRequest(sampler: Sampler, ended: Ended): void {
  const { request, exchange, failure } = ended;
  if (failure === SWITCHED || exchange?.error === "generator") return;
  const operation = ended.operation!;
  const status = failure === null ? exchange!.status : 0;
  const failed = operation.expected === null ? Number.NaN : Number(!ExpectedStatuses.has(operation.expected, status));
  let series: SeriesHandle | undefined;
  // Do not cache failures, or the requests of many URLs, as their tags can have any number of values.
  if (failure !== null || operation.hasManyUrls) series = seriesOf(sampler, ended, status, failed);
  else {
    const outcomes = known.get(operation) ?? known.getOrInsert(operation, []);
    const { peer } = exchange!;
    // A cheaper form of `protoOf`, which is enough for a cache key.
    const proto = exchange!.statusLine?.().slice(0, "HTTP/1.1".length);
    const [tls, ip] = [peer?.tlsVersion, sampler.systemTags.has("ip") ? peer?.address : undefined];
    const ocsp = peer?.ocspResponse && ocspOf(peer).status;
    series = outcomes.find(
      (each) =>
        each.status === status && each.proto === proto && each.tls === tls && each.ip === ip && each.ocsp === ocsp,
    )?.series;
    if (series === undefined) {
      series = seriesOf(sampler, ended, status, failed);
      if (outcomes.length < MAX_OUTCOMES) outcomes.push({ status, proto, tls, ip, ocsp, series });
    }
  }
  const { vu } = request.sender;
  sampler.request(series, exchange, failed, vu === null ? "" : metadataOf(vu, sampler));
}

function seriesOf(
  sampler: Sampler,
  { request, hop, exchange, failure }: Ended,
  status: number,
  failed: number,
): SeriesHandle {
  const { mask } = request.tags.table.recorder;
  const name = request.tags.get("name") ?? maskUrl(hop.target.url.name);
  const outcome = Object.entries(OUTCOME_TAGS).map(([tag, valueOf]) => [tag, valueOf(exchange, failure)]);
  outcome.push(["expected_response", Number.isNaN(failed) ? "" : String(failed === 0)]);
  const tags = [
    ["group", ""],
    ...request.tags.tags.map((tag) => [tag.name, tag.value]),
    ...Object.entries({ name, url: name, method: hop.method, status: String(status) }),
    ...outcome.filter(([, value]) => value !== ""),
  ];
  return sampler.seriesOf("http_reqs", "request", Object.fromEntries(tags.map(([tag, value]) => [tag, mask(value!)])));
}
