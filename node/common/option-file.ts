// Reads a text file that an option names, such as a key or a certificate.

import { readFileSync } from "node:fs";
import { type ErrorCode, LoadswarmError } from "./errors.ts";
import { fileReason } from "./file-errors.ts";
import { decodeText } from "./text-encoding.ts";

/** `option` stands before the file's name in the error. @throws LoadswarmError with `code` */
export function readOptionFile(option: string, file: string, hint: string, code: ErrorCode = "CONFIG_INVALID"): string {
  try {
    return decodeText(readFileSync(file));
  } catch (cause) {
    throw new LoadswarmError(code, `${option} ${file} cannot be read: ${fileReason(cause, "read")}`, hint, cause);
  }
}
