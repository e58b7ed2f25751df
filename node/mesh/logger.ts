// Defines the subset of the pino logger that code needs in order to write log messages.

import type { Logger as PinoLogger } from "pino";

export type Logger = Pick<PinoLogger, "debug" | "info" | "warn" | "error">;
