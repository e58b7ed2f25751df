// Signs pushes to Amazon's managed Prometheus with Signature Version 4.
// https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_sigv-create-signed-request.html

import { createRequire } from "node:module";
import { LoadswarmError } from "../../common/errors.ts";
import { askTokenService, CachedCredentials, credential, serviceAccountToken } from "./cloud-credentials.ts";
import type { CloudIdentity } from "./receiver-settings.ts";

const require = createRequire(import.meta.url);

/** Temporary keys are renewed this long before they expire, which covers a clock that is behind. */
const RENEW_BEFORE_MS = 300_000;

interface Keys {
  readonly id: string;
  readonly secret: string;
  readonly token?: string | undefined;
}

/** Throws CONFIG_INVALID if the environment names no region or no credentials. */
export function awsIdentity(url: URL, env: NodeJS.ProcessEnv): CloudIdentity {
  const ofHost = /\baps-workspaces(?:-fips)?\.([a-z\d-]+)\./.exec(url.hostname)?.[1];
  const region = ofHost ?? (env["AWS_REGION"] || env["AWS_DEFAULT_REGION"] || "");
  if (!/^[a-z\d-]+$/.test(region))
    throw new LoadswarmError("CONFIG_INVALID", "--remote-write-auth sigv4 found no valid region", "set AWS_REGION");
  const keys = keysOf(env, region);
  return {
    headers: async (body) => signedHeaders(url, body, await keys.get(), `${region}/aps`, new Date()),
    forget: () => keys.forget(),
    remedy: "allow the role aps:RemoteWrite on the workspace, and check the region and this machine's clock",
  };
}

function keysOf(env: NodeJS.ProcessEnv, region: string): CachedCredentials<Keys> {
  const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret, AWS_SESSION_TOKEN: token } = env;
  if (id && secret) {
    return new CachedCredentials(async () => ({
      value: { id: credential(id, "key"), secret, token: token ? credential(token, "session token") : undefined },
      renewAtMs: Infinity,
    }));
  }
  const { AWS_WEB_IDENTITY_TOKEN_FILE: file, AWS_ROLE_ARN: role } = env;
  if (!file || !role) {
    throw new LoadswarmError(
      "CONFIG_INVALID",
      "--remote-write-auth sigv4 found no credentials",
      "annotate the service account with eks.amazonaws.com/role-arn, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
    );
  }
  const domain = region.startsWith("cn-") ? "amazonaws.com.cn" : "amazonaws.com";
  const sts = env["AWS_ENDPOINT_URL_STS"] || env["AWS_ENDPOINT_URL"] || `https://sts.${region}.${domain}/`;
  return new CachedCredentials(async () => {
    const body = new URLSearchParams({
      Action: "AssumeRoleWithWebIdentity",
      Version: "2011-06-15",
      RoleArn: role,
      RoleSessionName: env["AWS_ROLE_SESSION_NAME"] || "loadswarm",
      WebIdentityToken: await serviceAccountToken(file),
    });
    const xml = await askTokenService(sts, { method: "POST", body }, `let ${role} trust the pod's service account`);
    const field = (name: string): string => credential(new RegExp(`<${name}>\\s*([^<\\s]*)`).exec(xml)?.[1], name);
    return {
      value: { id: field("AccessKeyId"), secret: field("SecretAccessKey"), token: field("SessionToken") },
      renewAtMs: Date.parse(field("Expiration")) - RENEW_BEFORE_MS,
    };
  });
}

/** Returns the headers that sign a POST. `place` is REGION/SERVICE. */
export function signedHeaders(url: URL, body: Uint8Array, keys: Keys, place: string, at: Date): Record<string, string> {
  const [region = "", service = ""] = place.split("/");
  const time = at.toISOString().replace(/[-:]|\.\d+/g, "");
  const headers = { host: url.host, "x-amz-date": time, ...(keys.token ? { "x-amz-security-token": keys.token } : {}) };
  // Every agent loads this file, and few need the library.
  const { RequestSigner } = require("aws4") as typeof import("aws4");
  const request = { method: "POST", path: url.pathname + url.search, body: Buffer.from(body), region, service };
  const signer = new RequestSigner(
    // The sender sets the content type and the length itself.
    { ...request, headers, doNotModifyHeaders: true },
    { accessKeyId: keys.id, secretAccessKey: keys.secret },
  );
  signer.datetime = time;
  return { ...headers, authorization: signer.authHeader() };
}
