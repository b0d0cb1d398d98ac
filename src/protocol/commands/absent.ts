import { commandNamed } from "./table.ts";

const vectorSetCommands: readonly string[] = words(
  "vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim",
);

/** The commands and subcommands of Redis 6 to 8 and of Valkey that kvorum does not have. */
const absentCommands: ReadonlySet<string> = new Set([
  ...words(`asking failover stralgo
    sentinel host: post clusterscan trimslots sflush client|import-source
    arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop
    arring arscan arseek arset`),
  ...vectorSetCommands,
  ...words("load loadex unload").map((name) => `module|${name}`),
  ...words(`addslots addslotsrange bumpepoch cancelslotmigrations count-failure-reports countkeysinslot delslots
    delslotsrange failover flushslot flushslots forget getkeysinslot getslotmigrations links meet migrateslots
    migration myshardid replicas replicate reset saveconfig set-config-epoch setslot slaves slot-stats
    syncslots`).map((name) => `cluster|${name}`),
]);

/** The ACL categories of Redis 8's modules, except JSON, search and Bloom filters, and of its array type. */
const absentCategories: ReadonlySet<string> = new Set(
  words("@array @cms @cuckoo @tdigest @timeseries @topk"),
);

/**
 * Whether Redis or Valkey has a command or ACL category of this name, which kvorum lacks. The name is written as
 * in an ACL rule, in lower case: "replicaof", "cluster|meet", "@cuckoo". Every name with a dot counts, because
 * it may be that of a module's command.
 */
export function isAbsentName(name: string): boolean {
  return absentCommands.has(name) || absentCategories.has(name) || /^\w+\.[\w.-]+(?:\|[\w-]+)?$/.test(name);
}

/** The features of Redis 8 that kvorum does not include, by command name or by the prefix of their commands. */
const absentFeatures: ReadonlyMap<string, string> = new Map([
  ["ts.", "time series"],
  ["cf.", "cuckoo filters"],
  ["cms.", "count-min sketches"],
  ["topk.", "Top-K"],
  ["tdigest.", "t-digest"],
  ...vectorSetCommands.map((name) => [name, "vector sets"] as const),
]);

/** Explains why a command of Redis 8 is unknown, if kvorum does not include its feature. `name` is in lower case. */
export function explainAbsence(name: string): string | undefined {
  // `rename-command` can make a built-in command unknown.
  if (name.startsWith("ft.") && commandNamed(name) === undefined)
    return "kvorum's search does not include this command: see COMMAND LIST FILTERBY PATTERN ft.*";
  const feature = absentFeatures.get(name.replace(/\..*/s, "."));
  return feature && `kvorum does not include ${feature}: send this command to a Redis server`;
}

function words(text: string): string[] {
  return text.split(/\s+/);
}
