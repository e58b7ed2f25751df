// Uploads the files of a plan to an agent, unless it has them already.

import { type Caller, unlessRefused } from "../../client/client.ts";
import type { LoadedPlan } from "../../loader/files/plan-file.ts";
import { INSTALLED, PYTHON_PACKAGES } from "../../plan/own-files.ts";
import { firstNames } from "../../summary/format.ts";

/** Smaller files are uploaded about as fast as the agent can say that it has them, unless they are many packages. */
const MIN_ASKED_BYTES = 256 * 1024;
/** The line on what is sent names this many packages, the largest first. */
const MAX_NAMED = 8;

export async function uploadFiles(
  caller: Caller,
  { plan, blobs }: LoadedPlan,
  note: (text: string) => void,
): Promise<void> {
  const headers = { "content-type": "application/octet-stream" };
  const totalBytes = blobs.values().reduce((sum, { length }) => sum + length, 0);
  const asks =
    totalBytes >= MIN_ASKED_BYTES || Object.keys(plan.files ?? {}).some((name) => name.startsWith(INSTALLED));
  const missing = asks ? await missingOf(caller, blobs) : null;
  const packages = Object.entries(plan.files ?? {})
    .filter(([name, { sha256 }]) => name.startsWith(PYTHON_PACKAGES) && missing?.includes(sha256) !== false)
    .sort(([, a], [, b]) => b.sizeBytes - a.sizeBytes);
  if (packages.length > 0) {
    const names = packages.map(([name]) => name.split("/").at(-1)!);
    const sizeMiB = packages.reduce((sum, [, { sizeBytes }]) => sum + sizeBytes, 0) / 2 ** 20;
    note(
      `Sending ${Math.ceil(sizeMiB * 10) / 10} MiB of Python packages to the agents: ${firstNames(names, MAX_NAMED)}`,
    );
  }
  for (const [sha256, body] of blobs) {
    if (missing?.includes(sha256) === false) continue;
    const path = `/api/v1/blobs/${sha256}`;
    await caller.call({ method: "PUT", path, headers, body, timeoutMs: transferMs(body.length) });
  }
}

/** Returns null if all files are to be uploaded. */
async function missingOf(caller: Caller, blobs: LoadedPlan["blobs"]): Promise<readonly string[] | null> {
  const files = Array.from(blobs, ([sha256, { length }]) => ({ sha256, sizeBytes: length }));
  const headers = { "content-type": "application/json" };
  const request = { method: "POST", path: "/api/v1/blobs/missing", headers, body: JSON.stringify({ files }) };
  const response = await caller.call({ ...request, timeoutMs: transferMs(0) }).catch(unlessRefused);
  return Array.isArray(response?.["missing"]) ? response["missing"] : null;
}

/** Returns an upload's timeout. It assumes only 100 kB/s, because the agent first copies the files to its peers. */
export function transferMs(sizeBytes: number): number {
  return 15_000 + Math.ceil(sizeBytes / 100);
}
