// Validates who may reach an agent's API. An API beyond loopback needs tokens, and TLS from the agent or an ingress.

import { invalidConfig } from "../../common/errors.ts";
import type { HostPort } from "../../mesh/discovery.ts";
import { isLoopback } from "./loopback.ts";

export interface ApiAccessConfig {
  /** If this is set, every request to the API needs one of the tokens in this file. */
  readonly apiTokenFile?: string | null;
  /** The API is served over TLS with the certificate chain and the private key in these PEM files. */
  readonly apiCert?: string | null;
  readonly apiKey?: string | null;
  /** An ingress that terminates TLS forwards requests to the API under these host names. */
  readonly apiHosts?: readonly string[];
}

export interface ApiAccess {
  readonly tokenFile: string | null;
  readonly tls: { readonly certFile: string; readonly keyFile: string } | null;
  /** The host names from `--api-host`, in lower case. */
  readonly hosts: readonly string[];
}

/** Checks that the options fit together, without reading the files that they name. Throws CONFIG_INVALID. */
export function checkApiAccess(config: ApiAccessConfig, api: HostPort | null): ApiAccess {
  const { apiTokenFile: tokenFile = null, apiCert: certFile = null, apiKey: keyFile = null, apiHosts = [] } = config;
  if ((certFile === null) !== (keyFile === null))
    throw invalidConfig(
      "--api-cert and --api-key go together",
      "give the certificate and its private key, each in PEM",
    );
  const tls = certFile === null || keyFile === null ? null : { certFile, keyFile };
  const hosts = apiHosts.map(checkHost);
  if (hosts.length > 0 && tokenFile === null)
    throw invalidConfig("--api-host opens the API to other machines, so it needs tokens", "add --api-token-file FILE");
  if (api === null || isLoopback(api.host)) return { tokenFile, tls, hosts };
  if (tokenFile === null) {
    throw invalidConfig(
      `without tokens the API has no authentication, so it listens on loopback only, not on ${api.host}`,
      "keep --api on 127.0.0.1 and reach it with `--to k8s://NAMESPACE`, `kubectl port-forward` or `ssh -L`, or add --api-token-file FILE",
    );
  }
  if (tls === null && hosts.length === 0) {
    throw invalidConfig(
      `the API on ${api.host} would receive its tokens unencrypted`,
      "add --api-cert FILE and --api-key FILE, or name the ingress that terminates TLS: --api-host loadswarm.example.com",
    );
  }
  return { tokenFile, tls, hosts };
}

function checkHost(host: string): string {
  const name = host.toLowerCase();
  if (!name.includes("*") && URL.parse(`http://${name}`)?.hostname === name) return name;
  throw invalidConfig(
    `--api-host ${JSON.stringify(host)} is not a host name`,
    "give the name in full, without a scheme, port or path: --api-host loadswarm.example.com",
  );
}
