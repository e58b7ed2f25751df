// Reads a response body with a size limit, because the server decides how much it sends.

/** @throws Error with the message `tooLarge` as soon as more than `maxBytes` have arrived */
export async function boundedBody(
  body: AsyncIterable<Uint8Array> | null,
  maxBytes: number,
  tooLarge: string,
): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  for await (const chunk of body ?? []) {
    sizeBytes += chunk.length;
    if (sizeBytes > maxBytes) throw new Error(tooLarge);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
