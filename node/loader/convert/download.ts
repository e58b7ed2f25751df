// Downloads the description of an API.

import { boundedBody } from "../../common/bounded-body.ts";
import { LoadswarmError } from "../../common/errors.ts";
import { decodeText } from "../../common/text-encoding.ts";
import { trustSystem } from "../../net/system-trust.ts";
import { maskUrl } from "../../plan/syntax/secrets.ts";

/** This is three times the size of the largest public descriptions, and takes a few seconds to read. */
export const MAX_DESCRIPTION_BYTES = 32 * 1024 * 1024;
const TIMEOUT_MS = 30_000;

/** @throws LoadswarmError PLAN_UNREADABLE */
export async function download(url: string, redirect: "follow" | "error" = "follow"): Promise<string> {
  trustSystem();
  try {
    const response = await fetch(url, { redirect, signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (!response.ok) throw new Error(`the server answered ${response.status}`);
    const tooLarge = `it has more than ${MAX_DESCRIPTION_BYTES} bytes`;
    return decodeText(await boundedBody(response.body, MAX_DESCRIPTION_BYTES, tooLarge));
  } catch (error) {
    const { message, cause } = error as Error & { cause?: NodeJS.ErrnoException };
    const why = maskUrl(cause?.code ?? cause?.message ?? message);
    const hint = "If it needs a login or a proxy, save it with curl or a browser, and convert the file.";
    throw new LoadswarmError("PLAN_UNREADABLE", `cannot download ${maskUrl(url)}: ${why}`, hint, error);
  }
}
