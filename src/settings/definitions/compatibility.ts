import { limits } from "../../base/limits.ts";
import { defaultEncodingLimits, type FormLimits } from "../../engine/structures/collections/encodings.ts";
import { type EncodingSizes, encodingSizeSettings } from "../../engine/structures/encoding-sizes.ts";
import { bindAddresses } from "../bind-addresses.ts";
import { type Definition, Invalid, type SettingType } from "../definition.ts";
import * as types from "../types.ts";

const yesOrNo = types.oneOf(["yes", "no"]);
const int32 = types.integer(-(2 ** 31), types.int32Max);
const count = types.integer(0);

/** Redis parameters that exist only in CONFIG and as directives of a redis.conf. */
export class CompatibilitySettings {
  readonly scriptMsMax: Definition<number> = {
    name: "busy-reply-threshold",
    aliases: ["lua-time-limit"],
    type: count,
    default: String(limits.transactionWorkMax / 1e6),
    scope: "cluster",
    help: `time limit in milliseconds for a script or transaction, at most ${limits.scriptMsMax}; 0: that maximum`,
  };
  readonly appendonly: Definition<string> = {
    name: "appendonly",
    type: yesOrNo,
    default: "yes",
    scope: "node",
    help: "reports whether the node has a data directory; setting it has no effect",
  };
  readonly port: Definition<number> = {
    name: "port",
    type: types.integer(1, 65_535),
    default: "6379",
    scope: "node",
    help: "port for clients; initially that of listen",
  };
  readonly bind: Definition<string> = {
    name: "bind",
    type: bindAddresses,
    default: "127.0.0.1",
    scope: "node",
    help: "addresses for clients, separated by spaces; initially the host of listen",
  };
  readonly isClusterEnabled: Definition<boolean> = readOnly(
    "cluster-enabled",
    types.yesOrNo,
    "no",
    "whether the node appears as part of a Redis Cluster; see redis-mode",
  );
  /** The encoded `Renames`. */
  readonly renamedCommands: Definition<string> = {
    ...readOnly(
      "rename-command",
      types.text(/^/, "two names"),
      "",
      "renames or disables a command; CONFIG does not report it",
    ),
    isSecret: true,
  };
  readonly dir: Definition<string> = readOnly(
    "dir",
    types.directory,
    "",
    "absolute path of the data directory; with memory, the working directory",
  );
  readonly bulkBytesMax: Definition<number> = readOnly(
    "proto-max-bulk-len",
    count,
    `${limits.bulkBytesMax}`,
    "maximum length of an argument in the protocol",
  );
  readonly hashEntries: Definition<number> = encoding("hashEntries", "hash-max-listpack-entries", count);
  readonly hashBytes: Definition<number> = encoding("hashBytes", "hash-max-listpack-value", types.bytes);
  readonly intsetEntries: Definition<number> = encoding("intsetEntries", "set-max-intset-entries", count);
  readonly setEntries: Definition<number> = encoding("setEntries", "set-max-listpack-entries", count);
  readonly setBytes: Definition<number> = encoding("setBytes", "set-max-listpack-value", types.bytes);
  readonly zsetEntries: Definition<number> = encoding("zsetEntries", "zset-max-listpack-entries", count);
  readonly zsetBytes: Definition<number> = encoding("zsetBytes", "zset-max-listpack-value", types.bytes);
  readonly listSize: Definition<number> = encoding("listSize", "list-max-listpack-size", int32);
  readonly streamNodeEntries: Definition<number> = encodingSize(
    "streamNodeEntries",
    "entries in a stream node",
  );
  readonly streamNodeBytes: Definition<number> = encodingSize("streamNodeBytes", "size of a stream node");
  readonly sparseSketchBytes: Definition<number> = encodingSize(
    "sparseSketchBytes",
    "size of a sparse HyperLogLog",
  );
  readonly streamIdmpSeconds: Definition<number> = encodingSize(
    "streamIdmpSeconds",
    "seconds for which a stream keeps an ID of XADD IDMP, unless XCFGSET changes it",
  );
  readonly streamIdmpIds: Definition<number> = encodingSize(
    "streamIdmpIds",
    "IDs of XADD IDMP for each producer, unless XCFGSET changes it",
  );
}

/** The type of Redis' `save` parameter (the snapshot schedule). Only the empty value is accepted. */
const saveSchedule: SettingType<string> = {
  expected: "nothing",
  parse(text) {
    if (text === "") return text;
    const isValid = /^\s*[1-9]\d*\s+\d+(?:\s+[1-9]\d*\s+\d+)*\s*$/.test(text);
    return new Invalid(
      isValid
        ? "only an empty value is possible here: snapshots are taken automatically as the log grows"
        : "Invalid save parameters",
    );
  },
};

/**
 * Redis parameters that tools and test suites set. CONFIG validates and reports them, but they have no
 * effect.
 */
export const ignoredParameters: readonly Definition<unknown>[] = [
  ignored("save", saveSchedule, ""),
  ignored("list-compress-depth", types.integer(0, types.int32Max), "0"),
  ignored("active-expire-effort", types.integer(1, 10), "1"),
  ignored("maxmemory-eviction-tenacity", types.integer(0, 100), "10"),
  ignored("hz", types.integer(1, 500), "10"),
  { ...ignored("rdb-key-save-delay", int32, "0"), isHidden: true },
  { ...ignored("key-load-delay", int32, "0"), isHidden: true },
  ignored("sanitize-dump-payload", types.oneOf(["no", "yes", "clients"]), "no"),
  ...[
    "dynamic-hz",
    "activerehashing",
    "rdbcompression",
    "stop-writes-on-bgsave-error",
    "aof-use-rdb-preamble",
    "jemalloc-bg-thread",
  ].map((name) => ignored(name, yesOrNo, "yes")),
  ...["eviction", "expire", "server-del", "user-del", "user-flush"].map((event) =>
    ignored(`lazyfree-lazy-${event}`, yesOrNo, "no"),
  ),
  ignored("replica-lazy-flush", yesOrNo, "no"),
  ignored("activedefrag", yesOrNo, "no"),
];

function readOnly<T>(name: string, type: SettingType<T>, value: string, help: string): Definition<T> {
  return { name, type, default: value, scope: "start", help };
}

/**
 * Defines a size limit for one of Redis' compact encodings. Limits for hashes, sorted sets and lists get
 * Redis 6's ziplist name as an alias.
 */
function encoding(limit: keyof FormLimits, name: string, type: SettingType<number>): Definition<number> {
  const aliases = name.startsWith("set-") ? [] : [name.replace("listpack", "ziplist")];
  const help = "affects only what OBJECT ENCODING reports";
  return { name, aliases, type, default: String(defaultEncodingLimits[limit]), scope: "node", help };
}

function ignored<T>(name: string, type: SettingType<T>, value: string): Definition<T> {
  return { name, type, default: value, scope: "node", help: "has no effect" };
}

/** Defines a size that can be lowered for the whole cluster. */
function encodingSize(key: keyof EncodingSizes, subject: string): Definition<number> {
  const { name, min, max, initial = max } = encodingSizeSettings[key];
  const expected = `between ${min} and ${max}`;
  const parse: SettingType<number>["parse"] = (text, syntax) => {
    const size = types.bytes.parse(text, syntax);
    return size instanceof Invalid || (size >= min && size <= max)
      ? size
      : new Invalid(`argument must be ${expected} inclusive`);
  };
  const help = `maximum ${subject}, ${expected}`;
  return { name, type: { expected, parse }, default: String(initial), scope: "cluster", help };
}
