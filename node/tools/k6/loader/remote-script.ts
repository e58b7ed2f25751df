// Lets a script that is given by its URL be compiled like a local one.

/** Returns a script that has all exports of the module at a URL, whose own imports then start at that URL. */
export function moduleExporting({ href }: URL): Uint8Array {
  const from = JSON.stringify(href);
  return Buffer.from(`export * from ${from};\nimport * as remote from ${from};\nexport default remote.default;\n`);
}
