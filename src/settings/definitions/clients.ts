import { limits } from "../../base/limits.ts";
import type { Definition } from "../definition.ts";
import { eventClasses } from "../event-classes.ts";
import { type OutputLimits, outputLimits } from "../output-limits.ts";
import * as types from "../types.ts";

/** Settings for client connections, their limits and keyspace notifications. */
export class ClientSettings {
  readonly inlineProtocol: Definition<"auto" | "text" | "redis"> = {
    name: "inline-protocol",
    type: types.oneOf(["auto", "text", "redis"]),
    default: "auto",
    scope: "start",
    placeholder: "NAME",
    help: "protocol of connections that send plain lines: text, redis (inline commands) or auto (detected from the first lines)",
  };
  readonly maxclients: Definition<number> = {
    name: "maxclients",
    type: types.integer(1, limits.clientsConfiguredMax),
    cap: limits.clientsConfiguredMax,
    default: String(limits.clientsMax),
    scope: "node",
    help: "maximum number of connections; reduced if memory or the open file limit (ulimit -n) is too low",
  };
  readonly maxclientsPerAddress: Definition<number> = {
    name: "clients-per-address",
    type: types.integer(0, limits.clientsConfiguredMax, types.int32Max),
    default: "0",
    scope: "node",
    help: "maximum number of connections from one address; 0: only maxclients applies",
  };
  readonly loginMsMax: Definition<number> = {
    name: "login-timeout",
    type: types.seconds(0, limits.timeoutSecondsMax, types.int32Max),
    default: "60",
    scope: "node",
    help: "disconnect clients that have not authenticated within this time, if a password is required; 0: never",
  };
  readonly idleMsMax: Definition<number> = {
    name: "timeout",
    type: types.seconds(0, types.int32Max),
    default: "0",
    scope: "node",
    help: "disconnect clients that are idle for this time; 0: never",
  };
  readonly tcpKeepAliveMs: Definition<number> = {
    name: "tcp-keepalive",
    type: types.seconds(0, types.int32Max),
    default: "300",
    scope: "node",
    help: "send TCP keepalive probes after this idle time (at most 32767 takes effect); 0: never",
  };
  readonly maxmemoryClients: Definition<number> = {
    name: "maxmemory-clients",
    type: types.bytesOrPercent,
    default: `${limits.clientsPercent}%`,
    scope: "node",
    help: "when all clients together use more memory than this, disconnect those that use the most; bytes, or a percentage of the machine's memory; 0: no limit",
  };
  readonly outputLimits: Definition<OutputLimits> = {
    name: "client-output-buffer-limit",
    type: outputLimits,
    default: `normal ${limits.outputBytesMax} 0 0 slave 0 0 0 pubsub ${limits.messageOutputBytesMax} ${limits.messageOutputBytesSoft} ${limits.messageOutputMsMax / 1000}`,
    scope: "node",
    help: "CLASS HARD SOFT SECONDS, repeated: disconnect a client whose unsent output exceeds HARD bytes, or SOFT bytes for SECONDS; 0: no limit",
  };
  readonly trackedKeysMax: Definition<number> = {
    name: "tracking-table-max-keys",
    type: types.integer(0),
    default: "1000000",
    scope: "node",
    help: "maximum number of keys remembered for CLIENT TRACKING; 0: no limit",
  };
  readonly notifyClasses: Definition<string> = {
    name: "notify-keyspace-events",
    type: eventClasses,
    default: "",
    scope: "cluster",
    help: "classes of keyspace notifications to publish, in Redis' letters, such as KEA for nearly all; empty: none",
  };
}
