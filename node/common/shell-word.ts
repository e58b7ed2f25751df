// Quotes text for the command lines that loadswarm prints.

/** Quotes a word for a POSIX shell if it contains special characters, as a Kubernetes context name may. */
export function shellWord(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
