// Finds out whether this Node can run the program. Even Node 12 must be able to read this file.
// @ts-check

/**
 * Before 26.9, the kernel's timestamps lack `node:ffi`. On 26.9, our TLS client resumes sessions that Node's own does not
 * (test/net/chains.test.ts). A test keeps this version equal to `engines` in package.json.
 */
const [MIN_MAJOR, MIN_MINOR] = [26, 10];

const [major = 0, minor = 0] = process.versions.node.split(".").map(Number);

/** This tells the user what to install, and is null if this Node will do. */
export const nodeRefusal =
  major > MIN_MAJOR || (major === MIN_MAJOR && minor >= MIN_MINOR)
    ? null
    : `Node ${process.versions.node} is too old for loadswarm, so install Node ${MIN_MAJOR}.${MIN_MINOR} or later from https://nodejs.org.`;
