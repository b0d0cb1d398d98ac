import { limits } from "../../base/limits.ts";
import type { LogLevel } from "../../platform/logger.ts";
import { type Definition, Invalid, type SettingType } from "../definition.ts";
import * as types from "../types.ts";

/** A list of percentiles. As in Redis, they are rounded to six decimal places. */
const percentiles: SettingType<readonly number[]> = {
  expected: 'numbers from 0 to 100, such as "50 99 99.9"',
  placeholder: "LIST",
  separator: " ",
  parse(text, syntax) {
    const values: number[] = [];
    for (const word of text === "" ? [] : text.split(syntax === "start" ? /[ ,]+/ : " ")) {
      if (!/^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i.test(word))
        return new Invalid("Invalid latency-tracking-info-percentiles parameters");
      const value = Number(word);
      if (value < 0 || value > 100)
        return new Invalid("latency-tracking-info-percentiles parameters should sit between [0.0,100.0]");
      values.push(Number(value.toFixed(6)));
    }
    return values;
  },
  format: (values) => values.join(" "),
};

/** Settings for logging, tracing and latency monitoring. */
export class MonitoringSettings {
  readonly slowlogMicros: Definition<number> = {
    name: "slowlog-log-slower-than",
    aliases: ["commandlog-execution-slower-than"],
    type: types.integer(-1),
    default: "10000",
    scope: "node",
    placeholder: "MICROSECONDS",
    help: "record commands that take at least this long in SLOWLOG; -1: none",
  };
  readonly slowlogEntries: Definition<number> = {
    name: "slowlog-max-len",
    aliases: ["commandlog-slow-execution-max-len"],
    type: types.integer(0, limits.slowlogEntriesMax),
    cap: limits.slowlogEntriesMax,
    default: String(limits.slowlogEntries),
    scope: "node",
    help: "number of entries that SLOWLOG keeps",
  };
  readonly largeRequestBytes: Definition<number> = {
    name: "commandlog-request-larger-than",
    type: types.integer(-1),
    default: "1048576",
    scope: "node",
    placeholder: "BYTES",
    help: "record commands whose request has at least this size in COMMANDLOG; -1: none",
  };
  readonly largeRequestEntries: Definition<number> = {
    name: "commandlog-large-request-max-len",
    type: types.integer(0, limits.slowlogEntriesMax),
    cap: limits.slowlogEntriesMax,
    default: String(limits.slowlogEntries),
    scope: "node",
    help: "number of large requests that COMMANDLOG keeps",
  };
  readonly largeReplyBytes: Definition<number> = {
    name: "commandlog-reply-larger-than",
    type: types.integer(-1),
    default: "1048576",
    scope: "node",
    placeholder: "BYTES",
    help: "record commands whose reply has at least this size in COMMANDLOG; -1: none",
  };
  readonly largeReplyEntries: Definition<number> = {
    name: "commandlog-large-reply-max-len",
    type: types.integer(0, limits.slowlogEntriesMax),
    cap: limits.slowlogEntriesMax,
    default: String(limits.slowlogEntries),
    scope: "node",
    help: "number of large replies that COMMANDLOG keeps",
  };
  readonly tracksLatency: Definition<boolean> = {
    name: "latency-tracking",
    type: types.yesOrNo,
    default: "yes",
    scope: "node",
    help: "record a latency histogram for each command, for INFO latencystats, LATENCY HISTOGRAM and /metrics",
  };
  readonly latencyPercentiles: Definition<readonly number[]> = {
    name: "latency-tracking-info-percentiles",
    type: percentiles,
    default: "50 99 99.9",
    scope: "node",
    help: "percentiles that INFO latencystats reports, separated by spaces",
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
    type: types.httpUrl,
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
