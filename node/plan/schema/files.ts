// Defines the schema of `files`, which lists the hash and size of every file that is sent along with a plan.

import { LIMITS } from "../defaults.ts";
import { dictionary, leaf, readInteger, readMatch, readText, struct } from "../syntax/schema-kit.ts";

const SHA256 = /^[0-9a-f]{64}$/;

export const FILES = dictionary(
  "The files that the plan refers to. The command that runs or publishes the plan fills this in.",
  readText(LIMITS.keyLength),
  struct("The content of one file.", {
    sha256: leaf(
      readMatch(SHA256, "64 lower-case hexadecimal digits"),
      { type: "string", pattern: SHA256.source },
      "The SHA-256 hash of the file.",
    ),
    sizeBytes: leaf(readInteger(0, Number.MAX_SAFE_INTEGER), { type: "integer", minimum: 0 }, "The size of the file."),
  }),
  { max: LIMITS.files },
);
