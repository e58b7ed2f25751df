// Authorizes pushes to Amazon's managed Prometheus.

import { invalidConfig } from "../../common/errors.ts";
import { AwsCredentials } from "./aws-credentials.ts";
import { awsProfiles } from "./aws-profiles.ts";
import { signedHeaders } from "./aws-signature.ts";
import { CachedCredentials } from "./cloud-credentials.ts";
import type { CloudIdentity } from "./receiver-settings.ts";

/** Signs pushes, as the IAM `role` if given. Throws CONFIG_INVALID if the environment has no region or no credentials. */
export function awsIdentity(url: URL, env: NodeJS.ProcessEnv, role: string | null = null): CloudIdentity {
  const ofHost = /\baps-workspaces(?:-fips)?\.([a-z\d-]+)\./.exec(url.hostname)?.[1];
  const profile = env["AWS_PROFILE"] || "default";
  const given = ofHost ?? (env["AWS_REGION"] || env["AWS_DEFAULT_REGION"]);
  const region = given || awsProfiles(env).get(profile)?.get("region") || "";
  if (!/^[a-z\d-]+$/.test(region))
    throw invalidConfig("--remote-write-auth sigv4 found no valid region", "set AWS_REGION");
  const keys = new CachedCredentials(new AwsCredentials(env, region).source(role));
  return {
    headers: async (body, at = url) => signedHeaders(at, body, await keys.get(), `${region}/aps`, new Date()),
    forget: () => keys.forget(),
    remedy: "allow the role aps:RemoteWrite on the workspace, and check the region and this machine's clock",
  };
}
