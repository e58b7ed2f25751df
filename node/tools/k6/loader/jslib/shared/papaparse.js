// Loads Papa Parse once for all VUs of a thread.

export { default as Papa } from "papaparse";
