import { limits } from "../../../base/limits.ts";
import { policyNames } from "../../../engine/state/eviction/policy.ts";
import { readClasses, unknownClass } from "../../../pubsub/notice-classes.ts";
import { nodeBytesMax, nodeEntriesMax } from "../../../rdb/packed/stream-node.ts";
import type { ServerContext } from "../../context.ts";
import type { Settings } from "../../settings.ts";
import { formParameters } from "./forms.ts";
import { outputLimitParameter } from "./output.ts";
import { scriptParameters } from "./scripts.ts";
import { type Reading, readMemory, readMemoryOrPercent, readNumber, readWord } from "./values.ts";

/** A parameter of CONFIG. Values are latin1 texts: the bytes that the client sees. */
export interface Parameter {
  readonly name: string;
  readonly read: (server: ServerContext) => string;
  /** Only shown to a client that asks for it by its whole name. */
  readonly isHidden?: true;
  /** Checks a value, and returns a function that puts it in force, or an error. Absent: the parameter cannot be changed. */
  readonly change?: (text: string, settings: Settings, server: ServerContext) => Change;
}

export type Change = (() => void) | string;

type NumberSetting =
  | "slowlogMicros"
  | "slowlogEntries"
  | "acllogMaxLen"
  | "trackedKeysMax"
  | "latencyThresholdMs"
  | "maxmemorySamples"
  | "lfuLogFactor"
  | "lfuDecayMinutes";

const int32Max = 2 ** 31 - 1;

/** All parameters of CONFIG. Some have only one possible value: they exist because clients and tools read or set them. */
export const parameters: readonly Parameter[] = [
  {
    name: "maxmemory",
    read: ({ settings }) => String(settings.maxmemoryBytes),
    change: (text, settings) =>
      changeTo(readMemory(text), (value) => {
        settings.maxmemoryBytes = value;
      }),
  },
  {
    name: "maxmemory-clients",
    read: ({ settings: { maxmemoryClients } }) =>
      maxmemoryClients < 0 ? `${-maxmemoryClients}%` : String(maxmemoryClients),
    change: (text, settings) =>
      changeTo(readMemoryOrPercent(text), (value) => {
        settings.maxmemoryClients = value;
      }),
  },
  {
    name: "clients-per-address",
    read: ({ settings }) => String(settings.maxclientsPerAddress),
    change: (text, settings) =>
      changeTo(readNumber(text, 0, int32Max), (value) => {
        settings.maxclientsPerAddress = value;
      }),
  },
  {
    name: "login-timeout",
    read: ({ settings }) => String(Math.ceil(settings.loginMsMax / 1000)),
    change: (text, settings) =>
      changeTo(readNumber(text, 0, int32Max), (value) => {
        settings.loginMsMax = value * 1000;
      }),
  },
  {
    name: "timeout",
    read: ({ settings }) => String(Math.ceil(settings.idleMsMax / 1000)),
    change: (text, settings) =>
      changeTo(readNumber(text, 0, int32Max), (value) => {
        settings.idleMsMax = value * 1000;
      }),
  },
  {
    name: "requirepass",
    read: ({ settings }) => Buffer.from(settings.requirepass).toString("latin1"),
    change: changePassword,
  },
  {
    name: "maxclients",
    read: ({ settings }) => String(settings.maxclients),
    change: changeClients,
  },
  numberParameter("slowlog-log-slower-than", "slowlogMicros", -1, Number.MAX_SAFE_INTEGER),
  numberParameter("slowlog-max-len", "slowlogEntries", 0, limits.slowlogEntriesMax),
  numberParameter("acllog-max-len", "acllogMaxLen", 0, limits.slowlogEntriesMax),
  numberParameter("tracking-table-max-keys", "trackedKeysMax", 0, Number.MAX_SAFE_INTEGER),
  numberParameter("latency-monitor-threshold", "latencyThresholdMs", 0, Number.MAX_SAFE_INTEGER),
  {
    name: "appendonly",
    read: ({ replica }) => (replica.persistence === undefined ? "no" : "yes"),
    // A node with a data directory keeps a log in any case, and "no" asks for nothing.
    change: (text, _settings, { replica }) =>
      changeTo(readWord(text, ["yes", "no"], replica.persistence === undefined ? "no" : undefined), () => {}),
  },
  {
    name: "maxmemory-policy",
    read: ({ settings }) => settings.maxmemoryPolicy,
    change: (text, settings) =>
      changeTo(readWord(text, policyNames), (value) => {
        settings.maxmemoryPolicy = value;
      }),
  },
  numberParameter("maxmemory-samples", "maxmemorySamples", 1, limits.evictionSamplesMax),
  numberParameter("lfu-log-factor", "lfuLogFactor", 0, int32Max),
  numberParameter("lfu-decay-time", "lfuDecayMinutes", 0, int32Max),
  {
    name: "save",
    read: () => "",
    change: (text) => (text === "" ? () => {} : saveProblem(text)),
  },
  constantParameter("hll-sparse-max-bytes", limits.sparseSketchBytesMax),
  constantParameter("stream-node-max-bytes", nodeBytesMax),
  constantParameter("stream-node-max-entries", nodeEntriesMax),
  ...formParameters,
  ...scriptParameters,
  { name: "enable-debug-command", read: ({ settings }) => settings.debugCommand },
  fixedParameter("databases", String(limits.databases)),
  fixedParameter("proto-max-bulk-len", String(limits.bulkBytesMax)),
  outputLimitParameter,
  {
    name: "notify-keyspace-events",
    read: ({ messages }) => messages.notices.classes,
    change: (text, _settings, { messages }) =>
      readClasses(text) === undefined ? unknownClass : () => void messages.chooseNotices(text),
  },
  { name: "port", read: (server) => String(server.port) },
  { name: "bind", read: (server) => server.host },
  { name: "tcp-keepalive", read: ({ settings }) => String(Math.ceil(settings.tcpKeepAliveMs / 1000)) },
];

const byName: ReadonlyMap<string, Parameter> = new Map(parameters.map((p) => [p.name, p]));

/** Finds a parameter by its name, in upper or lower case. */
export function parameterNamed(name: string): Parameter | undefined {
  return byName.get(name.toLowerCase());
}

function numberParameter(name: string, setting: NumberSetting, min: number, max: number): Parameter {
  return {
    name,
    read: ({ settings }) => String(settings[setting]),
    change: (text, settings) =>
      changeTo(readNumber(text, min, max), (value) => {
        settings[setting] = value;
      }),
  };
}

/** A number with only one possible value, which can be set. */
function constantParameter(name: string, possible: number): Parameter {
  return {
    name,
    read: () => String(possible),
    change: (text) => {
      const reading = readMemory(text);
      if ("problem" in reading) return reading.problem;
      return reading.value === possible ? () => {} : `only ${possible} is possible here`;
    },
  };
}

function fixedParameter(name: string, value: string): Parameter {
  return { name, read: () => value };
}

function changeTo<T>(reading: Reading<T>, apply: (value: T) => void): Change {
  return "problem" in reading ? reading.problem : () => apply(reading.value);
}

/** Changes `maxclients`. Refuses, as Redis does, a number above the process' limit of open files. */
function changeClients(text: string, settings: Settings): Change {
  const reading = readNumber(text, 1, limits.clientsConfiguredMax);
  if ("value" in reading && reading.value > settings.maxclientsMax) {
    return `The operating system is not able to handle the specified number of clients, try with ${settings.maxclientsMax}`;
  }
  return changeTo(reading, (value) => {
    settings.maxclients = value;
  });
}

/** Changes the password for new clients and for AUTH. Clients that are authenticated stay so, as in Redis. */
function changePassword(text: string, settings: Settings): Change {
  const bytes = Buffer.from(text, "latin1");
  const password = bytes.toString();
  if (bytes.length > limits.passwordBytesMax) {
    return `a password may have ${limits.passwordBytesMax} bytes`;
  }
  if (!Buffer.from(password).equals(bytes)) return "a password must be UTF-8";
  return () => {
    settings.requirepass = password;
  };
}

function saveProblem(text: string): string {
  const isValid = /^\s*[1-9]\d*\s+\d+(?:\s+[1-9]\d*\s+\d+)*\s*$/.test(text);
  return isValid ? "only an empty value is possible here: there is no disk" : "Invalid save parameters";
}
