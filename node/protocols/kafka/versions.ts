// Chooses the version of each Kafka request from those that the broker offers. Kafka-compatible services such as Azure
// Event Hubs lack the newer versions, and disconnect a client that uses them.

import { RequestError } from "../../metrics/errors/outcome.ts";
import { type Connection, apis } from "./library.ts";

/** The supported versions of each request, newest first. The library gives them all the same signature. */
const VERSIONS = {
  Produce: [apis.produceV7, apis.produceV6, apis.produceV5, apis.produceV4, apis.produceV3],
  Fetch: [
    apis.fetchV11,
    apis.fetchV10,
    apis.fetchV9,
    apis.fetchV8,
    apis.fetchV7,
    apis.fetchV6,
    apis.fetchV5,
    apis.fetchV4,
  ],
  ListOffsets: [apis.listOffsetsV4, apis.listOffsetsV3, apis.listOffsetsV2, apis.listOffsetsV1],
  Metadata: [apis.metadataV7, apis.metadataV6, apis.metadataV5, apis.metadataV4],
} as const;

type Name = keyof typeof VERSIONS;
type Api<N extends Name> = (typeof VERSIONS)[N][0]["api"];

/** The API versions chosen for each connection. An unsupported API maps to an error text, which `apiOf` throws. */
const chosen = new WeakMap<Connection, Readonly<Record<string, Api<Name> | string>>>();

/** Chooses the API versions per connection, because a cluster's brokers differ during an upgrade. */
export async function negotiate(connection: Connection): Promise<void> {
  const { apiKeys } = await apis.apiVersionsV0.api.async(connection, "", "");
  const entries = Object.entries(VERSIONS).map(([name, versions]) => {
    const ours = versions.map(({ api }) => api);
    const offer = apiKeys.find(({ apiKey }) => apiKey === ours[0]!.key);
    const common = offer && ours.find(({ version }) => offer.minVersion <= version && version <= offer.maxVersion);
    const theirs = offer === undefined ? `no ${name}` : `${name} v${offer.minVersion} to v${offer.maxVersion}`;
    return [
      name,
      common ?? `the broker has ${theirs}, and loadswarm needs one of v${ours.at(-1)!.version} to v${ours[0]!.version}`,
    ];
  });
  chosen.set(connection, Object.fromEntries(entries));
}

/** The broker has no supported version of one API. The connection can still be used for the other APIs. */
export class UnsupportedVersion extends RequestError {}

export function apiOf<N extends Name>(connection: Connection, name: N): Api<N> {
  const api = chosen.get(connection)![name]!;
  if (typeof api === "string") throw new UnsupportedVersion("refused", `UNSUPPORTED_VERSION: ${api}`);
  return api as Api<N>;
}
