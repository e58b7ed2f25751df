// Finds the server's certificate in the bytes of a TLS session. `getPeerX509Certificate` would give it too, but parses the
// whole chain a second time for that.

import type { TLSSocket } from "node:tls";

const SEQUENCE = 0x30;
/** OpenSSL writes a session as one DER sequence, in which the peer's certificate is the explicit field [3]. */
const PEER = 0xa3;
/** A longer length field would describe a session of more than 16 MiB. */
const MAX_LENGTH_BYTES = 3;

/** Returns OpenSSL's bytes. The socket's own `getSession` puts a prefix of Node's before them. */
export function sessionOf(socket: TLSSocket): Buffer | undefined {
  return (Reflect.get(socket, "_handle") as { getSession?(): Buffer | undefined } | null)?.getSession?.();
}

/**
 * Returns the certificate in DER, or null if the session is not as expected. The fields are walked and not searched, because
 * the server chooses the bytes of some, such as its ticket.
 */
export function certificateIn(session: Buffer | undefined): Buffer | null {
  const whole = session?.[0] === SEQUENCE ? contentAt(session, 0) : null;
  if (session === undefined || whole?.to !== session.length) return null;
  for (let at = whole.from; at < whole.to;) {
    const field = contentAt(session, at);
    if (field === null) return null;
    if (session[at] === PEER) return session.subarray(field.from, field.to);
    at = field.to;
  }
  return null;
}

/** Returns where the content of the value at an offset lies, or null if that is not within the bytes. */
function contentAt(bytes: Buffer, at: number): { from: number; to: number } | null {
  const first = bytes[at + 1];
  if (first === undefined || first === 0x80) return null;
  const lengthBytes = first < 0x80 ? 0 : first - 0x80;
  const from = at + 2 + lengthBytes;
  if (lengthBytes > MAX_LENGTH_BYTES || from > bytes.length) return null;
  const to = from + (lengthBytes === 0 ? first : bytes.readUIntBE(at + 2, lengthBytes));
  return to > bytes.length ? null : { from, to };
}
