// Sends one request of a script, and returns the response. With the `throw` option, a failure throws instead.

import { maskUrl } from "../../../../plan/syntax/secrets.ts";
import { Box, suspend } from "../contract.ts";
import { startInStage } from "../vu/stages.ts";
import { InvalidRequest, SWITCHED } from "./errors.ts";
import { startInTurn } from "./rate-limit.ts";
import { requestOf, type ScriptRequest, type Sender } from "./request.ts";
import { Response } from "./response.ts";
import { Transfer } from "./transfer.ts";

/** Makes a request that blocks the VU. */
export function send(sender: Sender, method: string, url: unknown, body: unknown, params: unknown): unknown {
  let request: ScriptRequest;
  try {
    request = requestOf(sender, method, url, body, params);
  } catch (error) {
    return invalidResponseOf(sender, error);
  }
  return suspend(responseTo(request, true));
}

export function sendAsync(sender: Sender, method: string, url: unknown, body: unknown, params: unknown): unknown {
  const { loop } = sender.vu;
  try {
    return loop.track(responseTo(requestOf(sender, method, url, body, params, true)));
  } catch (error) {
    if (!(error instanceof InvalidRequest)) throw error;
    return loop.track(Promise.try(invalidResponseOf, sender, error));
  }
}

/** Sends the request. Rejects on failure if `throw` is set. Never settles if the VU's iteration ends first. */
export function responseTo(request: ScriptRequest): Promise<Response>;
export function responseTo(request: ScriptRequest, isBlocking: true): Promise<Box>;
export function responseTo(request: ScriptRequest, isBlocking = false): Promise<Response | Box> {
  // Create the error before waiting, so that its stack trace includes the calling line of the script.
  const error = request.throws ? new Error() : null;
  return new Promise((resolve, reject) => {
    const whole = new Transfer(request, (transfer) => {
      const { failure } = transfer;
      if (failure !== null) {
        if (failure === SWITCHED) return reject(Object.assign(error ?? new Error(), { message: failure.message }));
        const text = `${request.method} "${maskUrl(transfer.hop.target.url.name)}": ${failure.message}`;
        if (error !== null) return reject(Object.assign(error, { message: text }));
        request.sender.vu.script.logOnce("warn", `Request failed: ${text}`);
      }
      const response = new Response(transfer, failure, send);
      resolve(isBlocking ? new Box(response) : response);
    });
    const { scope, script } = request.sender.vu;
    if (script.options.rps > 0 && scope !== null) startInTurn(whole, scope, script.options.rps);
    // Only a blocking request may be deferred. After an async call, the script continues and could change its cookies.
    else if (isBlocking) startInStage(whole);
    else whole.start();
  });
}

/** Turns an InvalidRequest into a response, and rethrows other errors. The error is logged, as no metric counts it. */
export function invalidResponseOf({ vu }: Sender, error: unknown): Response {
  if (!(error instanceof InvalidRequest) || vu.script.options.throws) throw error;
  vu.log("warn", `Request failed: ${maskUrl(vu.script.describe(error))}`);
  return new Response(null, error, send);
}
