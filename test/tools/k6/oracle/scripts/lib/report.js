// Lets scripts tell the recording server what they saw, so that the values end up in the golden files.

import http from "k6/http";

export const BASE = `http://127.0.0.1:${__ENV.PORT}`;
/** The server holds its port on 127.0.0.1 only, so a connection to this address is refused. */
export const CLOSED = `http://127.0.0.2:${__ENV.PORT}`;
export const TLS_BASE = `https://127.0.0.1:${__ENV.TLS_PORT}`;

export function report(values) {
  const body = JSON.stringify(values, (_, value) => (value === undefined ? "(undefined)" : value));
  http.post(`${BASE}/report`, body);
}

/** Returns the result of a function, or "throws". The tools word their errors differently. */
export function attempt(fn) {
  try {
    return fn();
  } catch {
    return "throws";
  }
}

export const bytes = (buffer) => Array.from(new Uint8Array(buffer)).join(" ");
