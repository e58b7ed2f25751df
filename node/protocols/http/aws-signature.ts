// Signs a request with AWS Signature Version 4.

import aws4 from "aws4";
import type { PreparedRequest } from "../../engine/base/driver.ts";
import type { AwsSigning } from "../../plan/types.ts";

const BODY_HASH = "x-amz-content-sha256";
const ADDED = ["x-amz-date", "x-amz-security-token", BODY_HASH, "authorization"];

/** Signs all headers that the request has. `bodyHash` is used unless the request states one itself. */
export function signedForAws(request: PreparedRequest, settings: AwsSigning, bodyHash: () => string): PreparedRequest {
  const { region, service, accessKey: accessKeyId, secretKey: secretAccessKey, sessionToken = "" } = settings;
  const own = new Map<string, string>();
  for (let i = 0; i + 1 < request.headers.length; i += 2)
    own.set(request.headers[i]!.toLowerCase(), request.headers[i + 1]!);
  // Only S3 and OpenSearch Serverless want the hash in a header. The library gets it there in any case, because it
  // cannot hash a body that is in pieces.
  const sendsHash = service === "s3" || service === "aoss" || own.has(BODY_HASH);
  const unsigned = {
    method: request.method,
    path: request.path.replace(/(?:%[\da-f]{2})+|%/gi, decodable),
    region,
    service,
    headers: {
      host: new URL(request.origin).host,
      ...Object.fromEntries(own),
      [BODY_HASH]: own.get(BODY_HASH) ?? bodyHash(),
    },
    extraHeadersToIgnore: { [BODY_HASH]: !sendsHash },
  };
  const signed = aws4.sign(unsigned, { accessKeyId, secretAccessKey, sessionToken });
  const added = Object.entries(signed.headers!).flatMap(([written, value]) => {
    const name = written.toLowerCase();
    return ADDED.includes(name) && !own.has(name) && (name !== BODY_HASH || sendsHash) ? [name, String(value)] : [];
  });
  // The library escapes the path and the query as AWS expects them, and the signature holds only for that form.
  return { ...request, path: signed.path!, headers: [...request.headers, ...added] };
}

/** The signature covers the decoded path, so a percent sign that starts no UTF-8 character stands for itself. */
function decodable(escapes: string): string {
  try {
    decodeURIComponent(escapes);
    return escapes;
  } catch {
    return escapes.replaceAll("%", "%25");
  }
}
