// Finds the hash slot of a key, as the specification of Redis Cluster defines it.

import { bytesOf } from "./text.ts";

export const SLOTS = 16_384;
/** The polynomial of CRC-16/XMODEM. */
const POLYNOMIAL = 0x1021;

export function slotOf(key: string): number {
  const tag = /^[^{]*\{([^}]+)\}/.exec(key)?.[1];
  let crc = 0;
  for (const byte of bytesOf(tag ?? key)) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = ((crc << 1) ^ (crc & 0x8000 ? POLYNOMIAL : 0)) & 0xffff;
  }
  return crc % SLOTS;
}
