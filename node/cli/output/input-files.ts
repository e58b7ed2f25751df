// Lists the input files named in a command's options, so that no output overwrites them.

const FILE_OPTIONS = [
  "config",
  "swarm-key",
  "operator-key",
  "token-file",
  "observe-token-file",
  "remote-write-password-file",
  "remote-write-token-file",
  "remote-write-ca",
  "remote-write-cert",
  "remote-write-key",
];

/** Returns the config file, the key files and the credential files among a command's option values. */
export function inputFiles(values: Readonly<Record<string, unknown>>): string[] {
  return FILE_OPTIONS.map((name) => values[name]).filter((value) => typeof value === "string");
}
