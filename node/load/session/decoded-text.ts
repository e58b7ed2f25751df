// Decodes a body as browsers do: a byte order mark selects the encoding and is not part of the text.

const UTF_16LE = new TextDecoder("utf-16le");
const UTF_16BE = new TextDecoder("utf-16be");

export function decodedText(body: Buffer): string {
  if (body[0] === 0xff && body[1] === 0xfe) return UTF_16LE.decode(body);
  if (body[0] === 0xfe && body[1] === 0xff) return UTF_16BE.decode(body);
  return body.toString("utf8", body[0] === 0xef && body[1] === 0xbb && body[2] === 0xbf ? 3 : 0);
}
