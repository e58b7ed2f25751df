// Signs a request with AWS Signature Version 4.

import aws4 from "aws4";
import type { AwsSigning } from "../../plan/types.ts";
import type { PreparedRequest } from "../contract/driver.ts";

const BODY_HASH = "x-amz-content-sha256";
const ADDED = ["x-amz-date", "x-amz-security-token", BODY_HASH, "authorization"];

/** Signs the request and all its headers. `bodyHash` is called only if the request has no `BODY_HASH` header. */
export function signedForAws(request: PreparedRequest, settings: AwsSigning, bodyHash: () => string): PreparedRequest {
  const { region, service, accessKey: accessKeyId, secretKey: secretAccessKey, sessionToken = "" } = settings;
  const own = new Map<string, string>();
  for (let i = 0; i + 1 < request.headers.length; i += 2)
    own.set(request.headers[i]!.toLowerCase(), request.headers[i + 1]!);
  // Only S3 and OpenSearch Serverless require the header with the body's hash. That header is always passed to the
  // `aws4` library anyway, because the library cannot hash a body that consists of several buffers.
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
  // Send the path and query as `aws4` escaped them, because the signature is only valid for that form.
  return { ...request, path: signed.path!, headers: [...request.headers, ...added] };
}

/** Escapes percent signs that are not valid percent-encoded UTF-8, because signing has to decode the path. */
function decodable(escapes: string): string {
  try {
    decodeURIComponent(escapes);
    return escapes;
  } catch {
    return escapes.replaceAll("%", "%25");
  }
}
