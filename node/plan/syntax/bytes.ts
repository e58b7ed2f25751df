// Decodes the bytes that a plan writes as text.

/** Returns null if the text is not valid in the encoding. `Buffer.from` alone would silently drop the invalid parts. */
export function decodeBytes(text: string, encoding: "hex" | "base64"): Buffer | null {
  const digits = text.replace(/\s+/g, "");
  const isValid =
    encoding === "hex"
      ? /^[\da-fA-F]*$/.test(digits) && digits.length % 2 === 0
      : /^[\w+/-]*={0,2}$/.test(digits) && digits.replace(/=+$/, "").length % 4 !== 1;
  return isValid ? Buffer.from(digits, encoding) : null;
}
