// Gets tokens for Azure Monitor with the pod's workload identity or, without one, with the machine's managed identity.

import { LoadswarmError } from "../../common/errors.ts";
import { askTokenService, CachedCredentials, credential, serviceAccountToken } from "./cloud-credentials.ts";
import type { CloudIdentity } from "./receiver-settings.ts";

const RESOURCE = "https://monitor.azure.com/";

/** Throws CONFIG_INVALID if the variables of a workload identity are incomplete. */
export function azureIdentity(env: NodeJS.ProcessEnv): CloudIdentity {
  const file = env["AZURE_FEDERATED_TOKEN_FILE"];
  const ask = file ? workloadIdentity(env, file) : managedIdentity(env);
  const tokens = new CachedCredentials(async () => {
    const text = await ask();
    let reply: { access_token?: unknown; expires_in?: unknown };
    try {
      reply = JSON.parse(text) ?? {};
    } catch {
      // The parser's own message would quote the reply, which may hold a token.
      throw new Error("Azure's token service did not reply with JSON");
    }
    const lifetimeMs = Number(reply.expires_in) * 1000;
    return { value: credential(reply.access_token, "access_token"), renewAtMs: Date.now() + lifetimeMs / 2 };
  });
  return {
    headers: async () => ({ authorization: `Bearer ${await tokens.get()}` }),
    forget: () => tokens.forget(),
    remedy: "give the identity the role Monitoring Metrics Publisher on the data collection rule",
  };
}

function workloadIdentity(env: NodeJS.ProcessEnv, file: string): () => Promise<string> {
  const { AZURE_CLIENT_ID: client, AZURE_TENANT_ID: tenant } = env;
  if (!client || !tenant) {
    throw new LoadswarmError(
      "CONFIG_INVALID",
      "--remote-write-auth azure needs AZURE_CLIENT_ID and AZURE_TENANT_ID for a workload identity",
      "annotate the service account with azure.workload.identity/client-id",
    );
  }
  const authority = (env["AZURE_AUTHORITY_HOST"] || "https://login.microsoftonline.com").replace(/\/$/, "");
  return async () => {
    const body = new URLSearchParams({
      grant_type: "client_credentials",
      client_id: client,
      scope: `${RESOURCE}/.default`,
      client_assertion_type: "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
      client_assertion: await serviceAccountToken(file),
    });
    const remedy = "give the identity a federated credential for the pod's service account";
    return askTokenService(`${authority}/${tenant}/oauth2/v2.0/token`, { method: "POST", body }, remedy);
  };
}

function managedIdentity(env: NodeJS.ProcessEnv): () => Promise<string> {
  const host = (env["AZURE_POD_IDENTITY_AUTHORITY_HOST"] || "http://169.254.169.254").replace(/\/$/, "");
  const query = new URLSearchParams({ "api-version": "2018-02-01", resource: RESOURCE });
  if (env["AZURE_CLIENT_ID"]) query.set("client_id", env["AZURE_CLIENT_ID"]);
  const remedy = "assign a managed identity to the machine, and name it in AZURE_CLIENT_ID";
  return () =>
    askTokenService(`${host}/metadata/identity/oauth2/token?${query}`, { headers: { metadata: "true" } }, remedy);
}
