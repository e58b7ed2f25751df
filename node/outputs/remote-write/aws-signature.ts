// Signs requests with Amazon's Signature Version 4.
// https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_sigv-create-signed-request.html

import { createRequire } from "node:module";

const require = createRequire(import.meta.url);

export interface Keys {
  readonly id: string;
  readonly secret: string;
  readonly token?: string | undefined;
}

/** Returns the headers that sign a POST, or a GET if there is no `body`. `place` is REGION/SERVICE. */
export function signedHeaders(
  url: URL,
  body: Uint8Array | null,
  keys: Keys,
  place: string,
  at: Date,
): Record<string, string> {
  const [region = "", service = ""] = place.split("/");
  const time = at.toISOString().replace(/[-:]|\.\d+/g, "");
  const headers = { host: url.host, "x-amz-date": time, ...(keys.token ? { "x-amz-security-token": keys.token } : {}) };
  // Load aws4 lazily, because every agent imports this file but few sign requests.
  const { RequestSigner } = require("aws4") as typeof import("aws4");
  const content = body === null ? { method: "GET" } : { method: "POST", body: Buffer.from(body) };
  const request = { ...content, path: url.pathname + url.search, region, service };
  const signer = new RequestSigner(
    // Stop aws4 from adding Content-Type and Content-Length, because the HTTP request sets those itself.
    { ...request, headers, doNotModifyHeaders: true },
    { accessKeyId: keys.id, secretAccessKey: keys.secret },
  );
  signer.datetime = time;
  return { ...headers, authorization: signer.authHeader() };
}
