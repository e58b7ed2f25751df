// Authorizes pushes and queries to Amazon's managed Prometheus.

import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { invalidConfig } from "../../common/errors.ts";
import { awsKeys, awsProfiles, hasContainerIdentity } from "./aws-credentials.ts";
import { signedHeaders } from "./aws-signature.ts";
import { CachedCredentials } from "./cloud-credentials.ts";
import { AUTH_OPTIONS, type CloudIdentity, type IdentityUse } from "./receiver-settings.ts";

const ACTIONS: Readonly<Record<IdentityUse, string>> = { push: "aps:RemoteWrite", query: "aps:QueryMetrics" };

/** Signs requests, as the IAM `role` if given. Throws CONFIG_INVALID if the environment has no region or no credentials. */
export function awsIdentity(
  url: URL,
  env: NodeJS.ProcessEnv,
  role: string | null = null,
  use: IdentityUse = "push",
): CloudIdentity {
  const ofHost = /\baps-workspaces(?:-fips)?\.([a-z\d-]+)\./.exec(url.hostname)?.[1];
  const given = ofHost ?? (env["AWS_REGION"] || env["AWS_DEFAULT_REGION"]);
  // The SDK answers only at the first request. An agent that has nothing for it to read should not start at all.
  const files = [env["AWS_CONFIG_FILE"], env["AWS_SHARED_CREDENTIALS_FILE"], join(env["HOME"] || homedir(), ".aws")];
  if (!files.some((file) => file && existsSync(file))) {
    checkedRegion(use, given);
    if (!env["AWS_SECRET_ACCESS_KEY"] && !env["AWS_WEB_IDENTITY_TOKEN_FILE"] && !hasContainerIdentity(env))
      throw invalidConfig(
        `${AUTH_OPTIONS[use]} sigv4 found no credentials`,
        "give the service account a role by EKS Pod Identity or eks.amazonaws.com/role-arn, set AWS_PROFILE, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
      );
  }
  const signer = new CachedCredentials(async () => {
    const region = checkedRegion(use, given || (await awsProfiles())[env["AWS_PROFILE"] || "default"]?.["region"]);
    const { value: keys, renewAtMs } = await awsKeys(env, region, role);
    return { value: { keys, region }, renewAtMs };
  });
  return {
    async headers(body, at = url) {
      const { keys, region } = await signer.get();
      return signedHeaders(at, body, keys, `${region}/aps`, new Date());
    },
    forget: () => signer.forget(),
    remedy: `allow the role ${ACTIONS[use]} on the workspace, and check the region and this machine's clock`,
  };
}

function checkedRegion(use: IdentityUse, region = ""): string {
  if (/^[a-z\d-]+$/.test(region)) return region;
  throw invalidConfig(`${AUTH_OPTIONS[use]} sigv4 found no valid region`, "set AWS_REGION");
}
