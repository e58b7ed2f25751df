// Finds AWS credentials in the same order as the AWS SDK for Go, which Prometheus uses. The EC2 instance role is never
// queried, so an agent without credentials fails at start-up.

import { invalidConfig } from "../../common/errors.ts";
import { awsProfiles, type Profile } from "./aws-profiles.ts";
import { type Keys, signedHeaders } from "./aws-signature.ts";
import { credential, parsedReply, type Renewable, serviceAccountToken, tokenService } from "./cloud-credentials.ts";

/** Temporary keys are renewed this long before they expire, which covers a clock that is behind. */
const RENEW_BEFORE_MS = 300_000;
/** As in the AWS SDKs, a pod's token is sent over plain HTTP only to loopback or the ECS and EKS credential agents. */
const PLAIN_HOSTS = /^(?:localhost|127(?:\.\d+){3}|\[::1\]|169\.254\.170\.23?|\[fd00:ec2::23\])$/;

type Source = () => Promise<Renewable<Keys>>;

export class AwsCredentials {
  readonly #env: NodeJS.ProcessEnv;
  readonly #region: string;

  constructor(env: NodeJS.ProcessEnv, region: string) {
    this.#env = env;
    this.#region = region;
  }

  /** Finds credentials, and uses them to assume the IAM `role` if one is given. @throws LoadswarmError CONFIG_INVALID */
  source(role: string | null): Source {
    const { AWS_WEB_IDENTITY_TOKEN_FILE: file, AWS_ROLE_ARN: own, AWS_PROFILE: profile } = this.#env;
    const found =
      this.#ofVariables() ??
      (file && own ? this.#ofWebIdentity(own, file) : null) ??
      this.#ofProfile(profile || "default", awsProfiles(this.#env), [], !profile) ??
      this.#ofContainer();
    if (found !== null) return role ? this.#assumed(role, found) : found;
    throw invalidConfig(
      "--remote-write-auth sigv4 found no credentials",
      "give the service account a role by EKS Pod Identity or eks.amazonaws.com/role-arn, set AWS_PROFILE, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
    );
  }

  #ofVariables(): Source | null {
    return fixedKeys((name) => this.#env[name.toUpperCase()]);
  }

  /** `path` lists the profiles that led here through `source_profile`, to detect cycles. */
  #ofProfile(name: string, all: ReadonlyMap<string, Profile>, path: string[], isOptional = false): Source | null {
    const profile = all.get(name);
    const invalid = (problem: string): Error =>
      invalidConfig(
        `the AWS profile ${name} ${problem}`,
        "give it keys, or role_arn with source_profile, credential_source or web_identity_token_file",
      );
    if (path.includes(name)) throw invalid("is its own source");
    const keys = fixedKeys((key) => profile?.get(key));
    const role = profile?.get("role_arn");
    if (profile === undefined || role === undefined || (keys !== null && path.length > 0)) {
      const other = ["credential_process", "sso_session", "sso_start_url"].find((key) => profile?.has(key));
      if (keys === null && other !== undefined) throw invalid(`uses ${other}, which is not supported`);
      if (keys !== null || isOptional) return keys;
      throw invalid(profile === undefined ? "does not exist" : "has no credentials");
    }
    if (profile.has("mfa_serial")) throw invalid("uses mfa_serial, which is not supported");
    const [file, from, kind] = ["web_identity_token_file", "source_profile", "credential_source"].map((key) =>
      profile.get(key),
    );
    if (file !== undefined) return this.#ofWebIdentity(role, file, profile);
    let first: Source | null = null;
    if (from !== undefined) first = from === name ? keys : this.#ofProfile(from, all, [...path, name]);
    else if (kind === "EcsContainer") first = this.#ofContainer();
    else if (kind === "Environment") first = this.#ofVariables();
    if (first === null) throw invalid("has no credentials with which to assume its role");
    return this.#assumed(role, first, profile);
  }

  /** Gets credentials from the container credentials endpoint, which both EKS Pod Identity and ECS provide. */
  #ofContainer(): Source | null {
    const env = this.#env;
    const path = env["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"];
    const address = path ? `http://169.254.170.2${path}` : env["AWS_CONTAINER_CREDENTIALS_FULL_URI"];
    if (!address) return null;
    const url = URL.parse(address);
    if (url?.protocol !== "https:" && !(url?.protocol === "http:" && PLAIN_HOSTS.test(url.hostname))) {
      const hint = "use https://, or the address that EKS Pod Identity sets";
      throw invalidConfig("AWS_CONTAINER_CREDENTIALS_FULL_URI is not an address that may get the pod's token", hint);
    }
    const ask = tokenService(address, env, "associate the pod's service account with a role in EKS Pod Identity");
    const file = env["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"];
    return async () => {
      const authorization = file ? await serviceAccountToken(file) : env["AWS_CONTAINER_AUTHORIZATION_TOKEN"];
      const reply = parsedReply(await ask(authorization ? { authorization } : {}));
      return temporaryKeys((name) => reply[name === "SessionToken" ? "Token" : name]);
    };
  }

  #ofWebIdentity(role: string, file: string, profile?: Profile): Source {
    const ask = tokenService(this.#sts(), this.#env, `let ${role} trust the pod's service account`);
    return async () => {
      const form = this.#form("AssumeRoleWithWebIdentity", role, profile);
      form.set("WebIdentityToken", await serviceAccountToken(file));
      return keysIn(await ask({}, form));
    };
  }

  #assumed(role: string, first: Source, profile?: Profile): Source {
    const sts = this.#sts();
    const ask = tokenService(sts, this.#env, `allow the first identity sts:AssumeRole, and let ${role} trust it`);
    const form = this.#form("AssumeRole", role, profile);
    if (profile?.has("external_id")) form.set("ExternalId", profile.get("external_id")!);
    return async () => {
      const [body, { value }] = [Buffer.from(String(form)), await first()];
      return keysIn(await ask(signedHeaders(new URL(sts), body, value, `${this.#region}/sts`, new Date()), form));
    };
  }

  #form(action: string, role: string, profile: Profile | undefined): URLSearchParams {
    const session = profile?.get("role_session_name") ?? (this.#env["AWS_ROLE_SESSION_NAME"] || "loadswarm");
    return new URLSearchParams({ Action: action, Version: "2011-06-15", RoleArn: role, RoleSessionName: session });
  }

  #sts(): string {
    const domain = this.#region.startsWith("cn-") ? "amazonaws.com.cn" : "amazonaws.com";
    const { AWS_ENDPOINT_URL_STS: own, AWS_ENDPOINT_URL: common } = this.#env;
    return own || common || `https://sts.${this.#region}.${domain}/`;
  }
}

function fixedKeys(read: (name: string) => string | undefined): Source | null {
  const [id, secret, token] = ["aws_access_key_id", "aws_secret_access_key", "aws_session_token"].map(read);
  if (!id || !secret) return null;
  return async () => ({
    value: { id: credential(id, "key"), secret, token: token ? credential(token, "session token") : undefined },
    renewAtMs: Infinity,
  });
}

function keysIn(xml: string): Renewable<Keys> {
  return temporaryKeys((name) => new RegExp(`<${name}>\\s*([^<\\s]*)`).exec(xml)?.[1]);
}

function temporaryKeys(read: (name: string) => unknown): Renewable<Keys> {
  const field = (name: string): string => credential(read(name), name);
  return {
    value: { id: field("AccessKeyId"), secret: field("SecretAccessKey"), token: field("SessionToken") },
    renewAtMs: Date.parse(field("Expiration")) - RENEW_BEFORE_MS,
  };
}
