// Defines the keys of an HTTP request that generate, compress or sign its body: `bodySize`, `compress` and `sign`.

import { template } from "../schema/step.ts";
import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import { exactlyOne, leaf, oneOf, optional, present, readMatch, struct } from "../syntax/schema-kit.ts";
import type { AwsSigning, BodyOptions, Coding } from "../types.ts";
import type { Written } from "./protocol.ts";

/** Limits a generated body, because a load thread keeps one list entry for every 4 MiB of the body. */
const MAX_BODY_BYTES = 2 ** 40;

function readSize(input: unknown): Read<number> {
  const [, number, prefix, binary] = /^(\d+(?:\.\d+)?) ?(?:([kKMGT])(i)?B|B)?$/.exec(String(input)) ?? [];
  const power = prefix === undefined ? 0 : "KMGT".indexOf(prefix.toUpperCase()) + 1;
  const sizeBytes = Math.round(Number(number) * (binary === undefined ? 1000 : 1024) ** power);
  return typeof input !== "object" && sizeBytes >= 1 && sizeBytes <= MAX_BODY_BYTES
    ? good(sizeBytes)
    : bad(`must be a size from 1 byte to 1TiB, such as 5000, 5MB or 2GiB, but is ${shown(input)}`);
}

const HMAC = struct("Sends the HMAC of the body, as it is sent, in a header.", {
  algorithm: optional(oneOf(["sha1", "sha256", "sha384", "sha512"], "The hash function. Default: `sha256`.")),
  key: template("The key, as a template such as `{{ secret.NAME }}`.", 8_192),
  header: leaf(readMatch(/^[\w-]+$/, "a header name"), { type: "string" }, "The header that gets the signature."),
  prefix: optional(leaf(readMatch(/^[ -~]*$/, "ASCII text"), { type: "string" }, "The text before the signature.")),
  encoding: optional(oneOf(["hex", "base64"], "How the signature is written. Default: `hex`.")),
});

const AWS = struct("Signs the request with AWS Signature Version 4. The values are templates.", {
  region: template("The region, such as `eu-west-1`.", 200),
  service: template("The signing name of the service, such as `s3` or `execute-api`.", 200),
  accessKey: template("The access key ID.", 8_192),
  secretKey: template("The secret access key, such as `{{ secret.NAME }}`.", 8_192),
  sessionToken: optional(template("The session token of temporary credentials.", 8_192)),
});

export const BODY_OPTIONS = {
  bodySize: optional(
    leaf(
      readSize,
      { type: ["integer", "string"] },
      "Sends this many random bytes, such as `5MB` or `2GiB`, without holding them in memory.",
    ),
  ),
  compress: optional(oneOf(["gzip", "deflate", "br", "zstd"], "Compresses the body and sets `content-encoding`.")),
  sign: optional(
    struct(
      "Signs the request. It has exactly one of hmac, aws.",
      { hmac: optional(HMAC), aws: optional(AWS) },
      exactlyOne(["hmac", "aws"]),
    ),
  ),
};

/** `bodies` lists the body keys that the step has, such as `json` or `bodySize`. */
export function bodyOptionConflicts(step: Written, bodies: readonly string[]): string[] {
  if (step["compress"] === undefined) return [];
  if (bodies.length === 0) return ["has compress but no body"];
  return bodies.includes("bodySize") ? ["has compress, but the random bytes of bodySize do not compress"] : [];
}

export function bodyOptionsOf(step: Written): { readonly bodyOptions?: BodyOptions } {
  const digest = (step["auth"] as { digest?: Written } | undefined)?.digest;
  if (digest === undefined && present(step, Object.keys(BODY_OPTIONS)).length === 0) return {};
  const size = readSize(step["bodySize"]);
  const { hmac, aws } = (step["sign"] ?? {}) as { hmac?: BodyOptions["hmac"]; aws?: AwsSigning };
  const defaults = { algorithm: "sha256", prefix: "", encoding: "hex" } as const;
  return {
    bodyOptions: {
      ...(size.ok ? { sizeBytes: size.value } : {}),
      ...(step["compress"] === undefined ? {} : { coding: step["compress"] as Coding }),
      ...(hmac === undefined ? {} : { hmac: { ...defaults, ...hmac } }),
      ...(aws === undefined ? {} : { aws }),
      ...(digest === undefined
        ? {}
        : { digest: { user: String(digest["username"]), password: String(digest["password"]) } }),
    },
  };
}

/** Reports each header that two of a step's options would both set. `headers` includes `auth` and default headers. */
export function headerConflicts({ coding, hmac, aws, digest }: BodyOptions, headers: Written): string[] {
  const setters = [
    ...Object.keys(headers).map((name) => [name, "headers, auth or defaults"]),
    [coding && "content-encoding", "compress"],
    [digest && "authorization", "auth.digest"],
    [hmac?.header ?? (aws && "authorization"), "sign"],
  ];
  const seen = new Map<string, string>();
  return setters.flatMap(([written, setter]) => {
    if (written === undefined) return [];
    const name = written.toLowerCase();
    const other = seen.get(name) ?? setter;
    seen.set(name, setter!);
    return other === setter ? [] : `gets the header ${name} from ${setter}, and also from ${other}; remove one`;
  });
}
