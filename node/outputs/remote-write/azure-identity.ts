// Gets tokens for Azure Monitor with the pod's workload identity or, without one, with the machine's managed identity.

import { readFile } from "node:fs/promises";
import { invalidConfig } from "../../common/errors.ts";
import type { TlsOptions } from "../../common/push-proxy.ts";
import {
  CachedCredentials,
  credential,
  parsedReply,
  serviceAccountToken,
  type TokenService,
  tokenService,
} from "./cloud-credentials.ts";
import { AUTH_OPTIONS, type CloudIdentity, type IdentityUse } from "./receiver-settings.ts";

const GRANTS: Readonly<Record<IdentityUse, { readonly resource: string; readonly role: string }>> = {
  push: { resource: "https://monitor.azure.com/", role: "Monitoring Metrics Publisher on the data collection rule" },
  query: { resource: "https://prometheus.monitor.azure.com", role: "Monitoring Data Reader on the workspace" },
};

/** Throws CONFIG_INVALID if the variables of a workload identity are incomplete. */
export function azureIdentity(env: NodeJS.ProcessEnv, use: IdentityUse = "push"): CloudIdentity {
  const file = env["AZURE_FEDERATED_TOKEN_FILE"];
  const ask = file ? workloadIdentity(env, file, use) : managedIdentity(env, use);
  const tokens = new CachedCredentials(async () => {
    const reply = parsedReply(await ask());
    const lifetimeMs = Number(reply["expires_in"]) * 1000;
    return { value: credential(reply["access_token"], "access_token"), renewAtMs: Date.now() + lifetimeMs / 2 };
  });
  return {
    headers: async () => ({ authorization: `Bearer ${await tokens.get()}` }),
    forget: () => tokens.forget(),
    remedy: `give the identity the role ${GRANTS[use].role}`,
  };
}

function workloadIdentity(env: NodeJS.ProcessEnv, file: string, use: IdentityUse): () => Promise<string> {
  const { AZURE_CLIENT_ID: client, AZURE_TENANT_ID: tenant } = env;
  if (!client || !tenant) {
    throw invalidConfig(
      `${AUTH_OPTIONS[use]} azure needs AZURE_CLIENT_ID and AZURE_TENANT_ID for a workload identity`,
      "annotate the service account with azure.workload.identity/client-id",
    );
  }
  const ask = authority(env, `/${tenant}/oauth2/v2.0/token`);
  return async () => {
    const body = new URLSearchParams({
      grant_type: "client_credentials",
      client_id: client,
      scope: `${GRANTS[use].resource}/.default`,
      client_assertion_type: "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
      client_assertion: await serviceAccountToken(file),
    });
    return ask({}, body);
  };
}

/** Returns the token service. This is Microsoft Entra ID, or the in-cluster proxy of an AKS identity binding. */
function authority(env: NodeJS.ProcessEnv, path: string): TokenService {
  const remedy = "give the identity a federated credential for the pod's service account";
  const proxy = env["AZURE_KUBERNETES_TOKEN_PROXY"];
  const host = proxy || env["AZURE_AUTHORITY_HOST"] || "https://login.microsoftonline.com";
  const address = host.replace(/\/$/, "") + path;
  if (!proxy) return tokenService(address, env, remedy);
  const { AZURE_KUBERNETES_SNI_NAME: servername, AZURE_KUBERNETES_CA_FILE: file, AZURE_KUBERNETES_CA_DATA: data } = env;
  if (!proxy.startsWith("https://"))
    throw invalidConfig("AZURE_KUBERNETES_TOKEN_PROXY must begin with https://", "use the value that AKS sets");
  if (file && data)
    throw invalidConfig("AZURE_KUBERNETES_CA_FILE and AZURE_KUBERNETES_CA_DATA are both set", "set only one of them");
  const tls = async (): Promise<TlsOptions> => {
    const ca = file ? await readFile(file, "utf8") : data;
    return { ...(ca && { ca }), ...(servername && { servername }) };
  };
  return tokenService(address, env, "bind the identity to the cluster, and let the service account use it", tls);
}

function managedIdentity(env: NodeJS.ProcessEnv, use: IdentityUse): () => Promise<string> {
  const host = (env["AZURE_POD_IDENTITY_AUTHORITY_HOST"] || "http://169.254.169.254").replace(/\/$/, "");
  const query = new URLSearchParams({ "api-version": "2018-02-01", resource: GRANTS[use].resource });
  if (env["AZURE_CLIENT_ID"]) query.set("client_id", env["AZURE_CLIENT_ID"]);
  const remedy = "assign a managed identity to the machine, and name it in AZURE_CLIENT_ID";
  const ask = tokenService(`${host}/metadata/identity/oauth2/token?${query}`, env, remedy);
  return () => ask({ metadata: "true" });
}
