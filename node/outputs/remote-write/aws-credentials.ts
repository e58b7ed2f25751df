// Gets AWS credentials from the providers of Amazon's SDK, in the order of the SDK for Go, which Prometheus uses.
//
// The SDK's default chain has another order, and ends by asking the metadata service for the machine's role, which
// an agent must not use. The providers read `process.env` themselves. They are loaded only when they are needed.

import type { Keys } from "./aws-signature.ts";
import { credential, type Renewable, tokenService } from "./cloud-credentials.ts";

/** Temporary keys are renewed this long before they expire, which covers a clock that is behind. */
const RENEW_BEFORE_MS = 300_000;
/** The SDK would wait only a second for a pod's credential agent, which has to ask Amazon first. */
const AGENT_TIMEOUT_MS = 10_000;
const REMEDY = "let the role trust the pod's service account, or the identity that assumes it";

type Environment = NodeJS.ProcessEnv;

/** These are the fields that the SDK's HTTP handlers get. */
interface SdkRequest {
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number;
  readonly path: string;
  readonly query?: Record<string, string>;
  readonly headers: Record<string, string>;
  readonly body?: string;
}

export async function awsProfiles(): Promise<Record<string, Record<string, string | undefined> | undefined>> {
  return (await import("@smithy/core/config")).parseKnownFiles({ ignoreCache: true });
}

export function hasContainerIdentity(env: Environment): boolean {
  return Boolean(env["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] || env["AWS_CONTAINER_CREDENTIALS_FULL_URI"]);
}

/** Finds credentials, and uses them to assume the IAM `role` if one is given. */
export async function awsKeys(env: Environment, region: string, role: string | null): Promise<Renewable<Keys>> {
  const client = { requestHandler: handlerOf(env), maxAttempts: 1 };
  let found = await firstCredentials(env, client, region);
  if (role) {
    found = await (
      await import("@aws-sdk/credential-providers")
    ).fromTemporaryCredentials({
      masterCredentials: found,
      params: { RoleArn: role, RoleSessionName: sessionOf(env) },
      clientConfig: { ...client, region },
    })();
  }
  const { accessKeyId, secretAccessKey: secret, sessionToken, expiration } = found;
  return {
    value: { id: credential(accessKeyId, "key"), secret, token: sessionToken && credential(sessionToken, "token") },
    renewAtMs: (expiration?.getTime() ?? Infinity) - RENEW_BEFORE_MS,
  };
}

async function firstCredentials(
  env: Environment,
  client: object,
  region: string,
): Promise<{ accessKeyId: string; secretAccessKey: string; sessionToken?: string; expiration?: Date }> {
  // The SDK's provider for variables would not see the keys that come from k6's variables.
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey, AWS_SESSION_TOKEN: token } = env;
  if (accessKeyId && secretAccessKey) return { accessKeyId, secretAccessKey, ...(token && { sessionToken: token }) };
  const sdk = await import("@aws-sdk/credential-providers");
  // A region in `clientConfig` would replace the region of an SSO session.
  const options = {
    clientConfig: client,
    parentClientConfig: { ...client, region },
    timeout: AGENT_TIMEOUT_MS,
    maxRetries: 0,
  };
  if (env["AWS_WEB_IDENTITY_TOKEN_FILE"] && env["AWS_ROLE_ARN"])
    return sdk.fromTokenFile({ ...options, roleSessionName: sessionOf(env) })();
  await refuseInstanceRole(env["AWS_PROFILE"] || "default");
  const ofProfile = sdk.fromIni({ ...options, ignoreCache: true });
  const isProfileOnly = env["AWS_PROFILE"] || !hasContainerIdentity(env);
  return isProfileOnly ? ofProfile() : sdk.createCredentialChain(ofProfile, sdk.fromHttp(options))();
}

/** The SDK follows such a profile to the metadata service even if AWS_EC2_METADATA_DISABLED is set. */
async function refuseInstanceRole(first: string): Promise<void> {
  const profiles = await awsProfiles();
  const names = new Set([first]);
  for (const name of names) {
    const { credential_source: source, source_profile: next = name } = profiles[name] ?? {};
    if (source === "Ec2InstanceMetadata")
      throw new Error(`the AWS profile ${name} uses the machine's instance role, which is not supported`);
    names.add(next);
  }
}

function sessionOf(env: Environment): string {
  return env["AWS_ROLE_SESSION_NAME"] || "loadswarm";
}

/** Sends the SDK's requests through the proxy of the pushes, which its own handler would ignore. */
function handlerOf(env: Environment) {
  return {
    async handle({ protocol, hostname, port, path, query, headers, body }: SdkRequest) {
      const url = new URL(`${protocol}//${hostname}${port ? `:${port}` : ""}${path}`);
      url.search = String(new URLSearchParams(query));
      const reply = await tokenService(url.href, env, REMEDY)(headers, body);
      return { response: { statusCode: 200, headers: {}, body: Buffer.from(reply) } };
    },
  };
}
