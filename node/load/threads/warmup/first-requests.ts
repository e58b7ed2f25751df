// A new worker sends a few requests to itself, so that the request code is loaded and compiled before a run needs it.

import type { Driver } from "../../base/driver.ts";
import { startStubServer } from "./stub-server.ts";

/**
 * This many requests get the response parser and the request path compiled. More would slow start-up and gain little.
 */
const REQUESTS = 32;
const TIMEOUT_MS = 200;

/**
 * Sends a few requests through the driver to a stub server in this thread. Without this, the first requests of a run
 * were measured to take 30 to 60 ms longer, and arrivals that fall due meanwhile are dropped as late. Failures are
 * ignored, because a broken driver reports its errors during the real run.
 */
export async function warmUp(driver: Driver): Promise<void> {
  const target = await startStubServer();
  if (target === null) return;
  for (let i = 0; i < REQUESTS; i++) await once(driver, target.origin);
  target.close();
}

function once(driver: Driver, origin: string): Promise<void> {
  const request = { origin, path: "/", method: "GET", headers: [], body: null, timeoutMs: TIMEOUT_MS, keepBody: false };
  return new Promise((resolve) =>
    driver.send(request, { onSettled: () => resolve(), mayBegin: () => true, onDeferred: resolve }),
  );
}
