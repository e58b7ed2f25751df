// Recognises the name of a script.

/** Returns true for a file of JavaScript or TypeScript, but not for a URL that ends like one. */
export function isScriptFile(file: string): boolean {
  return /\.[cm]?[jt]s$/i.test(file) && !/^[a-z][a-z\d+.-]*:\/\//i.test(file);
}
