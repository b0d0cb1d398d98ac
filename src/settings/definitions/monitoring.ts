import { limits } from "../../base/limits.ts";
import type { LogLevel } from "../../platform/logger.ts";
import type { Definition } from "../definition.ts";
import * as types from "../types.ts";

/** Settings for logging, tracing and latency monitoring. */
export class MonitoringSettings {
  readonly slowlogMicros: Definition<number> = {
    name: "slowlog-log-slower-than",
    type: types.integer(-1),
    default: "10000",
    scope: "node",
    placeholder: "MICROSECONDS",
    help: "record commands that take at least this long in SLOWLOG; -1: none",
  };
  readonly slowlogEntries: Definition<number> = {
    name: "slowlog-max-len",
    type: types.integer(0, limits.slowlogEntriesMax),
    default: String(limits.slowlogEntries),
    scope: "node",
    help: "number of entries that SLOWLOG keeps",
  };
  readonly latencyThresholdMs: Definition<number> = {
    name: "latency-monitor-threshold",
    type: types.integer(0),
    default: "0",
    scope: "node",
    placeholder: "MILLISECONDS",
    help: "record events that take at least this long in LATENCY; 0: none",
  };
  readonly otlpEndpoint: Definition<string> = {
    name: "otlp-endpoint",
    type: types.text(/^(?:https?:\/\/\S{1,500})?$/, "a URL, such as http://127.0.0.1:4318"),
    default: "",
    scope: "start",
    placeholder: "URL",
    help: "send traces of writes to this OpenTelemetry collector (OTLP over HTTP); empty: disabled",
  };
  readonly loglevel: Definition<LogLevel> = {
    name: "loglevel",
    type: types.oneOf(["error", "info", "debug", "silent"], {
      notice: "info",
      verbose: "info",
      warning: "error",
      warn: "error",
      nothing: "silent",
    }),
    default: "info",
    scope: "node",
    placeholder: "LEVEL",
    help: "log level: error, info, debug or silent",
  };
}
