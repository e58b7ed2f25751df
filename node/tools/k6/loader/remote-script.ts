// Lets a script that is given by its URL be compiled like a local one.

/** Returns a script that re-exports the module at a URL. That module's imports then resolve against its URL. */
export function moduleExporting({ href }: URL): Uint8Array {
  const from = JSON.stringify(href);
  return Buffer.from(`export * from ${from};\nimport * as remote from ${from};\nexport default remote.default;\n`);
}
